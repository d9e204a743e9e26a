package restoreflow

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/slots"
)

// This file has the steps that prepare a token for its keys. A vacancy is the place of a lost token in a slot, with the settings that the
// token had.

const newerSlot = "The slot is newer than the restored settings, or of another history. Create it with its protections, and it gets its keys."

func pending(a Action, text string, do func(context.Context) error) Step {
	return Step{State: Pending, Action: a, Text: text, do: do}
}

func waiting(a Action, n Need, text string) Step {
	return Step{State: Waiting, Action: a, Need: n, Text: text}
}

func waitingForCode(a Action, digest string) Step {
	return waiting(a, RecoveryCode, "Enter the recovery code with the check value "+model.CheckValue(digest)+".")
}

// steps returns the next step for each slot of the lost cluster that belongs on this node.
func (r *round) steps(ctx context.Context, list []*file) (steps []Step) {
	r.files = candidates(list, r.s)
	r.uses = nil
	missing := r.missingKeys()
	unreported := r.compareSteps(ctx, list)
	labels := slices.AppendSeq(slices.Collect(maps.Keys(unreported)), maps.Keys(r.s.Backup.After.Slots))
	for _, label := range slices.Compact(slices.Sorted(slices.Values(labels))) {
		if step, due := unreported[label]; due {
			steps = append(steps, step)
			continue
		}

		slot, exists := r.s.Slots[label]
		if !exists && r.s.Backup.After.Slots[label].Later && len(missing[label]) > 0 {
			steps = append(steps, Step{Slot: label, State: Waiting, Action: Create, Need: Person, Text: newerSlot})
			continue
		}
		if i := slices.IndexFunc(r.busy, func(s Step) bool { return s.Slot == label }); i >= 0 {
			steps = append(steps, Step{Slot: label, State: Working, Action: r.busy[i].Action, Text: r.busy[i].Text})
			continue
		}
		if !r.belongsHere(ctx, slot) {
			continue
		}

		step := r.next(ctx, slot, missing[label])
		asks := step.State == Pending || step.Need == Code || step.Need == NewCode
		if asks && state.Authorize(r.s, r.actor, r.m.Name(), model.MayManageSlots, label) != nil {
			step = r.waitingForAccount(step.Action, "A crypto officer of this slot has to log in and continue.",
				func(a model.Account) bool { return a.Has(model.CryptoOfficer) })
		}
		step.Slot = label
		step.Problems = slices.Concat(step.Problems, r.leftOut(label), r.unreadable(label))
		step = r.after(step, r.attempts[step.task()])
		steps = append(steps, step)
		r.uses = append(r.uses, r.usesOf(step, slot, missing[label])...)
	}

	r.awaitNewTokens(steps)
	r.takeTurns(steps)
	return steps
}

// belongsHere reports whether this node has or gets a token in a slot. The first node gets all slots, so that all keys come back.
func (r *round) belongsHere(ctx context.Context, slot model.Slot) bool {
	me := r.m.Name()
	after := r.s.Backup.After
	if _, seated := slot.Seats[me]; seated {
		return true
	}

	v, vacant := slot.Vacancy(me)
	if len(slot.Seats) == 0 {
		return vacant && !slices.ContainsFunc(after.Dismissed, func(d model.Dismissal) bool { return d.Item == model.ItemSlots })
	}
	if !vacant { // the first node has taken its place, but its token may have keys that are in no backup
		serial, _ := r.f.existingToken(ctx, after.Slots[slot.Label].Module, slot.Label)
		return serial != "" && !slices.ContainsFunc(slot.Removed.Tokens, func(t model.RemovedToken) bool { return t.Serial == serial })
	}
	// The node takes a vacancy if it was its own, if the node is new, or if the slot was on all nodes of the lost cluster.
	return v.Node == me || !slices.Contains(after.Nodes, me) || len(slot.Seats)+len(slot.Vacant) >= len(after.Nodes)
}

// next returns the first step that this node's token in a slot still needs. missing are the slot's keys that no node has yet.
func (r *round) next(ctx context.Context, slot model.Slot, missing []source) Step {
	label := slot.Label
	me := r.m.Name()
	here, err := r.m.Slots.One(label)
	seat, seated := slot.Seats[me]
	switch {
	case err != nil:
		return r.createStep(ctx, slot, missing)
	case here.State == model.Broken || (here.CodeRefused && !here.SharedCode):
		return Step{State: Failed, Action: Activate, Text: "The token does not open.", Problems: []string{here.Reason}}
	case here.ClosedBy != "" && len(missing) == 0 && !seat.Waits && !r.s.Keys[label][me].Reported.IsZero() && r.lastStep(slot).State == Done:
		return r.lastStep(slot) // a person has closed it again, as that of a root CA
	case here.Custodians || (here.State != model.Active && here.AuthMode() == model.Shared):
		return r.shareStep(slot, here)
	case here.State != model.Active && here.AuthMode() == model.Manual:
		return r.codeStep(label, waiting(Activate, Code, "Enter its authentication code."), "The node activates the slot.",
			func(ctx context.Context, code []byte) error {
				return r.m.Slots.Activate(ctx, callers.Unreviewed(r.actor), label, code)
			})
	case here.State != model.Active || !seated || seat.Mode != here.Mode:
		return pending(Activate, "The node activates the slot.", func(context.Context) error { r.m.Slots.Nudge(); return nil })
	case seat.Waits:
		return waiting(Admit, Person, "The token is protected differently than the lost one. A security officer has to admit it.")
	case slot.OutsideDomain(me):
		return r.domainStep(slot)
	case r.s.Keys[label][me].Reported.IsZero():
		return pending(List, "The node reads the token.", func(ctx context.Context) error { return r.m.Keys.Look(ctx, label) })
	case len(missing) > 0:
		return r.importStep(label, missing)
	}

	return r.lastStep(slot)
}

// codeStep returns ask until the authentication code of a slot is entered.
func (r *round) codeStep(label string, ask Step, text string, use func(context.Context, []byte) error) Step {
	if !slices.Contains(r.entered, label) {
		return ask
	}
	return pending(ask.Action, text, func(ctx context.Context) error {
		return r.withSlotCode(label, func(code []byte) error { return use(ctx, code) })
	})
}

// createStep gives the slot a token with the mode of the lost one. If the HSM already has a token with the slot's label, it uses that.
func (r *round) createStep(ctx context.Context, slot model.Slot, missing []source) Step {
	was, vacant := slot.Vacancy(r.m.Name())
	lost := r.s.Backup.After.Slots[slot.Label]
	if !vacant {
		was = model.Vacancy{Module: lost.Module, Mode: lost.Mode}
	}

	under, needed := neededKey(slot, missing)
	if needed {
		module := r.moduleFor(ctx, under, was.Module, slot.Label)
		if module == "" {
			return waiting(Create, Module, "Its keys need "+coverage.DeviceWith(under)+". Connect that, and add or choose its module.")
		}
		other := slices.IndexFunc(slot.Vacant, func(v model.Vacancy) bool { return v.Module != was.Module })
		if module != was.Module && was.Mode == model.Generated && other >= 0 { // the device may not let its code be replaced
			was = slot.Vacant[other]
		}
		was.Module = module
	}

	n := slots.NewSlot{Label: slot.Label, Module: was.Module, Mode: model.Manual, OpenAlone: !was.Guarded()}
	if !slices.Contains(r.f.node.Modules(), n.Module) {
		if n.Module = r.module; n.Module == "" {
			return waiting(Create, Module, "Its module "+was.Module+" is not running on this node. Add it, or choose another one.")
		}
	}

	var err error
	if n.Serial, err = r.f.existingToken(ctx, n.Module, n.Label); err != nil {
		return Step{State: Failed, Action: Create, Text: "Module " + n.Module + " does not list its tokens.", Problems: []string{err.Error()}}
	}

	ask := waiting(Create, Code, fmt.Sprintf("Module %s already has a token with this label (%s). Enter its authentication code.", n.Module, n.Serial))
	if free, prepared := r.ownersDevices(ctx, n.Module, under); prepared && n.Serial == "" {
		if len(free) != 1 { // a code must not go to the wrong device
			return waiting(Create, Person, "Connect "+coverage.DeviceWith(under)+". If several are free, create the slot on the right one yourself.")
		}
		n.Serial = free[0]
		ask.Text = "Enter the authentication code of the device " + free[0] + "."
	}
	return r.tokenStep(ctx, slot, was, n, ask)
}

// tokenStep creates the token n in the mode of was, or takes over the existing one that n names. ask is the question for its code.
func (r *round) tokenStep(ctx context.Context, slot model.Slot, was model.Vacancy, n slots.NewSlot, ask Step) Step {
	create := func(ctx context.Context, code []byte) error {
		n.Code = code
		return r.create(ctx, n)
	}

	inUse := slices.ContainsFunc(slices.Collect(maps.Values(slot.Seats)), func(s model.Seat) bool { return s.Serial == n.Serial })
	if n.Serial != "" && !inUse {
		if step, survived := r.survivorStep(n); survived {
			return step
		}
	}

	switch {
	case n.Serial == "" && was.Mode == model.Generated:
		n.Mode = model.Generated
		return pending(Create, "The node creates the token.", func(ctx context.Context) error { return create(ctx, nil) })
	case n.Serial == "" && was.Mode == model.Shared:
		ask = waiting(Create, NewCode, "Choose a temporary authentication code, and keep it until the custodians have replaced it.")
	case n.Serial == "" && was.Kept:
		ask = waiting(Create, NewCode, "Choose an authentication code. The node does not store it until you set stored mode again.")
	case n.Serial == "":
		ask = waiting(Create, NewCode, "Choose an authentication code for the new token.")
	case was.Mode == model.Generated && inUse:
		return waiting(Create, Person, "Another node uses the same token, so this one must not replace its code. Create the slot yourself.")
	case !inUse && r.m.Slots.Shown(ctx, n.Module, n.Serial) > 0:
		return waiting(Create, Person, "The HSM already has a token with this label ("+n.Serial+"), and keys on it. "+
			"If it is this node's earlier one, add the backups. Otherwise decide whether to take it over.")
	case was.Mode == model.Generated:
		n.Mode = model.Generated
		n.ReplaceCode = true
		ask.Text += " A generated code replaces it."
	case was.Kept:
		n.Mode = slots.Kept
	}

	return r.codeStep(slot.Label, ask, "The node sets up the token.", create)
}

func (r *round) create(ctx context.Context, n slots.NewSlot) error {
	err := r.m.Slots.Create(ctx, callers.Unreviewed(r.actor), n)
	r.update(func(s *session) {
		if err == nil && n.Serial == "" && s.open != nil && s.open.files == nil { // a new token restarts the module, which forgets the cards
			s.dropOpening()
		}
	})
	return err
}

// neededKey returns a wrapping key that missing keys need and for whose family the slot has no device yet, and true. If there is none, it
// returns the current wrapping key of the slot, and false.
func neededKey(slot model.Slot, missing []source) (k model.WrappingKey, needed bool) {
	seats := slices.Collect(maps.Values(slot.Seats))
	for _, from := range missing {
		if from.file == nil {
			continue
		}
		if k = from.file.wrappingKey(slot); k.ID != "" && !slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Family == hsm.FamilyOf(k.Name) }) {
			return k, true
		}
	}
	return slot.WrappingKey(), false
}

// moduleFor returns the module for keys under a wrapping key, or "" if a person has to choose. The lost token may be of another kind.
func (r *round) moduleFor(ctx context.Context, k model.WrappingKey, lost, label string) string {
	survivor, _ := r.f.existingToken(ctx, lost, label) // it may have keys that are in no backup
	fitting := slices.DeleteFunc(slices.Clone(r.f.node.Modules()), func(module string) bool {
		_, fits := r.ownersDevices(ctx, module, k)
		return !fits
	})
	switch {
	case survivor != "" || slices.Contains(fitting, lost):
		return lost
	case len(fitting) == 1:
		return fitting[0]
	}
	return r.module
}

// ownersDevices reports whether a module's tokens are devices that the owner prepares with a wrapping key, and returns those
// that are in no slot here. Their labels are the maker's.
func (r *round) ownersDevices(ctx context.Context, module string, k model.WrappingKey) (free []string, prepared bool) {
	mod, err := r.f.node.Module(module)
	if err != nil || k.ID == "" || mod.Profile().Family != hsm.FamilyOf(k.Name) {
		return nil, false
	}
	info, _ := mod.Info(ctx) // existingToken has reported an error
	for _, t := range info.Tokens {
		if t.Initialized && !slices.ContainsFunc(r.m.Slots.Here(), func(v slots.View) bool { return v.Serial == t.Serial }) {
			free = append(free, t.Serial)
		}
	}
	return free, true
}

// existingToken returns the serial number of a token with the label of a slot, or "".
func (f *Flow) existingToken(ctx context.Context, module, label string) (string, error) {
	mod, err := f.node.Module(module)
	if err != nil {
		return "", err
	}
	info, err := mod.Info(ctx)
	if i := slices.IndexFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.Initialized && t.Label == label }); i >= 0 {
		if f.node.Owns != nil && f.node.Owns(info.Tokens[i].Serial) { // it is used like a new one
			return "", nil
		}
		return info.Tokens[i].Serial, nil
	}
	return "", err
}

func (r *round) shareStep(slot model.Slot, here slots.View) Step {
	label := slot.Label
	split, _ := slot.Newest()
	asked := slices.ContainsFunc(r.m.Slots.AwaitShares(), func(n acts.ShareNeed) bool { return n.Slot == label })
	who := fmt.Sprintf("%d of the custodians %s have to give their shares.", split.Threshold, text.And(split.Holders()))
	switch {
	case !asked && here.Mode == model.Manual:
		return r.codeStep(label, waiting(Share, Code, "Enter its temporary authentication code again."), "The node asks the custodians.",
			func(ctx context.Context, code []byte) error {
				return r.m.Slots.Prepare(ctx, callers.Unreviewed(r.actor), label, code)
			})
	case r.s.Live(label, split) < split.Threshold:
		return r.waitingForAccount(Share, who+" Enable their accounts first.", func(a model.Account) bool { return slices.Contains(split.Holders(), a.Name) })
	}
	return waiting(Share, Person, who)
}

// domainStep returns the step that lets the token join the slot's key domain, or that first relocks the domain. It never uses the recovery
// code together with an SO PIN that a person knows, because that person could then take the keys.
func (r *round) domainStep(slot model.Slot) Step {
	v, _ := r.m.Domains.View(r.s, slot.Label) // the slot exists
	action := Join
	step := domains.Join
	text := "The token joins the key domain."
	if !v.Opens {
		action = Relock
		step = domains.Relock
		text = "The node relocks the key domain for the current recovery code."
	}

	needs := v.Needs[step]
	current := r.s.Backup.Code.Digest()
	previous := slot.Domain.Sealed.Code
	switch {
	case needs.Officer:
		return waiting(action, Person, "The token needs its SO PIN to join the key domain.")
	case needs.Previous && step == domains.Join:
		return waiting(action, Person, "The token needs an earlier recovery code to join the key domain.")
	case needs.Code && !r.f.hasCode(current):
		return waitingForCode(action, current)
	case needs.Previous && !r.f.hasCode(previous):
		return waitingForCode(action, previous)
	}

	return pending(action, text, func(ctx context.Context) error {
		if action == Relock && r.s.Backup.Cards.Need == 0 && backups.LacksLock(r.m.Store, r.s) { // the backup is of another node than the code
			if err := r.m.Backups.ConfirmCode(ctx, callers.Unreviewed(r.actor), r.f.code(current)); err != nil {
				return fmt.Errorf("verifying the backup key: %w", err)
			}
		}

		q := domains.Request{Step: step, Code: r.f.code(current), Shared: r.key}
		if needs.Previous {
			q.Previous = r.f.code(previous)
		}

		v, err := r.m.Domains.Run(ctx, callers.Unreviewed(r.actor), slot.Label, q)
		if v.Cards == nil {
			return err
		}

		// An older token, whose SO PIN is under another lock than the domain key, has asked for cards itself.
		r.update(func(s *session) {
			s.open = &opening{id: v.Cards.ID, uses: cardUses{{slot: slot.Label, action: action}}}
		})
		return errAsked
	})
}

// lastStep waits for the keys that other nodes already have.
func (r *round) lastStep(slot model.Slot) Step {
	if from := r.uncompared(slot.Label); from != nil {
		return waitingForCode(Import, from.Domain)
	}

	lacking, fixed := checklist.Lacking(r.s, slot, r.m.Name())
	own := r.s.Keys[slot.Label][r.m.Name()]
	lacks := "The token lacks " + text.Plural(lacking, "key") + " of other nodes."
	switch {
	case lacking == 0 && fixed > 0:
		return Step{State: Done, Text: "The token has " + text.Plural(own.List().Len(), "key") + ". It lacks " +
			text.Plural(fixed, "non-extractable key") + " of other nodes."}
	case lacking == 0:
		return Step{State: Done, Text: "The token has " + text.Plural(own.List().Len(), "key") + "."}
	case slot.Sync.Mode == model.Automatic:
		return pending(Copy, lacks, func(context.Context) error { return nil })
	case slot.Sync.Mode == model.OnApproval:
		return r.releaseStep(slot, lacks)
	}

	return waiting(Copy, Person, lacks+" This slot is not synchronized automatically.")
}
