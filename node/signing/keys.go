package signing

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
)

// names finds the private keys of slots by label, ID and fingerprint, whichever nodes have them. It asks no HSM, so nodes decide alike.
type names struct {
	mu    sync.Mutex
	slots map[string]named
}

type named struct {
	from map[string]cluster.Inventory // states share what did not change, so this is the same map for as long as nothing has
	keys map[string][]cluster.Held
}

const mostSlots = 1000 // that are remembered: more than there can be

func (n *names) find(s *cluster.State, slot, name string) []cluster.Held {
	from := s.Keys[slot]
	n.mu.Lock()
	defer n.mu.Unlock()
	have := n.slots[slot]
	if have.keys == nil || reflect.ValueOf(from).Pointer() != reflect.ValueOf(have.from).Pointer() {
		have = named{from, map[string][]cluster.Held{}}
		have.fill()
		if n.slots == nil || len(n.slots) >= mostSlots {
			n.slots = map[string]named{}
		}
		n.slots[slot] = have
	}
	return have.keys[name]
}

func (n named) fill() {
	seen := map[string]bool{}
	for _, node := range slices.Sorted(maps.Keys(n.from)) {
		for fp, h := range n.from[node].Keys {
			if seen[fp] || h.Class != cluster.PrivateKey {
				continue
			}
			seen[fp] = true
			for _, name := range namesOf(h) {
				n.keys[name] = append(n.keys[name], h)
			}
		}
	}
}

// namesOf are the names by which a key can be asked for, each once.
func namesOf(h cluster.Held) []string {
	all := []string{h.Fingerprint}
	for _, name := range []string{h.ID, h.Label} {
		if name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// chosen is the key that a program means, if it may use it.
func (s *Signing) chosen(c cluster.SigningClient, slot, name string) (cluster.Held, error) {
	if slot != "" && slot != c.Slot {
		return cluster.Held{}, fail(403, "slot_denied", "the signing client %s may use keys of slot %q, not of slot %q", c.Name, c.Slot, acts.Clipped(slot))
	}
	if name == "" {
		return cluster.Held{}, invalid("the \"key\" is missing: send its label, ID or fingerprint")
	}
	state := s.h.State()
	keys := s.names.find(state, c.Slot, name)
	switch {
	case len(keys) == 0:
		return cluster.Held{}, fail(404, "no_key", "slot %q has no private key %q", c.Slot, acts.Clipped(name))
	case len(keys) > 1:
		var which []string
		for _, k := range keys[:min(len(keys), 10)] {
			which = append(which, k.Fingerprint)
		}
		slices.Sort(which)
		return cluster.Held{}, fail(409, "ambiguous_key", "%d keys of slot %q are called %q: send a fingerprint instead (%s)", len(keys), c.Slot, acts.Clipped(name), strings.Join(which, ", "))
	case !hasKey(c, keys[0]):
		return cluster.Held{}, fail(403, "key_denied", "the signing client %s may not use the key %q", c.Name, acts.Clipped(name))
	}
	kind := state.KeyKind(c.Slot, keys[0].Fingerprint)
	if !slices.Contains(c.Uses, kind) {
		return cluster.Held{}, fail(403, "use_denied", "the signing client %s may not use the key %q: its purpose is %q, and the client may use keys for %s", c.Name, acts.Clipped(name), kind, strings.Join(c.Uses, ", "))
	}
	if err := state.Slots[c.Slot].Refuses(s.h.Self(), cluster.UsesOfKey(kind)...); err != nil {
		return cluster.Held{}, fail(403, "use_denied", "%s", err)
	}
	return keys[0], nil
}
