//go:build !race

package fsm_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// A turn is one move of one account. Its methods send what an honest node sends.
type turn struct {
	world
	who     model.Actor
	refusal *model.Error    // the last one
	sent    map[string]bool // collects the kinds of commands and acts, if not nil
}

func daemon(node int) model.Actor { return model.Actor{Kind: model.ByNode, Name: nodes[node]} }

func account(name string) model.Actor { return model.Actor{Kind: model.ByAccount, Name: name} }

func (t *turn) newID() string { return "id-" + strconv.FormatUint(t.s.Index, 10) }

// send reports whether the cluster accepts a command.
func (t *turn) send(node int, actor model.Actor, cmd commands.Command) bool {
	if t.sent != nil {
		t.sent[cmd.Kind()] = true
		if begin, is := cmd.(*commands.BeginAct); is {
			t.sent[begin.Act] = true
		}
	}

	next, err := Branch(t.s, nodes[node], actor, cmd)
	if err == nil {
		t.judgeAPIToken(actor, cmd)
		t.s = next
		return true
	}

	if t.refusal, _ = errors.AsType[*model.Error](err); t.refusal == nil || t.refusal.Code == model.Invalid {
		panic(fmt.Sprintf("the search sends a malformed %s: %v", cmd.Kind(), err))
	}
	return false
}

// do reports whether a command was carried out. If it needs approval, every account of the coalition approves, and nobody else.
func (t *turn) do(node int, cmd commands.Command) bool {
	if t.send(node, t.who, cmd) {
		return true
	}
	mayApprove := len(t.logins) > 1 || t.who.Token != "" || len(t.bound) > 0 // the owner of a token is another actor
	if t.refusal.Code != model.NeedsApproval || !mayApprove {
		return false
	}

	id := t.newID()
	before := t.s
	data, _ := json.Marshal(cmd)
	if t.send(node, t.who, &commands.RequestApproval{ID: id, Command: cmd.Kind(), Data: data}) {
		for _, name := range t.logins {
			t.send(node, account(name), &commands.Approve{ID: id, Hash: t.s.Approvals[id].Hash})
		}
		for _, name := range t.bound {
			t.send(node, t.actor(name+byProvider), &commands.Approve{ID: id, Hash: t.s.Approvals[id].Hash})
		}
		if a := t.s.Approvals[id]; a.State == model.ApprovalUsed || (a.Repeats() && t.send(node, t.who, cmd)) {
			return true
		}
	}

	t.s = before
	return false
}

// command is do for a command that any node can send.
func (t *turn) command(cmd commands.Command) bool { return t.do(t.members()[0], cmd) }

// act runs work between the two records of an act, and reports whether it was allowed to begin. What the work has done to a token
// stays, even if the cluster refuses a later command.
func (t *turn) act(node int, begin commands.BeginAct, work func()) bool {
	begin.ID, begin.Object = t.newID(), cmp.Or(begin.Object, "slot/"+begin.Slot)
	t.s.Spare(&begin)
	if !t.do(node, &begin) {
		return false
	}
	work()
	t.send(node, daemon(node), &commands.EndAct{ID: begin.ID, Result: model.Done})
	return true
}

// tell announces a seat, in the name of the node if the person may not (node/slots).
func (t *turn) tell(p place, sync string) bool {
	seat := t.seatAt(p)
	token := t.tokens[p.token]
	put := &commands.PutSeat{
		Slot: p.slot,
		Sync: sync,
		Seat: model.Seat{Module: token.module(), Serial: token.serial, Mode: seat.mode, State: model.Active, Software: token.hsm == node3},
	}
	put.Seat.Kept = seat.mode == model.Manual && seat.stored
	put.Seat.From = seat.from
	split, _ := t.s.Slots[p.slot].Newest()
	if seat.mode == model.Shared {
		put.Seat.Generation = split.Generation
	}
	t.s.Spare(&put.Seat)
	return t.send(p.node, t.who, put) || (t.refusal.Code == model.Denied && t.send(p.node, daemon(p.node), put))
}

// report tells the cluster what has changed on a token (node/keys/inventory). intended is the purpose of a root key that has just arrived
// without a certificate, if the node knows it.
func (t *turn) report(p place, intended string) {
	listed := t.s.Keys[p.slot][nodes[p.node]]
	report := &commands.ReportKeys{Slot: p.slot, Complete: true}
	for key, o := range t.tokens[p.token].keys {
		old, was := listed.List().Lookup(prints[key])
		if !o.there() {
			if was {
				report.Remove = append(report.Remove, prints[key])
			}
			continue
		}

		h := model.Held{Fingerprint: prints[key], Class: model.PrivateKey, Type: "EC P-384", ID: o.id, Label: o.label, Extractable: true, Sensitive: true}
		switch {
		case o.certified != "":
			h.Certs = model.Certs(strings.Repeat(fmt.Sprintf("%02x", len(o.certified)), model.CertDigestLength/2))
			h.Use = o.certified
			h.Certificates = 1
		case key == root && intended != "":
			h.Use = intended
		case was:
			h.Use = old.Use
		default:
			h.Use = t.s.KeyKind(p.slot, h.Fingerprint)
		}

		if h.Use != model.UseCA && h.Use != model.UseOCSP {
			h.Use = ""
		}
		if !was || old.Label != h.Label || old.ID != h.ID || old.Use != h.Use || old.Certs != h.Certs {
			report.Put = append(report.Put, h)
		}
	}

	if len(report.Put)+len(report.Remove) > 0 || listed.Reported.IsZero() {
		t.send(p.node, daemon(p.node), report)
	}
}

// parcel is the record of a package with one key.
func (t *turn) parcel(key int, to place) model.Package {
	return model.Package{ID: t.newID(), Slot: to.slot, Receivers: []string{nodes[to.node]}, Keys: []string{prints[key]},
		SHA256: strings.Repeat("ab", 32), Size: 1, Expires: Clock(t.s).Add(24 * time.Hour)}
}

// unwrap imports a recorded package (node/keys/keysync), unless levels or the names of other keys forbid it.
func (t *turn) unwrap(id string, key int, o object, to place, intended string) {
	receipt := model.Receipt{Failed: 1}
	conflict := slices.ContainsFunc(t.tokens[to.token].keys[:], func(other object) bool { return other.label == o.label || other.id == o.id })
	if !conflict && t.s.CheckLevel(to.slot, id, t.s.Packages[id].Source, nodes[to.node]) == nil {
		t.edit(to.token).keys[key], receipt = o, model.Receipt{Imported: 1}
	}
	t.send(to.node, daemon(to.node), &commands.RecordReceipt{Package: id, Receipt: receipt})
	t.report(to, intended)
}

// settle does what nodes do automatically after a move: they obey orders, list their tokens, synchronize and create backups.
func (t *turn) settle() {
	places := t.places()
	for _, p := range places {
		for key, fp := range prints {
			if _, ordered := t.s.Destruction(p.slot, fp); ordered && t.has(p, key) {
				t.edit(p.token).keys[key] = object{}
				t.send(p.node, daemon(p.node), &commands.ReportDestroyed{Slot: p.slot, Key: fp})
			}
		}
		t.report(p, "")
	}

	for again := true; again; {
		again = false
		for _, from := range places {
			for _, to := range places {
				again = (from.slot == to.slot && t.synchronize(from, to)) || again
			}
		}
	}

	t.settleImportKeys()

	for _, p := range places {
		if !t.recoveryCode || !t.has(p, root) {
			continue
		}
		b := backup{p.node, t.s.Slots[p.slot].Seats[nodes[p.node]].Level, p.slot, t.s.KeyKind(p.slot, prints[root]), t.tokens[p.token].keys[root]}
		if !slices.ContainsFunc(t.backups, func(old backup) bool { old.node = b.node; return old == b }) {
			t.backups = append(slices.Clip(t.backups), b)
		}
	}
}

// synchronize offers one token the keys of another, and reports whether one has arrived. The cluster decides which may go.
func (t *turn) synchronize(from, to place) (arrived bool) {
	if slot := t.s.Slots[from.slot]; !slot.Sync.ByItself() || !slot.Takes(nodes[from.node]) {
		return false
	}

	for key, o := range t.tokens[from.token].keys {
		if !o.there() || t.has(to, key) {
			continue
		}
		p := t.parcel(key, to)
		p.Auto = true
		if t.send(from.node, daemon(from.node), &commands.RecordPackage{Package: p}) {
			t.unwrap(p.ID, key, o, to, "")
			arrived = arrived || t.has(to, key)
		}
	}

	return arrived
}
