package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyReportData(c *commands.ReportData, s *state.State, m model.Meta) error {
	if _, _, err := s.FindSeat(c.Slot, m.Node); err != nil {
		return err
	}
	inv := s.Keys[c.Slot][m.Node]
	data, gone := map[string]model.Datum{}, map[string]model.GoneDatum{}
	maps.Copy(data, inv.Objects(c.Certificates).Held)
	maps.Copy(gone, inv.Objects(c.Certificates).Gone)
	for _, name := range c.Remove {
		if d, was := data[name]; was && (d.Obstacle == "" || !c.Certificates) { // one that is never copied must not displace others
			gone[name] = model.GoneDatum{Digest: d.Digest, At: m.Time}
		}
		delete(data, name)
	}
	for name, d := range c.Put {
		data[name] = d
		delete(gone, name)
	}
	if len(data) > model.MaxData {
		return model.Refuse("data-full", c.Slot, m.Node, len(data), model.MaxData)
	}
	for len(gone) > model.MaxData { // the oldest memory goes
		delete(gone, slices.MinFunc(cow.SortedKeys(gone), func(a, b string) int { return gone[a].At.Compare(gone[b].At) }))
	}
	inv.SetObjects(c.Certificates, model.Objects{Held: data, Gone: gone, Problem: c.Problem})
	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, inv))
	return nil
}

func applyReportKeys(c *commands.ReportKeys, s *state.State, m model.Meta) error {
	if _, _, err := s.FindSeat(c.Slot, m.Node); err != nil {
		return err
	}

	held := s.Keys[c.Slot][m.Node]
	var purposes map[string]string
	if len(c.Put)+len(c.Remove) > 0 {
		s.NoteRemoved(c, &held, m)
		put := notePut(s, c, &held, m)
		purposes = s.ReportedPurposes(c.Slot, put)
		held.ChangeKeys(c.Remove, put, s.Keys[c.Slot])
		if n := held.List().Len(); n > model.MaxKeys {
			return model.Refuse("keys-full", c.Slot, m.Node, n, model.MaxKeys)
		}

		whereabouts.RecordDeletions(s, c, &held, m)
		whereabouts.TrackLosses(s, c, s.Keys[c.Slot][m.Node], &held, m)
		whereabouts.ForgetKept(&held, c)
	}

	whereabouts.SettleRemovals(&held, c)
	s.DropSurvivors(c, s.Keys[c.Slot][m.Node], &held)
	held.Revision = max(held.Revision, c.Revision)
	if c.Complete {
		held.Reported = m.Time
		held.Loose = c.Loose
		held.Incomplete = c.ListingIncomplete
	}

	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, held))
	if len(c.Put)+len(c.Remove) > 0 {
		setPurposes(s, c.Slot, purposes)
		pruneAcceptances(s, c.Slot)
		dropRegainedKeys(s, c.Slot, m.Node)
	}
	if c.LogLosses {
		whereabouts.LogLosses(s, c.Slot, m)
	}
	return nil
}

// notePut ends what has waited for the keys that a report adds or changes, and returns them as they are to be listed.
func notePut(s *state.State, c *commands.ReportKeys, held *model.Inventory, m model.Meta) []model.Held {
	listed := held.List()
	put := make([]model.Held, 0, len(c.Put))
	for _, h := range c.Put {
		old, was := listed.Lookup(h.Fingerprint)
		if h.Outdated(old) {
			continue
		}

		h = s.CompleteKey(c.Slot, held, h, m)
		put = append(put, h)
		held.Arrived(h.Fingerprint)
		if h.Certs != "" {
			held.CancelDeletion(h.Fingerprint)
		}
		if !was {
			whereabouts.HandleNewKey(s, c.Slot, h.Fingerprint, m)
		}
		destroyFoundCopy(s, c.Slot, h.Fingerprint, m.Node)
	}
	return put
}
