package apiserver

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/situation"
)

func coverageRoutes() []route {
	return []route{
		handle(api.ListKeys, listKeys),
		handle(api.ListKeyProperties, listKeyProperties),
		handle(api.ListKeylessCertificates, listKeylessCertificates),
		handle(api.WaitForKeys, waitForKeys),
		handle(api.AcceptKey, acceptKey),
		handle(api.SetKeyPurpose, setKeyPurpose),
		handle(api.ReportKeyAgain, reportKeyAgain),
	}
}

// checkSlotFilter refuses a filter for a slot that does not exist. A program would mistake the empty list for "no problems".
func (c *call) checkSlotFilter(slot string) error {
	if _, ok := c.m.State().Slots[slot]; !ok && slot != "" {
		return httperr.NotFound("there is no slot %q", acts.Clipped(slot))
	}
	return nil
}

func listKeys(c *call, q api.ListKeysRequest) ([]coverage.KeyCoverage, error) {
	filter, err := situation.NewKeyFilter(q.Slot, q.Show, q.Node, q.Text)
	if err != nil {
		return nil, err
	}
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return nil, err
	}
	if _, ok := c.m.State().Nodes[q.Node]; !ok && q.Node != "" {
		return nil, httperr.NotFound("no node %q is a member of this cluster", q.Node)
	}

	c.lookAtSlots(q.Slot)
	list, _, _ := c.cfg.Situation.Coverage(c.m)
	return paginate(c, q.Page, filter.Of(list), func(k coverage.KeyCoverage) string { return k.Key.Fingerprint + k.Slot })
}

func listKeyProperties(c *call, p api.Page) ([]api.KeyProperties, error) {
	c.lookAtSlots("")
	keys, _, _ := c.cfg.Situation.Coverage(c.m)
	s := c.m.State()

	var list []api.KeyProperties
	for _, k := range keys {
		list = append(list, propertiesOf(s, k))
	}
	return paginate(c, p, list, func(k api.KeyProperties) string { return k.Key.Fingerprint + k.Slot })
}

// propertiesOf uses only what the nodes have reported, so it reads no HSM.
func propertiesOf(s *state.State, k coverage.KeyCoverage) api.KeyProperties {
	p := api.KeyProperties{Slot: k.Slot, Key: k.Key, Use: s.KeyKind(k.Slot, k.Key.Fingerprint), Stays: k.Accepted != nil}

	var details coverage.KeyDetails
	for _, node := range k.Holders {
		held := s.Keys[k.Slot][node].List().Get(k.Key.Fingerprint)
		details.Copies = append(details.Copies, coverage.KeyCopy{Node: node, Held: held})
		p.Stays = p.Stays && !held.Extractable
	}

	usage, known := details.Usage()
	p.WrapsOnly = strings.HasPrefix(k.Key.Type, hsm.AES) && usage&hsm.UseWrap != 0 && usage&hsm.OpensWrapped == 0
	if known {
		p.Decrypts = new(k.Key.Class == model.PrivateKey && usage&(hsm.UseDecrypt|hsm.UseDerive) != 0)
	}
	return p
}

// lookAtSlots reads this node's token in a slot, or in all active slots, so that the answer has the latest changes.
func (c *call) lookAtSlots(slot string) {
	for _, s := range c.m.Slots.Here() {
		if s.State != model.Active || (slot != "" && s.Label != slot) {
			continue
		}
		if err := c.m.Keys.Look(c.ctx, s.Label); err != nil {
			c.cfg.Log.Warn("the keys of a slot cannot be listed", "slot", s.Label, "error", err)
		}
	}
}

func listKeylessCertificates(c *call, q api.ListKeylessCertificatesRequest) ([]keysync.KeylessCertificate, error) {
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return nil, err
	}
	list := keysync.KeylessCertificates(c.m.State(), q.Slot, c.m.Peers.Seen)
	return paginate(c, q.Page, list, func(k keysync.KeylessCertificate) string { return k.SHA256 + k.Slot })
}

func waitForKeys(c *call, q api.WaitForKeysRequest) (r api.Either[coverage.Readiness, coverage.Readinesses], err error) {
	keys, err := coverage.WantedKeys(q.Slot, q.Labels, q.IDs, int(min(q.Nodes, 1e6)))
	if err != nil {
		return r, err
	}

	wait := waitTime(q.Wait)
	c.extendDeadline(wait + httpserve.ListKeysTimeout)
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	defer context.AfterFunc(c.cfg.Running, cancel)()

	all, err := c.m.Keys.AllReady(ctx, keys, wait)
	if errors.Is(err, context.Canceled) && c.cfg.Running.Err() != nil {
		return r, httperr.New(http.StatusServiceUnavailable, api.Unavailable, "this node is shutting down: try again when it is running")
	}

	if len(all.Keys) == 1 {
		r.First = &all.Keys[0]
	} else {
		r.Second = &all
	}
	return r, err
}

func acceptKey(c *call, q api.AcceptKeyRequest) (*coverage.KeyCoverage, error) {
	return c.decideKey(q.KeyRef, func(fp string) error { return c.m.Keys.Accept(c.ctx, c.caller(), q.Slot, fp, q.Reason) })
}

func setKeyPurpose(c *call, q api.SetKeyPurposeRequest) (api.SetKeyPurposeResponse, error) {
	fp, err := c.findKey(q.KeyRef)
	before := c.m.State()
	if err == nil {
		err = c.m.Keys.SetPurpose(c.ctx, c.caller(), q.Slot, fp, q.Use)
	}
	if err != nil {
		return api.SetKeyPurposeResponse{}, err
	}
	s := c.m.State()
	now := time.Now()
	return api.SetKeyPurposeResponse{Fingerprint: fp, Use: s.KeyKind(q.Slot, fp), Clients: signing.ClientsOf(s, q.Slot, fp, now),
		Lost: signing.ClientsLosing(before, q.Slot, fp, q.Use, now)}, nil
}

func reportKeyAgain(c *call, q api.KeyRef) (*coverage.KeyCoverage, error) {
	return c.decideKey(q, func(fp string) error { return c.m.Keys.ReportAgain(c.ctx, c.caller(), q.Slot, fp) })
}

// decideKey records a decision about a key. It returns the key's coverage afterwards, or nil if the key is gone by then.
func (c *call) decideKey(key api.KeyRef, decide func(fingerprint string) error) (*coverage.KeyCoverage, error) {
	fp, err := c.findKey(key)
	if err != nil {
		return nil, err
	}
	if err := decide(fp); err != nil {
		return nil, err
	}

	list, _, _ := c.cfg.Situation.Coverage(c.m)
	for _, k := range list {
		if k.Slot == key.Slot && k.Key.Fingerprint == fp {
			return &k, nil
		}
	}
	return nil, nil
}
