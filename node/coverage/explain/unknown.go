package explain

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// unknown returns what Keyferry cannot know about keys with these grants.
func (m Snapshot) unknown(grants []access.Grant) []string {
	var list []string
	if has(grants, access.Code) {
		list = append(list, "Who was told an authentication code that people enter.")
	}
	if has(grants, access.App) || has(grants, access.Client) {
		list = append(list, "Who controls a program, or has copied its authentication code or credential.")
	}
	if slices.ContainsFunc(grants, func(g access.Grant) bool { return g.Replicas }) {
		list = append(list, "Who can read a secret of replicas. That includes the administrators of its Kubernetes cluster or CI system, "+
			"anyone who can start a pod or job with it, and anyone with a backup of it.")
	}

	list = append(list, "Who has a copy that was made with other tools, before an import, or on a token that Keyferry does not remember.",
		"Who administers the HSMs, and what their own tools allow.")
	if has(grants, access.RecoveryCode) {
		secret := "the recovery code"
		if has(grants, access.BackupKey) { // a spare code does not stand in for smart cards
			secret += " or its spare code"
		}
		list = append(list, "Who has seen "+secret+". Earlier recovery codes and smart cards still open the backups of their time.")
	}
	if has(grants, access.WrappingKey) {
		list = append(list, "Who really has the shares of a wrapping key, and which other devices have it. An officer has entered the names.")
	}
	if has(grants, access.SpareCode) {
		list = append(list, "Who has seen the spare code. Earlier spare codes still work with the cluster's data of their time.")
	}
	if r := m.State.Backup.After; r != nil {
		list = append(list, "Who has the tokens from before the restore on "+r.Time.UTC().Format(time.DateOnly)+
			". They may still have their keys, even where new tokens have replaced them.")
	}

	list = append(list, unknownExports(m.State, grants)...)

	stale := map[string]bool{}
	for _, g := range grants {
		if g.Way == access.Node && !g.Removed && (slices.Contains(m.Offline, g.Node) || m.State.Slots[g.Slot].Seats[g.Node].State != model.Active) {
			stale[g.Node] = true
		}
	}

	if len(stale) > 0 {
		list = append(list, "What has changed on the tokens of "+some(slices.Sorted(maps.Keys(stale)), "node")+" since the slot was closed or the node went offline.")
	}
	return list
}

func has(grants []access.Grant, way access.Way) bool {
	return slices.ContainsFunc(grants, func(g access.Grant) bool { return g.Way == way })
}

// copies summarizes the nodes' reports on a key, in all slots.
type copies struct {
	secret      bool
	right       string   // that clients need for it, if it is a secret key
	holders     []string // nodes, in order
	extractable []string
	readable    []string // its value is not sensitive
	exposed     []string // it is extractable, and no key domain is proved to keep it
	files       []string // a key domain keeps it in a software module

	// Each of these is set if it is true of some copy in exposed.
	ordered   bool // the key was created as non-extractable, and waits for its order
	unguarded bool // no promise keeps the code of its token secret
}

func copiesOf(s *state.State, fp string) (c copies) {
	for label, slot := range s.Keys {
		for node, inv := range slot {
			h, has := inv.List().Lookup(fp)
			if !has {
				continue
			}

			c.right = model.SecretRight(h.Type)
			c.secret = h.Class == model.SecretKey
			c.holders = append(c.holders, node)
			if h.Extractable {
				c.extractable = append(c.extractable, node)
			}

			switch in := s.Slots[label]; {
			case !h.Extractable:
			case !h.Protected || in.Domain.ID == "" || in.OutsideDomain(node):
				c.exposed = append(c.exposed, node)
				c.addPromise(s, label, fp)
			case in.Seats[node].Software:
				c.files = append(c.files, node)
			}

			if h.Extractable && !h.Sensitive {
				c.readable = append(c.readable, node)
			}
		}
	}

	for _, names := range []*[]string{&c.holders, &c.extractable, &c.readable, &c.exposed, &c.files} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	return c
}

// addPromise notes what follows for an extractable copy if the key was created as non-extractable.
func (c *copies) addPromise(s *state.State, label, fp string) {
	u := s.UnmetOf(label, fp)
	if u.Promised && !u.MetWithoutSealing() {
		c.ordered = true
	}
	if !u.MetWithoutSealing() || state.CodeKnown(s, label) {
		c.unguarded = true
	}
}

// nonExtractable reports whether tokens have the key, and none can export it.
func (c copies) nonExtractable() bool { return len(c.holders) > 0 && len(c.extractable) == 0 }

// summary says whether those who can use the key can obtain it, too.
func (c copies) summary() string {
	switch {
	case len(c.holders) == 0:
		return "No token of a current slot is known to have this key."
	case c.nonExtractable():
		return "The key is not extractable, so its tokens let people use it, but not copy it through PKCS#11. The HSM's own tools may still copy it. " +
			"Copies from before it was made non-extractable or imported are not affected."
	case len(c.readable) > 0:
		return "The key is not marked sensitive on " + some(c.readable, "node") + ", so anyone who can log in to the token there can read it in plaintext."
	case len(c.exposed) == 0:
		return "The key is in a key domain, so its tokens let people use it, but not take it. Backups, and anyone with a token's SO PIN, can. " +
			"Copies from before it was protected are not affected."
	case !c.unguarded:
		return "The key was created as non-extractable, and no person or program can take it from a token, " +
			"because only the nodes know the authentication codes. It stays extractable for the nodes, which copy it and back it up, " +
			"so root on " + some(c.exposed, "node") + " can take it."
	case c.ordered:
		return "The key was created as non-extractable, and has an order to become so. Until then it is extractable on " + some(c.exposed, "node") +
			", so anyone who can log in to the token there can also take a copy."
	}
	return "The key is extractable on " + some(c.exposed, "node") + ", so anyone who can log in to the token there can also take a copy."
}

// FindAbsent returns the fingerprints of the keys that a slot with the label had, and that are in escrow, exported, or remembered of removed
// or lost tokens. name is the label of a key, or at least 8 characters of its fingerprint.
func FindAbsent(s *state.State, slot, name string) []string {
	found := map[string]bool{}
	match := func(fp, label string) {
		if label == name || (len(name) >= 8 && strings.HasPrefix(fp, strings.ToLower(name))) {
			found[fp] = true
		}
	}

	for _, had := range slotsWithLabel(s, slot) {
		for fp, k := range had.Removed.Keys {
			match(fp, k.Label)
		}
	}

	if r := s.Backup.After; r != nil {
		for fp, k := range r.Slots[slot].Keys {
			match(fp, k.Label)
		}
	}

	for fp, e := range s.Escrow.Keys {
		if e.Slot == slot {
			match(fp, e.Label)
		}
	}

	for _, e := range s.Exported {
		if e.Slot == slot {
			match(e.Key, e.Label)
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// taking returns c for an extractable key in a slot with a key domain, and otherwise nil.
func (c copies) taking(slot model.Slot) *copies {
	if slot.Domain.ID == "" || len(c.extractable) == 0 {
		return nil
	}
	return &c
}
