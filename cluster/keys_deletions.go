package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Programs retire keys themselves. Where the policy of a slot says so, a key that a program has deleted from the token of one
// node is destroyed on the others after a delay, unless somebody keeps it. The same holds for its certificates.
//
// The node where it was deleted has to prove that (node/inventory/marks.go), and says again after the delay that the key is gone. So
// nothing follows from a token that was exchanged, restored or cannot be read, or from a node that is offline then (keys_deletions_postponed.go).

const (
	minDeletions = 5                 // seconds
	maxDeletions = 90 * 24 * 60 * 60 // seconds

	// A token that loses more than lossFew keys within lossTime, and more than it has left, is damaged rather than tidied up. So is one
	// that loses the last of several.
	lossFew  = 3
	lossTime = 10 * time.Minute

	// maxFollowed bounds the finished orders that are remembered of deletions which were followed: programs retire keys for ever.
	maxFollowed = 200

	actDeleted   = "key.deleted" // by another program
	actPostponed = "key.postponed"
)

// DeletionWords say what becomes of a key that a program deletes on one node.
func (p SyncPolicy) DeletionWords() string {
	if p.Deletions == 0 {
		return "deletions stay on their node"
	}
	return "deletions follow after " + delayWords(p.Deletions)
}

// Delay is how long a deletion waits before others follow it.
func (p SyncPolicy) Delay() time.Duration { return time.Duration(p.Deletions) * time.Second }

// delayWords are a number of seconds in the largest unit that fits.
func delayWords(seconds int) string {
	for _, u := range []struct {
		name string
		size int
	}{{"day", 24 * 60 * 60}, {"hour", 60 * 60}, {"minute", 60}} {
		if seconds%u.size == 0 && (seconds > u.size || u.name != "day") {
			return plural(seconds/u.size, u.name)
		}
	}
	return plural(seconds, "second")
}

// checkDeletions refuses a delay that is too short or too long, or where keys do not travel automatically: nobody would
// bring back what was kept.
func checkDeletions(p SyncPolicy) error {
	switch {
	case p.Deletions == 0:
		return nil
	case !p.ByItself():
		return errorf(Invalid, "deletions can be followed only where keys are synchronized: with %s, keep the keys", ByHand)
	case p.Deletions < minDeletions || p.Deletions > maxDeletions:
		return errorf(Invalid, "deletions follow after %s at the earliest and %s at the latest, not after %d seconds", delayWords(minDeletions), delayWords(maxDeletions), p.Deletions)
	}
	return nil
}

// followsDeletion reports whether others follow when a key is deleted on a node.
func (s Slot) followsDeletion(node string, h Held) bool {
	return s.Sync.Deletions > 0 && s.Takes(node) && s.Sync.Moves(h)
}

// deleted notes which of the keys that a report removes were deleted by another program, and which lost all certificates to one.
func (s *State) deleted(c *ReportKeys, held *Inventory, m Meta) {
	slot := s.Slots[c.Slot]
	due := m.Time.Add(slot.Sync.Delay())
	var names []string
	for _, fp := range c.Deleted {
		if h, has := held.Keys[fp]; has && h.Certs == "" && h.CertsSince.Equal(m.Time) && slot.followsDeletion(m.Node, h) {
			held.bare(fp, due, s.Protocol())
			names = append(names, "certificates of "+h.Label+" ("+fp+")")
		}
		if g, gone := held.Gone[fp]; gone && g.At.Equal(m.Time) && slot.followsDeletion(m.Node, g.Key) {
			g.Due = due
			held.Gone = with(held.Gone, fp, g)
			names = append(names, g.Key.Label+" ("+fp+")")
		}
	}
	if len(names) == 0 {
		return
	}
	what := strings.Join(names[:min(len(names), 3)], ", ")
	if more := len(names) - 3; more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}
	if s.isLoss(c.Slot, m.Node, held, m.Time) {
		for _, fp := range sorted(held.Gone) {
			if g := held.Gone[fp]; !g.Due.IsZero() && m.Time.Sub(g.At) < lossTime {
				g.Loss = true
				held.Gone = with(held.Gone, fp, g)
			}
		}
		s.record(m, Entry{Act: actDeleted, Object: "slot/" + c.Slot, Result: Done, Alert: AlertLoss,
			Detail: clipTo(fmt.Sprintf("most keys are gone from the token of node/%s at once, so no other node follows before a person says so: %s", m.Node, what), maxText-10)})
		return
	}
	s.record(m, Entry{Act: actDeleted, Object: "slot/" + c.Slot, Result: Done,
		Detail: clipTo(fmt.Sprintf("by another program on node/%s; other nodes follow at %s, unless somebody keeps it: %s", m.Node, due.UTC().Format(time.RFC3339), what), maxText-10)})
}

// isLoss reports whether a token has lost so many keys that it looks damaged.
func (s *State) isLoss(slot, node string, held *Inventory, now time.Time) bool {
	n := 0
	for _, g := range held.Gone {
		if now.Sub(g.At) < lossTime {
			n++
		}
	}
	for _, d := range s.Destroyed { // with a short delay, others have followed the first of them already
		if d.Slot == slot && d.DeletedOn == node && now.Sub(d.DeletedAt) < lossTime {
			n++
		}
	}
	return n > lossFew && n > len(held.Keys) || n > 1 && len(held.Keys) == 0
}

// stay ends what would follow from the deletion of a key on a node.
func (i *Inventory) stay(fp string) {
	if g, gone := i.Gone[fp]; gone && !g.Due.IsZero() {
		g.Due, g.Loss, g.Postponed = time.Time{}, false, false
		i.Gone = with(i.Gone, fp, g)
	}
	i.endBaring(fp)
	if _, bare := i.Bared[fp]; bare {
		i.Bared = without(i.Bared, fp)
	}
	if len(i.Bared) == 0 {
		i.Bared = nil // as a snapshot has it
	}
}

// reconsiderDeletions ends what the policy of a slot does not ask for any more.
func (s *State) reconsiderDeletions(label string) {
	slot := s.Slots[label]
	for _, node := range sorted(s.Keys[label]) {
		inv := s.Keys[label][node]
		changed := false
		for _, fp := range sorted(inv.Gone) {
			if g := inv.Gone[fp]; !g.Due.IsZero() && !slot.followsDeletion(node, g.Key) {
				inv.stay(fp)
				changed = true
			}
		}
		for _, fp := range sorted(inv.Bared) {
			if !slot.followsDeletion(node, inv.Keys[fp]) {
				inv.stay(fp)
				changed = true
			}
		}
		if changed {
			s.Keys = with(s.Keys, label, with(s.Keys[label], node, inv))
		}
	}
}

// appears is about a key that a node has not had before. One that a program has put there again was not meant to be gone: what
// would follow from its deletion elsewhere ends. One that a package brings was on its way before.
func (s *State) appears(slot, fp string, m Meta) {
	d, ordered := s.Destruction(slot, fp)
	followed := ordered && d.DeletedOn != ""
	if s.Slots[slot].Sync.Deletions == 0 && !followed { // as usual, for each of many keys
		return
	}
	if n, asked := d.Nodes[m.Node]; followed && asked && n.Time.IsZero() {
		return // it is the copy that the order is about
	}
	var pending []string
	for node, inv := range s.Keys[slot] {
		if !inv.Gone[fp].Due.IsZero() {
			pending = append(pending, node)
		}
	}
	slices.Sort(pending)
	if !followed && len(pending) == 0 || s.Trips(slot, []string{fp}, m.Time).To(m.Node, fp, time.Time{}).Package != "" {
		return
	}
	if followed {
		s.Destroyed = without(s.Destroyed, d.Name())
	}
	for _, node := range pending {
		inv := s.Keys[slot][node]
		inv.stay(fp)
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
	}
	s.record(m, Entry{Act: keysKeep, Object: "slot/" + slot, Result: Done, Detail: "key " + fp + " was created again on node/" + m.Node + ", so its deletion is not followed"})
}

// FollowDeletion is the word of a node that a key which a program has deleted there is still gone after the delay. With it, the
// others destroy their copies. Since protocol 4 the same goes for deleted certificates.
type FollowDeletion struct {
	Slot    string `json:"slot"`
	Key     string `json:"key"`               // fingerprint
	Problem string `json:"problem,omitempty"` // why that is not certain any more: then the key stays on the others

	Missed string `json:"missed,omitempty" since:"4"` // the node where it was deleted could not confirm that in time: see keys_deletions_postponed.go
}

func (c *FollowDeletion) Kind() string { return keyFollow }

func (c *FollowDeletion) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(strings.TrimSuffix("key "+c.Key+": "+c.Problem, ": "), maxText-10)
}

func (c *FollowDeletion) validate() error {
	if c.Missed != "" {
		if err := checkName("node name", c.Missed); err != nil {
			return err
		}
	}
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkText("problem", c.Problem, maxText))
}

func (c *FollowDeletion) apply(s *State, m Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	g, gone := inv.Gone[c.Key]
	_, baring := inv.Baring[c.Key]
	switch {
	case c.Missed != "":
		return c.postpone(s, m)
	case baring && c.Problem == "":
		return c.followBare(s, m)
	case !gone || g.Due.IsZero() || g.Postponed:
		return refuse("not-followed", clip(c.Key), c.Slot, m.Node)
	case g.Loss:
		return refuse("loss-unconfirmed", c.Slot, m.Node)
	case m.Time.Before(g.Due):
		return refuse("deletion-early", g.Due.UTC().Format(time.RFC3339))
	}
	if c.Problem != "" || s.keepsMaster(c.Key) != nil {
		inv.stay(c.Key)
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
		object, detail := c.describe()
		s.record(m, Entry{Act: c.Kind(), Object: object, Result: Failed, Detail: detail})
		return nil
	}
	return s.follow(c.Slot, c.Key, m.Node, m)
}

// follow orders the nodes that take part to destroy a key that was deleted on one of them.
func (s *State) follow(slot, fp, deletedOn string, m Meta) error {
	g := s.Keys[slot][deletedOn].Gone[fp]
	if err := s.keepsMaster(fp); err != nil {
		return err
	}
	d := Destruction{Slot: slot, Key: g.Key, Time: m.Time, By: m.Actor.String(), DeletedOn: deletedOn, DeletedAt: g.At, Nodes: map[string]Destroyed{}}
	for _, node := range s.holdersOf(slot, fp) {
		if s.Slots[slot].Takes(node) {
			d.Nodes[node] = Destroyed{}
		}
	}
	s.forgetFollowed()
	if err := s.destroy(d); err != nil {
		return err
	}
	s.record(m, Entry{Act: keyFollow, Object: "slot/" + slot, Result: Done,
		Detail: clipTo(fmt.Sprintf("key %s (%s), which another program has deleted on node/%s at %s, is destroyed on %s", g.Key.Label, fp, deletedOn, g.At.UTC().Format(time.RFC3339), fewNames(sorted(d.Nodes))), maxText-10)})
	return nil
}

// forgetFollowed makes room for one more order that follows a deletion.
func (s *State) forgetFollowed() {
	var done []string
	for _, name := range sorted(s.Destroyed) {
		if d := s.Destroyed[name]; d.DeletedOn != "" && d.Open() == 0 {
			done = append(done, name)
		}
	}
	slices.SortStableFunc(done, func(a, b string) int { return s.Destroyed[a].Time.Compare(s.Destroyed[b].Time) })
	for len(done) >= maxFollowed {
		s.Destroyed, done = without(s.Destroyed, done[0]), done[1:]
	}
}

// KeepKeys keeps keys on all other nodes that a program has deleted on one, and lets them come back there where that takes
// nobody's approval.
type KeepKeys struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *KeepKeys) slot() string { return c.Slot }
func (c *KeepKeys) Kind() string { return keysKeep }

func (c *KeepKeys) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), maxText-10)
}

func (c *KeepKeys) validate() error { return check(checkLabel(c.Slot), checkPrints(c.Keys)) }

// allowed keeps nodes from deciding it.
func (c *KeepKeys) allowed(_ *State, m Meta) error {
	if m.Actor.Kind == ByNode {
		return refuse("keep-by-node")
	}
	return nil
}

func (c *KeepKeys) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}
	for _, fp := range c.Keys {
		kept := false
		for _, node := range sorted(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			_, bare := inv.Bared[fp]
			g, gone := inv.Gone[fp]
			if !bare && (!gone || g.Due.IsZero()) {
				continue
			}
			kept = true
			inv.stay(fp)
			if bare { // the certificates beside it elsewhere come back
				h := inv.Keys[fp]
				h.undelete(m.Time)
				inv.Keys = with(inv.Keys, fp, h)
			}
			if gone && !slices.ContainsFunc(ownActs(&RestoreKeys{}), s.CoveredAct) {
				inv.Gone = without(inv.Gone, fp)
				inv.Released = merged(inv.Released, []string{fp}, m.Time)
			}
			s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
		}
		if !kept {
			return refuse("no-deletion", clip(fp), c.Slot)
		}
	}
	return nil
}

// ConfirmDeletions has the others follow at once, also where a token has lost most of its keys.
type ConfirmDeletions struct {
	Slot string   `json:"slot"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *ConfirmDeletions) slot() string { return c.Slot }
func (c *ConfirmDeletions) Kind() string { return "deletions.confirm" }

func (c *ConfirmDeletions) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(plural(len(c.Keys), "key")+": "+strings.Join(c.Keys[:min(len(c.Keys), 5)], " "), maxText-10)
}

func (c *ConfirmDeletions) validate() error { return check(checkLabel(c.Slot), checkPrints(c.Keys)) }

// allowed keeps nodes from deciding it.
func (c *ConfirmDeletions) allowed(_ *State, m Meta) error {
	if m.Actor.Kind == ByNode {
		return refuse("deletion-by-node")
	}
	return nil
}

func (c *ConfirmDeletions) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}
	for _, fp := range c.Keys {
		found := false
		for _, node := range sorted(s.Keys[c.Slot]) {
			inv := s.Keys[c.Slot][node]
			if _, bare := inv.Bared[fp]; bare {
				found = true
				inv.confirmBare(fp, m.Time)
				s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
			}
			if !inv.Gone[fp].Due.IsZero() {
				found = true
				if err := s.follow(c.Slot, fp, node, m); err != nil {
					return err
				}
			}
		}
		if !found {
			return refuse("no-deletion", clip(fp), c.Slot)
		}
	}
	return nil
}
