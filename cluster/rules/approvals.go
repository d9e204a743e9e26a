package rules

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// ApprovalHash is the SHA-256 of everything that an act is: the cluster, the command with all its fields, and
// who asks where. BeginAct counts without its ID, which is new each time, its origins, which Approval.Gains covers, and the
// fields that say so.
func ApprovalHash(s *state.State, cmd commands.Command, actor model.Actor, node string) (hash string, data []byte, err error) {
	if act, ok := cmd.(*commands.BeginAct); ok {
		plain := *act
		plain.ID, plain.From, plain.Offline, plain.Reserves, plain.Scope = "", model.List[string]{}, model.List[string]{}, model.List[string]{}, model.Scope{}
		cmd = &plain
	}
	if data, err = json.Marshal(cmd); err != nil {
		return "", nil, model.Errorf(model.Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	if actor.Kind == model.ByConsole {
		actor.Name = ""
	}
	all, err := json.Marshal([]any{"keyferry-approval-1", s.Cluster.ID, cmd.Kind(), node, actor, SlotOf(cmd), json.RawMessage(data)})
	if err != nil {
		return "", nil, model.Errorf(model.Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	sum := sha256.Sum256(all)
	return hex.EncodeToString(sum[:]), data, nil
}

func requestApprovalRules(c *commands.RequestApproval) Rules {
	r := scriptable(noScope, effects{Access: addsNoAccess}) // apply checks the rules of the command
	if cmd, err := c.Decode(); err == nil {                 // otherwise it needs a permission that nobody has
		r.scope, r.may = Of(cmd).scope, Permission(cmd)
	}
	return r
}

// ReceiverAccess returns the grants of the tokens to which a command sends keys of their own slot. Sending adds no access, since the
// tokens were admitted to get keys, but approvers need to see who has these tokens.
func ReceiverAccess(s *state.State, cmd commands.Command) (changes []access.Change) {
	r := Of(cmd)
	for _, g := range s.AccessInputs().PlaceGrants(s.Slots[r.Slot]) {
		if r.sends && g.Token != "" && slices.Contains(r.Nodes, g.Node) {
			changes = append(changes, access.Change{Grant: g})
		}
	}
	return changes
}

func setPolicyRules(c *commands.SetPolicy) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act))
}

// policyChange returns the effects of changing policies. That of a slot leaves the cluster's policy on the same act as it is.
func policyChange(label string, acts ...string) effects {
	if label != "" {
		return effects{Is: []string{model.ActPolicySet}, OwnPolicies: acts}
	}
	return effects{Is: append([]string{model.ActPolicySet}, acts...)}
}

func removePolicyRules(c *commands.RemovePolicy) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act))
}

func adoptPolicySetRules(c *commands.AdoptPolicySet) Rules {
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActPolicySet}})
}

// adoptPolicySetAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func adoptPolicySetAllowed(c *commands.AdoptPolicySet, s *state.State, _ model.Meta) error {
	if c.Slot != "" {
		if _, err := s.FindSlot(c.Slot); err != nil {
			return err
		}
	}
	return state.CheckPolicySet(s, c.Slot)
}

func leavePolicySetRules(c *commands.LeavePolicySet) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Acts...))
}

// leavePolicySetAllowed refuses the command if one of its policies was changed or removed while it waited. A stricter one must not end unnoticed.
// Nor must one that has become necessary in that time.
func leavePolicySetAllowed(c *commands.LeavePolicySet, s *state.State, _ model.Meta) error {
	for _, act := range c.Acts {
		if p, _ := s.Policy(c.Slot, act); !model.AsInSets(p) {
			return model.Refuse("set-changed", act)
		}
		if s.OutlastsSet(c.Slot, act) {
			return model.Refuse("set-policy-needed", act)
		}
	}
	return nil
}

// MakesApprover tells whether a command gives a role to an account, or lets its actor log in to one that has it.
// One person could then approve what they asked for, as somebody else.
func MakesApprover(s *state.State, r Rules, actor model.Actor, role string) bool {
	if c := r.Account; c != nil {
		old := s.Accounts[c.Name]
		return (model.Account{Roles: c.Roles}).Has(role) && (c.New || (old.Disabled && !c.Disabled) || WidensRole(old, c.Roles, role))
	}
	return r.opens != nil && s.Accounts[r.opens(actor)].Has(role)
}

// MakesRequester reports whether a command lets somebody who approves under p act as another officer. They could then ask in that name, and
// approve in their own. Enabling an account gives nobody its password.
func MakesRequester(s *state.State, r Rules, actor model.Actor, p model.Policy) bool {
	if s.Replays(earlier.ApproversMayCreateRequesters) {
		return false
	}
	if actor.Kind != model.ByAccount || !s.Accounts[actor.Name].Has(p.Role) {
		return false
	}
	return slices.ContainsFunc(model.OfficerRoles, func(role string) bool {
		if c := r.Account; c != nil {
			return (model.Account{Roles: c.Roles}).Has(role) && WidensRole(s.Accounts[c.Name], c.Roles, role)
		}
		return MakesApprover(s, r, actor, role)
	})
}

// WidensRole tells whether an account would have a role where it has not had it.
func WidensRole(old model.Account, roles []model.RoleGrant, role string) bool {
	reach := func(list []model.RoleGrant) (all bool, slots []string) {
		for _, r := range list {
			if r.Role == role {
				return len(r.Slots) == 0, r.Slots
			}
		}
		return false, nil
	}
	hadAll, had := reach(old.Roles)
	all, slots := reach(roles)
	return !hadAll && (all || slices.ContainsFunc(slots, func(l string) bool { return !slices.Contains(had, l) }))
}

// OfRequest returns the rules of the command that a request is about, if that was kept.
func OfRequest(a model.Approval) (r Rules) {
	if cmd := commands.Requested(a); cmd != nil {
		r = Of(cmd)
	}
	return r
}

// KeysOfRequest returns the fingerprints of the keys that a request names.
func KeysOfRequest(a model.Approval) []string {
	return slices.Concat(OfRequest(a).Keys, a.ClientKeys.Items())
}

func approveRules(c *commands.Approve) Rules   { return personal(noScope, effects{Access: addsNoAccess}) }
func rejectRules(c *commands.Reject) Rules     { return personal(noScope, noEffects) }
func withdrawRules(c *commands.Withdraw) Rules { return scriptable(noScope, noEffects) }
