package model

import (
	"encoding/json"
	"time"
)

const (
	// ActKindBeginAct is the Kind of a request for an act on an HSM.
	ActKindBeginAct = "act.begin"

	// ActTokenRequest is the Act of the policy that stands in for none, when an API token asks for what only people may do.
	ActTokenRequest = "api-token.request"

	// RequestedEarlier is the Reason with which a RequestApproval with Once is refused.
	RequestedEarlier = "requested-earlier"
)

// Approval is one exact act that waits for people who approve it, or that has ended.
type Approval struct {
	ID      string          `json:"id"`
	Hash    string          `json:"hash"` // of everything that the act is: see rules.ApprovalHash
	Kind    string          `json:"kind"` // of the command
	Act     string          `json:"act"`  // what the policy is about
	Object  string          `json:"object"`
	Detail  string          `json:"detail,omitempty"`
	Slot    string          `json:"slot,omitempty"`
	Data    json.RawMessage `json:"data,omitempty"` // the command to carry out, or the act on an HSM that its requester repeats; none before protocol 3
	Node    string          `json:"node"`           // where the requester works
	Asker   Actor           `json:"asker"`
	Since   time.Time       `json:"since,omitzero"` // when the account of the asker was made: another of that name is another person
	Created time.Time       `json:"created"`
	Expires time.Time       `json:"expires"`
	Votes   []Vote          `json:"votes,omitempty"`
	State   ApprovalState   `json:"state"`
	Ended   time.Time       `json:"ended,omitzero"`
	Result  string          `json:"result,omitempty"` // how it ended, for people; where there is a Reason, in this program's words

	Reason string `json:"reason,omitempty"` // code of why what was approved could not be done; see Sentence
	Values string `json:"values,omitempty"`

	From  List[string] `json:"from,omitzero"`   // labels of the slots that its keys come from, where they are new to Slot
	Gains string       `json:"gains,omitempty"` // digest of who gains access by it: see cluster/fsm/approvals_shown.go

	ClientKeys List[string] `json:"client_keys,omitzero"` // fingerprints that the key names of its signing client stood for

	Loss string `json:"loss,omitempty"` // ID of the loss that its requester has accepted

	Running string `json:"running,omitempty"` // ID of the act that uses it, until that ends: see cluster/fsm/approvals_refused.go
}

// Vote is one person's approval.
type Vote struct {
	Account string    `json:"account"`
	Since   time.Time `json:"since"` // when the account was created
	Node    string    `json:"node"`  // where the person was logged in
	Time    time.Time `json:"time"`
	Joined  time.Time `json:"joined,omitzero"` // when the node joined

	Signature *Signature `json:"signature,omitempty"` // none in approvals from before protocol 8, unless a passkey has signed
}

// ApprovalState is how far an approval has come.
type ApprovalState string

// States of an approval. One that waits counts as expired after its time, without a command saying so.
const (
	ApprovalWaiting   ApprovalState = "waiting"
	ApprovalUsed      ApprovalState = "used"   // the action was performed or has begun; only a refusal of the running act returns the approval
	ApprovalFailed    ApprovalState = "failed" // it was approved, but the action was not possible
	ApprovalRejected  ApprovalState = "rejected"
	ApprovalWithdrawn ApprovalState = "withdrawn"
	ApprovalExpired   ApprovalState = "expired"
)

// StateAt is the state at an instant.
func (a Approval) StateAt(now time.Time) ApprovalState {
	if a.State == ApprovalWaiting && !now.Before(a.Expires) {
		return ApprovalExpired
	}
	return a.State
}

// Repeats tells whether the requester has to do the act again once it is approved.
func (a Approval) Repeats() bool { return a.Kind == ActKindBeginAct }

func (a Approval) OpensClient(name string) bool {
	return (a.Kind == ActSigningOpen || a.Kind == ActSigningResume) && a.Object == "signing-client/"+name
}

// IndependentOf reports whether an account can be used, and only by somebody else than the requester.
func (a Account) IndependentOf(r Approval) bool {
	return !a.Disabled && !a.MustChange && r.Asker.Owner() != (Actor{Kind: ByAccount, Name: a.Name}) && !a.KnownTo(r.Asker)
}

// Needs is how many approvals a policy asks for. Whoever asks at a console may have an account as well, and
// approve with it, so that takes one more.
func (a Approval) Needs(p Policy) int {
	n := max(p.Needs, 1)
	if a.Asker.Kind == ByConsole {
		n++
	}
	return n
}

// A Requirement is one reason why a request needs approval, and how far it is met.
type Requirement struct {
	Act     string `json:"act"`               // the kind of action that the policy is about; "api-token.request" if there is none, and an API token has asked
	Officer bool   `json:"officer,omitempty"` // no policy asks for it: only security officers may widen access in this way
	Role    string `json:"role"`              // the role that approvers must have
	Signed  bool   `json:"signed,omitempty"`  // whether approvals must be signed with passkeys
	Has     int    `json:"has"`               // the number of approvals that count
	Needs   int    `json:"needs"`             // the number of approvals required

	Slot string `json:"slot,omitempty"` // the slot whose own policy it is; only its own officers approve
}
