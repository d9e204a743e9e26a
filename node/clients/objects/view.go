// This file decides which objects of a token a client sees, and whether those are all that it would see on any node.

package objects

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A clientView is one node's token as one client sees it, in one state of the cluster. It is not safe for concurrent use.
type clientView struct {
	*objectIndex
	node         string
	client       model.Client
	state        *state.State
	slot         model.Slot
	reports      *entries.Slot          // compares the names and certificates that the nodes report for each key
	shadowedKeys func() map[string]bool // the result of findShadowedKeys, computed once
	refused      refusedOrders
}

func (o *Objects) newClientView(s *state.State, client model.Client, st *objectIndex) *clientView {
	slot := s.Slots[client.Slot]
	if now := s.Clients[client.Name]; client.OwnKeys && now.Slot == client.Slot { // it may have created keys since it was admitted
		client.Own = now.Own
	}

	v := &clientView{objectIndex: st, node: o.h.Name(), client: client, state: s, slot: slot, reports: entries.In(s, slot, o.h.Now())}
	v.refused = o.refusals()
	v.shadowedKeys = sync.OnceValue(v.findShadowedKeys)
	return v
}

// unchangedIn reports whether the view would be the same in another state. That is cheap, because states share the maps that did not change.
func (v *clientView) unchangedIn(s *state.State, c model.Client) bool {
	was := v.state
	return c.Slot == v.client.Slot && slices.Equal(c.Keys, v.client.Keys) && slices.Equal(c.Uses, v.client.Uses) && slices.Equal(c.Rights, v.client.Rights) &&
		c.OwnKeys == v.client.OwnKeys && cow.Same(c.Own, v.client.Own) &&
		cow.Same(s.Keys[c.Slot], was.Keys[c.Slot]) && cow.Same(s.Slots, was.Slots) && cow.Same(s.Trust, was.Trust) && cow.Same(s.Unmet, was.Unmet) &&
		cow.Same(s.Destroyed, was.Destroyed) && cow.Same(s.Escrow.Masters, was.Escrow.Masters) && cow.Same(s.Accepted, was.Accepted) &&
		cow.Same(s.Apps, was.Apps) && cow.Same(s.AttributeRecords, was.AttributeRecords)
}

// inventories returns the reports of all nodes on the slot.
func (v *clientView) inventories() map[string]model.Inventory { return v.state.Keys[v.client.Slot] }

// reportedKey returns a key as this node has reported it, or else as the first other node has.
func (v *clientView) reportedKey(fingerprint string) (h model.Held, found bool) {
	if h, found = v.inventories()[v.node].List().Lookup(fingerprint); found {
		return h, true
	}
	first := ""
	for node, inv := range v.inventories() {
		if theirs, has := inv.List().Lookup(fingerprint); has && (!found || node < first) {
			h = theirs
			found = true
			first = node
		}
	}
	return h, found
}

// destroyed reports whether all nodes were ordered to destroy a key, whether or not they have done so yet.
func (v *clientView) destroyed(fingerprint string) bool {
	_, ordered := v.state.Destruction(v.client.Slot, fingerprint)
	return ordered
}

// mayUse reports whether the client may use a key that a node has reported.
func (v *clientView) mayUse(h model.Held) bool {
	return !v.destroyed(h.Fingerprint) && signing.MayUse(v.state, v.client, h) == nil
}

// seesKey reports whether the client may use a key. One that is not reported yet has no known purpose, and stays hidden.
func (v *clientView) seesKey(k *key) bool {
	h, found := v.reportedKey(k.fingerprint)
	return found && len(k.Public)+len(k.Check) > 0 && v.mayUse(h)
}

// seesCertificate reports whether a certificate belongs to a key of the client, or to no key.
func (v *clientView) seesCertificate(c *certificate) bool {
	if len(c.keys) > 0 {
		return slices.ContainsFunc(c.keys, v.seesKey)
	}
	if k := v.keys[c.certifies]; k != nil {
		return v.seesKey(k)
	}
	h, found := v.reportedKey(c.certifies)
	return !found || v.mayUse(h)
}

// list returns the objects of the client, in an order that is the same on all nodes.
func (v *clientView) list() (list []p11client.Object) {
	for _, k := range v.keys {
		if v.seesKey(k) && !v.shadowedKeys()[k.fingerprint] {
			shown := v.withSize(k)
			shown.Usage &^= coverage.RevokedUsages(v.state, v.client.Slot, k.fingerprint) // the token may still have them
			objects := objectsOf(shown, k.fingerprint)
			objects[0].Details.Insensitive = v.insensitiveAnywhere(k.fingerprint)
			list = append(list, withUnmet(v.state, v.client.Slot, objects)...)
		}
	}

	for _, c := range v.certs {
		if v.seesCertificate(c) && !v.shadowedKeys()[c.certifies] && !v.removalPending(v.node, c.ref) {
			list = append(list, c.object())
		}
	}

	slices.SortFunc(list, func(a, b p11client.Object) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Ref, b.Ref))
	})
	return list
}

// withSize returns a key with the size that any node has reported for it. SoftHSM reveals the size of a secret key only on the
// token that created it.
func (v *clientView) withSize(k *key) hsm.Key {
	sized := k.Key
	for _, inv := range v.inventories() {
		if sized.Class == hsm.SecretKey && sized.Bits == 0 {
			sized.Bits, _ = strconv.Atoi(strings.TrimPrefix(inv.List().Get(k.fingerprint).Type, k.Type+" "))
		}
	}
	return sized
}

// insensitiveAnywhere reports whether some node has a key with CKA_SENSITIVE=false. Copies are sensitive even if their original is not.
func (v *clientView) insensitiveAnywhere(fingerprint string) bool {
	for _, inv := range v.inventories() {
		if h, has := inv.List().Lookup(fingerprint); has && !h.Sensitive {
			return true
		}
	}
	return false
}

// isUpToDate reports whether a node has a key with its latest names and certificates.
func (v *clientView) isUpToDate(node, fingerprint string) bool {
	has := v.inventories()[node].List().Has(fingerprint)
	return has && !slices.ContainsFunc(v.reports.Differences(node, fingerprint), reconcile.Difference.Follows)
}

// isComplete reports whether the token has all of the client's objects that the state shows on any participating node. Keys that are to be
// destroyed need not be gone, because they are hidden.
func (v *clientView) isComplete() bool {
	mine := v.inventories()[v.node]
	// The node must participate in the slot, have reported its token, have carried out its certificate orders, and have read all objects.
	if !v.slot.Takes(v.node) || mine.Reported.IsZero() || len(mine.Orders) > 0 || v.objects.Unread > 0 || v.objects.Incomplete {
		return false
	}

	for _, k := range v.keys {
		if v.descriptionPending(v.node, k.fingerprint) {
			return false
		}
		// A key whose public half could not be determined yet may be one of the client's.
		if len(k.Public) == 0 && (k.Unverified.Code == hsm.UnverifiedLater || k.Unverified.Code == hsm.UnverifiedFailed) {
			return false
		}
	}

	for _, node := range coverage.TakesPart(v.slot) {
		if !v.acceptsChanges(v.node, node) || !v.hasKeysOf(node) || !v.hasCertificatesOf(node) {
			return false
		}
	}
	return true
}

// acceptsChanges reports whether node accepts the changes that are made on source. For that, node must participate in the slot, trust
// source, and have published the keys with which it receives packages.
func (v *clientView) acceptsChanges(node, source string) bool {
	return node == source || (v.slot.Takes(node) && v.state.Trusts(node, source) && v.slot.Seats[node].Receiver != "")
}

// hasKeysOf reports whether this token has all of the client's keys that node has reported, with their latest names and certificates.
func (v *clientView) hasKeysOf(node string) bool {
	mine := v.inventories()[v.node].List()
	for fp, theirs := range v.inventories()[node].List().All() {
		h, has := mine.Lookup(fp)
		switch {
		case has && v.keys[fp] != nil && h.Stored == theirs.Stored && h.Certs == theirs.Certs && h.Astray == theirs.Astray: // the same on both
		case !v.mayUse(theirs) && !(has && v.mayUse(h)), v.shadowedKeys()[fp]: // not listed anyway
		case v.keys[fp] == nil || !v.isUpToDate(v.node, fp):
			return false
		default:
			// This token also needs the key's certificates that node has under an ID that no key has.
			for digest := range strings.FieldsSeq(string(theirs.Astray)) {
				if !strings.Contains(string(h.Astray+h.Certs), digest) {
					return false
				}
			}
		}
	}

	return true
}

// hasCertificatesOf is hasKeysOf for the certificates that belong to no key.
func (v *clientView) hasCertificatesOf(node string) bool {
	theirs := v.inventories()[node]
	for digest, d := range theirs.Keyless.Held {
		if _, changes := theirs.Orders[digest]; !changes && d.Obstacle == "" && v.certs[digest] == nil {
			return false
		}
	}
	return true
}
