package rules

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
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
		r.job = Of(cmd).job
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

func approveRules() Rules { return personal(noScope, effects{Access: addsNoAccess}) }
func rejectRules() Rules  { return personal(noScope, noEffects) }

// Apply lets an API token withdraw only its own requests.
func withdrawRules() Rules { return scriptable(noScope, noEffects).forJob(anyClient) }
