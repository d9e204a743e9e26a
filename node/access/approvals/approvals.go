// Package approvals lists the requests for approval, records the decisions of approvers, and manages policies.
package approvals

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// Approvals manages the requests for approval, and the policies that require them.
type Approvals struct {
	h        *acts.Host
	accounts *people.Accounts
	passkeys *people.Passkeys
	peers    review.Peers
}

func New(h *acts.Host, accounts *people.Accounts, passkeys *people.Passkeys, peers review.Peers) *Approvals {
	return &Approvals{h: h, accounts: accounts, passkeys: passkeys, peers: peers}
}

// A View is a request for approval, as one caller sees it. Unless Repeats is true, the last approval performs the action.
// Otherwise the state stays "waiting" until the requester repeats the action, which is possible once Approved is true.
type View struct {
	ID      string              `json:"id"`
	Hash    string              `json:"hash"`              // identifies the exact action that is approved
	Act     string              `json:"act"`               // the kind of action, such as "node.remove"
	Object  string              `json:"object"`            // what it is about, such as "node/node2"
	Detail  string              `json:"detail,omitempty"`  // the action, for display
	Exactly string              `json:"exactly,omitempty"` // the command as indented JSON, without password hashes
	Keys    []Key               `json:"keys,omitempty"`    // the keys that the action names
	Reaches []Key               `json:"reaches,omitempty"` // if it names no keys, those that it would affect now; not in lists
	Notes   []string            `json:"notes,omitempty"`   // what to know before approving it; not in lists
	Node    string              `json:"node"`              // the node on which it was requested
	Asker   model.Actor         `json:"asker"`             // who requested it
	Created time.Time           `json:"created"`
	Expires time.Time           `json:"expires"` // when it expires, unless it has ended before
	State   model.ApprovalState `json:"state"`
	Has     int                 `json:"has"`              // the number of approvals that count now
	Needs   int                 `json:"needs"`            // the number of approvals required; 0 if the action needs none now, or is no longer possible
	Votes   []model.Vote        `json:"votes"`            // the approvals that were given
	Void    []string            `json:"void,omitempty"`   // accounts whose approval no longer counts
	Ended   time.Time           `json:"ended,omitzero"`   // when it was used, rejected or withdrawn, or has failed
	Result  string              `json:"result,omitempty"` // how it ended, for display

	From     []string                 `json:"from,omitempty"`     // the slots that its keys come from
	Requires []model.Requirement      `json:"requires,omitempty"` // why it needs approval; only while it waits
	Access   *explain.ApprovalPreview `json:"access,omitempty"`   // who would gain access; only while it waits

	ByLink bool `json:"by_link,omitempty"` // the action is "account.reset", and gives a link for the company login in place of a password

	Outdated bool   `json:"outdated,omitempty"` // it would now give other access than when it was made, so it cannot be approved or used
	Stalled  string `json:"stalled,omitempty"`  // set if waiting cannot succeed: the reason, and what the requester can do
	Futile   bool   `json:"-"`                  // the action would be refused even with its approvals, and Notes says why; not in lists

	Approved  bool `json:"approved"`   // it has its approvals, and waits for the requester to repeat the action
	Repeats   bool `json:"repeats"`    // whether the requester must repeat the action once it is approved
	Mine      bool `json:"mine"`       // whether the caller has requested it
	Owned     bool `json:"-"`          // Mine, or asked for by one of their API tokens: they may withdraw it, but only the token can repeat it
	Voted     bool `json:"voted"`      // whether the caller has approved it
	MayDecide bool `json:"may_decide"` // whether the caller can approve or reject it now
	MayReject bool `json:"may_reject"` // whether the caller can reject it, even if it is outdated
}

// Ready reports whether an act on an HSM waits only for its requester to repeat it.
func (v View) Ready() bool {
	return v.State == model.ApprovalWaiting && v.Repeats && !v.Outdated && v.Needs > 0 && v.Has >= v.Needs
}

// IsVoid reports whether the approval of an account does not count any more.
func (v View) IsVoid(account string) bool { return slices.Contains(v.Void, account) }

// List returns the stored requests that the actor may see, the newest first.
func (a *Approvals) List(actor model.Actor) []View {
	view := a.h.StateFor(actor)
	now := time.Now()
	list := []View{}
	for _, approval := range view.Whole().Approvals {
		if s, shown := stateFor(view, approval, actor, now); shown {
			list = append(list, detailedView(s, approval, actor, a.h.Name(), now))
		}
	}
	slices.SortStableFunc(list, func(x, y View) int { return cmp.Or(y.Created.Compare(x.Created), strings.Compare(x.ID, y.ID)) })
	return list
}

// Get returns one request.
func (a *Approvals) Get(actor model.Actor, id string) (View, error) {
	view := a.h.StateFor(actor)
	s := view
	hidden := s.Hidden()
	approval, ok := s.Whole().Approvals[id]
	if ok {
		s, ok = stateFor(s, approval, actor, time.Now())
	}
	if !ok {
		return View{}, &model.Error{Code: model.NotFound, Message: "there is no request for approval \"" + acts.Line(id) + "\""}
	}

	v := detailedView(s, approval, actor, a.h.Name(), time.Now())
	if act, ok := commands.Requested(approval).(*commands.BeginAct); ok {
		v.Detail = cmp.Or(act.Whole, v.Detail)
	}

	v.Notes = slices.Concat(approverNotes(s, approval), privilegeNotes(approval), tokenNotes(approval))
	if v.State == model.ApprovalWaiting {
		v.Notes = append(v.Notes, brokenSetNotes(s, approval, hidden, time.Now())...)
		v.Notes = append(v.Notes, consequences(s, approval)...)
		v.Notes = append(v.Notes, endingNotes(view, approval, time.Now())...)
		reset, resets := commands.Requested(approval).(*commands.ResetPassword)
		v.Futile = resets && s.LastApprover(reset.Name)
		if remove, _ := commands.Requested(approval).(*commands.RemoveNode); remove != nil {
			v.Notes = append(v.Notes, a.removalNotes(s, remove.Node)...)
		}
	}

	switch g, grants := clientGrant(s, approval); {
	case grants && v.State == model.ApprovalWaiting && !v.Outdated:
		v.Notes = append(v.Notes, clientNotes(s, g)...)
		if len(g.KeyNames) > 0 {
			v.Keys = grantedKeys(s, g)
		} else {
			v.Reaches = grantedKeys(s, g)
		}
	case len(v.Keys) == 0 && !aboutClient(approval):
		v.Reaches = affectedKeys(s, approval)
	}

	return v, nil
}

// removalNotes returns what only this node knows about the removal of a node.
func (a *Approvals) removalNotes(s *state.State, node string) (notes []string) {
	if loss := review.OwnerKeyLoss(s, a.peers, node); loss != "" {
		notes = append(notes, "Owner key: "+loss)
	}
	if node == a.h.Name() {
		notes = append(notes, "You are on the node that this removes. After the last approval it refuses you, so check the result on another node.")
	}
	return notes
}

// detailedView returns the view of a request with its keys. It adds the reasons and consequences only while the request waits: later they
// would be computed from another state than the approvers saw.
func detailedView(s *state.State, a model.Approval, actor model.Actor, node string, now time.Time) View {
	v := viewApproval(s.Whole(), a, actor, node, now)
	v.Approved = v.Ready()
	v.Keys = requestedKeys(s, a)
	v.From = a.From.Items()
	if v.State == model.ApprovalWaiting {
		if put, ok := commands.Requested(a).(*commands.PutAccount); ok && !put.New {
			v.Detail = cmp.Or(describeAccountChange(s.Accounts[put.Name], put), v.Detail)
		}
		v.Requires = requirements(s, a)
		v.Access = new(accessPreview(s, a))
		v.From = slices.Compact(slices.Sorted(slices.Values(append(s.OriginsOf(a), v.From...))))
		if v.Needs == 0 && len(v.Access.Sections) == 0 { // "nobody" would also be the answer for what is no longer possible
			v.Access = nil
		}
	}
	return v
}

func viewApproval(s *state.State, a model.Approval, actor model.Actor, node string, now time.Time) View {
	v := View{ID: a.ID, Hash: a.Hash, Act: a.Act, Object: a.Object, Detail: a.Detail, Exactly: commandJSON(a), Node: a.Node, Asker: a.Asker,
		Created: a.Created, Expires: a.Expires, State: a.StateAt(now), Votes: a.Votes, Ended: a.Ended, Result: views.ResultFor(s, a, actor),
		Repeats: a.Repeats(), Owned: s.AskedBy(a, actor, node)}
	v.ByLink = review.ResetsByLink(commands.Requested(a))
	v.Mine = v.Owned && a.Asker.Token == actor.Token
	if v.Repeats { // its detail and keys describe it
		v.Exactly = ""
	}
	if v.Votes == nil {
		v.Votes = []model.Vote{}
	}

	for _, vote := range a.Votes {
		if v.State == model.ApprovalWaiting && !fsm.VoteCounts(s, a, vote) {
			v.Void = append(v.Void, vote.Account)
		}
	}

	v.Voted = actor.Kind == model.ByAccount && !v.IsVoid(actor.Name) &&
		slices.ContainsFunc(a.Votes, func(vote model.Vote) bool { return vote.Account == actor.Name })
	v.Has, v.Needs = fsm.Votes(s, a)
	if v.State == model.ApprovalWaiting {
		v.Outdated = v.Needs > 0 && fsm.RequestOutdated(s, a)
		v.MayReject = fsm.MayDecide(s, a, actor) == nil
		v.Stalled = v.stalled()
		v.MayDecide = v.MayReject && !v.Outdated
	}
	if v.State == model.ApprovalWaiting && awaitsTurn(s, a, now) {
		v.Outdated = false
		v.MayDecide = false
		v.Stalled = "The client is open for another job. This request can be approved when the client is closed again."
	}
	return v
}

// WaitFor counts the requests that wait for the actor to decide them, or to repeat the approved action.
func WaitFor(s *state.State, actor model.Actor, now time.Time) int {
	n := 0
	for id, a := range s.Whole().Approvals {
		if a.StateAt(now) != model.ApprovalWaiting { // every page calls this, and evaluating a request compares States
			continue
		}
		_, shown := s.Approvals[id]
		if v := viewApproval(s.Whole(), a, actor, "", now); (v.MayDecide && !v.Voted && !v.Ready()) || (shown && v.Mine && v.Ready()) {
			n++
		}
	}
	return n
}

// commandJSON returns the command as JSON for approvers, without the hashes of passwords and API tokens.
func commandJSON(a model.Approval) string {
	if len(a.Data) == 0 {
		return ""
	}

	var fields map[string]json.RawMessage
	if err := json.Unmarshal(a.Data, &fields); err != nil {
		return ""
	}

	if hash := fields["hash"]; bytes.HasPrefix(hash, []byte(`"$argon2`)) {
		fields["hash"] = json.RawMessage(`"of a password, not shown"`)
	} else if _, token := commands.Requested(a).(*commands.CreateAPIToken); token {
		fields["hash"] = json.RawMessage(`"of the secret, not shown"`)
	} else if _, carried := commands.Requested(a).(*commands.CarrySeat); carried {
		return "" // passphrases could be guessed from its custodian keys
	}

	b, err := json.MarshalIndent(fields, "", "  ")
	if err != nil {
		return ""
	}
	return string(b)
}

// Reject ends a request.
func (a *Approvals) Reject(ctx context.Context, caller callers.Caller, id, reason string) error {
	return a.h.Apply(ctx, &commands.Reject{ID: id, Reason: strings.TrimSpace(reason)}, caller)
}

// Withdraw ends a request of the actor's own.
func (a *Approvals) Withdraw(ctx context.Context, caller callers.Caller, id string) error {
	return a.h.Apply(ctx, &commands.Withdraw{ID: id}, caller)
}

// A PolicyView is a policy: how many people must approve a kind of action, and how many could.
type PolicyView struct {
	model.Policy
	Could int `json:"could_approve"` // how many people could approve, if one of those with the role is the requester
}

// Spare returns how many of the possible approvers may be absent.
func (v PolicyView) Spare() int { return v.Could - v.Needs }

// Policies lists the policies of the cluster by act.
func (a *Approvals) Policies() []PolicyView {
	return slices.DeleteFunc(AllPolicies(a.h.State()), func(p PolicyView) bool { return p.Slot != "" })
}

// AllPolicies lists the policies of the cluster, and then those of the slots.
func AllPolicies(s *state.State) []PolicyView {
	list := []PolicyView{}
	for _, p := range s.AllPolicies() {
		list = append(list, PolicyView{p, s.CouldApprove(p)})
	}
	return list
}

// SetPolicy creates or changes a policy. replaces is the version that the actor saw, 0 for a new policy, or nil to skip
// the check. It returns model.Changed if the version differs.
func (a *Approvals) SetPolicy(ctx context.Context, caller callers.Caller, act string, needs int, role string, replaces *uint64) error {
	return a.PutPolicy(ctx, caller, &commands.SetPolicy{Act: act, Needs: needs, Role: role, Replaces: replaces, Signed: a.h.State().Policies[act].Signed})
}

// PutPolicy is SetPolicy that also sets whether approvals must be signed with passkeys.
func (a *Approvals) PutPolicy(ctx context.Context, caller callers.Caller, policy *commands.SetPolicy) error {
	return a.h.Apply(ctx, policy, caller)
}

// RemovePolicy removes a policy. replaces is as for SetPolicy.
func (a *Approvals) RemovePolicy(ctx context.Context, caller callers.Caller, act string, replaces *uint64) error {
	return a.h.Apply(ctx, &commands.RemovePolicy{Act: act, Replaces: replaces}, caller)
}
