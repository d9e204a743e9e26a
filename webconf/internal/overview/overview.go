// Package overview arranges the figures of a cluster for the console, and lists what waits for users. The counts and the verdict come from
// package figures.
package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

// Tones, the worst first.
const (
	bad  = words.Bad
	warn = words.Warn
	mute = words.Mute // unknown, or not applicable
	ok   = words.OK
)

// An Overview is the whole cluster on one screen.
type Overview struct {
	Verdict words.Mark // its word is one or two sentences
	Tiles   []Tile
	Nodes   []Node // those in trouble first
	Slots   []Slot // likewise
	Keys    int
	Backups bool // are set up

	Ceremony *situation.Ceremony // of an offline machine, which has no tiles and no list of nodes

	Readiness readiness.Report
}

// A Tile is one figure of the cluster.
type Tile struct {
	Title, Path string
	figures.Figure
}

// A Node is a row of the table of nodes.
type Node struct {
	figures.Node
	AddSlots string // where it gets the slots of the others, if it has none
}

// A Slot is a row of the table of slots.
type Slot struct {
	Label            string
	Mode             string              // empty if the nodes differ
	Mixed            bool                // the nodes have the slot in different authentication modes
	Absent           situation.SomeNodes // that do not have the slot, which may be intended
	Keys             int
	Active           Cell
	Copies, BackedUp Cell
}

// A Cell is a figure in a table, with what its tone means.
type Cell struct {
	words.Mark
	Meaning string
}

// trouble orders the rows. It is highest for the worst.
func (s Slot) trouble() int {
	tone := figures.Worse(s.Active.Tone, figures.Worse(s.Copies.Tone, s.BackedUp.Tone))
	if s.Mixed {
		tone = figures.Worse(tone, mute)
	}
	return figures.Severity(tone)
}

// A survey holds the data from which the parts of an overview are computed.
type survey struct {
	*situation.Situation
	figures *figures.Cluster
	backups situation.Backups
}

// Of summarizes a situation with its alerts.
func Of(v *situation.Situation, alerts []situation.Alert) Overview {
	f, report := readiness.Of(v, alerts)
	s := &survey{Situation: v, figures: f, backups: f.Backups.Backups}
	o := Overview{Verdict: f.Verdict, Slots: s.slotRows(), Keys: f.Keys.All, Backups: f.Backups.Code != nil, Ceremony: f.Ceremony, Readiness: report}
	if o.Ceremony != nil {
		return o
	}

	keysPath := paths.KeysByNode
	if f.Keys.Vanished > 0 {
		keysPath = paths.Vanished
	}

	o.Nodes = s.nodeRows()
	o.Tiles = []Tile{
		{"Nodes", "/cluster", f.NodeFigure()},
		{"Slots", "/slots", f.SlotFigure()},
		{"Key coverage", keysPath, f.KeyFigure()},
		{"Backup coverage", paths.Backups, f.BackupFigure()},
	}
	return o
}

// cell returns a Cell, which is never green if the data is stale.
func (s *survey) cell(tone, figure, meaning string) Cell {
	if tone == ok && !s.Verified() {
		return Cell{figures.Mark(mute, figure), "may be outdated"}
	}
	return Cell{figures.Mark(tone, figure), meaning}
}

func neutralCell(figure, meaning string) Cell { return Cell{figures.Neutral(figure), meaning} }

func (s *survey) nodeRows() (list []Node) {
	for _, n := range s.figures.Nodes {
		row := Node{Node: n}
		if slices.Contains(s.figures.Bare, n.Name) {
			row.AddSlots = AddSlotsPath(s.Situation, n.Name)
		}
		list = append(list, row)
	}
	return list
}

func (s *survey) slotRows() (list []Slot) {
	fewest := s.fewestConfirmed()
	for _, slot := range s.figures.Slots {
		row := Slot{Label: slot.Label, Mode: slot.Mode, Mixed: slot.Mixed(), Keys: slot.Keys.All,
			Active: s.activeCell(slot), Copies: s.copiesCell(slot.Keys, copiesFigure(slot, fewest)), BackedUp: s.backupCell(slot.Label)}
		if slot.Tokens() > 0 {
			row.Absent = slot.Absent
		}
		row.BackedUp.Mark = s.figures.Backups.UnlessFollowing(row.BackedUp.Mark)
		list = append(list, row)
	}

	slices.SortStableFunc(list, func(a, b Slot) int { return cmp.Compare(b.trouble(), a.trouble()) })
	return list
}

func (s *survey) activeCell(slot figures.Slot) Cell {
	figure := fmt.Sprintf("%d of %d", len(slot.Active), slot.Tokens())
	switch tone := slot.Tone(); {
	case slot.Tokens() == 0:
		return s.cell(tone, "No node", "no node has this slot")
	case tone == ok:
		return s.cell(tone, figure, "active on all nodes")
	case tone == mute && len(slot.Resting) == 0:
		return neutralCell(figure, "active on the nodes that have it")
	case tone == mute:
		return neutralCell(figure, "closed on purpose")
	case tone == bad:
		return s.cell(tone, figure, "not active on any node that is online")
	}

	return s.cell(warn, figure, "closed or not known on some nodes")
}

// fewestConfirmed returns, for each slot with copies that cannot be checked now, the key that the fewest nodes confirm.
func (s *survey) fewestConfirmed() map[string]keylist.Copies {
	unchecked := map[string]bool{}
	for _, slot := range s.figures.Slots {
		if len(slot.Offline)+slot.Keys.Unconfirmed.Count > 0 {
			unchecked[slot.Label] = true
		}
	}
	if len(unchecked) == 0 {
		return nil
	}

	fewest := map[string]keylist.Copies{}
	for _, k := range coverage.Groups(s.Coverage) {
		if !unchecked[k.Slot] {
			continue
		}
		copies := keylist.CopiesOf(s.Situation, k.KeyCoverage)
		if other, has := fewest[k.Slot]; !has || copies.Present < other.Present {
			fewest[k.Slot] = copies
		}
	}
	return fewest
}

// copiesFigure returns the lowest number of copies in a slot. If some cannot be checked, it counts as the list of keys does.
func copiesFigure(slot figures.Slot, fewest map[string]keylist.Copies) string {
	switch copies, unchecked := fewest[slot.Label]; {
	case !unchecked:
		return strconv.Itoa(slot.Keys.Fewest)
	case copies.Present == 0:
		return fmt.Sprintf("Last seen: %d", slot.Keys.Fewest)
	default:
		return copies.Mark.Word
	}
}

func (s *survey) copiesCell(k situation.KeyCounts, figure string) Cell {
	switch closed := k.Closed + k.PartlyClosed.Count; {
	case k.Vanished > 0:
		return s.cell(bad, "0", "keys have vanished")
	case k.All == 0:
		return Cell{}
	case k.Missing.Count+k.Incomplete.Count > 0:
		return s.cell(warn, figure, "keys are missing or incomplete on some nodes")
	case k.Confined > 0:
		return s.cell(warn, figure, "keys cannot be copied")
	case k.AtRisk > 0:
		return s.cell(warn, figure, "keys have only one copy")
	case k.Unconfirmed.Count > 0:
		return s.cell(mute, figure, "some copies cannot be checked now")
	case closed > 0:
		return neutralCell(figure, "as last seen before the slot was closed")
	case k.Updating > 0:
		return neutralCell(figure, "a change is being copied to other nodes")
	case k.Accepted > 0:
		return neutralCell(figure, "keys are accepted as missing on some nodes")
	case k.Excused > 0:
		return neutralCell(figure, "keys are accepted with only one copy")
	case k.Hidden > 0:
		return neutralCell("By HSM", "only the HSM knows how many copies it keeps")
	case k.Fewest == 1:
		return neutralCell(figure, "keys have only one copy")
	}

	return s.cell(ok, figure, "each key is on all its nodes")
}

func (s *survey) backupCell(slot string) Cell {
	n := s.figures.Backups.BySlot[slot]
	figure := fmt.Sprintf("%d of %d", n.BackedUp(), n.Total())
	switch {
	case n.Total() == 0 || s.State.IsRehearsal():
		return Cell{}
	case n[catalog.Missing]+n[catalog.Outdated] > 0:
		return s.cell(warn, figure, "keys lack a current backup")
	case slices.ContainsFunc(s.backups.Coverage.Incomplete, func(l catalog.Listing) bool { return l.Slot == slot }):
		return s.cell(warn, figure, "an HSM may have further keys that it does not list")
	case n[catalog.Local] > 0:
		return s.cell(warn, figure, "backed up on the nodes only")
	case n[catalog.Accepted] > 0:
		return neutralCell(figure, "the others are accepted without a backup")
	}

	return s.cell(ok, figure, "backed up on another machine")
}
