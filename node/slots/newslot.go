// This file creates a slot on this node, with a new token, an existing one, or one that was removed earlier. Most of it checks that
// doing so gives nobody access to a code or to keys without the required confirmation or approval.

package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// NewSlot says which token this node gets in a slot. A Request adds the defaults.
type NewSlot struct {
	Label  string `json:"label"`            // the label of the slot, up to 32 bytes; required
	Module string `json:"module,omitempty"` // the PKCS#11 module; by default that of the token that comes back or was lost in a restore, or the first one
	// Mode says who has the code: only the node (model.Generated), only users (model.Manual), or both ("kept", for an existing token, or
	// for a new one in a slot that has such a token). In the API, the default is that of the other nodes, or else generated mode for a
	// new token and manual mode for an existing one.
	Mode   string `json:"mode,omitempty"`
	Code   []byte `json:"code,omitempty"`   // the code of a new token in manual or stored mode, or the current code of an existing token
	Serial string `json:"serial,omitempty"` // the serial number of an existing token to use; by default a new one is created
	// OrNew creates a token with the same code if another node has taken over the token that Serial names, and this node's HSM does not
	// show it. So one request takes over a token on its node, and extends the slot on all others.
	OrNew bool `json:"or_new,omitempty"`
	// SameCode refuses a new token in manual mode whose code is not that of the slot. A node on which the slot is active compares them.
	SameCode bool `json:"same_code,omitempty"`
	// Sync selects how keys are copied if this creates the slot: model.Automatic, model.OnApproval or model.ByHand; see UsualSync.
	// In the API, the default is model.Automatic, unless a policy requires approval for that or the token already has keys. A token
	// that comes back keeps the setting of its earlier slot.
	Sync string `json:"sync,omitempty"`

	// Domain gives the slot a key domain, in which its code can use private keys but not take them. It needs a new token, and a recovery
	// code. A slot that has a domain always creates its tokens for that.
	Domain bool `json:"-"`
	// DomainNodes may take the key of a new domain without the recovery code. If it is nil, all members may.
	DomainNodes []string `json:"-"`

	// Uses are the allowed purposes, if this creates the slot; otherwise they are ignored. Setting them needs a security officer.
	// An empty list restricts nothing, whatever the slot is for.
	Uses []string `json:"uses,omitzero"`

	// Confirmations that may be required of a request without a review.

	ReplaceCode bool `json:"replace_code,omitempty"` // confirms that the token gets a new code, which programs that use it do not know
	OpenAlone   bool `json:"open_alone,omitempty"`   // confirms that this node activates the slot automatically, although users have its code on others
	SendKeys    bool `json:"send_keys,omitempty"`    // confirms that the keys of the token are copied to other nodes immediately

	reclaimed bool   // see Reclaim
	extends   string // the serial number of another node's token, whose code the new token gets; see OrNew
}

// Stages of the creation of a slot that can begin in several places.
const (
	loggingIn   = "Logging in to the token"
	readingKeys = "Reading the keys of the token"
)

// UsualMode returns the default mode of a new seat, given the seats of other nodes: if people have the code there, they have it here
// too, and this node stores it only if all those nodes do. taken says that the seat takes an existing token, which keeps its code.
func UsualMode(seats map[string]model.Seat, taken bool) string {
	modes := map[string]bool{}
	for _, seat := range seats {
		modes[ModeOf(seat.Mode, seat.CodeFacts)] = true
	}

	switch {
	case modes[model.Shared] && !taken:
		return model.Shared
	case modes[model.Shared], modes[model.Manual]:
		return model.Manual
	case modes[Kept]:
		return Kept
	case taken:
		return model.Manual
	}
	return model.Generated
}

// checkMode refuses a mode in which a slot cannot get a token.
func checkMode(slot model.Slot, n NewSlot) error {
	label := n.Label
	mode := n.Mode
	switch mode {
	case model.Generated, model.Manual:
		return nil
	case Kept:
		if n.Serial != "" || HasStoredToken(slot) {
			return nil
		}
		return acts.Refuse("stored mode is for tokens that exist and have an authentication code, and for further tokens of their slots: " +
			"name one by its serial number, or choose generated mode")
	case model.Shared:
		return acts.Refuse("slot %q is shared by custodians, who cannot activate a new token yet: "+
			"create it in manual mode, with an authentication code that you choose. "+
			"Then set the custodians of the slot again, so that they can activate this token, too", acts.Clipped(label))
	}

	return acts.Refuse("a slot's mode is %q, %q or %q, not %q", model.Generated, model.Manual, Kept, acts.Clipped(mode))
}

// Create gives this node a token in a slot: a new one, or an existing one by its serial number. The SO PIN of a new token is kept
// encrypted for the backup key, so that only the recovery code opens it.
func (s *Slots) Create(ctx context.Context, caller callers.Caller, n NewSlot) error {
	defer clear(n.Code)
	n.Label = strings.TrimSpace(n.Label)

	// A command that runs on all nodes at once reaches each node several times, and must create only one token there.
	if _, running := s.creating.LoadOrStore(n.Label, true); running {
		message := fmt.Sprintf("node %s is creating slot %q for another request: try again in a moment", s.h.Name(), acts.Clipped(n.Label))
		return acts.Refusing(&model.Error{Code: model.Changed, Message: message})
	}
	defer s.creating.Delete(n.Label)

	return s.h.Jobs.Run(ctx, "create", "slot/"+n.Label, caller.Actor, func(ctx context.Context) error {
		if len(n.Uses) > 0 && s.h.State().Labeled(n.Label).Label == "" {
			return s.createWithUses(ctx, caller, n)
		}
		return s.create(ctx, caller, n)
	})
}

// asJob lets the creation of a slot show its progress as a job, beginning with a stage. A software token is fast enough without.
func (s *Slots) asJob(ctx context.Context, mod *hsm.Module, stage string) context.Context {
	if mod.Profile().Software {
		return ctx
	}
	return s.h.Jobs.Become(ctx, stage)
}

// create is Create without the allowed purposes.
func (s *Slots) create(ctx context.Context, caller callers.Caller, n NewSlot) error {
	mod, err := s.moduleFor(ctx, n)
	if err != nil {
		return err
	}

	if n.OrNew {
		lacks, err := s.lacksTakenToken(ctx, mod, caller, n)
		if err != nil {
			return err
		}
		if lacks {
			n.extends = n.Serial
			n.Serial = ""
		}
	}

	rec := seatRecord{Slot: n.Label, Module: mod.Name(), Serial: n.Serial, Mode: n.Mode, By: caller.Actor, Sync: n.Sync}
	if err := model.CheckLabel(n.Label); err != nil {
		return acts.Refusing(err)
	}
	if err := s.noticeDeleted(ctx, mod, caller, n.Label); err != nil {
		return err
	}

	kept, back, err := s.keptToken(ctx, mod, n)
	if err != nil {
		return err
	}

	if back { // a removed token comes back, and only this node knows its code
		if err := cmp.Or(s.checkTakeBack(kept, n), s.checkUnused(mod.Name(), kept.Serial)); err != nil {
			return err
		}
		n.Serial, rec.Serial, rec.MinCode, rec.MaxCode = "", kept.Serial, kept.MinCode, kept.MaxCode
		showRefusedCode(caller, kept)
	} else if err := s.resolveToken(ctx, caller, mod, &rec, n); err != nil {
		return err
	}

	if err := s.checkGuards(ctx, caller, mod, rec, n, back); err != nil {
		return err
	}

	s.showNoSeal(caller, mod, rec)
	s.showExtension(caller, n)
	s.showInspection(caller, rec)
	if s.showImmediateCopy(caller, rec) {
		n.SendKeys = true
	}

	create := createAct(rec, back)
	if err := s.planDomain(ctx, create, mod, n, back); err != nil {
		return err
	}

	switch {
	case back:
		return s.runAdoption(ctx, caller, create, rec, n, func(rec seatRecord) error {
			if err := s.confirmSlotCode(ctx, mod.Name(), n); err != nil {
				return err
			}
			return s.takeBack(s.asJob(ctx, mod, loggingIn), mod, kept, rec, n)
		})
	case n.Serial != "":
		return s.runAdoption(ctx, caller, create, rec, n, func(rec seatRecord) error { return s.adopt(s.asJob(ctx, mod, loggingIn), mod, rec, n) })
	}

	err = s.h.Acts.DoAs(ctx, caller, create, func() error {
		if err := s.confirmSlotCode(ctx, mod.Name(), n); err != nil {
			return err
		}
		return s.initialize(s.asJob(ctx, mod, "Creating the token"), mod, rec, n, create.Domain)
	})
	if _, outside := errors.AsType[outsideDomain](err); outside {
		return s.undoWithoutDomain(ctx, caller, mod, n.Label, err)
	}
	return err
}

// moduleFor checks the label and mode of a new slot, and returns the module for its token.
func (s *Slots) moduleFor(ctx context.Context, n NewSlot) (*hsm.Module, error) {
	if n.Label == identity.AdminLabel {
		return nil, acts.Refuse("%q is the name of the admin token", identity.AdminLabel)
	}
	if n.Label == identity.OwnerLabel {
		return nil, acts.Refuse("%q is the name of the tokens for offline owner keys", identity.OwnerLabel)
	}
	if err := checkMode(s.h.State().Slots[n.Label], n); err != nil {
		return nil, err
	}
	if err := s.checkLabelFree(n.Label); err != nil {
		return nil, err
	}

	mod, err := s.deps.Module(cmp.Or(n.Module, s.formerModule(n)))
	if err != nil {
		return nil, acts.Refusing(err)
	}
	if s.deps.CheckModule != nil {
		if err := s.deps.CheckModule(ctx, mod); err != nil {
			return nil, err
		}
	}
	return mod, nil
}

// Reclaim is Create for a token of a lost node, with the generated code from that node's backup. The token keeps the code, so that the
// backup still opens it.
func (s *Slots) Reclaim(ctx context.Context, caller callers.Caller, n NewSlot) error {
	n.Mode = model.Generated
	n.reclaimed = true
	return s.Create(ctx, caller, n)
}

// createAct returns the act that creates a seat. back says that only the node knows the code of its token.
func createAct(rec seatRecord, back bool) *commands.BeginAct {
	detail := "mode " + rec.Mode + ", module " + rec.Module
	if rec.Serial != "" {
		detail += ", token " + rec.Serial
	}
	if back {
		detail += ", whose authentication code only the node has stored"
	}
	create := acts.Act{Permission: model.MayManageSlots, Name: "slot.create", Object: "slot/" + rec.Slot, Detail: detail}.Begin("")
	create.Mode, create.Kept = clusterMode(rec.Mode)
	create.Module = rec.Module
	create.Token = rec.Serial
	create.Reclaims = back
	return create
}

// checkGuards refuses an authentication or synchronization mode that a new seat cannot have, or that lacks a confirmation.
func (s *Slots) checkGuards(ctx context.Context, caller callers.Caller, mod *hsm.Module, rec seatRecord, n NewSlot, back bool) error {
	r := returnOf(s.h.State(), s.h.Name(), NewSlot{Label: rec.Slot, Module: rec.Module, Serial: rec.Serial}, back)
	if err := s.checkSync(n, r.Sync); err != nil {
		return err
	}
	if err := s.checkCustody(caller, n, back || n.reclaimed || (n.Mode == Kept && wasKept(s.h.State(), rec))); err != nil {
		return err
	}
	if n.Serial == "" || n.Mode != model.Generated {
		return nil
	}
	if err := checkCanChangeCode(ctx, mod); err != nil {
		return err
	}
	_, err := tokens.CodeSize(rec.MinCode, rec.MaxCode)
	return err
}

// showNoSeal tells the review that a new token will not follow the settings of its slot. The cluster learns that only with the seat.
func (s *Slots) showNoSeal(caller callers.Caller, mod *hsm.Module, rec seatRecord) {
	if s.h.State().Labeled(rec.Slot).Sync.Seal && mod.Token(rec.Serial).Profile().NoSeal {
		local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "The token of " + s.h.Name(),
			Text: "Its keys stay extractable despite the settings of the slot, because its HSM does not enforce CKA_EXTRACTABLE."})
	}
}

// wasKept reports whether the token of a new seat was last in that slot, in kept mode.
func wasKept(s *state.State, rec seatRecord) bool {
	slot, token, _ := lastSlotOf(s, "", NewSlot{Label: rec.Slot, Module: rec.Module, Serial: rec.Serial})
	return slot.Label == rec.Slot && token.Kept
}

// checkReachable refuses a label that cannot be part of an address, because browsers and proxies resolve it, even if it is escaped.
// A slot that has such a label already can still get further tokens.
func checkReachable(s *state.State, label string) error {
	if _, exists := s.Slots[label]; exists || (label != "." && label != "..") {
		return nil
	}
	return acts.Refusing(model.Errorf(model.Invalid, "a slot cannot have the label %q, because no address would lead to it: choose another", label))
}

// checkLabelFree returns an error if the label cannot be used, or if this node has, or may have, a slot with it.
func (s *Slots) checkLabelFree(label string) error {
	if err := checkReachable(s.h.State(), label); err != nil {
		return err
	}

	s.mu.Lock()
	_, taken := s.seats[label]
	looking := slices.ContainsFunc(s.unfinished, func(r seatRecord) bool { return r.Slot == label })
	s.mu.Unlock()

	switch {
	case looking:
		return acts.Refuse("creating slot %q was interrupted, and node %s is checking whether its token exists: try again in a moment", label, s.h.Name())
	case taken:
		message := fmt.Sprintf("node %s already has a slot %q", s.h.Name(), label)
		if state := s.h.State(); len(state.Slots[label].Seats) < len(state.Nodes) {
			message += ". To give it and its keys to another node, name that node (--node)"
		}
		return acts.Refusing(&model.Error{Code: model.Conflict, Message: message})
	case slices.ContainsFunc(s.leftIn(label), func(r seatRecord) bool { return !r.Told }):
		s.Nudge()
		return acts.Refuse("slot %q was removed from node %s, and the cluster does not know that yet: try again in a moment", label, s.h.Name())
	}

	return nil
}

// checkCustody requires a confirmation before this node stores a code that users have, or opens a slot alone that people must open on
// other nodes. If an approval policy covers that, it refuses: the user has to create the slot in manual mode, and then request the
// switch. same says that the token returns with its earlier mode and code, so there is no switch to approve.
func (s *Slots) checkCustody(caller callers.Caller, n NewSlot, same bool) error {
	if n.Mode == model.Manual {
		return nil
	}

	state := s.h.State()
	me := s.h.Name()
	guards := guardedOn(state, n.Label, me)
	v, _ := state.Slots[n.Label].Vacancy(me)
	if n.Serial == "" && len(guards) == 0 && !v.Guarded() {
		return nil
	}
	if !same && (state.Covers(n.Label, "slot.set-mode") || (n.Serial != "" && n.Mode == model.Generated && state.Covers(n.Label, "slot.change-code"))) {
		return acts.Refuse("a policy requires approval for who has the authentication code of a slot: "+
			"create slot %q in manual mode, then request %s mode", n.Label, ModeName(n.Mode))
	}

	var list []local.Consequence
	if n.Serial != "" && n.Mode == model.Generated && !n.reclaimed {
		who := "Keyferry knows of no application that uses it: find out whether there is one"
		if apps := AppsOf(state, n.Label, me); len(apps) > 0 {
			who = "Applications that use the slot here: " + strings.Join(apps, ", ")
		}
		list = append(list, local.Consequence{Kind: local.Programs, Subject: "Token " + n.Serial, Field: "replace_code", Confirmed: n.ReplaceCode,
			Text: fmt.Sprintf("The current authentication code of token %s would be replaced by a generated one, "+
				"and programs that use it would get CKR_PIN_INCORRECT. %s. In manual mode the code stays", n.Label, who)})
	}

	alone := local.Consequence{Kind: local.Access, Subject: "Node " + me, Field: "open_alone", Confirmed: n.OpenAlone}
	switch {
	case n.Mode == Kept && UsualMode(state.Slots[n.Label].Seats, false) == Kept && !v.Guarded(): // the other nodes store the code, too
	case len(guards) > 0:
		alone.Text = fmt.Sprintf("People have the authentication code of slot %s on %s. In %s mode %s would activate the slot alone after every restart. "+
			"In manual mode it waits for people, too", n.Label, coverage.ListOf(guards), ModeName(n.Mode), me)
		list = append(list, alone)
	case v.Guarded():
		alone.Text = fmt.Sprintf("Slot %s was in %s mode before the restore. "+
			"In %s mode %s would activate it alone after every restart. In manual mode it waits for people", n.Label, v.Mode, ModeName(n.Mode), me)
		list = append(list, alone)
	case n.Serial != "":
		list = append(list, local.Consequence{Kind: local.Access, Subject: "Root on " + me,
			Text: "Can use the keys of token " + n.Serial + " at any time, because the node stores its authentication code"})
	}

	return local.Confirm(caller, list...)
}

// guardedOn lists the other nodes on which the slot is not in generated mode, by name.
func guardedOn(s *state.State, label, me string) (nodes []string) {
	for name, seat := range s.Slots[label].Seats {
		if name != me && seat.Mode != model.Generated {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// adopt puts an existing token into a slot. For generated mode, it replaces the code.
func (s *Slots) adopt(ctx context.Context, mod *hsm.Module, rec seatRecord, n NewSlot) error {
	s.adopting.Lock()
	defer s.adopting.Unlock()

	mode := rec.Mode
	rec.Mode = model.Manual // a user knows the token's code until it is changed
	if n.reclaimed {        // the code from the backup is stored unchanged
		mode = Kept
		rec.Mode = model.Generated
	}

	token := mod.Token(rec.Serial)
	if err := token.Login(ctx, n.Code, true); err != nil {
		return codeError(rec.Slot, err)
	}

	switch mode {
	case model.Generated:
		if err := s.checkCanAdopt(ctx, token, rec.Slot); err != nil {
			return errors.Join(err, token.Logout(ctx))
		}
	case Kept:
		var err error
		if rec.Code, err = s.sealCode(&rec, n.Code); err != nil {
			return errors.Join(err, token.Logout(ctx))
		}
	}

	if err := s.inspectKeys(ctx, token, &rec, n); err != nil {
		return err
	}
	if mode != model.Generated {
		return s.begin(ctx, rec, n.Code, nil)
	}
	return s.begin(ctx, rec, n.Code, func(t *seat) error { return s.toGenerated(ctx, t, n.Code) })
}

// inspectKeys checks the keys of an existing token before the cluster learns of the token, so that no key is copied without consent.
// If it refuses the token, it logs out.
func (s *Slots) inspectKeys(ctx context.Context, token *hsm.Token, rec *seatRecord, n NewSlot) error {
	progress.Stage(ctx, readingKeys)
	objects, err := token.Objects(ctx, 0, true)
	var prints []string
	if err == nil {
		prints = s.cacheKeys(*rec, keyforms.Held(objects))
		err = cmp.Or(s.checkImmediateCopy(*rec, n, prints, !objects.Incomplete), s.checkOrigins(*rec, prints), checkUnrelated(s.h.State(), *rec, prints))
	}
	if err != nil {
		return errors.Join(err, token.Logout(context.WithoutCancel(ctx)))
	}
	if rec.Sync == "" && len(prints) == 0 && len(rec.From) == 0 {
		rec.Sync = UsualSync(s.h.State(), rec.Slot)
	}
	return nil
}

// Shown counts the public keys that a token shows without a login. There may be more keys.
func (s *Slots) Shown(ctx context.Context, module, serial string) int {
	mod, err := s.deps.Module(module)
	if err != nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	objects, err := mod.Token(serial).Public(ctx)
	if err != nil {
		s.h.Log.Debug("the public keys of a token cannot be listed", "token", serial, "error", err)
		return 0
	}
	return len(objects.Keys)
}

// showImmediateCopy adds to the review that the keys of an existing token would be copied immediately, and reports whether it has. The
// review cannot list them, because only the act logs in to the token.
func (s *Slots) showImmediateCopy(caller callers.Caller, rec seatRecord) bool {
	to := GoAtOnce(s.h.State(), rec.Slot, s.h.Name(), rec.Serial)
	if rec.Serial == "" || len(to) == 0 {
		return false
	}

	return local.Show(caller, local.Consequence{Kind: local.Access, Subject: "Nodes " + coverage.ListOf(to),
		Text: fmt.Sprintf("Any keys of token %s are copied there at once, because slot %s is synchronized automatically. "+
			"To release them one by one, first change the key synchronization of the slot", rec.Serial, rec.Slot)})
}

// checkImmediateCopy requires a confirmation if the keys of a token would be copied to other nodes immediately. prints has the
// fingerprints of those keys. If seen is false, the list is incomplete, and the token may have any keys.
func (s *Slots) checkImmediateCopy(rec seatRecord, n NewSlot, prints []string, seen bool) error {
	state := s.h.State()
	to := GoAtOnce(state, rec.Slot, s.h.Name(), rec.Serial)
	held := state.Keys[rec.Slot]
	going := 0
	for _, fp := range prints {
		if slices.ContainsFunc(to, func(name string) bool { return !held[name].List().Has(fp) }) {
			going++
		}
	}

	which := acts.Plural(going, "key")
	if !seen {
		which = "any keys"
		going = len(to)
	}

	if going == 0 {
		return nil
	}
	return local.Refusal(local.Consequence{Field: "send_keys", Confirmed: n.SendKeys, Text: fmt.Sprintf("Keys of slot %s are synchronized automatically: "+
		"%s of this token would be copied to %s at once. To release them one by one, set the synchronization mode to %q first",
		rec.Slot, which, coverage.ListOf(to), model.OnApproval)})
}

// GoAtOnce returns the nodes to which keys would be copied at once, without anybody releasing them. from is the node that has the
// keys, and serial its token. Nodes that see the same token are omitted.
func GoAtOnce(s *state.State, label, from, serial string) (nodes []string) {
	slot := s.Slots[label]
	if slot.Sync.Mode != model.Automatic || !slot.Takes(from) {
		return nil
	}
	same := withToken(slot, serial)
	return slices.DeleteFunc(coverage.TakesPart(slot), func(name string) bool { return name == from || slices.Contains(same, name) })
}

// withToken lists the nodes whose token in a slot has a serial number, by name.
func withToken(slot model.Slot, serial string) (nodes []string) {
	for name, seat := range slot.Seats {
		if seat.Serial == serial {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// UsualSync returns the default synchronization mode of a new slot: automatic, unless a policy requires approval for that. It
// returns "" for an existing or removed slot.
func UsualSync(s *state.State, label string) string {
	if s.Labeled(strings.TrimSpace(label)).Label != "" {
		return ""
	}
	if s.GuardsTravel() {
		return model.ByHand
	}
	return model.Automatic
}

// checkSync refuses a synchronization mode that the new seat cannot set. remembered is the policy of a removed slot that returns.
func (s *Slots) checkSync(n NewSlot, remembered *model.SyncPolicy) error {
	switch n.Sync {
	case "":
		return nil
	case model.Automatic, model.OnApproval, model.ByHand:
	default:
		return acts.Refuse("the synchronization mode is %q, %q or %q, not %q", model.Automatic, model.OnApproval, model.ByHand, acts.Clipped(n.Sync))
	}

	state := s.h.State()
	slot, there := state.Slots[n.Label]
	switch is := cmp.Or(slot.Sync.Mode, model.ByHand); {
	case there && is != n.Sync:
		return acts.Refuse("slot %q already exists on other nodes, with the synchronization mode %q: "+
			"create it here without choosing one, then change that for all nodes", n.Label, is)
	case there || (!state.GuardsTravel() && len(state.Labeled(n.Label).Policies) == 0):
	case remembered != nil:
		if was := cmp.Or(remembered.Mode, model.ByHand); was != n.Sync {
			return acts.Refuse("slot %q comes back with the synchronization mode %q, and changing that requires approval: "+
				"create it without choosing one, then request another one", n.Label, was)
		}
	case n.Sync != model.ByHand:
		return acts.Refuse("a policy requires approval for automatic synchronization: " +
			"create the slot with synchronization by package file, then request the change")
	}

	return nil
}

// AuthenticationCodes returns the code, for the checks of the API.
func (n NewSlot) AuthenticationCodes() [][]byte { return [][]byte{n.Code} }
