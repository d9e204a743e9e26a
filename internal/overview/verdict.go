package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// verdict answers whether the keys are usable and backed up. It is no better than the worst alert.
func (s *survey) verdict(alerts []situation.Alert) words.Mark {
	m := s.keyVerdict()
	if len(alerts) == 0 || alerts[0].Note() {
		return m
	}
	if m.Tone == ok {
		m.Word += " Something else needs attention."
	}
	return mark(worse(m.Tone, alerts[0].Severity), m.Word)
}

func (s *survey) keyVerdict() words.Mark {
	t := s.keys
	switch {
	case !s.Current():
		return mark(bad, "It is not known whether all keys are usable and backed up.")
	case s.backups.Coverage.Restoring:
		return mark(bad, "The keys of the lost cluster are not all restored yet.")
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
	if t.resting > 0 {
		usable = keysAre(t.all-t.resting) + " usable"
	}
	use, backups := mark(ok, usable+"."), s.backupVerdict()
	switch {
	case t.unusable == t.all:
		use = mark(bad, "No key is usable now.")
	case t.unusable > 0:
		use = mark(bad, fmt.Sprintf("%d of %d keys %s not usable on any node.", t.unusable, t.all, words.Are(t.unusable)))
	case t.resting == t.all:
		use = mark(ok, all+" in deactivated slots.")
	case t.resting > 0:
		use = mark(ok, fmt.Sprintf("%s, and %d %s in a deactivated slot.", usable, t.resting, words.Are(t.resting)))
	case t.partly == 0 && backups.Word == "":
		return mark(ok, all+" usable and backed up.")
	}
	switch {
	case t.partly == 0 || t.unusable > 0:
	case t.partly == t.all-t.resting:
		use = mark(warn, usable+", but not on every node.")
	default:
		use = mark(warn, fmt.Sprintf("%s, but %d not on every node.", usable, t.partly))
	}
	if backups.Word == "" {
		backups.Word = map[bool]string{true: "It is", false: "All are"}[t.all == 1] + " backed up."
	}
	return mark(worse(use.Tone, backups.Tone), use.Word+" "+backups.Word)
}

func keysAre(n int) string { return words.Plural(n, "key") + " " + words.Are(n) }

// backupVerdict has no word if everything is backed up on another machine.
func (s *survey) backupVerdict() words.Mark {
	switch c, n := s.backups.Coverage, s.keys.backups; {
	case s.backups.Code == nil:
		return mark(warn, "There are no backups.")
	case !c.Known:
		return mark(mute, "It is not known what the backups contain.")
	case n[backedup.Missing] > 0:
		return mark(warn, keysAre(n[backedup.Missing])+" in no backup.")
	case n[backedup.Outdated] > 0:
		return mark(warn, keysAre(n[backedup.Outdated])+" in outdated backups only.")
	case !c.Complete:
		return mark(warn, "The latest changes are in no backup.")
	case !c.Elsewhere:
		return mark(warn, "Some backups are on the nodes only.")
	case n[backedup.Accepted] > 0:
		return mark(mute, keysAre(n[backedup.Accepted])+" accepted without a backup.")
	}
	return mark(ok, "")
}

// nodeTile takes the nodes with the worst first.
func nodeTile(nodes []Node) Tile {
	t := Tile{Title: "Nodes", Path: "/cluster", Of: len(nodes), Unit: "online", Mark: mark(ok, "All healthy")}
	like := 0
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
	case nodes[0].Mark.Tone == ok:
	default:
		worst, which := nodes[0].Mark, nodes[0].Name
		if like > 1 {
			which = words.Plural(like, "node")
		}
		t.Mark = worst
		t.Mark.Word = strings.ToUpper(worst.Word[:1]) + worst.Word[1:] + ": " + which
	}
	return t
}

func (s *survey) slotTile(slots []Slot) Tile {
	t := Tile{Title: "Slots", Path: "/slots", Of: len(slots), Unit: "active"}
	count := map[string]int{}
	for _, row := range slots {
		if row.activeOn > 0 {
			t.Count++
		}
		if row.activeOn < row.seats || row.seats == 0 {
			count[row.Active.Tone]++
		}
	}
	switch {
	case len(slots) == 0:
		t.Unit, t.Mark = "", neutral("No slots yet")
	case count[bad] > 0:
		t.Mark = mark(bad, fmt.Sprintf("%d active on no node", count[bad]))
	case count[warn] > 0:
		t.Mark = mark(warn, fmt.Sprintf("%d not on all their nodes", count[warn]))
	case count[mute] > 0:
		t.Mark = neutral(fmt.Sprintf("%d deactivated on purpose", count[mute]))
	default:
		t.Mark = mark(ok, "On all their nodes")
	}
	return t
}

func (s *survey) keyTile() Tile {
	k := s.keys
	t := Tile{Title: "Key coverage", Path: "/coverage", Count: k.verified, Of: k.all, Unit: "complete"}
	switch {
	case k.all == 0:
		t.Unit, t.Mark = "", neutral("No keys")
	case k.lacking > 0:
		t.Mark = mark(bad, fmt.Sprintf("%d missing or incomplete", k.lacking))
	case k.atRisk > 0:
		t.Mark = mark(warn, fmt.Sprintf("%d with only one copy", k.atRisk))
	case k.verified+k.accepted < k.all:
		t.Mark = mark(mute, fmt.Sprintf("%d cannot be checked now", k.all-k.verified-k.accepted))
	case s.Summary.Accepted > 0:
		t.Mark = neutral(fmt.Sprintf("%d accepted with gaps", s.Summary.Accepted))
	case k.fewest == 1 && k.hidden == 0:
		t.Mark = neutral("No second copy of some")
	default:
		t.Mark = mark(ok, "On all their nodes")
	}
	return t
}

func (s *survey) backupTile() Tile {
	n := s.keys.backups
	t := Tile{Title: "Backup coverage", Path: paths.Backups, Count: n[backedup.Good] + n[backedup.Local], Of: s.keys.judged(), Unit: "backed up", Mark: s.backups.Verdict()}
	if t.Of == 0 || !s.backups.Coverage.Known {
		t.Unit = ""
	}
	switch {
	case s.backups.Coverage.Restoring:
		t.Mark = mark(warn, "Restore not finished")
	case t.Mark.Tone != ok:
	case n[backedup.Accepted] > 0:
		t.Mark = neutral(fmt.Sprintf("%d accepted without", n[backedup.Accepted]))
	default:
		t.Mark.Word = "Newest: " + words.Relative(s.backups.Newest, s.Now)
	}
	return t
}
