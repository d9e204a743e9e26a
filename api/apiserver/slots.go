package apiserver

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
)

func slotRoutes() []route {
	return []route{
		handle(api.ListSlots, listSlots),
		handle(api.PreviewSlot, previewSlot),
		handle(api.InspectToken, inspectToken),
		handle(api.CreateSlot, createSlot),
		handle(api.GetSlotLosses, getSlotLosses),
		handle(api.RemoveSlot, removeSlot),
		handle(api.ForgetSlot, forgetSlot),
		handle(api.AdmitToken, admitToken),
		handle(api.SetLevel, setLevel),
		handle(api.GetWrappingKey, getWrappingKey),
		handle(api.SetWrappingKey, setWrappingKey),
		handle(api.EndWrappingKey, endWrappingKey),
		handle(api.TestSlot, testSlot),
		handle(api.GetSlotAccess, getSlotAccess),
		handle(api.GetSlotUses, getSlotUses),
		handleObject(api.SetSlotUses, findSlotUses, setSlotUses),
		handle(api.GetSyncPolicy, getSyncPolicy),
		handleObject(api.SetSyncPolicy, findSyncPolicy, setSyncPolicy),
	}
}

func listSlots(c *call, _ api.None) (api.ListSlotsResponse, error) {
	all := c.m.State().Slots
	r := api.ListSlotsResponse{Node: c.m.Name(), Here: c.m.Slots.Here(), Slots: []model.Slot{}, Removed: c.m.Slots.Removed("")}
	r.Offline = offlineNodes(c.m.State(), r.Node, c.m.Peers.Answers)
	cannotReport := !c.m.Cluster.Status().Quorum || c.m.State().NeedsUpgrade()
	for _, label := range slices.Sorted(maps.Keys(all)) {
		slot := all[label]
		if c.actor.Kind != model.ByConsole { // the socket keeps the shares, for compatibility
			slot.Custody = withoutShares(slot.Custody)
		}
		slot.Domain.Sealed = model.SealedDomain{}
		slot.Officers = nil
		if cannotReport {
			slot.Seats = withLocalState(slot, r.Node, r.Here)
		}

		var last []api.LastState
		slot.Seats, last = withUnknownStates(slot, r.Offline)
		r.LastStates = append(r.LastStates, last...)
		r.Slots = append(r.Slots, slot)
	}
	return r, nil
}

// withLocalState returns the seats of a slot, with the state that this node's token has now instead of the one that it has reported.
func withLocalState(slot model.Slot, node string, here []slots.View) map[string]model.Seat {
	seat, has := slot.Seats[node]
	i := slices.IndexFunc(here, func(v slots.View) bool { return v.Label == slot.Label })
	if !has || i < 0 {
		return slot.Seats
	}

	seat.State = here[i].State
	seat.Reason = here[i].Reason
	seat.Since = here[i].Since
	return cow.With(slot.Seats, node, seat)
}

// offlineNodes returns the members other than here that do not answer, in order.
func offlineNodes(s *state.State, here string, answers func(node string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Nodes)), func(node string) bool { return node == here || answers(node) })
}

// withoutShares returns a copy that names the custodians, but lacks their sealed shares.
func withoutShares(splits []model.Split) []model.Split {
	splits = slices.Clone(splits)
	for i, split := range splits {
		splits[i].Shares = make([]model.Share, len(split.Shares))
		for j, share := range split.Shares {
			splits[i].Shares[j] = model.Share{Account: share.Account, Index: share.Index, Key: share.Key}
		}
	}
	return splits
}

func inspectToken(c *call, t slots.ExistingToken) (slots.Inspection, error) {
	if err := c.authorize(model.MayManageSlots, strings.TrimSpace(t.Label)); err != nil {
		return slots.Inspection{}, err
	}
	return c.m.Slots.Inspect(c.ctx, c.caller(), t)
}

// slotAfter returns a slot of this node after an action on it, or the error of that action.
func (c *call) slotAfter(label string, err error) (slots.View, error) {
	if err != nil {
		return slots.View{}, err
	}
	return c.m.Slots.One(label)
}

func getSlotLosses(c *call, q api.SlotLossesRequest) ([]slots.RemovalPreview, error) {
	nodes := strings.Split(q.Nodes, ",")
	if len(slices.Compact(slices.Sorted(slices.Values(nodes)))) < len(nodes) {
		return nil, httperr.Invalid("name each node only once")
	}
	list := c.m.Slots.Preview(c.ctx, q.Slot, nodes)
	if len(list) == 0 {
		return nil, httperr.NotFound("none of the nodes in the parameter \"nodes\" has this slot")
	}
	return list, nil
}

func removeSlot(c *call, q api.RemoveSlotRequest) (slots.RemovalPreview, error) {
	return c.m.Slots.Remove(c.ctx, c.caller(), q.Slot, q.Confirm)
}

func forgetSlot(c *call, q api.ForgetSlotRequest) ([]slots.Removed, error) {
	return c.m.Slots.Forget(c.ctx, c.caller(), q.Slot, q.Confirm)
}

func admitToken(c *call, q api.AdmitTokenRequest) (model.Seat, error) {
	return c.m.Slots.Admit(c.ctx, c.caller(), q.Slot, q.Node)
}

func setLevel(c *call, q api.SetLevelRequest) (model.Seat, error) {
	return c.m.Slots.SetLevel(c.ctx, c.caller(), q.Slot, cmp.Or(q.Node, c.m.Name()), q.Level)
}

func testSlot(c *call, q api.SlotRef) (modules.SlotTest, error) {
	return c.m.Modules.TestSlot(c.ctx, c.caller(), q.Slot)
}

func getSlotAccess(c *call, q api.SlotRef) (explain.Answer, error) {
	s := c.situation()
	if _, ok := s.State.Slots[q.Slot]; !ok && len(c.m.Slots.Removed(q.Slot)) == 0 {
		return explain.Answer{}, httperr.NotFound("there is no slot %q in this cluster", q.Slot)
	}
	return s.WhoCan().Slot(q.Slot), nil
}

// getSlotUses fills in the defaults of a slot whose uses were never set.
func getSlotUses(c *call, q api.SlotRef) (model.SlotSettings, error) {
	slot, ok := c.m.State().Slots[q.Slot]
	if !ok {
		return model.SlotSettings{}, httperr.NotFound("there is no such slot in this cluster")
	}
	p := slot.Settings
	if p.Version == 0 {
		p.Uses = slices.DeleteFunc(model.Uses(), func(use string) bool { return !p.Allows(use) })
	}
	p.Uses = orEmpty(p.Uses)
	p.Selected = orEmpty(p.Selected)
	p.Accounts = cmp.Or(p.Accounts, model.AllAccounts)
	return p, nil
}

func findSlotUses(c *call, q api.SetSlotUsesRequest) (model.SlotSettings, error) {
	return getSlotUses(c, q.SlotRef)
}

func setSlotUses(c *call, p model.SlotSettings, q api.SetSlotUsesRequest) (model.SlotSettings, error) {
	setIfGiven(&p.Name, q.Name)
	setIfGiven(&p.Uses, q.Uses)
	setIfGiven(&p.Accounts, q.Accounts)
	if p.Accounts != model.SelectedAccounts {
		p.Selected = nil
	}
	setIfGiven(&p.Selected, q.Selected)
	setIfGiven(&p.Version, q.Version)
	change := &commands.SetSlotSettings{Slot: q.Slot, Name: p.Name, Uses: p.Uses, Accounts: p.Accounts, Selected: p.Selected, Replaces: &p.Version}
	withoutDomain := q.WithDomain != nil && !*q.WithDomain
	if err := c.m.SetSlotSettings(c.ctx, c.caller(), change, withoutDomain); err != nil {
		return model.SlotSettings{}, err
	}
	return getSlotUses(c, q.SlotRef)
}

func getSyncPolicy(c *call, q api.SlotRef) (keysync.SlotSync, error) { return c.m.Sync.Policy(q.Slot) }

func findSyncPolicy(c *call, q api.SetSyncPolicyRequest) (keysync.SlotSync, error) {
	return getSyncPolicy(c, q.SlotRef)
}

func setSyncPolicy(c *call, current keysync.SlotSync, q api.SetSyncPolicyRequest) (api.SetSyncPolicyResponse, error) {
	p := current.SyncPolicy
	setIfGiven(&p.Mode, q.Mode)
	setIfGiven(&p.Nodes, q.Nodes)
	setIfGiven(&p.Types, q.Types)
	setIfGiven(&p.Most, q.Most)
	setIfGiven(&p.Seal, q.Seal)
	if q.BackupFirst != nil {
		p.SkipBackup = !*q.BackupFirst
	}
	setIfGiven(&p.Ready, q.Ready)
	setIfGiven(&p.Data, q.Data)
	setIfGiven(&p.Certificates, q.Certificates)
	setIfGiven(&p.Deletions, q.DeletionsAfter)

	var keep []string
	setIfGiven(&keep, q.KeepExtractable)
	if q.DryRun {
		foresight, err := foreseeSyncPolicy(c, q.Slot, p, keep)
		return api.SetSyncPolicyResponse{Second: &foresight}, err
	}

	if err := c.m.Sync.SetPolicyKeeping(c.ctx, c.caller(), q.Slot, p, cmp.Or(q.Version, &current.Version), keep); err != nil {
		return api.SetSyncPolicyResponse{}, err
	}
	changed, err := getSyncPolicy(c, q.SlotRef)
	return api.SetSyncPolicyResponse{First: &changed}, err
}

// foreseeSyncPolicy returns the review of a policy, with the state of each missing key. It proposes no command.
func foreseeSyncPolicy(c *call, label string, p model.SyncPolicy, keep []string) (keysync.Foresight, error) {
	change, err := c.m.Sync.PolicyChange(label, p, keep)
	if err != nil {
		return keysync.Foresight{}, err
	}

	foresight := c.m.Sync.ForeseeChange(change)
	gate := review.Gate{Node: c.m.Name(), Peers: c.m.Peers, Log: c.m, DryRun: true}
	err = gate.Guard(c.caller()).Review(c.ctx, c.m.State(), change)
	r, reviewed := review.Of(err)
	if !reviewed {
		return foresight, err
	}

	foresight.Review = r
	return foresight, nil
}

func getWrappingKey(c *call, q api.SlotRef) (slots.WrappingView, error) {
	return c.m.Slots.Wrapping(c.ctx, q.Slot)
}

func setWrappingKey(c *call, q api.SetWrappingKeyRequest) (slots.WrappingView, error) {
	if err := c.m.Slots.UseWrappingKey(c.ctx, c.caller(), q.Slot, q.Name, q.Holders); err != nil {
		return slots.WrappingView{}, err
	}
	return getWrappingKey(c, q.SlotRef)
}

func endWrappingKey(c *call, q api.SlotRef) (slots.WrappingView, error) {
	if _, err := c.m.Cluster.Apply(c.ctx, &commands.SetWrappingKey{Slot: q.Slot}, c.caller()); err != nil {
		return slots.WrappingView{}, err
	}
	return getWrappingKey(c, q)
}
