package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

// verdict summarizes whether the keys are usable and backed up. It is no better than the worst alert, and green only if
// nothing is unknown.
func (s *survey) verdict(alerts []situation.Alert) words.Mark {
	m := s.keyVerdict()
	if s.Comparing && s.Current() {
		m = mark(worse(m.Tone, mute), "At the last comparison: "+m.Word)
	}

	if len(alerts) == 0 || alerts[0].Note() {
		if unknown := s.unknown(); m.Tone == ok && unknown != "" {
			return mark(mute, m.Word+" "+unknown)
		}
		return m
	}

	if m.Tone == ok {
		m.Word += " Something else needs attention."
	}
	return mark(worse(m.Tone, alerts[0].Severity), m.Word)
}

// ceremonyVerdict says whether an offline machine can be switched off. It is no better than the worst alert.
func (s *survey) ceremonyVerdict(c situation.Ceremony, alerts []situation.Alert) words.Mark {
	switch alerted := len(alerts) > 0 && !alerts[0].Note(); {
	case alerted && c.IsOpen():
		return mark(alerts[0].Severity, c.Summary)
	case alerted:
		return mark(alerts[0].Severity, "Something needs attention before you switch this machine off.")
	case c.IsOpen() || !s.Verified():
		return neutral(c.Summary)
	}
	return mark(ok, c.Summary)
}

// unknown says what could be wrong although there is no alert, or returns "".
func (s *survey) unknown() string {
	// The slots that some node has, but whose keys no node has listed yet.
	unlisted := slices.DeleteFunc(s.SlotLabels(), func(label string) bool {
		for _, inv := range s.State.Keys[label] {
			if inv.List().Len() > 0 || !inv.Reported.IsZero() {
				return true
			}
		}
		return len(s.seats[label]) == 0 || s.bySlot[label].all > 0
	})

	switch unheard := situation.SomeNodes(s.Unheard()); {
	case len(unlisted) > 0:
		return fmt.Sprintf("The keys of slot %s are not known until a node has listed them.", unlisted[0])
	case s.keys.updating > 0:
		return "A change is being copied to other nodes."
	case len(unheard) > 0:
		return fmt.Sprintf("The problems of %s are not known yet.", unheard)
	}

	return ""
}

// keyVerdict says whether the keys are usable, and then whether they are backed up. It does not consider alerts.
func (s *survey) keyVerdict() words.Mark {
	t := s.keys
	switch {
	case !s.Current():
		return mark(bad, "It is not known whether all keys are usable and backed up.")
	case s.backups.Coverage.Restoring:
		return mark(bad, "The keys of the lost cluster are not all restored yet.")
	case t.vanished > 0:
		return mark(bad, keysAre(t.vanished)+" on no node any more.")
	case t.all == 0 && slices.ContainsFunc(s.slotRows(), func(r Slot) bool { return r.activeOn < r.seats }):
		return mark(mute, "No keys are known, but not all slots can be checked now.")
	case t.all == 0:
		return neutral("There are no keys yet.")
	}

	all := fmt.Sprintf("All %d keys are", t.all)
	switch t.all {
	case 1:
		all = "The only key is"
	case 2:
		all = "Both keys are"
	}

	usable := all + " usable"
	if t.deactivated > 0 {
		usable = keysAre(t.all-t.deactivated) + " usable"
	}

	use := mark(ok, usable)
	backups := s.unlessFollowing(s.backupVerdict())
	if s.backupFollows && backups.Word != "" {
		backups.Word += " A backup follows."
	}

	switch {
	case t.unusable == t.all:
		use = mark(bad, "No key is usable now")
	case t.unusable > 0:
		use = mark(bad, fmt.Sprintf("%d of %d keys %s not usable on any node", t.unusable, t.all, words.Are(t.unusable)))
	case t.deactivated == t.all:
		use = mark(ok, all+" in deactivated slots")
	case t.deactivated > 0:
		use = mark(ok, fmt.Sprintf("%s, and %d %s in a deactivated slot", usable, t.deactivated, words.Are(t.deactivated)))
	case t.partly == 0 && backups.Word == "":
		return mark(ok, all+" usable and backed up.")
	}

	if t.partly > 0 && t.unusable == 0 {
		var faults []string
		for _, f := range t.faults() {
			if f.count < t.all {
				f.state = fmt.Sprintf("%d %s %s", f.count, words.Are(f.count), f.state)
			}
			faults = append(faults, f.state)
		}
		use = mark(warn, fmt.Sprintf("%s, but %s on some nodes", use.Word, words.And(faults)))
	}

	if backups.Word == "" {
		backups.Word = map[bool]string{true: "It is", false: "All are"}[t.all == 1] + " backed up."
	}
	return mark(worse(use.Tone, backups.Tone), use.Word+". "+backups.Word)
}

func keysAre(n int) string { return words.Plural(n, "key") + " " + words.Are(n) }

// awaitsBackup reports whether something has just changed, and nothing is wrong except that its automatic backup is not stored yet.
func (s *survey) awaitsBackup(alerts []situation.Alert) bool {
	if !s.justChanged() || !s.backups.Coverage.Remote || len(alerts) == 0 || !alerts[0].Note() {
		return false
	}
	return slices.ContainsFunc(alerts, func(a situation.Alert) bool { return slices.ContainsFunc(a.Problems(), situation.Problem.AwaitsBackup) })
}

// justChanged reports whether the last audit entry is so recent that its automatic backup may still be running.
func (s *survey) justChanged() bool {
	log := s.State.Audit
	return len(log) > 0 && s.Now.Sub(log[len(log)-1].Time).Abs() <= situation.UsualBackup
}

// unlessFollowing turns a warning about backups gray if the automatic backup that will end the warning is about to follow. The mark does
// not turn green before that backup is stored.
func (s *survey) unlessFollowing(m words.Mark) words.Mark {
	if s.backupFollows && m.Tone == warn {
		m.Tone = mute
		m.Icon = "wait"
	}
	return m
}

// backupVerdict says what the backups lack. Its word is empty if everything is backed up on another machine, and a restore needs no
// particular device.
func (s *survey) backupVerdict() words.Mark {
	switch c, n := s.backups.Coverage, s.keys.backups; {
	case s.backups.Code == nil:
		return mark(warn, "There are no backups.")
	case !c.Known:
		return mark(mute, "It is not known what the backups contain.")
	case c.Unproved:
		return mark(warn, "The recovery code or smart cards for backups must be checked.")
	case n[catalog.Missing] > 0:
		return mark(warn, keysAre(n[catalog.Missing])+" in no backup.")
	case n[catalog.Outdated] > 0:
		return mark(warn, keysAre(n[catalog.Outdated])+" in outdated backups only.")
	case len(c.Obstacles) > 0:
		return mark(warn, "The backups could not be restored today.")
	case len(c.Incomplete) > 0:
		return mark(warn, "An HSM does not list all its keys, so some may be in no backup.")
	case !c.Complete:
		return mark(warn, "The "+words.And(s.stateWithoutBackup())+" are in no backup.")
	case !c.Elsewhere:
		return mark(warn, "Some backups are on the nodes only.")
	case n[catalog.Accepted] > 0:
		return mark(mute, keysAre(n[catalog.Accepted])+" accepted without a backup.")
	case len(c.Devices) > 0:
		return mark(ok, "Backups are complete, and a restore needs a device with the wrapping key.")
	}

	return mark(ok, "")
}

// stateWithoutBackup names what the backups lack besides keys.
func (s *survey) stateWithoutBackup() (list []string) {
	c := s.backups.Coverage
	if len(c.Codes) > 0 {
		list = append(list, "current authentication codes")
	}
	if c.Guards != catalog.Good && c.Guards != catalog.Local {
		list = append(list, "latest changes to accounts, policies or slots")
	}
	return list
}

func of(total int, what string) string { return fmt.Sprintf("of %d %s", total, what) }

// nodeTile expects the nodes in the order of severity, the worst first.
func (s *survey) nodeTile(nodes []Node) Tile {
	t := Tile{Title: "Nodes", Path: "/cluster", Unit: of(len(nodes), "online"), Mark: mark(ok, "All healthy")}
	like := 0 // nodes with the same mark as the worst one
	for _, n := range nodes {
		if n.Online {
			t.Count++
		}
		if n.Mark == nodes[0].Mark {
			like++
		}
	}

	switch {
	case like == 0: // a removed node may know of none
	case nodes[0].Mark.Tone == ok && like == 1:
		t.Mark = neutral("No second node")
	case nodes[0].Mark.Tone == ok && like == 2 && len(s.Status.Voters) == 2:
		t.Mark = neutral("Healthy, but neither may fail")
	case nodes[0].Mark.Tone == ok:
	default:
		t.Mark = nodes[0].Mark
		t.Mark.Word = worstStates(nodes)
	}

	return t
}

// worstStates names each state that is as severe as that of the first node, such as "Faulty: node1. Offline: node3".
func worstStates(nodes []Node) string {
	var states []string
	names := map[string][]string{}
	for _, n := range nodes {
		state := n.Mark.Word
		if n.Mark.Tone == nodes[0].Mark.Tone {
			if names[state] = append(names[state], n.Name); len(names[state]) == 1 {
				states = append(states, state)
			}
		}
	}

	for i, state := range states {
		which := names[state][0]
		if n := len(names[state]); n > 1 {
			which = words.Plural(n, "node")
		}
		states[i] = strings.ToUpper(state[:1]) + state[1:] + ": " + which
	}
	return strings.Join(states, ". ")
}

func (s *survey) slotTile(slots []Slot) Tile {
	t := Tile{Title: "Slots", Path: "/slots", Unit: of(len(slots), "active")}
	count := map[string]int{} // slots that are not active on all their nodes, by tone
	partial := 0
	mixed := 0
	for _, row := range slots {
		if row.activeOn > 0 {
			t.Count++
		}
		if row.activeOn < row.seats || row.seats == 0 {
			count[row.Active.Tone]++
		}
		if len(row.Absent) > 0 {
			partial++
		}
		if row.Mixed() {
			mixed++
		}
	}

	notes := nonEmpty(stateCount{count[mute], "deactivated on purpose"}, stateCount{partial, "not created on every node"},
		stateCount{mixed, "with different modes"})
	switch {
	case len(slots) == 0:
		t.Unit = ""
		t.Mark = neutral("No slots yet")
	case count[bad] > 0:
		t.Mark = mark(bad, fmt.Sprintf("%d active on no node", count[bad]))
	case count[warn] > 0:
		t.Mark = mark(warn, fmt.Sprintf("%d not on all their nodes", count[warn]))
	case len(notes) > 0:
		t.Mark = neutral(formatCounts(notes))
	default:
		t.Mark = mark(ok, "On all nodes")
	}

	return t
}

func formatCounts(shares []stateCount) string {
	var list []string
	for _, s := range shares {
		list = append(list, fmt.Sprintf("%d %s", s.count, s.state))
	}
	return strings.Join(list, ", ")
}

func (s *survey) keyTile() Tile {
	k := s.keys
	t := Tile{Title: "Key coverage", Path: paths.KeysByNode, Count: k.verified, Unit: of(k.all, "complete")}
	rest := formatCounts(append(k.faults(), nonEmpty(stateCount{k.updating, "being updated"},
		stateCount{k.unchecked, "in deactivated slots"}, stateCount{k.accepted, "accepted with gaps"})...))

	if k.unconfirmed > 0 { // an unknown copy is not a missing one
		noun := map[bool]string{true: "key", false: "keys"}[k.all == 1]
		if spread, known := SpreadOf(s.Situation); known && k.missing+k.incomplete == 0 {
			t.Count = k.all
			t.Unit = noun + " " + spread.Where()
			rest = "Not confirmed on " + spread.Unknown.String()
		} else if k.verified == 0 {
			t.Count = k.all
			t.Unit = noun
		}
	}

	switch bare := situation.SomeNodes(s.withoutSlots()); {
	case k.vanished > 0:
		t.Unit = of(k.all+k.vanished, "complete")
		t.Path = paths.Vanished
		t.Mark = mark(bad, fmt.Sprintf("%d vanished", k.vanished))
	case k.all == 0:
		t.Unit = ""
		t.Mark = neutral("No keys")
	case k.missing > 0 && k.incomplete == 0 && s.OnlyUnreleased():
		t.Mark = mark(warn, rest)
	case k.missing+k.incomplete > 0:
		t.Mark = mark(bad, rest)
	case k.atRisk > 0:
		t.Mark = mark(warn, strings.TrimPrefix(fmt.Sprintf("%s; %d with only one copy", rest, k.atRisk), "; "))
	case k.unconfirmed+k.updating+k.unchecked > 0:
		t.Mark = mark(mute, rest)
	case k.accepted > 0:
		t.Mark = neutral(rest)
	case len(bare) > 0:
		t.Mark = neutral("None on " + bare.String())
	case k.fewest == 1 && k.hidden == 0:
		t.Mark = neutral("No second copy of some")
	default:
		t.Mark = mark(ok, "On all their nodes")
	}

	return t
}

func (s *survey) backupTile() Tile {
	n := s.keys.backups
	t := Tile{Title: "Backup coverage", Path: paths.Backups, Count: n[catalog.Good] + n[catalog.Local], Mark: s.backups.Verdict()}
	if all := s.keys.backupTotal(); all > 0 && s.backups.Coverage.Known {
		t.Unit = of(all, "backed up")
	}

	switch {
	case s.backups.Coverage.Restoring:
		t.Mark = mark(warn, "Restore not finished")
	case s.backups.Coverage.Unproved:
		t.Mark = mark(warn, "Code or cards not checked")
	case len(s.backups.Coverage.Obstacles) > 0:
		t.Mark = mark(warn, "Cannot be restored today")
	case s.backups.Code != nil && s.backups.Coverage.Known && !s.backups.Coverage.Complete:
		lacks := s.stateWithoutBackup()
		if keys := n[catalog.Missing] + n[catalog.Outdated]; keys > 0 {
			lacks = slices.Insert(lacks, 0, words.Plural(keys, "key"))
		}
		if len(s.backups.Coverage.Incomplete) > 0 {
			lacks = append(lacks, "any keys that an HSM does not list")
		}
		t.Mark.Word = "Not backed up: " + words.And(lacks)
	case t.Mark.Tone != ok:
	case n[catalog.Accepted] > 0:
		t.Mark = neutral(fmt.Sprintf("%d accepted without", n[catalog.Accepted]))
	default:
		t.Mark.Word = "Newest: " + words.Relative(s.backups.Newest, s.Now)
	}

	return t
}
