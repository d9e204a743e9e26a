// The node that takes a client's call sees only its own token. Another token may have further keys, which would take the certificate
// as their own or as an issuer. So each node checks the order again before it carries it out.

package objects

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// deniedKey returns the fingerprint of a key on this token that forbids an order, or "". A key does so if the order would change its
// certificates, and the order's client may not use it.
func (o *Objects) deniedKey(s *state.State, slot string, listed *tokenListing, ref string, order model.CertificateOrder) string {
	if order.Client == "" || order.Node == o.h.Name() { // no client has ordered it, or this node has checked it already
		return ""
	}

	before := listed.index()
	add, remove := o.remainingSteps(slot, listed.objects, ref, order)
	switch {
	case order.Adds && before.certs[ref] != nil: // synchronization has brought the certificate first, so compare with the token without it
		before = before.reindex(withOrders(listed.objects, map[string]model.CertificateOrder{ref: {}}))
	case !add && len(remove) == 0:
		return ""
	}

	client := s.Clients[order.Client]
	if client.Slot != slot { // it was revoked or moved since
		client = model.Client{Slot: slot}
	}
	return o.newClientView(s, client, before).deniedKey(ref, order)
}

// deniedKey does the work of Objects.deniedKey, on a view of the token before the order. Keys that the first node has checked count as
// allowed, so that a later change of the client's settings does not undo its earlier work. The first node is the one that took the call.
func (v *clientView) deniedKey(ref string, order model.CertificateOrder) string {
	after := v.reindex(withOrders(v.objects, map[string]model.CertificateOrder{ref: order}))
	for _, fp := range slices.Sorted(maps.Keys(v.keys)) {
		old := v.keys[fp]
		now := after.keys[fp]
		if fp == order.Key || sameCertificates(old, now) || v.destroyed(fp) || v.seesKey(old) {
			continue
		}

		// The first node has checked this effect if it has the key, and agrees on whether the key has the certificate.
		first, checked := v.inventories()[order.Node].List().Lookup(fp)
		has := slices.ContainsFunc(now.certs, func(c *certificate) bool { return c.ref == ref })
		if !checked || strings.Contains(string(first.Certs), ref[:model.CertDigestLength]) != has {
			return fp
		}
	}

	return ""
}

// anyNodeHasCertificate reports whether any node has a certificate.
func (v *clientView) anyNodeHasCertificate(ref string) bool {
	for _, inv := range v.inventories() {
		if _, keyless := inv.Keyless.Held[ref]; keyless {
			return true
		}
		for h := range inv.List().Values() {
			if strings.Contains(string(h.Certs), ref[:model.CertDigestLength]) || strings.Contains(string(h.Astray), ref[:model.CertDigestLength]) {
				return true
			}
		}
	}
	return v.certs[ref] != nil
}
