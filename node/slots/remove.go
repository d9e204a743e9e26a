// This file removes a slot from this node, and previews what would be lost by that. The token and its keys stay in the HSM.

package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A RemovalPreview describes the consequences of removing a slot from a node. The token stays in the HSM.
type RemovalPreview struct {
	Slot   string             `json:"slot"`
	Node   string             `json:"node"`
	Module string             `json:"module"`
	Serial string             `json:"serial"`
	Mode   string             `json:"mode"`
	Keys   int                `json:"keys"`            // the number of keys on the token, as far as the cluster knows
	Listed bool               `json:"listed"`          // the node has reported its keys at least once
	Alone  []coverage.KeyName `json:"alone"`           // the keys that no other node has
	Doomed []coverage.KeyName `json:"to_be_destroyed"` // the keys that are to be destroyed everywhere
	Apps   []string           `json:"applications"`    // the applications that use the slot on this node
	Last   bool               `json:"last"`            // no other node has the slot, so the slot itself is removed
	Keeps  bool               `json:"keeps_code"`      // the node alone knows the code, and keeps it: creating the slot again takes the token back
	Lost   bool               `json:"code_lost"`       // only custodians could rebuild the code, and they no longer can
	Delete string             `json:"delete"`          // how to delete the token

	Refused    bool `json:"code_refused,omitempty"`       // the token has refused its generated code, and may be locked
	Incomplete bool `json:"listing_incomplete,omitempty"` // the HSM does not list all objects, so the token may have more keys
	NoToken    bool `json:"no_token,omitempty"`           // the HSM did not show the token at the last attempt, so it may be deleted already

	Same    []string `json:"same_token,omitempty"`    // other nodes that see the token and continue to use it
	Offline []string `json:"offline_nodes,omitempty"` // nodes whose copies do not count

	BackedUp []catalog.Fallback `json:"backed_up,omitempty"` // what can restore the keys in Alone
	Escrowed int                `json:"escrowed,omitempty"`  // the number of keys in escrow whose master escrow key is in Alone

	Remembered []string `json:"remembered,omitempty"` // protections that apply again if the token or its keys come back

	Loss string `json:"loss,omitempty"` // the ID that the removal needs as accept_loss, if it takes the last usable copy of a key
}

// RemovalPreview previews the removal of a slot from this node.
func (s *Slots) RemovalPreview(label string) (RemovalPreview, error) {
	rec, err := s.record(label)
	if err != nil {
		return RemovalPreview{}, err
	}
	l := s.leavingOf(s.h.State(), s.h.Name(), rec)
	l.Delete = s.deleteCommand(rec)
	return l, nil
}

// RemovalPreviews previews the removal of a slot from each node in turn. For other nodes it uses the replicated state.
func (s *Slots) RemovalPreviews(label string, nodes []string) (list []RemovalPreview) {
	state := s.h.State()
	for i, name := range nodes {
		seat := state.Slots[label].Seats[name]
		if rec, err := s.record(label); err == nil && name == s.h.Name() {
			l := s.leavingOf(state, name, rec, nodes[:i]...)
			l.Delete = s.deleteCommand(rec)
			list = append(list, l)
			continue
		}
		l := s.leavingOf(state, name, seatRecord{Slot: label, Module: seat.Module, Serial: seat.Serial, Mode: seat.Mode, Next: seat.Next}, nodes[:i]...)
		l.Refused = seat.Mode == model.Generated && seat.CodeRefused
		l.Keeps = seat.Mode == model.Generated
		list = append(list, l)
	}

	if len(list) > 0 {
		for i, id := range fsm.LossesInTurn(state, list[0].act(), nodes) {
			list[i].Loss = id
		}
	}
	return list
}

// Preview is Leavings for use just before a removal. It lists this node's keys again first, and skips nodes that do not have the slot.
func (s *Slots) Preview(ctx context.Context, label string, nodes []string) []RemovalPreview {
	s.listKeys(ctx, label)
	seats := s.h.State().Slots[label].Seats
	list := s.RemovalPreviews(label, slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return seats[node].Mode == "" }))
	for i, l := range list {
		// An active node lists its keys before the removal, and asks for confirmation if it finds any.
		list[i].Listed = l.Listed || seats[l.Node].State == model.Active
	}
	return list
}

// listKeys scans the token of an open slot, so that a preview includes keys that were just created.
func (s *Slots) listKeys(ctx context.Context, label string) {
	if !s.IsOpen(label) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	if err := s.deps.Keys.Look(ctx, label); err != nil {
		s.h.Log.Warn("the keys of a slot cannot be listed", "slot", label, "error", err)
	}
}

// leavingOf previews the removal for the node me, after the nodes in gone have left the slot.
func (s *Slots) leavingOf(state *state.State, me string, rec seatRecord, gone ...string) RemovalPreview {
	slot := state.Slots[rec.Slot]
	held := state.Keys[rec.Slot]
	slot.Seats = maps.Clone(slot.Seats)
	for _, name := range gone {
		delete(slot.Seats, name)
	}

	l := RemovalPreview{Slot: rec.Slot, Node: me, Module: rec.Module, Serial: rec.Serial, Mode: rec.Mode,
		Keys: held[me].List().Len(), Listed: !held[me].Reported.IsZero(),
		Alone: []coverage.KeyName{}, Doomed: []coverage.KeyName{}, Apps: AppsOf(state, rec.Slot, me), Last: true,
		Keeps: rec.hasOnlyCode(), Refused: rec.Refused && rec.hasOnlyCode(), Lost: rec.Mode == model.Shared || rec.Next > 0}
	if s.deps.Seen != nil {
		l.Offline = coverage.Offline(slot, me, s.deps.Seen)
	}

	l.Incomplete = state.Keys[rec.Slot][me].Incomplete
	l.NoToken = slot.Seats[me].NoToken
	same := coverage.SameTokens(slot)
	l.Same = same.Others(me)
	l.Remembered = rememberedOf(state, me, slot)
	for name := range slot.Seats {
		l.Last = l.Last && name == me
	}

	for fp, h := range held[me].List().All() {
		if _, ordered := state.Destruction(rec.Slot, fp); ordered {
			l.Doomed = append(l.Doomed, nameOf(h))
		}
	}

	for _, h := range state.Copies(rec.Slot, l.Offline...).OnlyOn(me, gone...) {
		l.Alone = append(l.Alone, nameOf(h))
		if _, master := state.Escrow.Masters[h.Fingerprint]; master {
			l.Escrowed += len(state.Escrow.Needing(h.Fingerprint))
		}
	}

	slices.SortFunc(l.Alone, byLabel)
	slices.SortFunc(l.Doomed, byLabel)
	var alone []string
	for _, k := range l.Alone {
		alone = append(alone, k.Fingerprint)
	}
	l.BackedUp = catalog.Fallbacks(state, rec.Slot, alone, "")
	return l
}

func nameOf(h model.Held) coverage.KeyName {
	return coverage.KeyName{ID: h.ID, Label: h.Label, Type: h.Type, Class: h.Class, Fingerprint: h.Fingerprint}
}

func byLabel(a, b coverage.KeyName) int {
	return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
}

// AppsOf lists the applications that use a slot on a node, by name.
func AppsOf(s *state.State, label, node string) []string {
	names := []string{}
	for _, name := range slices.Sorted(maps.Keys(s.Apps)) {
		if a := s.Apps[name]; a.On(node) && slices.Contains(a.Slots, label) {
			names = append(names, name)
		}
	}
	return names
}

// deleteCommand returns the command that deletes a token, if one is known. Keyferry cannot delete it without the SO PIN.
func (s *Slots) deleteCommand(rec seatRecord) string {
	if mod, err := s.deps.Module(rec.Module); err == nil && strings.Contains(mod.Path(), "softhsm") {
		return "softhsm2-util --delete-token --serial " + rec.Serial
	}
	return ""
}

// Losses lists what the removal loses, as sentences without a final period. It is empty if nothing is lost. They are for the audit
// log, for approvers and for the refusal of a script. People read the review instead.
func (l RemovalPreview) Losses() (list []string) {
	if len(l.Apps) > 0 {
		list = append(list, fmt.Sprintf("Applications that use the slot on %s: %s. "+
			"They no longer get the authentication code from Keyferry", l.Node, strings.Join(l.Apps, ", ")))
	}
	if len(l.Alone) > 0 {
		list = append(list, "Keys that no other node has: "+someKeys(l.Alone))
	}
	if l.Escrowed > 0 {
		list = append(list, acts.Plural(l.Escrowed, "key")+" in escrow cannot be recovered without this token")
	}

	if len(l.Doomed) > 0 {
		list = append(list, "Keys that are to be destroyed everywhere, and are still on this token: "+someKeys(l.Doomed))
	}
	if !l.Listed {
		list = append(list, "It is not known which keys are on the token")
	}
	if l.Incomplete {
		list = append(list, "The HSM of "+l.Node+" does not list all objects, so the token may have keys that exist nowhere else")
	}
	if l.Lost {
		list = append(list, "Only its custodians can activate the token, with data that the cluster now deletes, so the keys on it are lost for good. "+
			"Let the slot leave shared mode first")
	}
	return list
}

// MayLoseKeys reports whether the token has keys that no other node has, or may have keys that are not known.
func (l RemovalPreview) MayLoseKeys() bool { return len(l.Alone) > 0 || !l.Listed || l.Incomplete }

// Fallbacks describes what can restore the keys that no other node has. This text is not part of the act's detail, because a new
// backup would change it, and so void an approval.
func (l RemovalPreview) Fallbacks() []string { return catalog.Sentences(l.BackedUp) }

// Losses lists what several removals lose together, and how to restore it.
func Losses(removals []RemovalPreview) (list []string) {
	for _, l := range removals {
		texts := l.Losses()
		if len(l.Alone) > 0 && len(l.Offline) > 0 {
			texts = append(texts, "Copies on offline nodes do not count: "+strings.Join(l.Offline, ", "))
		}
		for _, text := range append(texts, l.Fallbacks()...) {
			if !slices.Contains(list, text) {
				list = append(list, text)
			}
		}
	}
	return list
}

// Unconfirmed returns the refusal of removals that nobody has confirmed, with the ID of their loss, or nil if they lose nothing.
func Unconfirmed(removals ...RemovalPreview) error {
	var label string
	var nodes, ids []string
	for _, l := range removals {
		label = l.Slot
		nodes = append(nodes, l.Node)
		ids = append(ids, l.Loss)
	}

	losses := Losses(removals)
	if len(losses) == 0 {
		return nil
	}

	text := fmt.Sprintf("Slot %s is not removed from %s until you confirm what is lost with it. %s", label, strings.Join(nodes, ", "), strings.Join(losses, ". "))
	id := cmp.Or(model.JoinLosses(ids...), model.NoLoss)
	if slices.ContainsFunc(removals, RemovalPreview.MayLoseKeys) {
		return model.WithLossID(acts.Refuse("%s", text), id)
	}

	var u acts.Unconfirmed
	u.Unless(false, "confirm", text)
	return model.WithLossID(u.Refusal(), id)
}

// WayBack explains how to use the token in a slot again, and how to delete it.
func (l RemovalPreview) WayBack() string {
	text := "Anyone who knows its authentication code can use it in a slot again."
	switch {
	case l.NoToken && l.Keeps:
		text = fmt.Sprintf("In case it comes back, %s still stores its authentication code.", l.Node)
	case l.Keeps && l.Refused:
		text = fmt.Sprintf("%s still stores the code that the token has refused: "+
			"if the token was only locked, unlock it and create slot %s again.", l.Node, l.Slot)
	case l.Keeps:
		text = fmt.Sprintf("%s still stores its authentication code: to use the token again, create slot %s again.", l.Node, l.Slot)
	case l.Lost:
		text = "Nobody can use it any more."
	}

	if len(l.Same) > 0 {
		return text + " " + coverage.SeeWord(l.Same,
			"sees the same token and still uses it: do not delete it.", "see the same token and still use it: do not delete it.")
	}
	if l.NoToken {
		return "The HSM did not show this token. " + text
	}
	if l.Incomplete {
		return text + " Do not delete it: it may have further keys, which its HSM does not list."
	}
	if l.Delete == "" {
		return text + " To delete it, use the HSM's own tool: Keyferry does not know the SO PIN."
	}
	return text + " To delete it for good: " + l.Delete
}

// someKeys names a few keys, and says how many more there are.
func someKeys(keys []coverage.KeyName) string {
	const most = 20
	var names []string
	for _, k := range keys[:min(len(keys), most)] {
		if k.Label == "" && k.ID != "" {
			k.Label = "ID " + k.ID
		}
		names = append(names, cmp.Or(k.Label, "no label")+" ("+acts.Short(k.Fingerprint)+")")
	}
	if more := len(keys) - most; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

// Remove removes a slot from this node. The token keeps its keys. If there are Losses, the caller must have their ID.
// confirmed replaces the ID if no key can be lost, as when only an application is affected.
func (s *Slots) Remove(ctx context.Context, caller callers.Caller, label string, confirmed bool) (RemovalPreview, error) {
	l, err := s.remove(ctx, caller, label, confirmed)
	if model.LossID(err) != "" && errors.Is(err, model.Conflict) { // another node has just removed its copies, so preview the losses again
		return s.remove(ctx, caller, label, confirmed)
	}
	return l, err
}

// remove makes one attempt at Remove.
func (s *Slots) remove(ctx context.Context, caller callers.Caller, label string, confirmed bool) (RemovalPreview, error) {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return RemovalPreview{}, err
	}
	defer unlock()

	rec := s.recordOf(t)
	if j, busy := s.h.Jobs.On("slot/" + label); busy {
		return RemovalPreview{}, acts.Refuse("a job is running on slot %q (%s, started by %s): remove the slot when it has finished", label, j.Work(), j.Actor)
	}

	s.listKeys(ctx, label)
	state := s.h.State() // the act must name the keys of the same state in which their ID is checked
	l := s.leavingOf(state, s.h.Name(), rec)
	l.Delete = s.deleteCommand(rec)
	remove := l.act()
	if confirmed && !l.MayLoseKeys() {
		caller = caller.AcceptNoLoss()
	}
	if caller, err = s.h.ConfirmLoss(ctx, state, remove, caller, Unconfirmed(l)); err != nil {
		return l, err
	}
	return l, s.h.Acts.DoAs(ctx, caller, remove, func() error { return s.leave(ctx, t, rec) })
}

// act returns the first record of the removal.
func (l RemovalPreview) act() *commands.BeginAct {
	stays := fmt.Sprintf("node %s; the token %s stays in module %s, with %s", l.Node, l.Serial, l.Module, acts.Plural(l.Keys, "key"))
	detail := strings.Join(append([]string{stays}, l.Losses()...), ". ")
	remove := acts.Act{Permission: model.MayManageSlots, Name: "seat.remove", Object: "slot/" + l.Slot, Detail: detail}.Begin("")
	remove.Keys = model.ListOf(l.lost()...)
	remove.Offline = model.ListOf(l.Offline...)
	return remove
}

// tokenTimeout bounds calls to a token that may be gone.
const tokenTimeout = 10 * time.Second

// leave removes a seat. Once storeLeft returns, the removal survives a crash, and is reported until the cluster records it. The
// caller holds t.changing.
func (s *Slots) leave(ctx context.Context, t *seat, rec seatRecord) error {
	s.deps.Keys.DropImports(ctx, rec.Slot)
	rec.Told = false
	if err := s.storeLeft(rec); err != nil {
		return err
	}

	s.h.Fault("slot: left")
	s.mu.Lock()
	t.forgetPrepared()
	t.state = model.Down
	t.open = false
	delete(s.seats, rec.Slot)
	s.mu.Unlock()

	ctx = context.WithoutCancel(ctx)
	s.closeLeft(ctx, rec)
	t.reporting.Lock() // wait for a report in progress
	t.reporting.Unlock()

	s.reportRemovals(ctx)
	s.deps.Changed()
	return nil
}

// closeLeft logs out of a removed token, whose device may be gone. Even if that fails, the module does not open the token again after
// a restart.
func (s *Slots) closeLeft(ctx context.Context, rec seatRecord) {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	mod, err := s.deps.Module(rec.Module)
	if err == nil {
		err = mod.Token(rec.Serial).Logout(ctx)
	}
	if err != nil {
		s.h.Log.Warn("the token of a slot that was removed did not close", "slot", rec.Slot, "error", err)
	}
}

// lost returns the keys that the removal loses, but at most as many as an act can name. The detail of the act has their full number.
func (l RemovalPreview) lost() (list []model.ActKey) {
	for _, k := range append(slices.Clone(l.Alone), l.Doomed...) {
		list = append(list, model.ActKey{Fingerprint: k.Fingerprint, Label: k.Label})
	}
	return list[:min(len(list), model.MaxActKeys)]
}
