package situation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

// seatsOn are the tokens that a node has in slots, as far as is known: nothing of a node that does not answer. Of its own
// a node knows better than the cluster.
func (v *Situation) seatsOn(name string) (list []seatOf) {
	if name == v.Node {
		for _, s := range v.Slots {
			list = append(list, seatOf{s.Label, cluster.Seat{Node: name, Module: s.Module, Mode: s.Mode, State: s.State, Reason: s.Reason, CodeFacts: s.CodeFacts}})
		}
		return list
	}
	for label, slot := range v.State.Slots {
		if seat, has := slot.Seats[name]; has && v.Seen[name].Answers {
			list = append(list, seatOf{label, seat})
		}
	}
	return list
}

// allSeats are those of all nodes, slot by slot.
func (v *Situation) allSeats() (list []seatOf) {
	for _, name := range v.Names() {
		list = append(list, v.seatsOn(name)...)
	}
	slices.SortFunc(list, func(a, b seatOf) int { return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Node, b.Node)) })
	return list
}

// A seatOf is a node's token in a slot.
type seatOf struct {
	Label string
	cluster.Seat
}

// waits tells whether people can open the slot: somebody who knows the code, or custodians.
func (s seatOf) waits() bool { return s.State == cluster.Down && s.Mode != cluster.Generated }

// ClosedSeats counts the closed slots of all nodes that people can open, and those of them that somebody has closed on
// purpose.
func (v *Situation) ClosedSeats() (closed, onPurpose int) {
	for _, s := range v.allSeats() {
		if s.waits() {
			closed++
			if s.ClosedBy != "" {
				onPurpose++
			}
		}
	}
	return closed, onPurpose
}

// stopped reports whether a module of this node should run, and does not. One that was disabled is not among them.
func (v *Situation) stopped(module string) bool {
	m, there := v.Modules[module]
	return there && !m.Up
}

// slotProblems are slots that are closed, on whichever node, or will be after its next restart.
func (v *Situation) slotProblems() []Problem {
	var list []Problem
	var manual, shared, onPurpose []seatOf
	broken := map[[2]string][]string{} // by node and reason
	for _, s := range v.allSeats() {
		switch {
		case s.State == cluster.Active && s.CodeRefused:
			list = append(list, Problem{codeRefused.of(s.Node, s.Label), Bad, fmt.Sprintf("Slot %s will stay closed on %s after the next restart: its token rejects the stored code.", s.Label, s.Node),
				"Another program has changed the code, or the token is locked. The slot works until the next restart. Enter the current code, or unlock the token and try the stored code again.", v.PageOn(s.Node, paths.SlotToken(s.Label)), "Enter code"})
		case s.State == cluster.Active:
		case s.waits() && s.ClosedBy != "":
			onPurpose = append(onPurpose, s)
		case s.waits() && s.Mode == cluster.Shared:
			shared = append(shared, s)
		case s.waits():
			manual = append(manual, s)
		case s.State == cluster.Broken && s.Node == v.Node && v.stopped(s.Module): // said of the module
		default:
			why := [2]string{s.Node, words.Stopped(s.Reason)}
			broken[why] = append(broken[why], s.Label)
		}
	}
	for _, why := range slices.SortedFunc(maps.Keys(broken), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		list = append(list, v.broken(why[0], broken[why], why[1]))
	}
	for _, c := range []struct {
		seats     []seatOf
		severity  string
		awaited   string
		one, many string // what follows
	}{
		{shared, Bad, "custodians", "Applications there may not be able to use its keys until enough custodians have taken part under Activation or with keyferry slots contribute --as ACCOUNT.", "Applications there may not be able to use their keys until enough custodians have taken part under Activation or with keyferry slots contribute --as ACCOUNT."},
		{manual, Bad, "authentication code", "Applications there may not be able to use its keys until somebody enters the code under Activation or with keyferry slots activate LABEL --node all.", "Applications there may not be able to use their keys until somebody enters the codes under Activation or with keyferry slots activate LABEL --node all."},
		{onPurpose, Info, "", "Somebody has deactivated it. It stays closed until it is activated again.", "Somebody has deactivated them. They stay closed until they are activated again."},
	} {
		if len(c.seats) == 0 {
			continue
		}
		say := func(seats []seatOf) Problem {
			p, several := v.closed(seats, c.awaited)
			p.Severity, p.Remedy = c.severity, map[bool]string{false: c.one, true: c.many}[several]+v.held(seats)
			return p
		}
		var parts []Problem
		for _, s := range c.seats {
			parts = append(parts, say([]seatOf{s}))
		}
		p := say(c.seats)
		p.Identity = ofAll(parts)
		list = append(list, p)
	}
	return list
}

// broken names the slots that do not work on a node for one reason.
func (v *Situation) broken(node string, labels []string, reason string) Problem {
	remedy := fmt.Sprintf("Applications on %s cannot use these keys until the problem is fixed. If a token is permanently lost, remove its slot from the node on the slot’s page.", node)
	var parts []Problem
	for _, label := range labels {
		parts = append(parts, Problem{slotBroken.of(node, label), Bad, fmt.Sprintf("Slot %s is not working on %s: %s", label, node, reason), remedy, v.PageOn(node, paths.SlotToken(label)), "Show slot"})
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return Problem{ofAll(parts), Bad, fmt.Sprintf("Slots %s are not working on %s: %s", some(labels), node, reason), remedy, v.PageOn(node, "/slots"), "Show slots"}
}

// closed names slots that people can open, and the nodes where they are closed.
func (v *Situation) closed(seats []seatOf, awaited string) (p Problem, several bool) {
	var labels []string
	nodes := map[string][]string{}
	for _, s := range seats {
		if nodes[s.Label] == nil {
			labels = append(labels, s.Label)
		}
		nodes[s.Label] = append(nodes[s.Label], s.Node)
	}
	p = Problem{Identity: slotClosed.of(seats[0].Node, seats[0].Label), Path: "/activate", Action: "Activate"}
	if len(labels) > 1 {
		var where []string
		for _, label := range labels {
			where = append(where, label+" on "+some(nodes[label]))
		}
		if more := len(where) - mostNamed; more > 0 {
			where = append(where[:mostNamed], fmt.Sprintf("%d more", more))
		}
		p.Text = fmt.Sprintf("%s are closed: %s.", words.Plural(len(labels), "slot"), strings.Join(where, "; "))
		return p, true
	}
	p.Text = fmt.Sprintf("Slot %s is closed on %s", labels[0], some(nodes[labels[0]]))
	if awaited != "" {
		p.Text += ": waiting for its " + awaited
	}
	p.Text += "."
	if len(seats) == 1 && seats[0].Node == v.Node && seats[0].Mode == cluster.Manual {
		p.Path = paths.Slot(labels[0]) + "/activate"
	}
	return p, false
}

// some joins names, the first ones of many.
func some(names []string) string {
	if len(names) > mostNamed {
		names = append(slices.Clone(names[:mostNamed]), fmt.Sprintf("%d more", len(names)-mostNamed))
	}
	return words.And(names)
}

// held says which applications of this node start once slots are open.
func (v *Situation) held(seats []seatOf) string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(v.AppWaits)) {
		uses := func(s seatOf) bool { return s.Node == v.Node && slices.Contains(v.State.Apps[name].Slots, s.Label) }
		if v.State.Apps[name].Restart.Kind != cluster.RestartNone && slices.ContainsFunc(seats, uses) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(" Keyferry then restarts %s.", words.And(names))
}
