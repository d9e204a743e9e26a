package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetPurpose(c *commands.SetPurpose, s *state.State, m model.Meta) error {
	setPurposes(s, c.Slot, map[string]string{c.Key: state.HeldUse(c.Use)})
	chosen := model.CertificateRecord{Slot: c.Slot, Key: c.Key, As: model.KeptPurpose, Node: m.Node, Time: m.Time, By: m.Actor.String()}
	s.Certificates = state.TrimmedRecords(s.Certificates.With(chosen), s)
	return nil
}

// setPurposes gives keys a purpose on all nodes. uses has the purposes in the form of Held.Use, by fingerprint.
func setPurposes(s *state.State, slot string, uses map[string]string) {
	for node, inv := range s.Keys[slot] {
		var put []model.Held
		gone := inv.Gone
		for fp, use := range uses {
			if h, has := inv.List().Lookup(fp); has && (h.Use != use || h.Guessed) {
				h.Use = use
				h.Guessed = false
				put = append(put, h)
			}
			if g, had := inv.Gone[fp]; had && (g.Key.Use != use || g.Key.Guessed) {
				g.Key.Use = use
				g.Key.Guessed = false
				inv.Gone = cow.With(inv.Gone, fp, g)
			}
		}

		if len(put) > 0 {
			inv.ChangeKeys(nil, put, s.Keys[slot])
		}
		if len(put) > 0 || !cow.Same(gone, inv.Gone) {
			s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
		}
	}
}
