package issuing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// Removed returns what is kept of a certificate in a listing when a client removes it.
func (i *Issuing) Removed(o hsm.Objects, stored hsm.Certificate) *model.RemovedCertificate {
	var issuers []*certs.Certificate
	if c, err := certs.Parse(stored.DER); err == nil {
		issuers = tokenKey{node: i, objects: o}.chainOf(c, nil).Certificates[1:]
	}
	return &model.RemovedCertificate{DER: withIssuers(stored.DER, issuers), Label: []byte(text.Clip(stored.Label, hsm.MaxLabel, ""))}
}

// storeImported is store within an import. If a program has removed the certificate and left the key without one, the other nodes are
// ordered to store it: synchronization does not copy it to a token from which it was deleted. It gets its label back if that is recorded.
func (h tokenKey) storeImported(ctx context.Context, actor model.Actor, chain []*certs.Certificate) error {
	removed, _, err := h.node.records(h.slot, keyforms.Fingerprint(h.key), model.KeptRemoved)
	if err != nil {
		return err
	}

	i := slices.IndexFunc(removed, func(r model.CertificateRecord) bool { return bytes.Equal(r.DER[0], chain[0].Raw) })
	if i >= 0 && len(h.chain) == 0 {
		h.label = string(removed[i].Label)
	}

	unseen := h.unseenPlaceholders(chain[0])
	if len(h.chain) == 0 && (i >= 0 || h.wasDeleted(chain[0]) || len(unseen) > 0) {
		if err := h.orderBack(ctx, actor, chain[0], unseen); err != nil {
			return fmt.Errorf("the certificate was not stored, because it could not be passed on to the other nodes: %w", err)
		}
	}
	return h.store(ctx, chain)
}

// wasDeleted reports whether this node has seen a certificate of the key disappear from its token.
func (h tokenKey) wasDeleted(c *certs.Certificate) bool {
	held := h.node.h.State().Keys[h.slot][h.node.h.Name()].List().Get(keyforms.Fingerprint(h.key))
	return slices.Contains(held.CertsGone.List(), c.SHA256()[:model.CertDigestLength])
}

// orderBack has the nodes with other tokens store a certificate for the key, and then remove the replaced ones, which are given by their SHA-256.
func (h tokenKey) orderBack(ctx context.Context, actor model.Actor, c *certs.Certificate, replaced []string) error {
	if len(c.Raw) > model.MaxOrdered {
		return nil
	}

	key := keyforms.Fingerprint(h.key)
	if err := h.orderOthers(ctx, actor, c.SHA256(), model.CertificateOrder{DER: c.Raw, ID: h.key.ID, Label: []byte(h.alias()), Key: key}); err != nil {
		return err
	}

	for _, sha256 := range replaced {
		if err := h.orderOthers(ctx, actor, sha256, model.CertificateOrder{Key: key}); err != nil {
			return err
		}
	}
	return nil
}

// orderOthers gives the nodes with other tokens an order for a certificate, as far as the slot's synchronization settings allow it. It must be
// called within an import.
func (h tokenKey) orderOthers(ctx context.Context, actor model.Actor, sha256 string, o model.CertificateOrder) error {
	state := h.node.h.State()
	me := h.node.h.Name()
	order := &commands.OrderCertificate{Slot: h.slot, SHA256: sha256, Order: o}
	same := coverage.Tokens(state.Slots[h.slot].SameCertificates()).Others(me)
	order.Nodes = slices.DeleteFunc(coverage.TakesPart(state.Slots[h.slot]), func(node string) bool {
		return node == me || !state.Trusts(node, me) || slices.Contains(same, node)
	})
	if len(order.Nodes) == 0 || !state.Slots[h.slot].Takes(me) {
		return nil
	}

	// The order names the running import, which is the latest such act of the actor on this node.
	var latest model.Act
	for id, act := range state.Acts {
		if act.Node == me && act.Actor == actor && act.Act == "certificate.import" && act.Started.After(latest.Started) {
			latest = act
			order.Act = id
		}
	}

	if _, err := h.node.h.Cluster.Apply(ctx, order, h.node.h.Self()); !errors.Is(err, model.Behind) {
		return err
	}
	return nil
}
