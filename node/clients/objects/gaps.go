// While objects are being copied between nodes, a listing can lack some, or have them in an outdated form. This file names those
// gaps, so that the agent can fill them from other nodes.

package objects

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// gaps compares this node's list with the reports of all participating nodes, including its own and those that are down.
func (v *clientView) gaps(list []p11client.Object) p11client.Gaps {
	g := p11client.Gaps{Outdated: v.outdated(v.node), Elsewhere: map[string][]string{}}
	listed := make(map[string]bool, len(list))
	for _, o := range list {
		listed[o.ShortRef()] = true
	}

	maps.DeleteFunc(g.Outdated, func(ref string, _ []string) bool { return !listed[ref] })
	for _, node := range coverage.TakesPart(v.slot) {
		outdated := v.outdated(node)
		for ref := range v.objectsOn(node) {
			_, oldHere := g.Outdated[ref]
			successors, oldThere := outdated[ref]
			// node fills a gap if it has the current form of an object that is outdated here, or an object that is missing here and has not
			// been replaced.
			if (oldHere && !oldThere) || (!listed[ref] && len(successors) == 0) {
				g.Elsewhere[node] = append(g.Elsewhere[node], ref)
			}
		}
		slices.Sort(g.Elsewhere[node])
	}

	return g
}

// objectsOn returns the short references of the client's objects that a node has reported, and is not ordered to remove.
func (v *clientView) objectsOn(node string) map[string]bool {
	inv := v.inventories()[node]
	refs := map[string]bool{}
	for fp, h := range inv.List().All() {
		mine, has := v.inventories()[v.node].List().Lookup(fp)
		// The last condition covers a key that the client has lost by a renaming. The earlier name on a node that lags behind does not give
		// it back.
		if !v.mayUse(h) || v.shadowedKeys()[fp] || (has && !v.mayUse(mine) && !v.isUpToDate(node, fp)) {
			continue
		}
		// Astray are the key's certificates that are stored under an ID that no key has.
		for _, ref := range slices.Concat([]string{fp}, h.Certs.List(), h.Astray.List()) {
			refs[ref] = true
		}
	}

	for ref := range inv.Keyless.Held {
		if c := v.certs[ref]; c == nil || v.seesCertificate(c) {
			refs[shortRef(ref)] = true
		}
	}

	for ref := range inv.Orders {
		if v.removalPending(node, ref) {
			delete(refs, shortRef(ref))
		}
	}
	return refs
}

// removalPending reports whether a node has yet to remove a certificate by order.
func (v *clientView) removalPending(node, ref string) bool {
	order, pending := v.inventories()[node].Orders[ref]
	return pending && len(order.DER) == 0
}

// outdated returns the objects in a node's report that have changed elsewhere or have an order waiting, each with the certificates that
// replace it, if any. That is the form of Gaps.Outdated.
func (v *clientView) outdated(node string) map[string][]string {
	inv := v.inventories()[node]
	old := map[string][]string{}
	mark := func(ref string, successors ...string) { old[ref] = append(old[ref], successors...) }
	for ref := range inv.Orders {
		mark(shortRef(ref))
	}

	for fp := range inv.Freezing {
		mark(fp)
	}

	for fp := range inv.Attributes {
		if v.descriptionPending(node, fp) {
			mark(fp)
		}
	}

	for fp, h := range inv.List().All() {
		if v.sameEverywhere(h) { // true for nearly all keys
			continue
		}

		for _, d := range v.reports.Differences(node, fp) {
			switch {
			case d.Part == reconcile.PartIssuer:
			case d.Part == reconcile.PartID: // a key's certificates have its ID, so they change with it
				for _, ref := range append(h.Certs.List(), fp) {
					mark(ref)
				}
			case d.Part != reconcile.PartCertificate:
				mark(fp)
			case d.Kind == reconcile.Obsolete:
				for _, o := range v.reports.Goal(v.node, fp).Objects {
					if o.Held() {
						mark(d.Digest, o.Digest)
					}
				}
			default:
				mark(d.Digest)
			}
		}
	}

	return old
}

// sameEverywhere reports whether all copies of a key have the same names and certificates.
func (v *clientView) sameEverywhere(h model.Held) bool {
	for _, inv := range v.inventories() {
		if other, has := inv.List().Lookup(h.Fingerprint); has && (other.Stored != h.Stored || other.Certs != h.Certs || other.Entry != h.Entry) {
			return false
		}
	}
	return true
}

func shortRef(sha256 string) string {
	return p11client.Object{Class: p11client.Certificate, Ref: sha256}.ShortRef()
}
