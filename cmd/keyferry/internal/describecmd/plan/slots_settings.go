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

	purposes := api.SetSlotUsesRequest{SlotRef: ref, Name: want.Name, Uses: want.Allow, WithDomain: want.Domain, Version: &slot.Settings.Version}
	p.addChange(Step{Stage: stageSlotSettings, Object: object, topic: ready, Differences: description.Compare(have.Purposes, want.Purposes),
		Call: calling(api.SetSlotUses, purposes), IfRefused: optionsInFile, Request: settingsRequest(slot, description.Slot{Purposes: want.Purposes})})

	if !*cmp.Or(want.NonExtractable, have.NonExtractable) { // the node keeps this only for non-extractable keys
		want.BackupFirst = nil
	}
	p.addChange(Step{Stage: stageSlotSettings, Object: object, topic: ready, Differences: description.Compare(have.Sync, want.Sync),
		Call: calling(api.SetSyncPolicy, syncRequest(slot, want.Sync)), Request: syncApproval(slot, want.Sync)})

	p.addChange(Step{Stage: stageSlotSettings, Object: object, Differences: description.Compare(have, description.Slot{RotateDays: want.RotateDays}),
		Call: calling(api.SetRotation, api.SetRotationRequest{SlotRef: ref, Days: value(want.RotateDays)}),
		Request: requestFor(&commands.SetRotation{Slot: slot.Label}).judging(func(c *commands.SetRotation) fit {
			return fitOf(description.Slot{RotateDays: &c.Days}, description.Slot{RotateDays: want.RotateDays}, description.Slot{})
		})})

	accounts := api.SetSlotUsesRequest{SlotRef: ref, Accounts: want.Which, Selected: want.Selected, Version: &slot.Settings.Version}
	p.addChange(Step{Stage: stageRestrictions, Object: object, Differences: description.Compare(have.Accounts, want.Accounts),
		Call: calling(api.SetSlotUses, accounts), Request: settingsRequest(slot, description.Slot{Accounts: want.Accounts}),
		needs: accountTopics(value(want.Selected))})

	p.addChange(Step{Stage: stageRestrictions, Object: object, Differences: description.Compare(have, description.Slot{Isolated: want.Isolated}),
		Call: calling(api.SetIsolation, api.SetIsolationRequest{SlotRef: ref, Isolated: want.Isolated}),
		Request: requestFor(&commands.SetIsolation{Slot: slot.Label}).judging(func(c *commands.SetIsolation) fit {
			return fitOf(description.Slot{Isolated: &c.Isolated}, description.Slot{Isolated: want.Isolated}, description.Slot{})
		})})
}

// settingsRequest returns the Request for a change of a slot's purposes or accounts, which share a command.
func settingsRequest(slot model.Slot, want description.Slot) Request {
	describe := func(s model.SlotSettings) description.Slot {
		return description.Slot{Purposes: describePurposes(s), Accounts: describeAccounts(s)}
	}

	rest := describe(slot.Settings)
	if want.Which != nil && *want.Which != model.SelectedAccounts {
		rest.Selected = nil
	}
	return requestFor(&commands.SetSlotSettings{Slot: slot.Label}).judging(func(c *commands.SetSlotSettings) fit {
		asked := model.SlotSettings{Name: c.Name, Uses: c.Uses, Accounts: c.Accounts, Selected: c.Selected, Version: slot.Settings.Version + 1}
		return fitOf(describe(asked), want, rest)
	})
}

// syncApproval returns the Request for a change of a slot's synchronization.
func syncApproval(slot model.Slot, want description.Sync) Request {
	rest := slot.Sync
	rest.Seal = *cmp.Or(want.NonExtractable, &rest.Seal) // backup_first depends on it
	return requestFor(&commands.SetSync{Slot: slot.Label}).judging(func(c *commands.SetSync) fit {
		sameNodes := slices.Equal(*sorted(c.Sync.Nodes), *sorted(rest.Nodes))
		return fitOf(describeSync(c.Sync), want, describeSync(rest)).provided(sameNodes)
	})
}

// checkNewSlot validates the commands that follow the creation of a slot, because a slot is never removed again.
func checkNewSlot(label string, want description.Slot) error {
	q := syncRequest(model.Slot{}, want.Sync)
	sync := model.SyncPolicy{Mode: cmp.Or(value(q.Mode), model.Automatic), Types: value(q.Types), Most: value(q.Most), Ready: value(q.Ready),
		Data: value(q.Data), Certificates: value(q.Certificates), Deletions: value(q.DeletionsAfter), Seal: value(q.Seal)}
	settings := commands.SetSlotSettings{Slot: label, Name: value(want.Name), Uses: value(want.Allow),
		Accounts: cmp.Or(value(want.Which), model.AllAccounts), Selected: value(want.Selected)}
	rotation := commands.SetRotation{Slot: label, Days: value(want.RotateDays)}
	return cmp.Or(settings.Validate(), model.CheckSync(sync), rotation.Validate())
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
