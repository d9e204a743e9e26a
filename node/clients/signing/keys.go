package signing

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// keyIndex indexes the keys of slots by label, ID and fingerprint. It uses only the replicated state, so all nodes agree.
type keyIndex struct {
	mu    sync.Mutex
	slots map[string]slotIndex
}

type slotIndex struct {
	from map[string]model.Inventory // states share unchanged maps, so the same map means the same keys
	keys map[string][]model.Held
}

const maxCachedSlots = 1000 // bounds the caches; more than can exist

func (n *keyIndex) find(s *state.State, slot, name string) []model.Held {
	return n.of(s, slot)[name]
}

// of returns the keys of a slot by each of their names. The map is shared.
func (n *keyIndex) of(s *state.State, slot string) map[string][]model.Held {
	from := s.Keys[slot]
	n.mu.Lock()
	defer n.mu.Unlock()
	have := n.slots[slot]
	if have.keys == nil || !cow.Same(from, have.from) {
		have = slotIndex{from, map[string][]model.Held{}}
		have.fill()
		if n.slots == nil || len(n.slots) >= maxCachedSlots {
			n.slots = map[string]slotIndex{}
		}
		n.slots[slot] = have
	}
	return have.keys
}

// fill indexes each key once, under the names that it has on the first node. It omits the types of secret keys that no right covers.
func (n slotIndex) fill() {
	seen := map[string]bool{}
	for _, node := range slices.Sorted(maps.Keys(n.from)) {
		for fp, h := range n.from[node].List().All() {
			if seen[fp] || (h.Class == model.SecretKey && model.SecretRight(h.Type) == "") {
				continue
			}
			seen[fp] = true
			for _, name := range namesOf(h) {
				n.keys[name] = append(n.keys[name], h)
			}
		}
	}
}

// namesOf returns the distinct names by which a client can request a key.
func namesOf(h model.Held) []string {
	all := []string{h.Fingerprint}
	for _, name := range []string{h.ID, h.Label} {
		if name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// resolveKey resolves the key that a client names, and checks that the client may use it.
func (s *Signing) resolveKey(c model.Client, slot, name string) (model.Held, error) {
	if slot != "" && slot != c.Slot {
		return model.Held{}, fail(403, "slot_denied", "the client %s may use keys of slot %q, not of slot %q", c.Name, c.Slot, acts.Clipped(slot))
	}
	if name == "" {
		return model.Held{}, invalid("the \"key\" is missing: send its label, ID or fingerprint")
	}

	state := s.h.State()
	keys := s.names.find(state, c.Slot, name)
	if slices.ContainsFunc(keys, c.SeesType) { // a secret key does not make the name of a private key ambiguous for others
		keys = slices.DeleteFunc(slices.Clone(keys), func(h model.Held) bool { return !c.SeesType(h) })
	}

	switch {
	case len(keys) == 0:
		return model.Held{}, fail(404, "no_key", "slot %q has no private key %q", c.Slot, acts.Clipped(name))
	case len(keys) > 1:
		var which []string
		for _, k := range keys[:min(len(keys), 10)] {
			which = append(which, k.Fingerprint)
		}
		slices.Sort(which)
		return model.Held{}, fail(409, "ambiguous_key", "%d keys of slot %q are called %q: send the ID or the fingerprint instead (%s)",
			len(keys), c.Slot, acts.Clipped(name), strings.Join(which, ", "))
	}

	return keys[0], mayUse(state, c, keys[0], name)
}

// MayUse refuses a key of the client's slot that the client may neither use nor see. Rights count only for secret keys.
func MayUse(state *state.State, c model.Client, key model.Held) error {
	return mayUse(state, c, key, key.Fingerprint)
}

// mayUse is MayUse for a key that the client has called by some name.
func mayUse(state *state.State, c model.Client, key model.Held, name string) error {
	if !HasKey(c, key) {
		return fail(403, "key_denied", "the client %s may not use the key %q", c.Name, acts.Clipped(name))
	}
	if !c.SeesType(key) {
		return fail(403, "key_denied", "the client %s may not use the secret key %q: that needs a PKCS#11 client with the right %q",
			c.Name, cmp.Or(key.Label, acts.Clipped(name)), cmp.Or(model.SecretRight(key.Type), "for its type"))
	}
	if d, ordered := state.Destruction(c.Slot, key.Fingerprint); ordered && d.DeletedOn == "" { // a token may be unable to destroy it
		return fail(404, "no_key", "the key %q is being destroyed", acts.Clipped(name))
	}

	kind := state.KeyKind(c.Slot, key.Fingerprint) // no client may use master escrow keys
	if !slices.Contains(c.Uses, kind) {
		return fail(403, "use_denied", "the client %s may not use the key %q: its purpose is %q, and the client may use keys for %s",
			c.Name, cmp.Or(key.Label, acts.Clipped(name)), kind, strings.Join(c.Uses, ", "))
	}
	if err := state.Slots[c.Slot].Refuses(model.Actor{}, model.UsesOfKey(kind)...); err != nil {
		return fail(403, "use_denied", "%s", err)
	}
	return nil
}

// A target is the key of a request, which its client may use.
type target struct {
	model.Held
	temporary *hsm.Key // set if only this node has it, and the replicated state does not
}

// byFingerprint resolves and authorizes the key of a PKCS#11 client. Labels and IDs do not count, because programs choose them.
func (s *Signing) byFingerprint(c model.Client, fingerprint string) (target, error) {
	state := s.h.State()
	if own, has := state.Keys[c.Slot][s.h.Name()].List().Lookup(fingerprint); has { // an offline node may have outdated names
		return target{Held: own}, s.permits.check(state, c, own)
	}

	for _, h := range s.names.find(state, c.Slot, fingerprint) {
		if h.Fingerprint == fingerprint {
			return target{Held: h}, MayUse(state, c, h)
		}
	}

	if s.Temporary != nil {
		if k, ok := s.Temporary(c, fingerprint); ok {
			return target{model.Held{Fingerprint: fingerprint, Label: "of a session"}, &k}, nil
		}
	}
	return target{}, fail(404, "no_key", "slot %q has no key %q on %s", c.Slot, acts.Clipped(fingerprint), s.h.Name())
}

// A Key is a key of a slot.
type Key struct {
	model.Held
	Purpose string // one of model.KeyKinds, or model.UseEscrow
}

// HasName reports whether a client can name the key in this way.
func (k Key) HasName(name string) bool { return slices.Contains(namesOf(k.Held), name) }

// Keys returns the keys of a slot that clients can use, on all nodes, ordered by label.
func (s *Signing) Keys(slot string) (list []Key) {
	state := s.h.State()
	for name, keys := range s.names.of(state, slot) {
		for _, h := range keys {
			if h.Fingerprint == name {
				list = append(list, Key{h, state.KeyKind(slot, name)})
			}
		}
	}
	slices.SortFunc(list, func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	return list
}

// refusesSecret reports whether a secret key is of no use to a client because it protects other keys. The exception is a key that only wraps,
// for a client with the right to wrap.
func refusesSecret(s *state.State, c model.Client, h model.Held) bool {
	return coverage.ProtectsKeys(s, c.Slot, h.Fingerprint) && !(c.May(model.RightWrap) && coverage.OnlyWraps(s, c.Slot, h.Fingerprint))
}

// ClientsOf returns the names of the clients that may use a key while they are open, in order.
func ClientsOf(s *state.State, slot, fingerprint string, now time.Time) (names []string) {
	h, err := coverage.HeldIn(s, slot, fingerprint)
	if err != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Clients)) {
		c := s.Clients[name]
		if c.Slot == slot && !c.InDoubt() && now.Before(c.Until) && HasKey(c, h) && c.SeesType(h) && !refusesSecret(s, c, h) &&
			slices.Contains(c.Uses, s.KeyKind(slot, fingerprint)) {
			names = append(names, name)
		}
	}
	return names
}

// ClientsLosing returns the clients that may use a key, but not with another purpose.
func ClientsLosing(s *state.State, slot, fingerprint, purpose string, now time.Time) []string {
	return slices.DeleteFunc(ClientsOf(s, slot, fingerprint, now), func(name string) bool { return slices.Contains(s.Clients[name].Uses, purpose) })
}

// HasKey reports whether a client was given a key, or has created it. Its purpose may still keep the client from using it.
func HasKey(c model.Client, h model.Held) bool { return c.HasKey(h.Fingerprint, namesOf(h)...) }
