package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// passPolicies lets a command go on that no policy is about, or that has been approved exactly as it is;
// then the approval is used up. What a node does by itself follows from what people decided under policies.
func passPolicies(s *state.State, cmd commands.Command, m model.Meta) error {
	if m.Actor.Kind == model.ByNode {
		return nil
	}
	r := policiesOn(s, cmd, m)
	if len(r) == 0 {
		return nil
	}
	if m.Actor.Kind == model.ByClient { // a program cannot wait for people
		return model.Refuse("client-needs-approval", r[0].Act, m.Actor.Name)
	}
	hash, _, err := rules.ApprovalHash(s, cmd, m.Actor, m.Node)
	if err != nil {
		return err
	}
	a, asked := s.WaitingApproval(hash, m)
	if !asked || gainsChanged(s, a, cmd, m) {
		a = model.Approval{Asker: m.Actor, Node: m.Node, Slot: rules.SlotOf(cmd)}
	}
	if n := s.MissingVotes(a, r); n > 0 {
		e := model.Refuse("needs-approval", state.LegacyCount(n, countPeople(n)), approverRoles(r))
		e.Approval = a.ID
		return e
	}
	a.Running = s.ActUsing(cmd)
	endApproval(s, a, m, model.ApprovalUsed, "done by "+m.Actor.String()+m.Actor.Via())
	return nil
}

// approverRoles are the roles of those who have to approve under some policies.
func approverRoles(policies []model.Policy) model.LegacyValue {
	var roles []string
	for _, p := range policies {
		if !slices.Contains(roles, p.Role) {
			roles = append(roles, p.Role)
		}
	}
	return model.LegacyValue{Value: strings.Join(roles, ", "), Text: strings.Join(roles, " and ")}
}

// countPeople is a number of them in words.
func countPeople(n int) string {
	if n == 1 {
		return "1 person"
	}
	return strconv.Itoa(n) + " people"
}

func endApproval(s *state.State, a model.Approval, m model.Meta, end model.ApprovalState, result string) {
	a.State, a.Ended, a.Result = end, m.Time, model.ClipTo(result, model.MaxText)
	if len(a.Data) > model.MaxApprovalData && a.Running == "" {
		a.Data = nil
	}
	s.Approvals = cow.With(s.Approvals, a.ID, a)
}

// withdrawRequests withdraws the waiting requests for approval for which the function which is true.
func withdrawRequests(s *state.State, m model.Meta, why string, which func(model.Approval) bool) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		switch a := s.Approvals[id]; {
		case a.StateAt(m.Time) == model.ApprovalWaiting && which(a):
			endApproval(s, a, m, model.ApprovalWithdrawn, why)
		case a.Running != "" && which(a):
			spendApproval(s, a)
		}
	}
}

// withdrawNodeRequests ends the requests that were made on a node that is no longer a member.
func withdrawNodeRequests(s *state.State, node string, m model.Meta) {
	if s.Replays(earlier.VotesOutliveNodes) {
		return
	}
	for _, id := range cow.SortedKeys(s.Approvals) {
		if a := s.Approvals[id]; a.Node == node && a.StateAt(m.Time) == model.ApprovalWaiting {
			endApproval(s, a, m, model.ApprovalWithdrawn, "it was asked for on node "+node+", which was removed")
		}
	}
}

func applyRequestApproval(c *commands.RequestApproval, s *state.State, m model.Meta) error {
	cmd, err := c.Decode()
	if err != nil {
		return err
	}
	if err := authorize(s, cmd, m); err != nil {
		return err
	}
	if len(policiesOn(s, cmd, m)) == 0 {
		return model.Refuse("no-policy")
	}
	if c.Once {
		if err := checkFirstRequest(s, cmd, m); err != nil {
			return err
		}
	}
	hash, data, err := rules.ApprovalHash(s, cmd, m.Actor, m.Node)
	if err != nil {
		return err
	}
	if a, asked := s.WaitingApproval(hash, m); asked {
		if !gainsChanged(s, a, cmd, m) {
			return model.Refuse("requested-already", a.ID)
		}
		endApproval(s, a, m, model.ApprovalWithdrawn, "replaced by "+c.ID+": the action would now give other access than when it was requested")
	}
	if _, ok := s.Approvals[c.ID]; ok {
		return model.Refuse("request-exists", c.ID)
	}
	replaceRequests(s, cmd, c.ID, m)
	if err := roomForApproval(s, m); err != nil {
		return err
	}
	losses, err := foreseeLosses(s, cmd, m)
	if err != nil {
		return err
	}
	object, detail := cmd.Describe()
	if len(losses) > 0 {
		_, lost := describeLosses(losses)
		detail = model.ClipTo(strings.TrimSuffix("accepted loss: "+lost+"; "+detail, "; "), model.MaxText)
	}
	a := model.Approval{ID: c.ID, Hash: hash, Kind: c.Command, Act: commands.ActName(cmd), Object: object, Detail: detail,
		Slot: rules.SlotOf(cmd), Node: m.Node, Asker: m.Actor, Created: m.Time, Expires: requestExpiry(s, m),
		State: model.ApprovalWaiting, Gains: gainsDigest(s, cmd, m, m.Time), Loss: m.Loss}
	a.ClientKeys = model.ListOf(namedClientKeys(s, cmd, m)...)
	if m.Actor.Kind == model.ByAccount {
		a.Since = s.Accounts[m.Actor.Name].Created
	}
	omitted := s.Replays(earlier.RequestsOmitActs)
	if c.Command != model.ActKindBeginAct || !omitted {
		a.Data = data
	}
	a.From = model.ListOf(state.SlotLabels(s.OriginsOfCommand(cmd))...)
	if act, begins := cmd.(*commands.BeginAct); begins && act.From != (model.List[string]{}) { // the hash leaves them out, but the request is compared with them
		a.Data = c.Data
	}
	s.Approvals = cow.With(s.Approvals, a.ID, a)
	return nil
}

// replaceRequests withdraws the asker's own requests for what cmd asks for anew. Else each try would leave one
// that others could still approve, while its author has only the newest password or code.
func replaceRequests(s *state.State, cmd commands.Command, by string, m model.Meta) {
	renews := rules.Of(cmd).Renews
	if renews == "" {
		return
	}
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind == cmd.Kind() && a.StateAt(m.Time) == model.ApprovalWaiting && s.AskedBy(a, m.Actor, m.Node) && rules.OfRequest(a).Renews == renews {
			endApproval(s, a, m, model.ApprovalWithdrawn, "withdrawn by "+m.Actor.String()+", who asked anew with "+by)
		}
	}
}

// roomForApproval forgets the oldest approval that has ended where there are too many, and refuses one
// more of somebody whose requests fill the list.
func roomForApproval(s *state.State, m model.Meta) error {
	mine, oldest := 0, ""
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		switch {
		case a.StateAt(m.Time) != model.ApprovalWaiting:
			if oldest == "" || a.Created.Before(s.Approvals[oldest].Created) {
				oldest = id
			}
		case s.AskedBy(a, m.Actor.Owner(), m.Node):
			mine++
		}
	}
	if mine >= model.MaxAsked {
		return model.Refuse("own-requests-full", mine)
	}
	if len(s.Approvals) < model.MaxApprovals {
		return nil
	}
	if oldest == "" {
		return model.Refuse("requests-full", len(s.Approvals))
	}
	s.Approvals = cow.Without(s.Approvals, oldest)
	return nil
}

// policiesOn are the policies that a command has to satisfy, all of them. One that widens access, has the effect of another, or
// makes one person two answers to those policies too.
func policiesOn(s *state.State, cmd commands.Command, m model.Meta) []model.Policy {
	acts, r := ownActs(cmd), rules.Of(cmd)
	if r.CollectsSecret(s, m.Actor) {
		return nil
	}

	var officers []model.Policy
	if s.Replays(earlier.AccessByList) {
		acts = append(acts, s.LegacyAccessActs(cmd, m.Node)...)
	} else {
		var widened []string
		widened, officers = accessRules(s, cmd, m)
		acts = append(acts, widened...)
	}
	acts = append(acts, rules.FurtherActs(s, r, m)...)
	for _, act := range cow.SortedKeys(s.Policies) {
		p := s.Policies[act]
		// Any node can say that its person adds a passkey, so the signatures of others have to vouch for that.
		if rules.MakesApprover(s, r, m.Actor, p.Role) || rules.MakesRequester(s, r, m.Actor, p) || p.Signed && s.Accounts[r.Passkey].Has(p.Role) {
			acts = append(acts, act)
		}
	}
	var policies []model.Policy
	for i, act := range acts {
		if p, ok := s.Policies[act]; ok && !slices.Contains(acts[:i], act) {
			policies = append(policies, p)
		}
	}
	policies = append(policies, officers...)
	for _, p := range slotPolicies(s, cmd, m) {
		if !slices.Contains(policies, p) {
			policies = append(policies, p)
		}
	}
	policies = rules.WithSecondOfficer(policies, s, r, m.Actor)
	return rules.WithPerson(policies, cmd, r, m.Actor)
}

// ownActs returns the acts whose policies apply to a command in every State.
func ownActs(cmd commands.Command) []string {
	if is := rules.Of(cmd).Is; is != nil {
		return slices.Clip(is)
	}
	return []string{commands.ActName(cmd)}
}
