package apiserver

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

func keyRoutes() []route {
	return []route{
		handle(api.GetKey, getKey),
		handle(api.GetKeyAccess, getKeyAccess),
		handle(api.ListKeyTypes, listKeyTypes),
		handle(api.GetKeyOffer, getKeyOffer),
		handle(api.CreateKey, createKey),
		handle(api.GetTransportKey, getTransportKey),
		handle(api.ImportKey, importKey),
		handle(api.RenameKey, renameKey),
		handle(api.RemoveKey, removeKey),
		handle(api.DestroyKey, destroyKey),
		handle(api.ListDestroyedKeys, listDestroyedKeys),
		handle(api.ListVanishedKeys, listVanishedKeys),
		handle(api.GetAbsentKey, getAbsentKey),
		handle(api.ConfirmKeyLoss, confirmKeyLoss),
		handle(api.WithdrawDestruction, withdrawDestruction),
		handle(api.ForgetDestroyedKeys, forgetDestroyedKeys),
	}
}

// findKey returns the fingerprint of the key that a request names by its fingerprint, label or ID.
func (c *call) findKey(k api.KeyRef) (string, error) { return c.m.Keys.Find(k.Slot, k.Key) }

func getKey(c *call, q api.KeyRef) (api.GetKeyResponse, error) {
	fp, err := c.findKey(q)
	if errors.Is(err, model.NotFound) {
		if k, unknown := c.m.Restores.Absent(q.Slot, q.Key); unknown == nil {
			lines := []string{fmt.Sprintf(`no node holds the key %q: it %s. "keyferry keys restore" can get it back from a backup`, k.Name(), k.Why)}
			for _, warning := range k.NamesakeWarnings() {
				lines = append(lines, "Warning: "+warning)
			}
			err = httperr.NotFound("%s", strings.Join(lines, "\n"))
		}
	}
	if err != nil {
		return api.GetKeyResponse{}, err
	}

	ctx, cancel := context.WithTimeout(c.ctx, httpserve.ListKeysTimeout)
	defer cancel()
	details, err := c.m.Keys.Details(ctx, q.Slot, fp)
	s := c.m.State()
	order, _ := sealing.OrderOf(s, q.Slot, fp)
	return api.GetKeyResponse{
		SealOrder:  order.SealOrder,
		KeyDetails: details,
		Use:        s.KeyKind(q.Slot, fp),
		BackedUp:   catalog.FallbackOf(s, q.Slot, fp),
		Unmet:      s.UnmetOf(q.Slot, fp),
		Exported:   state.ExportedKeys(s, fp),
		Sealing:    keysync.SealWaits(s, q.Slot, fp),
		Clients:    signing.ClientsOf(s, q.Slot, fp, time.Now()),
		Revoked:    c.situation().RevokedKey(q.Slot, fp),
		Remedies:   c.m.Issuing.RemediesFor(q.Slot, fp, c.m.Peers.Answers),
	}, err
}

func getKeyAccess(c *call, q api.KeyRef) (explain.Answer, error) {
	s := c.situation()
	fp, err := c.findKey(q)
	if errors.Is(err, model.NotFound) {
		switch absent := explain.FindAbsent(s.State, q.Slot, q.Key); {
		case len(absent) == 1:
			fp = absent[0]
			err = nil
		case len(absent) > 1:
			err = httperr.Invalid("several former keys of slot %q have this name: use one of the fingerprints %s", q.Slot, strings.Join(absent, ", "))
		}
	}
	if err != nil {
		return explain.Answer{}, err
	}
	return s.WhoCan().Key(q.Slot, fp), nil
}

func getKeyOffer(c *call, q api.SlotRef) (issuing.Offer, error) {
	return c.m.Issuing.Offer(c.ctx, q.Slot)
}

func listKeyTypes(c *call, q api.SlotRef) ([]issuing.KeyType, error) {
	return c.m.Issuing.Types(c.ctx, q.Slot)
}

func createKey(c *call, q api.CreateKeyRequest) (issuing.Created, error) {
	c.extendDeadline(httpserve.CreateKeyTimeout)
	return c.m.Issuing.CreateWith(context.WithoutCancel(c.ctx), c.caller(), q.Slot, q.NewKey, q.OnDevice)
}

func getTransportKey(c *call, q api.SlotRef) (api.GetTransportKeyResponse, error) {
	transport, err := c.m.Issuing.Receiver(c.ctx, q.Slot)
	return api.GetTransportKeyResponse{Transport: transport}, err
}

func importKey(c *call, q api.ImportKeyRequest) (issuing.Created, error) {
	return c.m.Issuing.Upload(c.ctx, c.caller(), q.Slot, q.UploadedKey)
}

func renameKey(c *call, q api.RenameKeyRequest) (api.KeyChange, error) {
	fp, err := c.findKey(q.KeyRef)
	if err == nil {
		err = c.m.Keys.Rename(c.ctx, c.caller(), q.Slot, fp, q.NewNames)
	}
	return c.keyChange(q.Slot, fp), err
}

func removeKey(c *call, q api.RemoveKeyRequest) (api.KeyChange, error) {
	fp, err := c.findKey(q.KeyRef)
	if err == nil {
		err = c.m.Keys.RemoveHere(c.ctx, c.caller(), q.Slot, fp, q.Name)
	}
	return c.keyChange(q.Slot, fp), err
}

func (c *call) keyChange(slot, fingerprint string) api.KeyChange {
	same := coverage.SameToken(c.m.State().Slots[slot], c.m.Name())
	return api.KeyChange{Slot: slot, Fingerprint: fingerprint, Node: c.m.Name(), SameToken: strings.Join(same, " ")}
}

func destroyKey(c *call, q api.DestroyKeyRequest) (model.Destruction, error) {
	fp, err := c.findKeyOrAbsent(q.KeyRef)
	if err == nil {
		err = c.m.Keys.Destroy(c.ctx, c.caller(), q.Slot, fp, q.Label, q.Reason)
	}
	d, _ := c.m.State().Destruction(q.Slot, fp)
	return d, err
}

func listDestroyedKeys(c *call, p api.Page) ([]model.Destruction, error) {
	list := c.m.Keys.Destroyed()
	if p == (api.Page{}) {
		return list, nil // null if it is empty, as in released versions
	}
	return paginate(c, p, list, func(d model.Destruction) string { return d.Key.Fingerprint + d.Slot })
}
