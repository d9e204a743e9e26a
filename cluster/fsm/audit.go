package fsm

import "time"

// An Entry is one record of the audit log. Entries are written only when commands are applied.
type Entry struct {
	Seq    uint64    `json:"seq"` // the sequence number, from 1 without gaps; a log that begins later was shortened
	Time   time.Time `json:"time"`
	Node   string    `json:"node"` // the node on which the actor acted
	Actor  Actor     `json:"actor"`
	Act    string    `json:"act"`              // the kind of action, such as "slot.activate"
	Object string    `json:"object"`           // what it is about, such as "slot/payments" or "node/node2"
	Result string    `json:"result"`           // Started, Done, Refused or Failed
	Detail string    `json:"detail,omitempty"` // for people; with a Reason, what that means
	ActID  string    `json:"act_id,omitempty"` // the same in the entries for the start and the end of an action
	Alert  string    `json:"alert,omitempty"`  // the kind of security alert, such as AlertDenied or AlertLockout; empty if it is none
	Reason string    `json:"reason,omitempty"` // a code for why it was refused; see Sentence
	Values string    `json:"values,omitempty"` // the values that the message for Reason mentions
	Scope
	Hash string `json:"hash"` // the hash of this entry and the one before; see AUDIT.md
}

// Alerts: what breaks a rule, or shows that somebody tried.
const (
	AlertDenied       = "denied"          // somebody did what they may not
	AlertLockout      = "lockout"         // too many wrong attempts to log in
	AlertCodeDiffers  = "code-differs"    // another program changed a code
	AlertTrail        = "trail-differs"   // a node's trail is not the one that it signed
	AlertGap          = "gap"             // entries are gone that should have been sent on
	AlertSelfApproval = "self-approval"   // somebody tried to approve what they had asked for
	AlertMisuse       = "approval-misuse" // an approval was used for something else, or twice
	AlertForged       = "forged"          // a node is named for what it did not send
	AlertLoss         = "keys-lost"       // a token has lost most of its keys at once
	AlertEscrow       = "escrow-failed"   // a copy in escrow does not open, or is not what it is listed as
)

var noteAlerts = map[string]string{
	NoteLocked: AlertLockout, NoteCodeDiffers: AlertCodeDiffers, NoteAuditDiffers: AlertTrail, NoteSyslogGap: AlertGap, NoteForged: AlertForged,
}

// Results of an act.
const (
	Started = "started"
	Done    = "done"
	Refused = "refused" // not permitted, or not possible; nothing was changed
	Failed  = "failed"  // tried, and did not work
)

// record appends to the audit trail. The States of one line share the array: see State.next. Before there
// is a cluster there is no trail: its first entry is bound to the cluster's id.
func (s *State) record(m Meta, e Entry) {
	if s.Cluster.ID == "" {
		return
	}
	if len(s.Audit) == 0 {
		s.AuditBase = ChainStart(s.Cluster.ID)
	}
	e.Seq, e.Time, e.Node, e.Actor = LastAuditSeq(s)+1, m.Time, m.Node, m.Actor
	e.Scope = s.recordedScope(e, m)
	e.word()
	prev := s.AuditBase
	if n := len(s.Audit); n > 0 {
		prev = s.Audit[n-1].Hash
	}
	e.Hash = e.Chained(prev)
	if len(s.Audit) >= maxAudit {
		const gone = maxAudit / 10
		s.AuditBase = s.Audit[gone-1].Hash
		kept := make([]Entry, 0, maxAudit+1)
		s.Audit = append(kept, s.Audit[gone:]...)
	}
	s.Audit = append(s.Audit, e)
}

// lastTime returns the time of the last audit entry, or zero if there is none.
func (s *State) lastTime() time.Time {
	if n := len(s.Audit); n > 0 {
		return s.Audit[n-1].Time
	}
	return time.Time{}
}

// word fills in the Detail that is not replicated.
func (e *Entry) word() {
	if e.Reason != "" {
		e.Detail = Sentence(e.Reason, e.Values)
	}
}

// Act is an act on an HSM that is under way. It replicates nothing by itself, so the audit trail needs
// to know of it before it begins.
type Act struct {
	ID      string    `json:"id"`
	Node    string    `json:"node"`
	Actor   Actor     `json:"actor"`
	Act     string    `json:"act"`
	Object  string    `json:"object"`
	Started time.Time `json:"started"`

	Passed List[string] `json:"passed,omitzero"` // acts whose policies others have approved it under

	Recovers string `json:"recovers,omitempty"` // fingerprint of the key that it takes from escrow

	From     List[string] `json:"from,omitzero"`      // IDs of the slots whose token or keys it brings
	Reclaims bool         `json:"reclaims,omitempty"` // see BeginAct
	Token    string       `json:"token,omitempty"`    // likewise

	Master  string `json:"master,omitempty"`  // fingerprint of the master escrow key for which it may still list a copy
	Escrows string `json:"escrows,omitempty"` // fingerprint of that key; empty: the one that it creates

	Claims List[string] `json:"claims,omitzero"` // see BeginAct

	Changes KeyChange `json:"changes,omitzero"`
	Domain  bool      `json:"domain,omitempty"` // see BeginAct

	Scope Scope `json:"scope,omitzero"` // of its first audit entry, for the last

	Exports string `json:"exports,omitempty"` // the name of its record in State.Exported
}

// BeginAct authorizes and records an act before it runs. The act may run only after Apply returned
// without error.
type BeginAct struct {
	ID         string     `json:"id"`     // NewID
	Act        string     `json:"act"`    // "slot.activate", "key.generate"
	Object     string     `json:"object"` // "slot/payments"
	Detail     string     `json:"detail,omitempty"`
	Permission Permission `json:"permission"`     // what the actor needs
	Slot       string     `json:"slot,omitempty"` // label of the slot that the act is about, if it is about one
	// Digest is the SHA-256 of the whole detail, in hexadecimal, where Detail has only its beginning: an
	// approval is of all of it.
	Digest string `json:"digest,omitempty"`

	Whole string `json:"whole,omitempty"` // the whole detail, where Detail has only its beginning, for those who approve the act

	Unabridged bool `json:"unabridged,omitempty"` // the audit trail gets Whole, up to maxUnabridged bytes

	Mode  string       `json:"mode,omitempty"` // that a token is to have: who will have its code
	Keys  List[ActKey] `json:"keys,omitzero"`  // that it is about, where others have to approve it
	Nodes List[string] `json:"nodes,omitzero"` // that get them

	Kinds  List[string] `json:"kinds,omitzero"`   // of the keys that it is about: what they are for after it
	Brings bool         `json:"brings,omitempty"` // they are from another cluster
	Signer string       `json:"signer,omitempty"` // label of the slot with whose CA key it signs, where that is not the key itself
	Escrow string       `json:"escrow,omitempty"` // fingerprint of the master escrow key for which it wraps a key

	// What the act is to achieve, so that authorization can compare who has access then: see access_intended.go.
	Kept     bool         `json:"kept,omitempty"`     // with Mode Manual: the node keeps the code
	Module   string       `json:"module,omitempty"`   // of a token that is new to a slot
	Token    string       `json:"token,omitempty"`    // its serial number, if it exists already
	Reclaims bool         `json:"reclaims,omitempty"` // only the node knows its code, from an earlier slot
	From     List[string] `json:"from,omitzero"`      // State.Origins of the keys on it
	Renamed  KeyNames     `json:"renamed,omitzero"`   // the names that the key in Keys gets

	// Claims stand for the keys and names that it changes. Acts with a common claim do not overlap, so that two nodes cannot give one
	// name to two keys.
	Claims List[string] `json:"claims,omitzero"`
	// Reserves are further claims. No approval covers them, so they may differ when the act is repeated, as a random ID does.
	Reserves List[string] `json:"reserves,omitzero"`

	Last    bool   `json:"last,omitempty"`    // the actor knows that no token will list the key in Keys afterwards
	Package string `json:"package,omitempty"` // ID of the package from a backup that it imports
	Domain  bool   `json:"domain,omitempty"`  // its node handles the domain key of the slot

	Scope Scope `json:"scope,omitzero"` // what its audit entries name besides; it decides nothing, and no approval covers it

	Offline List[string] `json:"offline,omitzero"` // nodes on whose copies a removal does not rely; no approval covers them

	Revokes ActRevocation `json:"revokes,omitzero"` // only with ActSignCRL

	Recipient string `json:"recipient,omitempty"` // only with ActExport: the fingerprint of the public key for which it wraps
}

// maxUnabridged keeps an entry, whose detail is twice in a syslog message, within the 8 KiB that servers accept by default.
const maxUnabridged = 3500

// An ActKey names a key to those who approve an act on it.
type ActKey struct {
	Fingerprint string `json:"fp"`
	Label       string `json:"label"`
	ID          string `json:"id,omitempty"` // in hexadecimal; only of a key from a backup
}

func (c *BeginAct) Kind() string               { return "act.begin" }
func (c *BeginAct) describe() (string, string) { return c.Object, c.Detail }

func (c *BeginAct) validate() error {
	if g := grants[c.Permission]; len(g.roles) == 0 && c.Permission != MayKeepAccount || c.Permission == MayCreateCluster || c.Permission == MayEndAct {
		return Errorf(Invalid, "permission %q is not one for an act", clip(string(c.Permission)))
	}
	for _, k := range c.Keys.Items() {
		if err := check(checkToken("key fingerprint", k.Fingerprint), checkText("label of a key", k.Label, maxKeyLabel),
			checkBlob("ID of a key", k.ID, maxApprovalData)); err != nil {
			return err
		}
	}
	if len(c.Nodes.Items()) > 0 {
		if err := checkNames("the act", c.Nodes.Items(), maxNodes); err != nil {
			return err
		}
	}
	return check(optional(c.Slot, checkLabel(c.Slot)), checkEach(c.revocation(), Command.validate),
		optional(c.Digest, checkHash("digest of the detail", c.Digest)),
		checkRange("number of offline nodes", len(c.Offline.Items()), 0, maxNodes), checkEach(c.Offline.Items(), CheckNodeName),
		optional(c.Recipient, checkHash("fingerprint of the recipient", c.Recipient)),
		optional(c.Signer, checkLabel(c.Signer)),
		optional(c.Escrow, checkToken("fingerprint of the master escrow key", c.Escrow)),
		checkEach(c.Kinds.Items(), func(kind string) error { return checkOneOf("kind of keys", kind, HeldKinds()...) }),
		checkToken("act id", c.ID), checkToken("act", c.Act), checkRange("number of keys", len(c.Keys.Items()), 0, MaxActKeys), checkText("whole detail", c.Whole, maxApprovalData), checkOneOf("mode", c.Mode, "", Generated, Manual, Shared),
		checkText("package id", c.Package, maxText), checkText("module name", c.Module, 64), checkText("token serial", c.Token, maxSerial), checkOrigins(c.From), checkClaims(c.claims()),
		c.Scope.validate(), checkBlob("new label", c.Renamed.Label, maxKeyLabel), checkBlob("new ID", c.Renamed.ID, maxKeyID), checkLine("object", c.Object, maxText), checkText("detail", c.Detail, maxText))
}

// allowed asks for the same right in the slot whose key signs. It refuses to recover a key where that cannot be approved, and to remove one
// that keys in escrow need.
func (c *BeginAct) allowed(s *State, m Meta) error {
	if c.Signer != "" {
		if err := Authorize(s, m.Actor, m.Node, c.Permission, c.Signer); err != nil {
			return err
		}
	}
	if err := check(s.checkDomainAct(c, m), s.checkActDisclosure(c)); err != nil {
		return err
	}
	if c.Revokes != (ActRevocation{}) {
		_, err := c.Revoked(s, m)
		return err
	}
	switch c.Act {
	case slotCreate:
		return check(s.mayCreate(c, m), s.checkOriginAccess(c, m), s.mayPlace(c, m))
	case backupRestore:
		return s.checkOriginAccess(c, m)
	case escrowRecover:
		return check(s.checkOriginAccess(c, m), s.mayRecover(c, m))
	case ActExport:
		return s.mayExport(c, m)
	case keyRemoveHere:
		for _, k := range c.Keys.Items() {
			if err := s.checkMasterUnused(k.Fingerprint); err != nil {
				return err
			}
			if err := s.checkListed(c.Slot, k.Fingerprint); err != nil && c.Last {
				return err
			}
		}
	}
	return nil
}

func (c *BeginAct) apply(s *State, m Meta) error {
	if err := check(s.checkReserve(c, m), c.claim(s, m)); err != nil {
		return err
	}
	act := c.running(s, m)
	if !s.replays(actsOmitPolicies) {
		if m.Actor.Kind != ByNode { // a node passes policies without anybody's approval
			var passed []string
			for _, p := range s.policiesOn(c, m) {
				passed = append(passed, p.Act)
			}
			act.Passed = ListOf(passed...)
		}
	}
	if c.Act == ActExport {
		act.Exports = s.beginExport(c, m)
	}
	if err := c.begin(s, m, act, ""); err != nil {
		return err
	}
	if err := c.revoke(s, m); err != nil {
		return err
	}
	s.expectRemoval(c, m)
	s.beginRemoval(c, m)
	s.beginCreation(c, m.Node)
	if slot, there := s.Slots[c.Slot]; there && c.Act != slotCreate && act.From != (List[string]{}) {
		s.Slots = with(s.Slots, c.Slot, s.withInheritedGuards(slot, s.withIDs(act.From.Items())))
	}
	return nil
}

// running is the record of an act that was authorized.
func (c *BeginAct) running(s *State, m Meta) Act {
	act := Act{ID: c.ID, Node: m.Node, Actor: m.Actor, Act: c.Act, Object: c.Object, Started: m.Time, From: ListOf(c.origins(s)...), Reclaims: c.Reclaims, Token: c.Token,
		Claims: ListOf(c.claims()...), Domain: c.Domain}
	if c.Act == escrowRecover {
		act.Recovers = c.Keys.Items()[0].Fingerprint
	}
	if !s.replays(actsOmitKeyChanges) {
		act.Changes = c.keyChange()
	}
	act.Master, act.Escrows = c.mayList(s)
	return act
}

func (c *BeginAct) begin(s *State, m Meta, act Act, alert string) error {
	if _, ok := s.Acts[c.ID]; ok {
		return refuse("action-exists", c.ID)
	}
	if len(s.Acts) >= maxActs {
		return refuse("actions-full", len(s.Acts))
	}
	detail := c.Detail
	if c.Unabridged && c.Whole != "" {
		detail = clipTo(c.Whole, maxUnabridged)
	}
	e := Entry{Act: c.Act, Object: c.Object, Result: Started, Detail: detail, ActID: c.ID, Alert: alert, Scope: s.scopeOf(c)}
	act.Scope = s.recordedScope(e, m)
	s.Acts = with(s.Acts, c.ID, act)
	s.record(m, e)
	return nil
}

// EndAct records how an act ended. It comes from the node that runs the act, in the name of who began it
// or of the node itself (which, after a crash, ends what it finds begun).
type EndAct struct {
	ID     string `json:"id"`
	Result string `json:"result"` // Done, Refused or Failed
	Detail string `json:"detail,omitempty"`
	Key    string `json:"key,omitempty"` // fingerprint of the key that the act has created
}

func (c *EndAct) Kind() string               { return "act.end" }
func (c *EndAct) rules() rules               { return scriptable(ofKey(c.Key), noEffects) }
func (c *EndAct) describe() (string, string) { return "act/" + c.ID, c.Detail }

func (c *EndAct) validate() error {
	return check(checkToken("act id", c.ID), checkOneOf("result", c.Result, Done, Refused, Failed),
		checkText("detail", c.Detail, maxText), NewScope(nil, c.Key).validate())
}

func (c *EndAct) apply(s *State, m Meta) error {
	act, ok := s.Acts[c.ID]
	if !ok {
		return refuse("no-action", c.ID)
	}
	if m.Node != act.Node || m.Actor != act.Actor && m.Actor.Kind != ByNode {
		return refuse("action-of-others", c.ID, act.Actor, act.Node)
	}
	s.Acts = without(s.Acts, c.ID)
	s.dropParts()
	s.settleApproval(c, m)
	s.finishExport(act, c.Result)
	s.record(m, Entry{Act: act.Act, Object: act.Object, Result: c.Result, Detail: c.Detail, ActID: c.ID, Scope: act.Scope.with(nil, c.Key)})
	return nil
}

// RecordAct is a node's word on an act that has begun on it, or ended: what was done without a quorum, and
// how any act ended. It was authorized when it began, so the rights that its actor has now, and policies
// made meanwhile, cannot make it undone: it is recorded as it was, and where the actor may not do it any
// more, marked for people to look at. The node vouches for who it was, as with RecordNote.
type RecordAct struct {
	Actor Actor     `json:"actor"` // whom the entry names
	Begin *BeginAct `json:"begin,omitempty"`
	End   *EndAct   `json:"end,omitempty"` // one of the two
}

func (c *RecordAct) Kind() string { return "act.record" }
func (c *RecordAct) rules() rules { return report(noScope) }

func (c *RecordAct) describe() (string, string) {
	if c.Begin != nil {
		return c.Begin.describe()
	}
	if c.End == nil {
		return "act", "" // not valid
	}
	return c.End.describe()
}

func (c *RecordAct) validate() error {
	if (c.Begin == nil) == (c.End == nil) {
		return Errorf(Invalid, "a record of an act has its beginning or its end: one of them")
	}
	if c.Begin != nil {
		return check(c.Actor.validate(), c.Begin.validate())
	}
	return check(c.Actor.validate(), c.End.validate())
}

func (c *RecordAct) apply(s *State, m Meta) error {
	if c.Actor.Kind == ByNode && c.Actor.Name != m.Node {
		return refuse("speaks-for-another", m.Node, c.Actor.Name)
	}
	m.Actor = c.Actor
	if c.End != nil {
		return c.End.apply(s, m)
	}
	alert := ""
	if Authorize(s, c.Actor, m.Node, c.Begin.Permission, c.Begin.Slot) != nil || s.CheckUses(c.Begin, c.Actor) != nil {
		alert = AlertDenied
	}
	b := c.Begin
	return b.begin(s, m, Act{ID: b.ID, Node: m.Node, Actor: m.Actor, Act: b.Act, Object: b.Object, Started: m.Time}, alert)
}
