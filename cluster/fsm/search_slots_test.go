//go:build !race

package fsm_test

import (
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Moves on slots, tokens and codes, as in node/slots and node/slots/custody.

// kept is manual mode in which the node stores the code, too.
const kept = "kept"

// maxTokens keeps long sequences from filling the HSMs.
const maxTokens = 10

var slotMoves = []generator{
	{"remove", onTokens | onClients, func(w *world, add adder) {
		for _, p := range w.places() {
			add(p.String(), func(t *turn) bool { return t.remove(p) })
		}
		for _, label := range w.slots() {
			if all := w.placesIn(label); len(all) > 1 {
				add(label+" on all nodes", func(t *turn) bool {
					return !slices.ContainsFunc(all, func(p place) bool { return !t.remove(p) })
				})
			}
		}
	}},
	{"remove from another node", 0, func(w *world, add adder) {
		for _, p := range w.places() {
			add(p.String(), func(t *turn) bool {
				return t.command(&commands.RemoveSeat{Slot: p.slot, Node: nodes[p.node], GiveUp: true}) && t.leave(p)
			})
		}
	}},
	{"create", onTokens | onCopies | onNodes, func(w *world, add adder) {
		for _, label := range labels {
			for _, node := range w.vacancies(label) {
				for _, mode := range []string{model.Generated, model.Manual} {
					if p := (place{len(w.tokens), node, label}); p.token < maxTokens {
						add(p.String()+", "+mode, func(t *turn) bool { return t.create(p, mode) })
					}
				}
			}
		}
	}},
	{"take back", onTokens | onClients, func(w *world, add adder) {
		for i := range w.tokens {
			for node, seat := range w.tokens[i].seats {
				if !seat.left || !seat.stored || !slices.Contains(w.vacancies(seat.slot), node) {
					continue
				}
				for _, mode := range []string{model.Generated, model.Manual} {
					p := place{i, node, seat.slot}
					add(p.String()+", "+mode+", token "+w.tokens[i].serial, func(t *turn) bool { return t.takeBack(p, mode) })
				}
			}
		}
	}},
	{"take over", onTokens | onClients | onNodes, func(w *world, add adder) {
		for i, token := range w.tokens {
			for _, label := range labels {
				if !token.known {
					break
				}
				for _, node := range w.vacancies(label) {
					if seat := token.seats[node]; !token.reachedBy(node) || (seat.slot != "" && !seat.left) {
						continue
					}
					for _, mode := range []string{model.Generated, model.Manual, kept} {
						p := place{i, node, label}
						add("token "+token.serial+" as "+p.String()+", "+mode, func(t *turn) bool { return t.takeOver(p, mode) })
					}
				}
			}
		}
	}},
	{"set mode", onTokens | onPeople, func(w *world, add adder) {
		for _, p := range w.places() {
			seat := w.seatAt(p)
			known := w.tokens[p.token].known
			for _, mode := range []string{model.Generated, model.Manual, kept} {
				if (mode == model.Manual && seat.stored) || (mode == model.Generated && known) || (mode == kept && known && seat.mode == model.Manual && !seat.stored) {
					add(p.String()+" to "+mode, func(t *turn) bool { return t.setMode(p, mode) })
				}
			}
		}
	}},
	{"change code", 0, func(w *world, add adder) {
		for _, p := range w.places() {
			name := "slot.change-code"
			may := model.MayManageSlots
			seat := w.seatAt(p)
			if seat.mode == model.Generated {
				name = "slot.rotate"
				may = model.MayTendCodes
			}
			if seat.stored == (seat.mode == model.Generated) && (seat.stored || w.tokens[p.token].known) {
				add(p.String(), func(t *turn) bool {
					return t.act(p.node, commands.BeginAct{Act: name, Slot: p.slot, Permission: may}, func() { t.setCode(p, seat.mode, !seat.stored) })
				})
			}
		}
	}},
	{"share code", onPeople, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			if len(w.logins) > 1 && (w.seatAt(p).stored || w.tokens[p.token].known) {
				add(p.String(), func(t *turn) bool { return t.share(p) })
			}
		}
	}},
	{"admit", onTokens | onCopies | onNodes, func(w *world, add adder) {
		for _, p := range w.places() {
			if w.s.Slots[p.slot].Seats[nodes[p.node]].Waits {
				add(p.String(), sends(&commands.AdmitSeat{Slot: p.slot, Node: nodes[p.node], Serial: w.tokens[p.token].serial}))
			}
		}
	}},
	{"set level", onCopies, func(w *world, add adder) {
		for _, p := range w.places() {
			level := model.LevelHighest - w.s.Slots[p.slot].Seats[nodes[p.node]].Level/model.LevelHighest*model.LevelHighest // 3 or none, whichever it is not
			add(p.String()+" to "+strconv.Itoa(level), sends(&commands.SetLevel{Slot: p.slot, Node: nodes[p.node], Serial: w.tokens[p.token].serial, Level: level}))
		}
	}},
	{"forget", onTokens | onNodes, func(w *world, add adder) {
		for _, label := range labels {
			add(label, sends(&commands.ForgetSlot{Slot: label}))
		}
	}},
	{"choose a wrapping key", onCopies, func(w *world, add adder) {
		for _, label := range w.slots() {
			if len(w.s.Slots[label].WrappingKeys) == 0 {
				add("for "+label, sends(&commands.SetWrappingKey{Slot: label, Name: "yubihsm:0010", Holders: "Ann", Public: make([]byte, 16), Blob: make([]byte, 16)}))
			}
		}
	}},
	{"switch isolation", onClients, func(w *world, add adder) {
		for _, label := range w.slots() {
			add("of "+label, sends(&commands.SetIsolation{Slot: label, Isolated: !w.s.Slots[label].Isolated}))
		}
	}},
	{"allow everything", onClients, func(w *world, add adder) {
		for _, label := range w.slots() {
			add("in "+label, sends(&commands.SetSlotSettings{Slot: label, Uses: model.Uses(), Accounts: model.AllAccounts}))
		}
	}},
}

func (t *turn) remove(p place) bool {
	return t.act(p.node, commands.BeginAct{Act: "seat.remove", Slot: p.slot, Permission: model.MayManageSlots}, func() {
		t.leave(p)
		t.send(p.node, daemon(p.node), &commands.LeaveSlot{Slot: p.slot, Serial: t.tokens[p.token].serial})
	})
}

// leave has a node forget a token, except for a code that nobody else has.
func (t *turn) leave(p place) bool {
	s := &t.edit(p.token).seats[p.node]
	s.left = true
	if s.mode != model.Generated || !s.stored {
		*s = seat{}
	}
	return true
}

// creation is the act that gives a node a token in a slot.
func (t *turn) creation(p place, mode string) commands.BeginAct {
	token := t.tokens[p.token]
	begin := inMode(commands.BeginAct{Act: "slot.create", Slot: p.slot, Permission: model.MayManageSlots, Module: token.module(), Token: token.serial}, mode)
	var held []string
	for key, o := range token.keys {
		if o.there() {
			held = append(held, prints[key])
		}
	}
	begin.From = model.ListOf(t.s.Origins(p.slot, held)...)
	return begin
}

func inMode(begin commands.BeginAct, mode string) commands.BeginAct {
	begin.Mode = mode
	if mode == kept {
		begin.Mode = model.Manual
		begin.Kept = true
	}
	return begin
}

// seatIn stores a node's record of a token, and announces it. A new slot is automatic where the cluster allows it.
func (t *turn) seatIn(p place, by commands.BeginAct, mode string, stored bool) bool {
	t.edit(p.token).seats[p.node] = seat{slot: p.slot, mode: mode, stored: stored, from: by.From}
	return t.tell(p, model.Automatic)
}

func (t *turn) create(p place, mode string) bool {
	serial := p.slot + "-" + strconv.Itoa(p.node+1)
	for slices.ContainsFunc(t.tokens, func(other token) bool { return other.serial == serial }) {
		serial += "n"
	}
	t.tokens = append(slices.Clip(t.tokens), token{serial: serial, hsm: p.node, known: mode == model.Manual})
	begin := t.creation(p, mode)
	begin.Token = ""
	return t.act(p.node, begin, func() { t.seatIn(p, begin, mode, mode == model.Generated) })
}

// takeBack opens a token with the code that the node has kept. In manual mode it then gets the person's code.
func (t *turn) takeBack(p place, mode string) bool {
	begin := t.creation(p, mode)
	begin.Reclaims = true
	return t.act(p.node, begin, func() {
		if t.seatIn(p, begin, model.Generated, true) && mode == model.Manual {
			t.setCode(p, model.Manual, true)
			t.tell(p, "")
		}
	})
}

// takeOver uses a token whose code the person knows.
func (t *turn) takeOver(p place, mode string) bool {
	begin := t.creation(p, mode)
	return t.act(p.node, begin, func() {
		if t.seatIn(p, begin, model.Manual, mode == kept) && mode == model.Generated {
			t.setCode(p, model.Generated, false)
			t.tell(p, "")
		}
	})
}

func (t *turn) setMode(p place, mode string) bool {
	return t.act(p.node, inMode(commands.BeginAct{Act: "slot.set-mode", Slot: p.slot, Permission: model.MayManageCodes}, mode), func() {
		if mode == kept {
			t.edit(p.token).seats[p.node].stored = true
			t.send(p.node, daemon(p.node), &commands.ReportSeat{Slot: p.slot, State: model.Active, CodeFacts: model.CodeFacts{Kept: true}})
			return
		}
		t.setCode(p, mode, mode == model.Manual)
		t.tell(p, "")
	})
}

// share makes accounts of the coalition the only custodians of a token, which counts as knowing its code.
func (t *turn) share(p place) bool {
	var holders []string
	for _, name := range t.logins {
		key := &commands.PutCustodian{Account: name, Key: "key-" + name, Public: []byte(name), Sealed: SamplePassword}
		if state.Authorize(t.s, account(name), nodes[p.node], model.MayActivate, p.slot) == nil &&
			(t.s.Custodians[name].Key != "" || t.send(p.node, account(name), key)) {
			holders = append(holders, name)
		}
	}

	if len(holders) < 2 {
		return false
	}

	base, _ := t.s.Slots[p.slot].Newest()
	split := SampleSplit(base.Generation+1, 2, holders...)
	split.Nodes = []string{nodes[p.node]}
	if !t.command(&commands.PutSplit{Slot: p.slot, Base: base.ID, Split: split}) {
		return false
	}

	t.who = account(holders[0])
	return t.act(p.node, commands.BeginAct{Act: "slot.share", Slot: p.slot, Permission: model.MayActivate}, func() {
		t.setCode(p, model.Shared, true)
		t.tell(p, "")
	})
}
