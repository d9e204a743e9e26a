package restoreflow

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
)

// A Plan says what a restore will use and need, before anything changes.
type Plan struct {
	Cluster  restore.ClusterView `json:"cluster"`
	Files    []File              `json:"files"` // those that it uses; the first has the accounts and settings
	Slots    []SlotPlan          `json:"slots"`
	Officers []string            `json:"crypto_officers"`    // in WebConf, one of them creates the tokens and restores the keys
	Cards    []string            `json:"cards,omitempty"`    // the smart cards that are needed, and how often, for display
	Missing  int                 `json:"missing"`            // the number of keys that the files do not restore as they were
	Warnings []string            `json:"warnings,omitempty"` // for display

	Histories []History `json:"histories,omitempty"` // if the files have several; the plan is empty until one is chosen
	History   string    `json:"history,omitempty"`   // the ID of the one that it restores
}

// A SlotPlan is the part of a Plan for one slot.
type SlotPlan struct {
	Slot  string   `json:"slot"`
	Keys  int      `json:"keys"`            // the number of keys that come back
	Needs []string `json:"needs,omitempty"` // what people have to give, for display
	Gaps  []string `json:"gaps,omitempty"`  // the keys that do not come back, with the reasons
}

// currentPlan returns the plan for the files and codes that the node has, or nil without a code. The backup that it restores is then
// the node's unlocked upload.
func (f *Flow) currentPlan(ctx context.Context, list []*file) (*Plan, error) {
	f.planning.Lock()
	defer f.planning.Unlock()
	if _, unlocked := f.node.Upload.Unlocked(); unlocked && f.plan != nil && f.plan.Cluster.Obstacle == "" {
		return f.plan, nil
	}

	p := &Plan{Files: []File{}, Slots: []SlotPlan{}, Officers: []string{}}
	chosen, own, err := f.chooseBase(ctx, list, p)
	if chosen.file == nil && err == nil && len(p.Histories) > 0 {
		f.node.Upload.Forget() // so that no earlier plan can be committed
		p.askForHistory()
		return p, nil
	}
	if chosen.file == nil {
		return nil, err
	}

	base := chosen.file
	lost := chosen.State
	r, err := os.Open(base.path)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	if _, err := f.node.Upload.Take(r); err != nil {
		return nil, err
	}

	p.use(base)
	if own.file != nil && own.file != base {
		p.use(own.file)
		f.node.Upload.UseOwn(own.path)
	}
	if err := f.node.Upload.Unlock(ctx, f.code(base.Domain)); err != nil {
		return nil, err
	}

	p.Cluster, _ = f.node.Upload.Unlocked()
	f.planSlots(ctx, p, chosen, candidates(list, lost))
	for _, module := range f.node.Modules() {
		if serial, _ := f.existingToken(ctx, module, identity.AdminLabel); serial != "" && !p.Cluster.SameHSM {
			p.warn("Module %s has an admin token that these backups do not name. If it is that of a lost node, do not delete it: "+
				"use that node's backup, with the recovery code of its time.", module)
		}
	}

	if by := lost.Nodes[base.Node].Protector; by != "" && by != model.ByFile {
		p.warn("%s protected its stored codes (%s), which no backup restores. The checklist asks for that again.", base.Node, by)
	}

	for _, name := range slices.Sorted(maps.Keys(lost.Accounts)) {
		if a := lost.Accounts[name]; !a.Disabled && slices.ContainsFunc(a.Roles, func(g model.RoleGrant) bool { return g.Role == model.CryptoOfficer }) {
			p.Officers = append(p.Officers, name)
		}
	}
	f.plan = p
	return p, nil
}

func (p *Plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *Plan) use(from *file) {
	if v := from.view(); !slices.Contains(p.Files, v) {
		p.Files = append(p.Files, v)
	}
}

func (f *Flow) planSlots(ctx context.Context, p *Plan, base end, list []*file) {
	lost := base.State
	used := map[*file]bool{}
	var cards plannedCards
	types := plannedTypes{}
	for _, label := range lost.Labels() {
		slot, current := lost.Slots[label]
		if !current {
			p.warn("Slot %s had been removed, so it is not created again. If you need its keys, restore them afterwards.", label)
			continue
		}

		_, kept := slot.Seats[f.node.Name]
		if _, member := lost.Nodes[f.node.Name]; member && !kept && len(slot.Seats) > 0 {
			p.warn("Slot %s was only on %s. This node gets it too, so that its keys come back.", label, text.And(slices.Sorted(maps.Keys(slot.Seats))))
		}

		kept = kept && p.Cluster.SameHSM
		one := SlotPlan{Slot: label, Needs: f.needsOf(ctx, lost, slot, kept)}
		missing := gaps{}
		waiting := gaps{}
		byFile := map[*file][]string{}
		tokens := state.LostAccessOf(lost, label).Tokens
		here := slot.VacancyAfterLoss(f.node.Name)
		for id, wanted := range base.keys {
			if id.slot != label {
				continue
			}

			k := id.wanted(wanted)
			if lost.Keys[label][f.node.Name].List().Has(k.Fingerprint) && kept {
				one.Keys++
				continue
			}

			from := f.locate(k, list)
			held, listed := lost.Keys[label][k.Latest.Node].List().Lookup(k.Fingerprint)
			if why := from.gap(lost, listed && !held.Extractable); why != "" {
				missing.add(from, why)
				p.Missing++
				continue
			}

			one.Keys++
			used[from.file] = true
			byFile[from.file] = append(byFile[from.file], k.Fingerprint)
			types.add(here.Module, held.Type, from.name())
			if wanted.NeedsMoreThan(here) {
				waiting.add(from, "not restored on this node, but only to "+guardedPlace(slot, tokens, wanted))
			}
			if under := from.file.wrappingKey(slot); under.ID != "" && !slices.Contains(one.Needs, coverage.DeviceWith(under)) {
				one.Needs = append(one.Needs, coverage.DeviceWith(under))
			}
		}

		var uses cardUses
		late := isLate(lost, slot, here, kept)
		if !kept && slot.Domain.ID != "" {
			uses = domainUses(lost.Backup, slot)
			late = late || !f.hasCode(slot.Domain.Sealed.Code)
		}
		cards.add(slot, append(uses, importUses(label, list, byFile)...), late)

		for _, sentence := range waiting.sentences() {
			p.warn("Slot %s, %s", label, sentence)
		}
		one.Gaps = missing.sentences()
		p.Slots = append(p.Slots, one)
	}

	f.warnOfTypes(ctx, p, types)
	for _, from := range list {
		if used[from] {
			p.use(from)
		}
	}
	p.Cards = cards.sentences(lost, f.node.Name, list, func(lock []byte) string { return f.cardHolders(p, lost, lock) })
}

// wrappingKey returns the one that the keys of a slot in a file need; zero if any HSM will do.
func (f *file) wrappingKey(slot model.Slot) model.WrappingKey {
	for _, k := range slot.WrappingKeys {
		if slices.ContainsFunc(f.Parts, func(p backup.Part) bool { return p.Slot == slot.Label && p.Under == k.ID }) {
			return k
		}
	}
	return model.WrappingKey{}
}

// needsOf lists what people have to give for a slot. kept says that this machine still has its token.
func (f *Flow) needsOf(ctx context.Context, lost *state.State, slot model.Slot, kept bool) (needs []string) {
	was := slot.VacancyAfterLoss(f.node.Name)
	split, _ := slot.Newest()
	switch {
	case was.Mode == model.Shared:
		needs = append(needs, fmt.Sprintf("%d of the custodians %s", split.Threshold, text.And(split.Holders())))
	case !kept && slot.WrappingKey().ID != "":
		needs = append(needs, "the authentication code of the new device")
	case was.Mode == model.Manual && !kept:
		needs = append(needs, "a new authentication code")
	case was.Guarded():
		needs = append(needs, "its authentication code")
	}

	if serial, _ := f.existingToken(ctx, was.Module, slot.Label); serial != "" && !kept { // the step reports an error
		needs = append(needs, "the code of the existing token "+serial+", which it takes over")
	}
	if was.Module != "" && !slices.Contains(f.node.Modules(), was.Module) {
		needs = append(needs, "the module "+was.Module+", or another one")
	}
	if was.Level > model.LevelSoftware && !kept {
		needs = append(needs, fmt.Sprintf("an HSM of security level %d", was.Level))
	}
	if d := slot.Domain; d.ID != "" && !kept && !f.hasCode(d.Sealed.Code) {
		needs = append(needs, "the recovery code with the check value "+model.CheckValue(d.Sealed.Code))
	}

	if lost.Covers(slot.Label, "slot.create") || lost.Covers(slot.Label, "backup.restore") {
		needs = append(needs, "approvals")
	}
	return needs
}
