package figures

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/situation"
)

// An Inventory counts the slots and keys of a cluster. Unlike the other figures, it needs neither alerts nor backups.
type Inventory struct {
	Slots []Slot // by label
	Keys  situation.KeyCounts
	Bare  situation.SomeNodes // the nodes that have no slot, although others do

	v *situation.Situation
}

// A Slot has the figures of one slot.
type Slot struct {
	Label string
	Mode  string // of authentication; empty if the nodes differ

	// Each node of the cluster is in one of these.
	Active  situation.SomeNodes
	Resting situation.SomeNodes // closed on purpose: deactivated, or open only for ceremonies
	Waiting situation.SomeNodes // closed, and waits to be activated
	Broken  situation.SomeNodes
	Offline situation.SomeNodes
	Absent  situation.SomeNodes // does not have the slot, which may be intended

	Keys      situation.KeyCounts
	KeyFigure Figure
}

// InventoryOf counts the slots and keys of a situation.
func InventoryOf(v *situation.Situation) Inventory {
	all, bySlot := v.CountKeys()
	in := Inventory{Keys: all, v: v}
	used := map[string]bool{}
	for _, label := range v.SlotLabels() {
		tokens := v.Tokens(label)
		s := newSlot(v, label, tokens)
		s.Keys = bySlot[label]
		s.KeyFigure = keyFigure(v, s.Keys, nil)
		in.Slots = append(in.Slots, s)
		for _, t := range tokens {
			used[t.Node] = true
		}
	}

	if len(used) > 0 {
		in.Bare = slices.DeleteFunc(v.Names(), func(name string) bool { return used[name] })
	}
	return in
}

func newSlot(v *situation.Situation, label string, tokens situation.Tokens) Slot {
	s := Slot{Label: label}
	if modes := tokens.Modes(); len(modes) == 1 {
		s.Mode = modes[0].Value
	}

	for _, t := range tokens {
		switch {
		case !t.Online:
			s.Offline = append(s.Offline, t.Node)
		case t.Active():
			s.Active = append(s.Active, t.Node)
		case t.Resting:
			s.Resting = append(s.Resting, t.Node)
		case t.State == model.Down:
			s.Waiting = append(s.Waiting, t.Node)
		default:
			s.Broken = append(s.Broken, t.Node)
		}
	}

	s.Absent = slices.DeleteFunc(v.Names(), func(name string) bool { return tokens.On(name) != nil })
	return s
}

// Slot returns the figures of a slot. They are zero if there is no such slot.
func (in Inventory) Slot(label string) Slot {
	if i := slices.IndexFunc(in.Slots, func(s Slot) bool { return s.Label == label }); i >= 0 {
		return in.Slots[i]
	}
	return Slot{}
}

// Tokens returns the number of nodes that have the slot.
func (s Slot) Tokens() int {
	return len(s.Active) + len(s.Resting) + len(s.Waiting) + len(s.Broken) + len(s.Offline)
}

// Mixed reports whether the nodes have the slot in different authentication modes.
func (s Slot) Mixed() bool { return s.Mode == "" && s.Tokens() > 0 }

// Tone rates on how many of its nodes the slot is active.
func (s Slot) Tone() string {
	switch intended := len(s.Active) + len(s.Resting); {
	case s.Tokens() == 0:
		return warn
	case len(s.Active) == s.Tokens() && len(s.Absent) == 0:
		return ok
	case intended == s.Tokens():
		return mute
	case intended == 0:
		return bad
	}
	return warn
}

// slotCounts counts each slot in the first of these states that applies.
type slotCounts struct {
	broken, waiting situation.Share
	resting         situation.Share // on some nodes, and active on others
	restingOnAll    int
	active          int // on each of its nodes that is online
	offline         situation.Share
	nowhere         int
}

func (c *slotCounts) add(s Slot) {
	switch {
	case len(s.Broken) > 0:
		c.broken.Add(1, s.Broken)
	case len(s.Waiting) > 0:
		c.waiting.Add(1, s.Waiting)
	case len(s.Resting) > 0 && len(s.Active) > 0:
		c.resting.Add(1, s.Resting)
	case len(s.Resting) > 0:
		c.restingOnAll++
	case len(s.Active) > 0:
		c.active++
	case len(s.Offline) > 0:
		c.offline.Add(1, s.Offline)
	default:
		c.nowhere++
	}
}

func (c *slotCounts) parts() []situation.Part {
	return situation.NonEmpty(situation.Part{Count: c.active, State: "active"}, c.broken.Part("not working"), c.waiting.Part("closed"),
		c.offline.Part("not confirmed"), c.resting.Part("closed on purpose"), situation.Part{Count: c.restingOnAll, State: "closed on purpose"},
		situation.Part{Count: c.nowhere, State: "on no node"})
}

// SlotFigure counts the slots. A slot counts as active only if it is active on each of its nodes that is online.
func (in Inventory) SlotFigure() Figure {
	var counts slotCounts
	var unconfirmed situation.Share
	var partial, mixed int
	tone := ok
	for _, s := range in.Slots {
		counts.add(s)
		tone = Worse(tone, s.Tone())
		if len(s.Offline) > 0 {
			unconfirmed.Add(1, s.Offline)
		}
		if len(s.Absent) > 0 {
			partial++
		}
		if s.Mixed() {
			mixed++
		}
	}

	all := len(in.Slots)
	notes := situation.NonEmpty(situation.Part{Count: partial, State: "not created on every node"}, situation.Part{Count: mixed, State: "with different modes"})
	switch {
	case all == 0:
		return Figure{Mark: Neutral("No slots yet")}
	case counts.active < all && tone == mute:
		return intended(breakdown("slot", tone, counts.parts()))
	case counts.active < all:
		f := breakdown("slot", tone, counts.parts())
		if unconfirmed.Count > 0 && counts.active+counts.restingOnAll == all { // no part says what is wrong
			f.Mark.Word += "; " + unconfirmed.Part("not confirmed").String()
		}
		return f
	case unconfirmed.Count > 0:
		return fraction(all, all, "active", Mark(tone, unconfirmed.Part("not confirmed").String()))
	case len(notes) > 0:
		return fraction(all, all, "active", Neutral(listParts(notes)))
	}

	return unlessStale(in.v, fraction(all, all, "active", Mark(ok, "On all nodes")))
}

// intended gives a gray figure the icon of a state that people have chosen.
func intended(f Figure) Figure {
	f.Mark = Neutral(f.Mark.Word)
	return f
}
