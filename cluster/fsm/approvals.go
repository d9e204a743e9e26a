package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// Approval is one exact act that waits for people who approve it, or that has ended.
type Approval struct {
	ID      string          `json:"id"`
	Hash    string          `json:"hash"` // of everything that the act is: see ApprovalHash
	Kind    string          `json:"kind"` // of the command
	Act     string          `json:"act"`  // what the policy is about
	Object  string          `json:"object"`
	Detail  string          `json:"detail,omitempty"`
	Slot    string          `json:"slot,omitempty"`
	Data    json.RawMessage `json:"data,omitempty"` // the command, to be carried out, or the act on an HSM that its requester repeats; none for one that is from before protocol 3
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
	Gains string       `json:"gains,omitempty"` // digest of who gains access by it: see approvals_shown.go

	ClientKeys List[string] `json:"client_keys,omitzero"` // fingerprints that the key names of its signing client stood for

	Loss string `json:"loss,omitempty"` // ID of the loss that its requester has accepted

	Running string `json:"running,omitempty"` // ID of the act that uses it, until that ends: see approvals_refused.go
}

// Vote is one person's approval.
type Vote struct {
	Account string    `json:"account"`
	Since   time.Time `json:"since"` // when the account was created
	Node    string    `json:"node"`  // where the person was logged in
	Time    time.Time `json:"time"`
	Joined  time.Time `json:"joined,omitzero"` // when the node joined

	Signature *Signature `json:"signature,omitempty"` // created with the person's passkey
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
func (a Approval) Repeats() bool { return a.Kind == kindBeginAct }

const kindBeginAct = "act.begin"

// sameAsker tells whether m acts for whoever asked. At a console that is the node: names there are chosen
// by whoever is root. A person also acts for their API tokens; a token acts only for itself.
func (s *State) sameAsker(a Approval, actor Actor, node string) bool {
	if a.Asker.Kind != actor.Kind {
		return false
	}
	if actor.Kind == ByConsole {
		return a.Node == node
	}
	return actor.speaksFor(a.Asker) && s.Accounts[actor.Name].Created.Equal(a.Since)
}

// ApprovalHash is the SHA-256 of everything that an act is: the cluster, the command with all its fields, and
// who asks where. BeginAct counts without its ID, which is new each time, its origins, which Approval.Gains covers, and the
// fields that say so.
func ApprovalHash(s *State, cmd Command, actor Actor, node string) (hash string, data []byte, err error) {
	if act, ok := cmd.(*BeginAct); ok {
		plain := *act
		plain.ID, plain.From, plain.Offline, plain.Reserves, plain.Scope = "", List[string]{}, List[string]{}, List[string]{}, Scope{}
		cmd = &plain
	}
	if data, err = json.Marshal(cmd); err != nil {
		return "", nil, Errorf(Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	if actor.Kind == ByConsole {
		actor.Name = ""
	}
	all, err := json.Marshal([]any{"keyferry-approval-1", s.Cluster.ID, cmd.Kind(), node, actor, slotOf(cmd), json.RawMessage(data)})
	if err != nil {
		return "", nil, Errorf(Invalid, "%s cannot be encoded: %v", cmd.Kind(), err)
	}
	sum := sha256.Sum256(all)
	return hex.EncodeToString(sum[:]), data, nil
}

// waiting finds the approval of exactly this act that is still good.
func (s *State) waiting(hash string, m Meta) (Approval, bool) {
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Hash == hash && a.StateAt(m.Time) == ApprovalWaiting && s.sameAsker(a, m.Actor, m.Node) {
			return a, true
		}
	}
	return Approval{}, false
}

// counts tells whether the vote of an account counts now for an approval, under a policy: the person still has the account, may
// use it, has the role, did not ask, and has signed where that is asked for; and the node still vouches for it.
func (s *State) counts(v Vote, a Approval, p Policy) bool {
	account, ok := s.Accounts[v.Account]
	return ok && account.Created.Equal(v.Since) && s.eligibleUnder(account, a, p) && (v.Signature != nil || !p.Signed) && s.vouches(v)
}

// eligible tells whether somebody may decide about an approval.
func (s *State) eligible(account Account, a Approval, role string) bool {
	return account.independentOf(a) && slices.ContainsFunc(account.Roles, func(r RoleGrant) bool {
		lacks := func(label string) bool { return !slices.Contains(r.Slots, label) }
		return r.Role == role && !s.excludes(r, a) &&
			(len(r.Slots) == 0 || !slices.ContainsFunc(append(a.From.Items(), a.Slot), lacks) && s.coversSigner(r, a))
	})
}

// independentOf reports whether an account can be used, and only by somebody else than the requester.
func (a Account) independentOf(r Approval) bool {
	return !a.Disabled && !a.MustChange && r.Asker.owner() != (Actor{Kind: ByAccount, Name: a.Name}) && !a.knownTo(r.Asker)
}

// coversSigner reports whether a role that is limited to some slots includes the one whose CA key is to sign.
func (s *State) coversSigner(r RoleGrant, a Approval) bool {
	if s.replays(signerSlotUnchecked) {
		return true
	}
	if a.Act != certificateIssue {
		return true
	}
	act, ok := a.Asks().(*BeginAct)
	return !ok || act.Signer == "" || slices.Contains(r.Slots, act.Signer)
}

// needs is how many approvals a policy asks for. Whoever asks at a console may have an account as well, and
// approve with it, so that takes one more.
func (a Approval) needs(p Policy) int {
	n := max(p.Needs, 1)
	if a.Asker.Kind == ByConsole {
		n++
	}
	return n
}

// missing is how many votes an approval lacks under the policies as they are now. Where there is no policy,
// or one that asks for nobody, votes are not enough, however many.
func (s *State) missing(a Approval, rules []Policy) int {
	most := 0
	for _, p := range rules {
		voted := map[string]bool{}
		for _, v := range a.Votes {
			if s.counts(v, a, p) {
				voted[v.Account] = true
			}
		}
		most = max(most, a.needs(p)-len(voted))
		if p.Needs < 1 {
			most = max(most, 1)
		}
	}
	if len(rules) == 0 {
		return 1
	}
	return most
}

// passPolicies lets a command go on that no policy is about, or that has been approved exactly as it is;
// then the approval is used up. What a node does by itself follows from what people decided under policies.
func (s *State) passPolicies(cmd Command, m Meta) error {
	if m.Actor.Kind == ByNode {
		return nil
	}
	rules := s.policiesOn(cmd, m)
	if len(rules) == 0 {
		return nil
	}
	if m.Actor.Kind == ByClient { // a program cannot wait for people
		return refuse("client-needs-approval", rules[0].Act, m.Actor.Name)
	}
	hash, _, err := ApprovalHash(s, cmd, m.Actor, m.Node)
	if err != nil {
		return err
	}
	a, asked := s.waiting(hash, m)
	if !asked || s.outdated(a, cmd, m) {
		a = Approval{Asker: m.Actor, Node: m.Node, Slot: slotOf(cmd)}
	}
	if n := s.missing(a, rules); n > 0 {
		e := refuse("needs-approval", legacyCount(n, people(n)), approvers(rules))
		e.Approval = a.ID
		return e
	}
	a.Running = s.actUsing(cmd)
	s.endApproval(a, m, ApprovalUsed, "done by "+m.Actor.String()+m.Actor.Via())
	return nil
}

// approvers are the roles of those who have to approve under some policies.
func approvers(rules []Policy) legacyValue {
	var roles []string
	for _, p := range rules {
		if !slices.Contains(roles, p.Role) {
			roles = append(roles, p.Role)
		}
	}
	return legacyValue{strings.Join(roles, ", "), strings.Join(roles, " and ")}
}

func (s *State) endApproval(a Approval, m Meta, state ApprovalState, result string) {
	a.State, a.Ended, a.Result = state, m.Time, clipTo(result, maxText)
	if len(a.Data) > maxApprovalData && a.Running == "" {
		a.Data = nil
	}
	s.Approvals = with(s.Approvals, a.ID, a)
}

// RequestApproval asks people to approve a command that a policy is about. It takes the same permission as
// the command.
type RequestApproval struct {
	ID      string          `json:"id"`   // NewID
	Command string          `json:"kind"` // of the command
	Data    json.RawMessage `json:"data"` // the command

	Once bool `json:"once,omitempty"` // see Caller.Once
}

func (c *RequestApproval) Kind() string { return "approval.request" }

func (c *RequestApproval) rules() rules {
	r := scriptable(noScope, effects{access: addsNoAccess}) // apply checks the rules of the command
	if cmd, err := c.command(); err == nil {                // otherwise it needs a permission that nobody has
		r.scope, r.may = cmd.rules().scope, permission(cmd)
	}
	return r
}

// command decodes what is asked for. Its shape was checked before the request was proposed.
func (c *RequestApproval) command() (Command, error) {
	if _, ok := kinds[c.Command]; !ok {
		return nil, Errorf(Invalid, "there is no command %q", clip(c.Command))
	}
	return DecodeCommand(c.Command, c.Data)
}

func (c *RequestApproval) describe() (string, string) {
	cmd, err := c.command()
	if err != nil {
		return "approval/" + c.ID, ""
	}
	object, detail := cmd.describe()
	return "approval/" + c.ID, clipTo(strings.TrimSuffix(actName(cmd)+" "+object+": "+detail, ": "), maxText)
}

func (c *RequestApproval) validate() error {
	most := maxApprovalData
	if c.Command == kindBeginAct || c.Command == new(CarrySeat).Kind() { // that has 5 kB for each custodian
		most = maxApprovalAct
	}
	if len(c.Data) > most {
		return Errorf(Invalid, "an action of %d bytes is too large to wait for approval: at most %d are allowed", len(c.Data), most)
	}
	cmd, err := c.command()
	if err != nil {
		return err
	}
	if _, nested := cmd.(*RequestApproval); nested || kinds[cmd.Kind()].may == MayApprove || kinds[cmd.Kind()].may == MayReport {
		return checkPolicyAct(cmd.Kind())
	}
	return check(checkToken("approval id", c.ID), cmd.validate())
}

func (c *RequestApproval) apply(s *State, m Meta) error {
	cmd, err := c.command()
	if err != nil {
		return err
	}
	if err := s.authorize(cmd, m); err != nil {
		return err
	}
	if len(s.policiesOn(cmd, m)) == 0 {
		return refuse("no-policy")
	}
	if c.Once {
		if err := s.checkFirstRequest(cmd, m); err != nil {
			return err
		}
	}
	hash, data, err := ApprovalHash(s, cmd, m.Actor, m.Node)
	if err != nil {
		return err
	}
	if a, asked := s.waiting(hash, m); asked {
		if !s.outdated(a, cmd, m) {
			return refuse("requested-already", a.ID)
		}
		s.endApproval(a, m, ApprovalWithdrawn, "replaced by "+c.ID+": the action would now give other access than when it was requested")
	}
	if _, ok := s.Approvals[c.ID]; ok {
		return refuse("request-exists", c.ID)
	}
	s.replaceRequests(cmd, c.ID, m)
	if err := s.roomForApproval(m); err != nil {
		return err
	}
	losses, err := s.foreseeLosses(cmd, m)
	if err != nil {
		return err
	}
	object, detail := cmd.describe()
	if len(losses) > 0 {
		_, lost := describeLosses(losses)
		detail = clipTo(strings.TrimSuffix("accepted loss: "+lost+"; "+detail, "; "), maxText)
	}
	a := Approval{ID: c.ID, Hash: hash, Kind: c.Command, Act: actName(cmd), Object: object, Detail: detail, Slot: slotOf(cmd), Node: m.Node, Asker: m.Actor,
		Created: m.Time, Expires: m.Time.Add(approvalLife), State: ApprovalWaiting, Gains: s.gainsDigest(cmd, m, m.Time), Loss: m.Loss}
	a.ClientKeys = ListOf(s.namedClientKeys(cmd, m)...)
	if m.Actor.Kind == ByAccount {
		a.Since = s.Accounts[m.Actor.Name].Created
	}
	omitted := s.replays(requestsOmitActs)
	if c.Command != kindBeginAct || !omitted {
		a.Data = data
	}
	a.From = ListOf(labels(s.originsOf(cmd))...)
	if act, begins := cmd.(*BeginAct); begins && act.From != (List[string]{}) { // the hash leaves them out, but the request is compared with them
		a.Data = c.Data
	}
	s.Approvals = with(s.Approvals, a.ID, a)
	return nil
}

// replaceRequests withdraws the asker's own requests for what cmd asks for anew. Else each try would leave one
// that others could still approve, while its author has only the newest password or code.
func (s *State) replaceRequests(cmd Command, by string, m Meta) {
	renews := cmd.rules().renews
	if renews == "" {
		return
	}
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind == cmd.Kind() && a.StateAt(m.Time) == ApprovalWaiting && s.sameAsker(a, m.Actor, m.Node) && a.declared().renews == renews {
			s.endApproval(a, m, ApprovalWithdrawn, "withdrawn by "+m.Actor.String()+", who asked anew with "+by)
		}
	}
}

// actName is what the trail calls a command or act.
func actName(cmd Command) string {
	if act, ok := cmd.(*BeginAct); ok {
		return act.Act
	}
	return cmd.Kind()
}

// roomForApproval forgets the oldest approval that has ended where there are too many, and refuses one
// more of somebody whose requests fill the list.
func (s *State) roomForApproval(m Meta) error {
	mine, oldest := 0, ""
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		switch {
		case a.StateAt(m.Time) != ApprovalWaiting:
			if oldest == "" || a.Created.Before(s.Approvals[oldest].Created) {
				oldest = id
			}
		case s.sameAsker(a, m.Actor.owner(), m.Node):
			mine++
		}
	}
	if mine >= maxAsked {
		return refuse("own-requests-full", mine)
	}
	if len(s.Approvals) < maxApprovals {
		return nil
	}
	if oldest == "" {
		return refuse("requests-full", len(s.Approvals))
	}
	s.Approvals = without(s.Approvals, oldest)
	return nil
}
