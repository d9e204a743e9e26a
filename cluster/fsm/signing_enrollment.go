package fsm

import (
	"fmt"
	"slices"
	"time"
)

// A PKCS#11 client gets its credential from the machine that enrolls with its one-time code. Nodes check the code and the
// certificates, and report their hashes.

const (
	// CodeLife is the lifetime of an enrollment code, from its approval.
	CodeLife = 24 * time.Hour

	// maxCertificateLife is the limit of the client protocol, plus a day for clock skew.
	maxCertificateLife = 91 * 24 * time.Hour

	// maxRenewals bounds the renewals of a client in one day, each of which is an audit entry.
	maxRenewals = 6

	// MaxMachineName is the length of the longest host name.
	MaxMachineName = 253
)

// An EnrollmentCode lets one machine become a PKCS#11 client.
type EnrollmentCode struct {
	Hash  string    `json:"hash,omitempty"` // SHA-256 of its secret; not in responses
	Until time.Time `json:"until,omitzero"` // when it expires; absent if an event such as a restore has ended it
	Used  bool      `json:"used,omitempty"`
	By    string    `json:"by,omitempty"` // who has created it; absent for the client's first one
}

// Works reports whether a machine can enroll with the code.
func (c EnrollmentCode) Works(now time.Time) bool { return !c.Used && now.Before(c.Until) }

// A Machine is the host on which a PKCS#11 client runs. For replicas, it is the one that has created their credential.
type Machine struct {
	Name     string    `json:"name"`    // its host name, as it reported it
	Address  string    `json:"address"` // from which it enrolled
	Enrolled time.Time `json:"enrolled"`
	PIN      string    `json:"pin,omitempty"` // SHA-256 of the proof of its PIN; not in responses

	Certificate MachineCertificate `json:"certificate"`
	Previous    MachineCertificate `json:"previous,omitzero"`  // works until the next renewal
	Renewals    []time.Time        `json:"renewals,omitempty"` // the last one, and those of the day before it

	NodeKeys []string `json:"node_keys,omitempty"` // "key@address" of the nodes that a credential for replicas names
}

// A MachineCertificate is a TLS certificate of a PKCS#11 client.
type MachineCertificate struct {
	Hash  string    `json:"hash"`  // SHA-256
	Until time.Time `json:"until"` // when it expires
}

// Enrolled reports whether a machine has the credential of a PKCS#11 client.
func (c SigningClient) Enrolled() bool { return c.Machine.Certificate.Hash != "" }

// With returns the current or the previous certificate, by its hash.
func (m Machine) With(hash string) (MachineCertificate, bool) {
	if hash == m.Previous.Hash {
		return m.Previous, hash != ""
	}
	return m.Certificate, hash != "" && hash == m.Certificate.Hash
}

// NextRenewal returns the earliest time of another renewal.
func (m Machine) NextRenewal() time.Time {
	if len(m.Renewals) < maxRenewals {
		return time.Time{}
	}
	return m.Renewals[0].Add(24 * time.Hour)
}

func (c MachineCertificate) validate() error {
	return check(checkHash("hash of the certificate", c.Hash), checkTime("the end of the certificate", c.Until))
}

func (c MachineCertificate) String() string {
	return fmt.Sprintf("certificate %s, valid until %s", c.Hash, c.Until.UTC().Format(time.RFC3339))
}

// mayRegister refuses a certificate for a client that cannot work, or one that lasts too long or belongs to another client.
func (s *State) mayRegister(p SigningClient, c MachineCertificate, now time.Time) error {
	switch {
	case p.InDoubt():
		return refuse("signing-suspended", p.Name)
	case !now.Before(p.Until):
		return p.expired()
	case !now.Before(c.Until) || c.Until.After(now.Add(maxCertificateLife)):
		return refuse("client-certificate", c.Until.UTC().Format(time.RFC3339))
	}
	return s.checkCredentialUnused(c.Hash, p.Name)
}

// checkCredentialUnused refuses a credential or a code that another client has.
func (s *State) checkCredentialUnused(hash, client string) error {
	for _, name := range sorted(s.SigningClients) {
		c := s.SigningClients[name]
		_, has := c.Machine.With(hash)
		if name != client && (has || hash == c.Token || hash == c.Certificate || hash == c.Code.Hash || c.hasAgentWith(hash)) {
			return refuse("signing-credential", name)
		}
	}
	return nil
}

// EnrollClient redeems the code of a PKCS#11 client. The machine replaces the client's previous one.
type EnrollClient struct {
	Name        string             `json:"name"`
	Code        string             `json:"code"` // its hash
	Machine     string             `json:"machine"`
	Address     string             `json:"address"`
	PIN         string             `json:"pin"` // the hash of its proof
	Certificate MachineCertificate `json:"certificate"`
}

func (c *EnrollClient) Kind() string { return "signing.enroll" }
func (c *EnrollClient) rules() rules { return report(noScope) }

func (c *EnrollClient) describe() (string, string) {
	return "signing-client/" + c.Name, fmt.Sprintf("machine %s from %s, with %s", c.Machine, c.Address, c.Certificate)
}

func (c *EnrollClient) validate() error {
	return check(checkName("name of the client", c.Name), checkHash("hash of the code", c.Code), checkHash("hash of the PIN", c.PIN),
		checkLine("name of the machine", c.Machine, MaxMachineName), checkLine("address of the machine", c.Address, 64), c.Certificate.validate())
}

func (c *EnrollClient) apply(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	if !ok || p.Code.Hash != c.Code || !p.Code.Works(m.Time) {
		return refuse("client-code", c.Name)
	}
	if err := s.mayRegister(p, c.Certificate, m.Time); err != nil {
		return err
	}

	p.Code.Used = true
	p.Contacts = nil
	p.Copies = nil
	p.Machine = Machine{Name: c.Machine, Address: c.Address, Enrolled: m.Time, PIN: c.PIN, Certificate: c.Certificate}
	if p.Replicas {
		p.Machine.NodeKeys = s.nodeKeys()
	}
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// RenewClient registers the next certificate of a PKCS#11 client. Its PIN and its rights stay.
type RenewClient struct {
	Name        string             `json:"name"`
	From        string             `json:"from"` // the hash of the certificate with which the machine asks; it stays valid
	Certificate MachineCertificate `json:"certificate"`

	Code string `json:"code,omitempty"` // the hash of the enrollment code that a client for replicas needs for this
}

func (c *RenewClient) Kind() string { return "signing.renew" }
func (c *RenewClient) rules() rules { return report(noScope) }

func (c *RenewClient) describe() (string, string) {
	return "signing-client/" + c.Name, c.Certificate.String()
}

func (c *RenewClient) validate() error {
	return check(checkName("name of the client", c.Name), checkHash("hash of the earlier certificate", c.From), c.Certificate.validate())
}

func (c *RenewClient) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Name]
	from, has := p.Machine.With(c.From)
	switch {
	case !has || !m.Time.Before(from.Until):
		return refuse("client-replaced", c.Name)
	// A client for replicas needs a working enrollment code to renew, and any other client must not send one.
	case (p.Replicas || c.Code != "") && (!p.Replicas || p.Code.Hash != c.Code || !p.Code.Works(m.Time)):
		return refuse("client-code", c.Name)
	case m.Time.Before(p.Machine.NextRenewal()):
		return refuse("client-renewals", c.Name, maxRenewals)
	}

	if err := s.mayRegister(p, c.Certificate, m.Time); err != nil {
		return err
	}

	recent := slices.DeleteFunc(slices.Clone(p.Machine.Renewals), func(t time.Time) bool { return m.Time.Sub(t) >= 24*time.Hour })
	p.Machine.Previous = from
	p.Machine.Certificate = c.Certificate
	p.Machine.Renewals = append(recent, m.Time)
	if p.Replicas {
		p.Code.Used = true
		p.Machine.NodeKeys = s.nodeKeys()
	}
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// IssueClientCode gives a PKCS#11 client a new enrollment code. It needs the same approvals as adding the client. The client's
// current machine works until the code is used; that of a client in doubt never works again. That ends the doubt, and opens
// the client if only the event has closed it. A client on the nodes gets a new PIN instead, which ends the old one at once.
type IssueClientCode struct {
	Name     string `json:"name"`
	Slot     string `json:"slot"`     // of the client: a role for it is enough
	Code     string `json:"code"`     // its hash
	Replaces uint64 `json:"replaces"` // the version that its author saw

	PIN bool `json:"pin,omitempty" since:"8"` // the code is the PIN of a client on the nodes
}

const signingCode = "signing.code"

func (c *IssueClientCode) Kind() string { return signingCode }
func (c *IssueClientCode) rules() rules { return personal(ofSlot(c.Slot), effects{secret: true}) }

func (c *IssueClientCode) describe() (string, string) {
	if c.PIN {
		return "signing-client/" + c.Name, "programs on the nodes get a new PIN for keys of slot " + c.Slot
	}
	return "signing-client/" + c.Name, "another machine can enroll, and use keys of slot " + c.Slot
}

func (c *IssueClientCode) validate() error {
	return check(checkName("name of the client", c.Name), checkLabel(c.Slot), checkHash("hash of the code", c.Code))
}

func (c *IssueClientCode) versions(s *State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *IssueClientCode) allowed(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot || p.OnNodes != c.PIN:
		return refuse("no-signing-client", c.Name)
	case !p.PKCS11:
		return refuse("client-no-code", c.Name)
	case !m.Time.Before(p.Until):
		return p.expired()
	}
	return check(s.checkCredentialUnused(c.Code, ""), s.mayLetSign(p, m.Actor)) // reusing its own code would not count as added access
}

func (c *IssueClientCode) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Name]
	if p.InDoubt() {
		p.Machine = Machine{}
		p.Contacts = nil
		p.SuspendedBy = OnPurpose
		switch {
		case p.OpenUntil.IsZero():
			p = p.opened(ClientSwitch{}, time.Time{})
		case p.Switched.Time.IsZero(): // the event has erased who closed it, and OpenUntil may be the end of a period that is still to come
			p = p.closed(s.switchBy(m, "it stays closed with its new enrollment code"))
		}
	}

	p.Code = EnrollmentCode{Hash: c.Code, Until: m.Time.Add(CodeLife)}
	if p.OnNodes {
		p.Code.Until = time.Time{}
		p.Agents = nil
	}

	p.Version = s.Index
	if !s.replays(credentialsOutliveEvents) {
		p.Code.By = m.Actor.String()
	}
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}
