package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// PackageFor finds a package of which node is a receiver.
func (s *State) PackageFor(id, node string) (model.Package, error) {
	p, ok := s.Packages[id]
	if !ok {
		return p, model.Refuse("no-package", id)
	}
	if !slices.Contains(p.Receivers, node) {
		return p, model.Refuse("package-of-others", id, node)
	}
	return p, nil
}

// Trips finds the packages with the given keys. Its cost is linear in the keys of the slot's recorded packages, not per node.
func (s *State) Trips(slot string, keys []string, now time.Time) model.Trips {
	trips := model.Trips{By: map[string][]*model.TrackedPackage{}, Held: s.Keys[slot]}
	asked := make(map[string]bool, len(keys))
	for _, fp := range keys {
		asked[fp] = true
	}

	for id, p := range s.Packages {
		if len(keys) == 0 || p.Slot != slot || !p.Auto {
			continue
		}

		t := &model.TrackedPackage{Read: p.Created, To: map[string]model.Trip{}, Receipts: p.Receipts}
		if !p.Listed.IsZero() && p.Listed.Before(p.Created) {
			t.Read = p.Listed
		}

		for _, fp := range p.Keys {
			if asked[fp] {
				t.Keys, trips.By[fp] = append(t.Keys, fp), append(trips.By[fp], t)
			}
		}

		if len(t.Keys) == 0 {
			continue
		}

		trips.Packages = append(trips.Packages, t)
		for _, node := range p.Receivers {
			if s.forEarlierNode(&p, node) {
				continue
			}
			if live, ended, reason := p.TransferStatus(node, s.Keys[slot][node], now); live {
				t.To[node] = model.Trip{Package: id}
			} else {
				t.To[node] = model.Trip{Tries: 1, Last: ended, Reason: reason}
			}
		}
	}

	return trips
}

// forEarlierNode reports whether a package was for an earlier node with the name of a member.
func (s *State) forEarlierNode(p *model.Package, node string) bool {
	if s.Replays(earlier.PackagesOutliveNodes) {
		return false
	}
	return p.Created.Before(s.Nodes[node].Joined)
}

// Unanswered reports whether a package is in transit to a node that has sent no receipt yet.
func (s *State) Unanswered(p *model.Package, node string, now time.Time) bool {
	if _, answered := p.Receipts[node]; answered || !slices.Contains(p.Receivers, node) || s.forEarlierNode(p, node) {
		return false
	}
	live, _, _ := p.TransferStatus(node, model.Inventory{}, now) // the inventory matters only after a receipt
	return live
}

// CheckTransfer refuses an automatically sent package whose keys are already on the receiver, were removed there, or are in
// transit. So only one node at a time sends a key to another.
func (s *State) CheckTransfer(p *model.Package, m model.Meta) error {
	slot := s.Slots[p.Slot]
	policy := slot.Sync
	if !policy.ByItself() {
		return model.Refuse("not-synchronized", p.Slot)
	}

	mine := s.Keys[p.Slot][m.Node].List()
	trips := s.Trips(p.Slot, p.Keys, m.Time)
	for _, node := range p.Receivers {
		inv := s.Keys[p.Slot][node]
		switch {
		case !slot.Takes(node):
			return model.Refuse("left-out", node, p.Slot)
		case !s.Trusts(node, m.Node):
			return model.Refuse("no-trust-now", node, m.Node)
		}

		for _, fp := range p.Keys {
			h, has := inv.List().Lookup(fp)
			_, gone := inv.Gone[fp]
			// The receiver lacks either the key, or changes to its copy. Names and certificates are compared by Held.Entry if the receiver
			// reports one, and otherwise by Held.Behind.
			lacks := true
			trip := trips.To(node, fp, time.Time{})
			if !h.Entry.IsZero() {
				trip = trips.Update(node, fp, m.Time)
				lacks = h.Entry != mine.Get(fp).Entry
			} else if has {
				lacks = h.Behind(mine.Get(fp))
				trip = trips.To(node, fp, mine.Get(fp).Touched())
			}

			if _, ordered := s.Destruction(p.Slot, fp); ordered {
				return model.Refuse("key-destroyed", model.Clip(fp), p.Slot)
			}
			if !lacks || gone {
				return model.Refuse("key-there", model.Clip(fp), p.Slot, node)
			}
			if trip.Package != "" {
				return model.Refuse("key-under-way", model.Clip(fp), p.Slot, node, trip.Package)
			}
			if _, released := inv.Released[fp]; policy.Mode == model.OnApproval && !released && !has {
				return model.Refuse("key-unreleased", model.Clip(fp), p.Slot, node)
			}
		}
	}

	return nil
}

// LostSendRace reports whether a package was refused because another node was faster. Nodes agree on the sender in this way,
// so the refusal needs no attention.
func (s *State) LostSendRace(why *model.Error) bool {
	if s.Replays(earlier.SendRacesLogged) {
		return false
	}
	return why.Reason == "key-there" || why.Reason == "key-under-way"
}
