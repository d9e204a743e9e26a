package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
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
		purposes = s.ReportedPurposes(put)
		held.ChangeKeys(c.Remove, put, s.Keys[c.Slot])
		if n := held.List().Len(); n > model.MaxKeys {
			return model.Refuse("keys-full", c.Slot, m.Node, n, model.MaxKeys)
		}

		recordDeletions(s, c, &held, m)
		trackLosses(s, c, s.Keys[c.Slot][m.Node], &held, m)
		forgetKept(&held, c)
	}

	settleRemovals(&held, c)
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
		logLosses(s, c.Slot, m)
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
			handleNewKey(s, c.Slot, h.Fingerprint, m)
		}
		turnsUp(s, c.Slot, h.Fingerprint, m.Node)
	}
	return put
}

func applyKeepCertificate(c *commands.KeepCertificate, s *state.State, m model.Meta) (err error) {
	r := c.Record
	act, found := s.Recording(m.Node, r)
	if !found {
		return model.Refuse("record-without-action", m.Node, r.Slot)
	}
	if d, ordered := s.Destruction(r.Slot, r.Key); ordered && d.DeletedOn == "" {
		return model.Refuse("being-destroyed", model.Clip(r.Key), r.Slot)
	}
	if r.As == model.KeptCurrent && !s.Certificates.Fits(r) {
		return model.Errorf(model.Full, "the cluster has no room for more certificates of tokens that cannot store them: destroy keys that are no longer used")
	}

	r.Node = m.Node
	if r.By == "" || r.Time.After(m.Time) {
		r.Time = m.Time
		r.By = act.Actor.String()
		if other, found := s.Certificates.ConcurrentRenewal(r); found {
			return model.Refuse("replaced-elsewhere", other.Node)
		}
	}

	if kind, changes := s.CertifiedPurpose(m.Node, r.Slot, r.Key); changes && r.As == model.KeptPurpose {
		setPurposes(s, r.Slot, map[string]string{r.Key: state.HeldUse(kind)})
	}

	if r.Evictable = s.SurplusOfClient(r); r.Evictable {
		r.As = model.KeptRemoved
		s.Certificates, err = s.Certificates.WithRemoved(r)
		return err
	}
	s.Certificates = state.TrimmedRecords(s.Certificates.With(r), s)
	return nil
}

// forgetCertificates removes the records of a key that is destroyed.
func forgetCertificates(s *state.State, slot, fp string) {
	s.Certificates = s.Certificates.Without(func(r model.CertificateRecord) bool { return r.Slot == slot && r.Key == fp })
}

// keepRemoved records the certificate that an order takes from its key.
func keepRemoved(s *state.State, c *commands.OrderCertificate, act model.Act, m model.Meta) (err error) {
	if d, ordered := s.Destruction(c.Slot, c.Order.Key); c.Keep == nil || (ordered && d.DeletedOn == "") {
		return nil
	}
	r := c.Keep.Record(c.Slot, c.Order.Key, act.Actor, m.Time)
	inv := s.Keys[c.Slot][m.Node]
	r.Evictable = inv.FromClient(inv.List().Get(r.Key), c.SHA256)
	r.Node = m.Node
	s.Certificates, err = s.Certificates.WithRemoved(r)
	return err
}

func applyConfirmLoss(c *commands.ConfirmLoss, s *state.State, m model.Meta) error {
	find := s.VanishedKey
	if c.Certificates {
		find = s.VanishedCertificate
	}

	var orders []model.Destruction
	for _, fp := range c.Keys {
		v, found := find(c.Slot, fp)
		if !found {
			return model.Refuse("not-vanished", model.Clip(fp), c.Slot)
		}
		orders = append(orders, model.Destruction{Slot: c.Slot, Key: v.Key, Time: m.Time, By: m.Actor.String(), Reason: c.Reason,
			DeletedOn: v.Node, DeletedAt: v.Time})
	}

	for keys := range slices.Chunk(c.Keys[min(len(c.Keys), commands.DescribedKeys):], commands.KeysPerEntry) {
		further := slices.DeleteFunc(slices.Clone(keys), func(fp string) bool { return slices.Contains(c.Keys[:min(len(c.Keys), model.MaxEntryKeys)], fp) })
		record(s, m, model.Entry{Act: c.Kind(), Object: "slot/" + c.Slot, Result: model.Done, Scope: model.NewScope(nil, further...),
			Detail: model.ClipTo("further keys: "+strings.Join(keys, " "), model.MaxText)})
	}

	if c.Certificates {
		confirmUncertified(s, c.Slot, c.Keys)
		return nil
	}
	return destroy(s, model.EndedByLoss, orders...)
}

// postponeDeletion leaves the decision on a deletion to users. Any node may report the missed confirmation, because postponing deletes nothing.
func postponeDeletion(c *commands.FollowDeletion, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][c.Missed]
	due, pending := inv.Unconfirmed()[c.Key]
	switch {
	case !pending:
		return model.Refuse("not-followed", model.Clip(c.Key), c.Slot, c.Missed)
	case m.Time.Before(due):
		return model.Refuse("deletion-early", due.UTC().Format(time.RFC3339))
	}

	what := "the certificates of " + inv.List().Get(c.Key).Label
	if g, gone := inv.Gone[c.Key]; gone {
		g.Postponed, what = true, "key "+g.Key.Label
		inv.Gone = cow.With(inv.Gone, c.Key, g)
	} else {
		inv.Baring = cow.With(inv.Baring, c.Key, model.Pending{Due: due, Postponed: true})
	}

	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], c.Missed, inv))
	record(s, m, model.Entry{Act: model.ActPostponed, Object: "slot/" + c.Slot, Result: model.Done, Scope: rules.ScopeOf(s, c),
		Detail: model.ClipTo(fmt.Sprintf("node/%s did not confirm the deletion at %s, so the other nodes keep until somebody decides: %s (%s)",
			c.Missed, due.UTC().Format(time.RFC3339), what, c.Key), model.MaxText-10)})
	return nil
}

// followCertDeletion applies the node's confirmation that the certificates of a key are still gone.
func followCertDeletion(c *commands.FollowDeletion, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	switch p := inv.Baring[c.Key]; {
	case p.Postponed:
		return model.Refuse("not-followed", model.Clip(c.Key), c.Slot, m.Node)
	case m.Time.Before(p.Due):
		return model.Refuse("deletion-early", p.Due.UTC().Format(time.RFC3339))
	}
	inv.ConfirmCertsDeleted(c.Key, m.Time)
	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, inv))
	record(s, m, model.Entry{Act: model.ActKeyFollow, Object: "slot/" + c.Slot, Result: model.Done, Scope: rules.ScopeOf(s, c),
		Detail: model.ClipTo(fmt.Sprintf("the certificates of %s (%s), which another program has deleted on node/%s, are deleted on the other nodes",
			inv.List().Get(c.Key).Label, c.Key, m.Node), model.MaxText-10)})
	return nil
}

// removalLife limits how long after a person's act the removal of a last copy counts as that person's decision. For the
// exception, see takeRemoval.
const removalLife = 10 * time.Minute

// expectRemoval notes that a person is about to remove a key from a node's token, and knows that it is the last copy. The note is needed
// because the node reports the removal only after the act, when it is sure that the key is gone. It also goes to the nodes that are
// removing the key already, because any of them may be the last to report, and to the nodes that may see the same token. Their next
// listing shows whether they do.
func expectRemoval(s *state.State, c *commands.BeginAct, m model.Meta) {
	keys := c.Keys.Items()
	if !c.Last || len(keys) != 1 || (c.Act != model.ActKeyRemoveHere && c.Act != commands.ActKeyRename) ||
		!s.Keys[c.Slot][m.Node].List().Has(keys[0].Fingerprint) {
		return
	}

	fp := keys[0].Fingerprint
	alike := s.Slots[c.Slot].Lookalikes()[m.Node]
	for _, node := range cow.SortedKeys(s.Keys[c.Slot]) {
		inv := s.Keys[c.Slot][node]
		if !s.Replays(earlier.LookalikesCountAsCopies) {
			if slices.Contains(alike, node) && inv.List().Has(fp) {
				inv.RemovingAlike = cow.With(inv.RemovingAlike, fp, c.ID)
			}
		}
		if node != m.Node && !s.IsUnsettled(inv, fp) {
			continue
		}

		inv.Ending = cow.With(inv.Ending, fp, m.Time.Add(removalLife))
		maps.DeleteFunc(inv.Ending, func(other string, until time.Time) bool { return until.Before(m.Time) && !s.IsUnsettled(inv, other) })
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}
}

// newSlot returns the slot that a first token creates. If a removed slot has the label, that slot leaves State.Removed and continues.
// Otherwise the slot is new, and has the synchronization settings of the token's first origin.
func newSlot(s *state.State, label string, origins []model.Slot, m model.Meta) model.Slot {
	if last := s.Labeled(label); last.Label != "" {
		origins = append([]model.Slot{last}, origins...)
	}

	slot := model.Slot{Label: label, Created: m.Time, Isolated: s.IsIsolated(label)} // the audit log knows slots only by label
	slot.DeliveryEnded = s.LastDelivery(origins, m)
	for _, origin := range slices.Backward(origins) {
		if origin.Label != label {
			slot.Sync = origin.Sync
			continue
		}
		s.Removed = model.OrNil(cow.Without(s.Removed, origin.ID()))
		for _, other := range s.Slots {
			if name := origin.Settings.Name; other.Label == name || other.Settings.Name == name {
				origin.Settings.Name = ""
			}
		}
		origin.Isolated = origin.Isolated || slot.Isolated
		return origin
	}

	return slot
}

// setPurposes gives keys a purpose on all nodes. uses has the purposes in the form of Held.Use, by fingerprint.
func setPurposes(s *state.State, slot string, uses map[string]string) {
	for node, inv := range s.Keys[slot] {
		var put []model.Held
		gone := inv.Gone
		for fp, use := range uses {
			if h, has := inv.List().Lookup(fp); has && h.Use != use {
				h.Use = use
				put = append(put, h)
			}
			if g, had := inv.Gone[fp]; had && g.Key.Use != use {
				g.Key.Use = use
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

func applySetPurpose(c *commands.SetPurpose, s *state.State, m model.Meta) error {
	setPurposes(s, c.Slot, map[string]string{c.Key: state.HeldUse(c.Use)})
	chosen := model.CertificateRecord{Slot: c.Slot, Key: c.Key, As: model.KeptPurpose, Node: m.Node, Time: m.Time, By: m.Actor.String()}
	s.Certificates = state.TrimmedRecords(s.Certificates.With(chosen), s)
	return nil
}
