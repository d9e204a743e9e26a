// This file shows what the cluster remembers of removed slots and tokens, and which protections ("guards") apply again if a token or
// its keys come back: see model.RemovedParts.

package slots

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/presets"
)

// Removed is a slot that was removed, or a current one that tokens have left.
type Removed struct {
	Slot     string             `json:"slot"`
	Current  bool               `json:"current"` // the slot still exists
	Keys     int                `json:"keys"`    // the number of keys that only its removed tokens have
	Settings model.SlotSettings `json:"partition"`
	Sync     model.SyncPolicy   `json:"sync"`
	Tokens   []RemovedToken     `json:"tokens"`
	Copies   []string           `json:"copies,omitempty"` // of its keys, which stay when it is forgotten; only in the list for one label
	Alone    []coverage.KeyName `json:"alone,omitempty"`  // the keys that only its removed tokens have; only in the list for one label

	Isolated bool     `json:"isolated,omitempty"`
	Policies []string `json:"policies,omitempty"` // the actions on which it has its own policies
	Domain   string   `json:"domain,omitempty"`   // the check value of its key domain
}

// ownRulesOf returns a Removed with the fields that OwnRules reads.
func ownRulesOf(slot model.Slot) Removed {
	return Removed{Isolated: slot.Isolated, Policies: slices.Sorted(maps.Keys(slot.Policies)), Domain: slot.Domain.Check()}
}

// allGuards names what protects a slot, apart from its tokens.
func allGuards(slot model.Slot) []string {
	return append(SlotGuards(slot.Settings, slot.Sync), ownRulesOf(slot).OwnRules()...)
}

// OwnRules names the key domain, the isolation and the own policies of the slot.
func (r Removed) OwnRules() (rules []string) {
	if r.Domain != "" {
		rules = append(rules, "key domain")
	}
	if r.Isolated {
		rules = append(rules, "isolated")
	}
	if len(r.Policies) == 1 {
		rules = append(rules, "own policy on “"+model.PlainAct(r.Policies[0])+"”")
	} else if len(r.Policies) > 1 {
		rules = append(rules, fmt.Sprintf("own policies on %d actions", len(r.Policies)))
	}
	return rules
}

// A RemovedToken is a token that has left its slot.
type RemovedToken struct {
	model.RemovedToken
	KeepsCode bool   `json:"keeps_code,omitempty"`                 // only this node knows its code
	NowIn     string `json:"now_in,omitempty" isolation:"message"` // the slot that has it now
}

// slotsWithHistory returns the slots that remember tokens or keys, by label and age.
func slotsWithHistory(s *state.State) []model.Slot {
	list := slices.Collect(maps.Values(s.Removed))
	for _, slot := range s.Slots {
		if !slot.Removed.IsZero() {
			list = append(list, slot)
		}
	}
	slices.SortFunc(list, func(a, b model.Slot) int {
		return cmp.Or(cmp.Compare(a.Label, b.Label), a.Created.Compare(b.Created))
	})
	return list
}

// removedToken finds a token among those that have left a slot.
func removedToken(slot model.Slot, module, serial string) (model.RemovedToken, bool) {
	for _, t := range slices.Backward(slot.Removed.Tokens) {
		if serial != "" && t.Serial == serial && t.Module == module {
			return t, true
		}
	}
	return model.RemovedToken{}, false
}

// Removed lists the removed tokens and slots with a label, or all if it is empty.
func (s *Slots) Removed(label string) []Removed {
	state := s.h.State()
	list := []Removed{}
	for _, slot := range slotsWithHistory(state) {
		if label != "" && slot.Label != label {
			continue
		}

		r := ownRulesOf(slot)
		r.Current = state.Slots[slot.Label].ID() == slot.ID()
		r.Slot = slot.Label
		r.Settings = slot.Settings
		r.Sync = slot.Sync
		r.Tokens = []RemovedToken{}

		var alone []coverage.KeyName
		for fp, k := range slot.Removed.Keys {
			if !k.Deleted {
				alone = append(alone, coverage.KeyName{Label: k.Label, Fingerprint: fp})
			}
		}

		for _, t := range slot.Removed.Tokens {
			left := s.leftToken(t.Module, t.Serial)
			r.Tokens = append(r.Tokens, RemovedToken{t, left.hasOnlyCode() && left.Slot == slot.Label && t.Node == s.h.Name(), state.NowIn(slot, t)})
		}

		r.Keys = len(alone)
		if label != "" {
			slices.SortFunc(alone, byLabel)
			r.Copies = catalog.Remaining(state, slot)
			r.Alone = alone
		}
		list = append(list, r)
	}

	return list
}

// Forget drops and returns the memory of removed tokens and slots with a label. It requires confirmed.
func (s *Slots) Forget(ctx context.Context, caller callers.Caller, label string, confirmed bool) ([]Removed, error) {
	list := s.Removed(label)
	forget := &commands.ForgetSlot{Slot: label}
	if err := caller.Review(ctx, s.h.State(), forget); err != nil {
		return nil, err
	}

	var u acts.Unconfirmed
	text := fmt.Sprintf("The protections of the removed tokens of slot %s are not forgotten until you confirm it.", label)
	u.Unless(confirmed || len(list) == 0, "confirm", strings.TrimSuffix(strings.Join(slices.Concat([]string{text}, KeysAlone(list), Copies(list)), " "), "."))
	if err := u.Refusal(); err != nil {
		return nil, err
	}

	if _, err := s.h.Cluster.Apply(ctx, forget, caller); err != nil {
		return nil, err
	}
	return list, nil
}

// KeysAlone names the keys that only removed tokens have, in a sentence for each slot.
func KeysAlone(list []Removed) (sentences []string) {
	for _, r := range list {
		if len(r.Alone) > 0 {
			sentences = append(sentences, "Keys that only the removed tokens have: "+someKeys(r.Alone)+".")
		}
	}
	return sentences
}

// Copies describes the copies of keys that stay when these slots are forgotten, without duplicates.
func Copies(list []Removed) (sentences []string) {
	for _, r := range list {
		for _, text := range r.Copies {
			if !slices.Contains(sentences, text) {
				sentences = append(sentences, text)
			}
		}
	}
	return sentences
}

// TokenGuards names the mode of a token, and its security level if that is set.
func TokenGuards(t model.RemovedToken) []string {
	guards := []string{ModeName(ModeOf(t.Mode, model.CodeFacts{Kept: t.Kept})) + " mode"}
	if t.Level > model.LevelSoftware {
		guards = append(guards, fmt.Sprintf("security level %d", t.Level))
	}
	return guards
}

// SlotGuards names the uses and accounts of a slot if they are set, and its synchronization mode.
func SlotGuards(p model.SlotSettings, sync model.SyncPolicy) (guards []string) {
	if p.Version > 0 {
		guards = append(guards, "purposes ("+cmp.Or(strings.Join(p.Uses, ", "), "none")+")")
	}
	if p.Accounts == model.SelectedAccounts || p.Accounts == model.NoAccounts {
		guards = append(guards, "accounts ("+cmp.Or(strings.Join(p.Selected, ", "), "none")+")")
	}

	mode := sync.Mode
	if mode == "" || mode == model.ByHand {
		mode = "by package file"
	}
	if sync.Seal {
		mode += ", then non-extractable"
	}
	return append(guards, "synchronization ("+mode+")")
}

// A Return holds the remembered settings for a slot that is about to be created on this node.
type Return struct {
	Serial    string            `json:"serial,omitempty"` // the serial number of the token that comes back; empty if none does
	Module    string            `json:"module,omitempty"`
	Mode      string            `json:"mode,omitempty"`       // the mode in which it comes back by default
	KeepsCode bool              `json:"keeps_code,omitempty"` // only this node knows its code
	Sync      *model.SyncPolicy `json:"sync,omitempty"`       // the policy of the removed slot that comes back with it
	Note      string            `json:"note,omitempty"`       // the same as text; also set if only keys could come back

	New   bool     `json:"new,omitempty"`   // no node has the slot, and no token comes back, so the defaults of a new slot apply
	Nodes []string `json:"nodes,omitempty"` // the nodes that get a token if the request names none

	Proposal *presets.Proposal `json:"proposal,omitempty"` // the settings to create it with, if the request says what the slot is for

	from string // the label of the slot that the token has left
}

// Conceal is for access.Filter. It keeps what is needed to take the token.
func (r Return) Conceal(h access.Hidden) (Return, bool) {
	r.Note = h.Redact(r.Note)
	if h.Slot(r.from) {
		r.Sync = nil
		r.Note = "The token was in an isolated slot, whose protections apply again."
	}
	return r, true
}

// Return previews what is restored if a slot is created with the label, module and serial number in n.
func (s *Slots) Return(ctx context.Context, n NewSlot) Return {
	n.Label = strings.TrimSpace(n.Label)
	mod, err := s.deps.Module(cmp.Or(n.Module, s.formerModule(n)))
	if err != nil {
		return Return{}
	}

	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	kept, back, _ := s.keptToken(ctx, mod, n) // Create reports a module that fails
	if back {
		n.Serial = kept.Serial
	}

	n.Module = mod.Name()
	r := returnOf(s.h.State(), s.h.Name(), n, back)
	if why := s.unopenable(n); why != "" {
		r.Note = "The " + why + "."
	}
	if hint := s.refusedCodeHint(n.Module, n.Serial); hint != "" && !back {
		r.Note = strings.TrimSpace(r.Note + " " + hint + ".")
	}
	return r
}

// unopenable explains why nobody has the code of a token, as text that follows "the". It returns "" if the code may be known.
func (s *Slots) unopenable(n NewSlot) string {
	return unopenable(s.h.State(), s.h.Name(), n, s.deleteCommand(seatRecord{Module: n.Module, Serial: n.Serial}))
}

func unopenable(s *state.State, me string, n NewSlot, deletion string) string {
	slot, token, _ := lastSlotOf(s, me, n)
	if token.Mode != model.Shared || s.NowIn(slot, token) != "" || len(withToken(s.Slots[slot.Label], n.Serial)) > 0 {
		return ""
	}
	how := "the HSM's own tool"
	if deletion != "" {
		how += " (" + deletion + ")"
	}
	return fmt.Sprintf("token %s was removed from slot %s in shared mode, so nobody has its authentication code, unless a new one was set with its SO PIN. "+
		"Delete the token with %s and create the slot again, or choose another label", n.Serial, slot.Label, how)
}

// returnOf is Return for a token that is known by module and serial number. back says that only the node knows its code.
func returnOf(s *state.State, me string, n NewSlot, back bool) Return {
	slot, token, known := lastSlotOf(s, me, n)
	if !known && !back {
		return returnWithoutToken(s, n.Label)
	}

	r := Return{Serial: n.Serial, Module: n.Module, Mode: ModeOf(token.Mode, model.CodeFacts{Kept: token.Kept}), KeepsCode: back, from: slot.Label}
	switch {
	case back:
		r.Mode = model.Generated
		token.Mode = model.Generated
		token.Kept = false
	case r.Mode == model.Shared: // the token's custodians are gone
		r.Mode = model.Manual
	}

	guards := TokenGuards(token)
	if _, there := s.Slots[n.Label]; known && !there {
		guards = append(guards, allGuards(slot)...)
		if slot.Label == n.Label {
			r.Sync = &slot.Sync
		}
	}

	switch {
	case back:
		r.Note = fmt.Sprintf("Slot %s gets its earlier token %s back with its keys, because %s still stores its authentication code. "+
			"These protections apply again", n.Label, n.Serial, me)
	case slot.Label == n.Label:
		r.Note = fmt.Sprintf("Token %s was in slot %s before. These protections apply again", n.Serial, slot.Label)
	default:
		r.Note = fmt.Sprintf("Token %s was in slot %s before. If it still has keys of that slot, these protections apply again", n.Serial, slot.Label)
	}

	r.Note += ": " + coverage.ListOf(guards) + ". A mode that gives anybody new access needs a security officer."
	return r
}

// lastSlotOf finds the last slot that a token left. Serial numbers are not unique, so the label or the node must match too.
func lastSlotOf(s *state.State, me string, n NewSlot) (last model.Slot, token model.RemovedToken, known bool) {
	for _, slot := range slotsWithHistory(s) {
		t, left := removedToken(slot, n.Module, n.Serial)
		if left && (slot.Label == n.Label || t.Node == me) && !t.Time.Before(token.Time) {
			last = slot
			token = t
			known = true
		}
	}
	return last, token, known
}

// returnWithoutToken returns the settings that a new token inherits from a removed slot with the same label, if there is one.
func returnWithoutToken(s *state.State, label string) Return {
	_, there := s.Slots[label]
	if there || !slices.ContainsFunc(slotsWithHistory(s), func(slot model.Slot) bool { return slot.Label == label }) {
		return Return{}
	}
	if slot := s.Labeled(label); slot.Label != "" {
		return Return{Sync: &slot.Sync, Note: fmt.Sprintf("The new token continues the removed slot %s. These protections apply again: %s. "+
			"For a slot without them, choose another label, or forget the removed one first.", label, coverage.ListOf(allGuards(slot)))}
	}
	return Return{Note: fmt.Sprintf("An earlier slot %s was removed. Its protections apply again only if its keys come back: "+
		"on one of its tokens, from a backup or from escrow.", label)}
}

// rememberedOf names the protections that the cluster remembers when a node leaves a slot. A slot without keys and without protections
// is not remembered when its last token leaves.
func rememberedOf(s *state.State, me string, slot model.Slot) []string {
	seat, seated := slot.Seats[me]
	if !seated {
		return nil
	}
	guards := TokenGuards(model.RemovedToken{Mode: seat.Mode, Kept: seat.Kept, Level: seat.Level})
	switch {
	case len(slot.Seats) > 1:
		return guards
	case s.Keys[slot.Label][me].List().Len()+len(slot.Removed.Keys) == 0 && slot.Settings.Version == 0 && len(ownRulesOf(slot).OwnRules()) == 0 &&
		seat.Mode == model.Generated && seat.Level <= model.LevelSoftware:
		return nil
	}
	return append(guards, allGuards(slot)...)
}

// Memory describes what the cluster remembers of the token, or returns "".
func (l RemovalPreview) Memory() string {
	if len(l.Remembered) == 0 {
		return ""
	}
	return "The cluster remembers these protections, and they apply again if the token or its keys come back: " + coverage.ListOf(l.Remembered) + "."
}

// Resumed describes the current guards of a slot if a node's token or its keys were in a slot before, or returns "".
func Resumed(s *state.State, label, node string) string {
	slot := s.Slots[label]
	seat := slot.Seats[node]
	if len(seat.From.Items()) == 0 {
		return ""
	}
	guards := append(TokenGuards(model.RemovedToken{Mode: seat.Mode, Kept: seat.Kept, Level: seat.Level}), allGuards(slot)...)
	return "The token or its keys were in a slot before. Its protections are now " + coverage.ListOf(guards) + "."
}
