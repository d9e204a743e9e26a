package apiserver

import (
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

func isolationRoutes() []route {
	return []route{
		handle(api.GetIsolation, getIsolation),
		handle(api.SetIsolation, setIsolation),
		handle(api.ListSlotPolicies, listSlotPolicies),
		handle(api.SetSlotPolicy, setSlotPolicy),
		handle(api.RemoveSlotPolicy, removeSlotPolicy),
	}
}

func getIsolation(c *call, q api.SlotRef) (model.Audience, error) {
	return c.m.State().AudienceOf(q.Slot), c.checkSlotFilter(q.Slot)
}

func setIsolation(c *call, q api.SetIsolationRequest) (model.Audience, error) {
	if q.Isolated == nil { // a mistyped field must not end the isolation
		return model.Audience{}, httperr.Invalid(`say whether the slot is to be isolated: "isolated" must be true or false`)
	}
	if _, err := c.m.Cluster.Apply(c.ctx, &commands.SetIsolation{Slot: q.Slot, Isolated: *q.Isolated}, c.caller()); err != nil {
		return model.Audience{}, err
	}
	return getIsolation(c, q.SlotRef)
}

func listSlotPolicies(c *call, q api.SlotRef) ([]approvals.PolicyView, error) {
	list := slices.DeleteFunc(approvals.AllPolicies(c.m.State()), func(p approvals.PolicyView) bool { return p.Slot != q.Slot })
	return list, c.checkSlotFilter(q.Slot)
}

func setSlotPolicy(c *call, q api.SetSlotPolicyRequest) ([]approvals.PolicyView, error) {
	old, _ := c.m.State().Policy(q.Slot, q.Act)
	policy := &commands.SetPolicy{Slot: q.Slot, Act: q.Act, Needs: q.Needs, Role: model.CryptoOfficer, Replaces: q.Version, Signed: old.Signed}
	setIfGiven(&policy.Signed, q.Signed)
	if err := c.m.Approvals.PutPolicy(c.ctx, c.caller(), policy); err != nil {
		return nil, err
	}
	return listSlotPolicies(c, q.SlotRef)
}

func removeSlotPolicy(c *call, q api.SlotPolicyRef) (api.None, error) {
	_, err := c.m.Cluster.Apply(c.ctx, &commands.RemovePolicy{Slot: q.Slot, Act: q.Act}, c.caller())
	return api.None{}, err
}

// namedSlots returns the labels of the slots that the fields of a request name.
func namedSlots(request any) (labels []string) {
	v := reflect.Indirect(reflect.ValueOf(request))
	for _, name := range []string{"Slot", "IssuerSlot"} {
		if f := v.FieldByName(name); f.Kind() == reflect.String {
			labels = append(labels, f.String())
		}
	}
	return labels
}
