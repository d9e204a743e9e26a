package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A signing client is a program that uses the keys of a slot through Keyferry. This file adds and revokes clients, and counts their
// signatures. The other signing_*.go files open and close them, and have their rights, their enrollment, and their changes to a slot.

// SigningClient is a program that may use keys of one slot on any node, over HTTPS or with the PKCS#11 module.
type SigningClient struct {
	Name string   `json:"name"`
	Slot string   `json:"slot"`
	Keys []string `json:"keys,omitempty"` // labels, IDs or fingerprints; if empty, all keys of the slot that Uses allows
	Uses []string `json:"uses"`           // what the keys may be for: UseCA, UseOCSP or UseOther

	Token       string `json:"token,omitempty"`       // SHA-256 of its client secret; not in responses
	Certificate string `json:"certificate,omitempty"` // SHA-256 of its client certificate, if it has one instead of a token
	Issuer      []byte `json:"issuer,omitempty"`      // the issuer of that certificate in DER, for the TLS handshake; not in responses

	Until     time.Time `json:"until"`      // when it expires
	PerMinute int       `json:"per_minute"` // requests per minute that each node accepts
	Created   time.Time `json:"created,omitzero"`
	By        string    `json:"by,omitempty"`

	Signed map[string]Signed `json:"signed,omitempty"` // its signatures so far, by node

	Suspended bool `json:"suspended,omitempty"` // it is closed

	SuspendedBy Event `json:"suspended_by,omitempty"` // what has closed it: "closed" for a person or the end of a period; a restore if it is empty

	OpenUntil time.Time    `json:"open_until,omitzero"` // when its period ends, or it was closed on purpose; absent if it has no end
	Switched  ClientSwitch `json:"switched,omitzero"`   // who has last opened or closed it; absent after an event such as a restore

	NewKeys string `json:"new_keys,omitempty"` // the purpose of the keys that it creates; if empty, the strictest of Uses that the slot allows

	Record bool `json:"record,omitempty"` // each use of a key gets an audit entry, which the node stores before it answers

	Version uint64 `json:"version,omitempty"` // changes with its slot, keys and limits; 0 if an earlier release added it

	Rights []string `json:"rights,omitempty"` // what it may do: see ClientRights; if empty, it may only sign

	PKCS11  bool           `json:"pkcs11,omitempty"` // it uses the PKCS#11 module, and has neither Token nor Certificate
	Code    EnrollmentCode `json:"code,omitzero"`    // the last code of a PKCS#11 client
	Machine Machine        `json:"machine,omitzero"` // of a PKCS#11 client that has enrolled

	Contacts map[string]Contact `json:"contacts,omitempty"` // by node

	Replicas bool         `json:"replicas,omitempty"` // any number of copies of the program share its credential; this never changes
	Copies   []ClientCopy `json:"copies,omitempty"`   // the copies of a client for replicas; where the client is shown with its state, only those in contact

	OnNodes bool                 `json:"on_nodes,omitempty" since:"8"` // it runs on each node of its slot, and Code.Hash is that of its PIN; this never changes
	SlotID  int                  `json:"slot_id,omitempty" since:"8"`  // of a client on the nodes: the number of its token in the PKCS#11 module
	Owner   string               `json:"owner,omitempty" since:"8"`    // of a client on the nodes: the user who can read its PIN file, besides root
	Agents  map[string]NodeAgent `json:"agents,omitempty" since:"8"`   // of a client on the nodes, by node

	TokenLabel string `json:"token_label,omitempty" since:"8"` // of a client on the nodes: the label of its token in the module; this never changes
}

// expired returns the refusal for a client that has expired.
func (c SigningClient) expired() error {
	return refuse("signing-expired", c.Name, c.Until.UTC().Format(time.DateOnly))
}

// Signed counts the signatures that a node has created for a client.
type Signed struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
}

// Total returns the signatures of the client, summed over all nodes.
func (c SigningClient) Total() (all Signed) {
	for _, s := range c.Signed {
		all.Count += s.Count
		if s.Last.After(all.Last) {
			all.Last = s.Last
		}
	}
	return all
}

// ClientWith finds the HTTPS client with a credential, by the hash of its token or certificate.
func (s *State) ClientWith(hash string) (SigningClient, bool) {
	for _, c := range s.SigningClients {
		if hash != "" && (c.Token == hash || c.Certificate == hash) {
			return c, true
		}
	}
	return SigningClient{}, false
}

const signingAdd = "signing.add"

// AddSigningClient registers a program. Each credential is its own client, so the old credential works until the program has switched.
type AddSigningClient struct {
	Client SigningClient `json:"client"` // only the hash of its Code is used; apply sets the fields that record its use

	Closed bool `json:"closed,omitempty"` // it cannot use keys until it is opened
}

func (c *AddSigningClient) Kind() string { return signingAdd }

func (c *AddSigningClient) rules() rules {
	p := &c.Client
	return personal(ofClient(*p), effects{secret: p.credential() != SigningCerts, alsoNow: sealingActs(p.Name, p.Slot, p.Rights)})
}

func (c *AddSigningClient) describe() (string, string) {
	keys := "all keys"
	if n := len(c.Client.Keys); n > 0 {
		keys = plural(n, "key")
	}

	by := "a token"
	switch {
	case c.Client.OnNodes:
		keys = keys + " for " + strings.Join(c.Client.Uses, ", ")
		by = "the PKCS#11 module on each node of the slot" + describePINOwner(c.Client.Owner)
	case c.Client.Replicas:
		keys = keys + " for " + strings.Join(c.Client.Uses, ", ")
		by = "the PKCS#11 module on any number of machines that share its credential"
	case c.Client.PKCS11:
		keys = keys + " for " + strings.Join(c.Client.Uses, ", ")
		by = "the PKCS#11 module on the machine that enrolls"
	case c.Client.Certificate != "":
		by = "certificate " + c.Client.Certificate
	}

	if c.Closed {
		by += "; closed until it is opened"
	}

	return "signing-client/" + c.Client.Name,
		fmt.Sprintf("signs with %s of slot %s until %s, by %s", keys, c.Client.Slot, c.Client.Until.UTC().Format(time.RFC3339), by) +
			describeRights(c.Client.Rights) + describeNewKeys(c.Client.NewKeys) + describeRecord(c.Client.Record)
}

func (c *AddSigningClient) validate() error {
	p := &c.Client
	if p.OnNodes && (p.Replicas || !p.PKCS11) {
		return Errorf(Invalid, "a client on the nodes uses the PKCS#11 module, and cannot also be for replicas")
	}

	if p.PKCS11 {
		if p.Token != "" || p.Certificate != "" || len(p.Issuer) > 0 {
			return Errorf(Invalid, "a PKCS#11 client gets its certificate when it enrolls")
		}
		return check(p.checkTerms(), checkHash("hash of the code", p.Code.Hash))
	}

	if p.Replicas {
		return Errorf(Invalid, "only a PKCS#11 client can be for replicas: programs that use HTTPS can share a client secret")
	}
	if (p.Token == "") == (p.Certificate == "") || p.Code.Hash != "" {
		return Errorf(Invalid, "a client has either a client secret or a client certificate")
	}
	if p.Certificate != "" && (len(p.Issuer) == 0 || len(p.Issuer) > maxIssuer) {
		return Errorf(Invalid, "the issuer of the certificate has %d bytes; 1 to %d are allowed", len(p.Issuer), maxIssuer)
	}
	return check(p.checkTerms(), checkHash("hash of the credential", p.Token+p.Certificate))
}

// checkTerms checks all user input except the credential.
func (c SigningClient) checkTerms() error {
	if len(c.Keys) > maxClientKeys {
		return Errorf(Invalid, "%d keys are named; at most %d are allowed: leave the keys out to allow all", len(c.Keys), maxClientKeys)
	}

	for _, k := range c.Keys {
		if err := checkBlob("key", k, maxKeyLabel); err != nil || k == "" {
			return check(err, Errorf(Invalid, "the name of a key is empty"))
		}
	}

	if len(c.Uses) == 0 {
		return Errorf(Invalid, "choose what the keys may be for: %s", strings.Join(KeyKinds(), ", "))
	}

	for i, use := range c.Uses {
		if err := checkOneOf("use", use, KeyKinds()...); err != nil {
			return err
		}
		if slices.Contains(c.Uses[:i], use) {
			return Errorf(Invalid, "the purpose %q is named twice", use)
		}
	}

	if c.NewKeys != "" && !c.May(RightCreate) {
		return About("new_keys", Errorf(Invalid, "only a client with the right %q can have a purpose for new keys", RightCreate))
	}
	if c.NewKeys != "" && !slices.Contains(c.Uses, c.NewKeys) {
		return About("new_keys", Errorf(Invalid, "the purpose of new keys must be one that the client may use: %s", strings.Join(c.Uses, ", ")))
	}
	return check(About("name", checkName("name of the client", c.Name)), checkLabel(c.Slot), checkTime("the end", c.Until), checkPINOwner(c.Owner),
		About("rights", checkRights(c.Rights)), About("per_minute", checkRange("the number of requests per minute", c.PerMinute, 1, maxPerMinute)))
}

// allowed runs before policies are checked, so that nobody gets a token for a request that would fail.
func (c *AddSigningClient) allowed(s *State, m Meta) error {
	if s.replays(clientsCheckedLate) {
		return nil
	}
	return c.apply(s.scratchCopy(), m)
}

func (c *AddSigningClient) apply(s *State, m Meta) error {
	p := c.Client
	if err := s.refuseIfOffline(); err != nil && !p.OnNodes {
		return err
	}
	if err := check(s.mayLetSign(p, m.Actor), s.mayGrant(p, SigningClient{})); err != nil {
		return err
	}

	_, taken := s.SigningClients[p.Name]
	used := s.checkCredentialUnused(p.Token+p.Certificate+p.Code.Hash, "")
	switch {
	case taken:
		return refuse("signing-name", p.Name)
	case used != nil:
		return used
	case !m.Time.Before(p.Until):
		return refuse("signing-past", p.Until.UTC().Format(time.RFC3339))
	case p.Until.After(m.Time.AddDate(maxClientYears, 0, 0)):
		return refuse("signing-long", maxClientYears)
	case len(s.SigningClients) >= maxClients:
		return refuse("signing-full", len(s.SigningClients))
	}

	// The sender does not decide the fields that record the client's history and use.
	p.By = m.Actor.String()
	p.Created = m.Time
	p.Signed = nil
	p.Version = 0
	p.Code = EnrollmentCode{Hash: p.Code.Hash}
	p.Machine = Machine{}
	p.Contacts = nil
	p.Copies = nil
	p.SlotID = 0
	p.TokenLabel = ""
	p.Agents = nil
	p = p.opened(ClientSwitch{}, time.Time{})
	if c.Closed {
		p = p.closed(s.switchBy(m, ""))
	}

	switch {
	case p.OnNodes: // its PIN has no end, and so never works as an enrollment code
		var err error
		if p.SlotID, err = s.freeSlotID(); err != nil {
			return err
		}
		p.TokenLabel = s.freeTokenLabel(p)
	case p.PKCS11:
		p.Code.Until = m.Time.Add(CodeLife)
	}

	if !s.replays(clientsLackVersion) {
		p.Version = s.Index
	}
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// mayLetSign refuses a client for key purposes that its slot does not allow.
func (s *State) mayLetSign(p SigningClient, actor Actor) error {
	slot, err := s.slot(p.Slot)
	if err != nil {
		return err
	}
	for _, kind := range p.Uses {
		if err := slot.Refuses(actor, UsesOfKey(kind)...); err != nil {
			return err
		}
	}
	return nil
}

// ResumeSigningClient opens a client that a restore or a forced recovery has closed. It needs the same approvals as adding it. From
// protocol 7 on, nodes send OpenSigningClient instead.
type ResumeSigningClient struct {
	Name string `json:"name"`
	Slot string `json:"slot"` // of the client: a role for it is enough
}

func (c *ResumeSigningClient) Kind() string { return signingResume }
func (c *ResumeSigningClient) rules() rules { return personal(ofSlot(c.Slot), noEffects) }

// describe says "restore" also after a forced recovery, because released nodes hash this text.
func (c *ResumeSigningClient) describe() (string, string) {
	return "signing-client/" + c.Name, "signs with keys of slot " + c.Slot + " again, with the credential that it had before the restore"
}

func (c *ResumeSigningClient) validate() error {
	return check(checkName("name of the client", c.Name), checkLabel(c.Slot))
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *ResumeSigningClient) allowed(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return refuse("no-signing-client", c.Name)
	case !p.Suspended:
		return refuse("signing-active", c.Name)
	case p.Ended():
		return refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.expired()
	}
	return s.mayLetSign(p, m.Actor)
}

func (c *ResumeSigningClient) apply(s *State, _ Meta) error {
	s.SigningClients = with(s.SigningClients, c.Name, s.SigningClients[c.Name].opened(ClientSwitch{}, time.Time{}))
	return nil
}

// RevokeSigningClient removes a signing client.
type RevokeSigningClient struct {
	Name string `json:"name"`
	Slot string `json:"slot"` // of the client: a role for it is enough
}

func (c *RevokeSigningClient) Kind() string               { return "signing.revoke" }
func (c *RevokeSigningClient) rules() rules               { return scriptable(ofSlot(c.Slot), noEffects) }
func (c *RevokeSigningClient) describe() (string, string) { return "signing-client/" + c.Name, "" }
func (c *RevokeSigningClient) validate() error {
	return check(checkName("name of the client", c.Name), checkLabel(c.Slot))
}

func (c *RevokeSigningClient) apply(s *State, _ Meta) error {
	if p, ok := s.SigningClients[c.Name]; !ok || p.Slot != c.Slot {
		return refuse("no-signing-client", c.Name)
	}
	s.forgetSigning(func(p SigningClient) bool { return p.Name == c.Name })
	return nil
}

func (s *State) forgetSigning(which func(SigningClient) bool) {
	for _, name := range sorted(s.SigningClients) {
		if which(s.SigningClients[name]) {
			s.SigningClients = without(s.SigningClients, name)
		}
	}
	if len(s.SigningClients) == 0 {
		s.SigningClients = nil // as a snapshot has it
	}
}

// ReportSigned is a node's summary of its signatures for a client since its last report.
type ReportSigned struct {
	Client string      `json:"client"`
	Since  time.Time   `json:"since"` // the time of the first signature
	Keys   []SignedKey `json:"keys"`

	Decrypted bool `json:"decrypted,omitempty"` // it counts decryptions, not signatures

	Operation string `json:"operation,omitempty"` // or else what it counts, such as Encryptions
}

// The values of ReportSigned.Operation.
const (
	Encryptions = "encryption"
	MACs        = "MAC"
	Agreements  = "key agreement"
	Wrappings   = "wrapping"
	Unwrappings = "unwrapping"
)

// SignedKey counts the signatures of one key.
type SignedKey struct {
	Key   string `json:"key"`   // fingerprint; empty for several keys that are not listed
	Label string `json:"label"` // as it was then
	Count int    `json:"count"`
}

func (c *ReportSigned) Kind() string               { return "signing.report" }
func (c *ReportSigned) rules() rules               { return report(noScope) }
func (c *ReportSigned) describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportSigned) validate() error {
	if len(c.Keys) == 0 || len(c.Keys) > MaxSignedKeys {
		return Errorf(Invalid, "%d keys are reported; 1 to %d are allowed", len(c.Keys), MaxSignedKeys)
	}
	for _, k := range c.Keys {
		if err := optional(k.Key, checkToken("key fingerprint", k.Key)); err != nil {
			return err
		}
		if err := check(checkText("key label", k.Label, maxKeyLabel), checkRange("the number of signatures", k.Count, 1, 1<<40)); err != nil {
			return err
		}
	}
	return check(checkName("name of the client", c.Client), checkTime("the beginning", c.Since),
		checkOneOf("operation", c.Operation, "", Encryptions, MACs, Agreements, Wrappings, Unwrappings))
}

// apply also records signatures for a client that was revoked in the meantime.
func (c *ReportSigned) apply(s *State, m Meta) error {
	object, _ := c.describe()
	count := 0
	what := cmp.Or(c.Operation, "signature")
	if c.Decrypted {
		what = "decryption"
	}

	for _, k := range c.Keys {
		key := "other keys"
		if k.Key != "" {
			key = fmt.Sprintf("key %s (%s)", k.Label, k.Key)
		}
		count += k.Count
		s.record(m, Entry{Act: c.Kind(), Object: object, Result: Done, Scope: NewScope(nil, k.Key),
			Detail: clipTo(fmt.Sprintf("%s with %s since %s", plural(k.Count, what), key, c.Since.UTC().Format(time.RFC3339)), maxText-10)})
	}

	p, ok := s.SigningClients[c.Client]
	if !ok || c.Decrypted || c.Operation != "" {
		return nil
	}

	p.Signed = with(p.Signed, m.Node, Signed{Count: p.Signed[m.Node].Count + count, Last: m.Time})
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}
