package plan

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
)

func describePurposes(s model.SlotSettings) description.Purposes {
	allowed := slices.DeleteFunc(model.Uses(), func(use string) bool { return !s.Allows(use) })
	return description.Purposes{Name: &s.Name, Allow: &allowed}
}

func describeAccounts(s model.SlotSettings) description.Accounts {
	d := description.Accounts{Which: new(cmp.Or(s.Accounts, model.AllAccounts))}
	if s.Accounts == model.SelectedAccounts {
		d.Selected = sorted(s.Selected)
	}
	return d
}

func describeSync(s model.SyncPolicy) description.Sync {
	d := description.Sync{SyncMode: &s.Mode, Types: sorted(s.Types), Most: &s.Most, Ready: &s.Ready, Data: &s.Data,
		Certificates: &s.Certificates, DeletionsAfter: &s.Deletions, NonExtractable: &s.Seal}
	if s.Mode == "" || s.Mode == model.ByHand {
		d.SyncMode = new(description.Files)
	}
	if s.Seal {
		d.BackupFirst = new(s.WaitsForBackup())
	}
	return d
}

// planSlotSettings has a step for each operation that changes settings of a slot.
func (p *planner) planSlotSettings(slot model.Slot, want description.Slot) {
	have := p.have.Slots[slot.Label]
	ref := api.SlotRef{Slot: slot.Label}
	object := named("slot", slot.Label)
	ready := slotReady(slot.Label)
	settings := requestFor(&commands.SetSlotSettings{Slot: slot.Label})

	purposes := api.SetSlotUsesRequest{SlotRef: ref, Name: want.Name, Uses: want.Allow, WithDomain: want.Domain, Version: &slot.Settings.Version}
	p.addChange(Step{Stage: stageSlotSettings, Object: object, topic: ready, Differences: description.Compare(have.Purposes, want.Purposes),
		Call: calling(api.SetSlotUses, purposes), Request: settings})

	if !*cmp.Or(want.NonExtractable, have.NonExtractable) { // the node keeps this only for non-extractable keys
		want.BackupFirst = nil
	}
	p.addChange(Step{Stage: stageSlotSettings, Object: object, topic: ready, Differences: description.Compare(have.Sync, want.Sync),
		Call: calling(api.SetSyncPolicy, syncRequest(slot, want.Sync)), Request: requestFor(&commands.SetSync{Slot: slot.Label})})

	p.addChange(Step{Stage: stageSlotSettings, Object: object, Differences: description.Compare(have, description.Slot{RotateDays: want.RotateDays}),
		Call:    calling(api.SetRotation, api.SetRotationRequest{SlotRef: ref, Days: value(want.RotateDays)}),
		Request: requestFor(&commands.SetRotation{Slot: slot.Label})})

	accounts := api.SetSlotUsesRequest{SlotRef: ref, Accounts: want.Which, Selected: want.Selected, Version: &slot.Settings.Version}
	p.addChange(Step{Stage: stageRestrictions, Object: object, Differences: description.Compare(have.Accounts, want.Accounts),
		Call: calling(api.SetSlotUses, accounts), Request: settings, needs: accountTopics(value(want.Selected))})

	p.addChange(Step{Stage: stageRestrictions, Object: object, Differences: description.Compare(have, description.Slot{Isolated: want.Isolated}),
		Call:    calling(api.SetIsolation, api.SetIsolationRequest{SlotRef: ref, Isolated: want.Isolated}),
		Request: requestFor(&commands.SetIsolation{Slot: slot.Label})})
}

func syncRequest(slot model.Slot, want description.Sync) api.SetSyncPolicyRequest {
	q := api.SetSyncPolicyRequest{SlotRef: api.SlotRef{Slot: slot.Label}, Mode: want.SyncMode, Types: want.Types, Most: want.Most,
		Ready: want.Ready, Data: want.Data, Certificates: want.Certificates, DeletionsAfter: want.DeletionsAfter,
		Seal: want.NonExtractable, BackupFirst: want.BackupFirst, Version: &slot.Sync.Version}
	if value(want.SyncMode) == description.Files {
		q.Mode = new(model.ByHand)
	}
	return q
}
