package webconf

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type slotsView struct {
	Node   string
	Here   []slotRow
	Absent []absentSlot
	Others []otherSeat
	Hidden int // other nodes' active slots that are not listed
	Active int

	Removed []removedSlot
}

// A slotRow is one slot of this node.
type slotRow struct {
	node.SlotView
	Apps  []string // that use it here
	Modes string   // which node has which mode, where they differ
}

// Closed tells whether somebody can open the slot by entering its code.
func (s slotRow) Closed() bool { return s.Mode == cluster.Manual && s.State == cluster.Down }

// Together tells whether custodians have to come to open the slot.
func (s slotRow) Together() bool { return s.Mode == cluster.Shared && s.State == cluster.Down }

// An absentSlot is one that this node does not have. After a restore no node has it, until somebody creates it again.
type absentSlot struct {
	Label string
	Nodes []string
}

// An otherSeat is another node's token in a slot.
type otherSeat struct {
	Label string
	URL   string // of the slot's page on that node
	cluster.Seat
	Answers bool
	Keys    int
	Modes   string // as in slotRow
}

func slotsPage(c *call) error {
	v := newSlotsView(c.look())
	v.Removed = removedSlots(c.m.Slots.Removed(""), c.m.State(), v.Node)
	return c.show(page{Name: "slots", Title: "PKCS#11 slots", Nav: "/slots", Data: v})
}

func newSlotsView(v *situation.Situation) slotsView {
	s := slotsView{Node: v.Node, Active: v.Active()}
	for _, here := range v.Slots {
		s.Here = append(s.Here, rowOf(v, here))
	}
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		slot := v.State.Slots[label]
		others := othersIn(v, slot)
		s.Others = append(s.Others, others...)
		if hasToken(v, label) {
			continue
		}
		absent := absentSlot{Label: label}
		for _, o := range others {
			absent.Nodes = append(absent.Nodes, o.Node)
		}
		s.Absent = append(s.Absent, absent)
	}
	if len(s.Others) > mostSeats {
		all := len(s.Others)
		s.Others = slices.DeleteFunc(s.Others, func(o otherSeat) bool { return o.Answers && o.State == cluster.Active })
		s.Hidden = all - len(s.Others)
	}
	return s
}

// has tells whether this node has a token in a slot, also one that the cluster does not know yet.
func hasToken(v *situation.Situation, label string) bool {
	return slices.ContainsFunc(v.Slots, func(s slots.View) bool { return s.Label == label })
}

// others are the tokens that other nodes have in a slot.
func othersIn(v *situation.Situation, slot cluster.Slot) []otherSeat {
	var list []otherSeat
	modes := modesOf(v, slot)
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		if name == v.Node {
			continue
		}
		seat := slot.Seats[name]
		if seat.State == cluster.Active && !seat.Opened.IsZero() {
			seat.Since = seat.Opened
		}
		list = append(list, otherSeat{slot.Label, v.State.Nodes[name].WebURL + paths.Slot(slot.Label), seat, v.Seen[name].Answers, len(v.State.Keys[slot.Label][name].Keys), modes})
	}
	return list
}

func rowOf(v *situation.Situation, here slots.View) slotRow {
	return slotRow{here, slots.AppsOf(v.State, here.Label, v.Node), modesOf(v, v.State.Slots[here.Label])}
}

// modes tell which node has which mode in a slot, where they differ: a key that people guard on one node may be opened by
// another one alone.
func modesOf(v *situation.Situation, slot cluster.Slot) string {
	on := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		on[slot.Seats[name].Mode] = append(on[slot.Seats[name].Mode], name)
	}
	if len(on) < 2 {
		return ""
	}
	var parts []string
	for _, mode := range []string{cluster.Generated, cluster.Manual, cluster.Shared} {
		switch nodes := on[mode]; {
		case len(nodes) > mostLacks:
			parts = append(parts, mode+" on "+words.Plural(len(nodes), "node"))
		case len(nodes) > 0:
			parts = append(parts, mode+" on "+words.And(nodes))
		}
	}
	return strings.Join(parts, "; ")
}

type slotView struct {
	Split   cluster.Split // that the token here has its code from
	Newest  string        // how many custodians there are, and who; empty: none
	Label   string
	Node    string
	Slot    *slotRow // nil when this node has no token in it
	Others  []otherSeat
	Sealing nodekey.Sealing // what protects a generated code
	Gaps    int             // keys of the slot that are not everywhere
	Keys    int             // keys of the slot on any node
	MinCode int             // characters

	Waiting int          // keys that wait for a person
	Rotates cluster.Slot // as the cluster knows it: when nodes replace generated codes

	Modes   string           // as in slotRow
	Lacking []slotLink       // nodes that have no token in the slot, with the page where one is made
	Guests  []slots.Guest    // tokens that wait to take part
	Leaving *slots.Leaving   // what ends when the slot is removed here
	Test    modules.SlotTest // what the HSM here lets its keys do

	Tasks []issuing.Task // about certificates of its keys

	Unsaved backups.Unsaved // keys that need a backup before the slot is closed here

	Uses *usesView // what is decided about it; nil before the cluster knows the slot

	Access whocan.Answer // empty until then, too
}

type slotLink struct{ Node, URL string }

// OpensAlone reports whether some node opens the slot without people.
func (v slotView) OpensAlone() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(v.Rotates.Seats)), func(s cluster.Seat) bool { return s.Mode == cluster.Generated })
}

// OtherNodes are the names of the other nodes that have a token in the slot.
func (v slotView) OtherNodes() []string {
	var names []string
	for _, o := range v.Others {
		names = append(names, o.Node)
	}
	return names
}

func slotPage(c *call) error {
	label := c.Param("label")
	return showSlot(c, label, nil)
}

// showSlot shows a slot, with the one of its forms that was not accepted.
func showSlot(c *call, label string, f *form) error {
	v, err := newSlotView(c.look(), label)
	if err != nil {
		return err
	}
	v.Sealing = c.m.Node().Sealing()
	if l, err := c.m.Slots.Leaving(label); err == nil {
		v.Leaving = &l
	}
	if v.Slot != nil {
		v.Unsaved = c.m.Backups.Unsaved(label)
		if v.Test, err = c.m.Modules.SlotTest(label); err != nil {
			return err
		}
	}
	title := label
	if slot, known := c.m.State().Slots[label]; known {
		v.Uses, title = newUsesView(c.m.State(), label, f), slot.Title()
	}
	p := page{Name: "slot", Title: "Slot " + title, Nav: "/slots", Form: f, Data: v}
	return c.show(p)
}

func newSlotView(s *situation.Situation, label string) (slotView, error) {
	v := slotView{Label: label, Node: s.Node, MinCode: node.MinCode}
	slot, known := s.State.Slots[label]
	v.Others, v.Rotates, v.Waiting = othersIn(s, slot), slot, s.WaitingNow(label)
	v.Split, _ = slot.Generation(slot.Seats[s.Node].Generation)
	if p, ok := slot.Newest(); ok {
		v.Newest = custodyWords(p) + ": " + words.And(p.Holders())
	}
	if known {
		v.Access = s.WhoCan().Slot(label)
	}
	v.Tasks = s.TasksOf(label, "")
	v.Modes, v.Guests = modesOf(s, slot), slots.Guests(s.State, label)
	for _, name := range s.Names() {
		if _, seated := slot.Seats[name]; !seated && name != s.Node {
			v.Lacking = append(v.Lacking, slotLink{name, s.State.Nodes[name].WebURL + "/new-slot?" + url.Values{"label": {label}}.Encode()})
		}
	}
	for _, here := range s.Slots {
		if here.Label == label {
			row := rowOf(s, here)
			v.Slot = &row
			v.MinCode = max(node.MinCode, here.Min)
		}
	}
	if v.Slot == nil && !known {
		return v, &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", label)}
	}
	for _, k := range s.Coverage {
		if k.Slot == label {
			v.Keys++
			if !k.Complete() && k.Accepted == nil {
				v.Gaps++
			}
		}
	}
	return v, nil
}
