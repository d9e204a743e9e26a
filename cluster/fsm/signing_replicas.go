package fsm

import (
	"cmp"
	"slices"
	"time"
)

// Any number of copies of a program share the credential of a client for replicas. The copies never renew the credential: a person
// replaces it, with an enrollment code. Each copy tells a node that it runs, so that people can see the copies. No access depends on
// these reports.

const (
	// MaxCopies is the number of copies that are listed for a client. More can run.
	MaxCopies = 100

	// CopyLife is how long a copy counts as in contact after it was last reported.
	CopyLife = 20 * time.Minute
)

// A ClientCopy is one agent that runs with the credential of a client for replicas.
type ClientCopy struct {
	ID          string    `json:"id"`                // random, for each start of an agent
	Name        string    `json:"name"`              // its host name, as it reported it
	Address     string    `json:"address"`           // from which it connects
	Certificate string    `json:"certificate"`       // SHA-256 of the certificate that it uses
	Seen        time.Time `json:"seen"`              // its last contact that a node has reported
	Stopped     bool      `json:"stopped,omitempty"` // it has reported its end
}

// CopiesInContact returns the copies that run, as far as nodes have reported, by name.
func (c SigningClient) CopiesInContact(now time.Time) []ClientCopy {
	list := slices.DeleteFunc(slices.Clone(c.Copies), func(k ClientCopy) bool { return k.Stopped || now.Sub(k.Seen) >= CopyLife })
	slices.SortFunc(list, func(a, b ClientCopy) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return list
}

// UsesPrevious reports whether some copy still uses the previous credential. If no copy runs, as between the jobs of a CI system, the
// copy that was seen last decides.
func (c SigningClient) UsesPrevious(now time.Time) bool {
	copies := c.CopiesInContact(now)
	if len(copies) == 0 {
		copies = c.Copies[:min(len(c.Copies), 1)]
	}
	return slices.ContainsFunc(copies, func(k ClientCopy) bool { return k.Certificate == c.Machine.Previous.Hash })
}

// Which says whether a certificate is that of the current or the previous credential, or of an ended one.
func (m Machine) Which(hash string) string {
	switch hash {
	case m.Certificate.Hash:
		return "current"
	case m.Previous.Hash:
		return "previous"
	}
	return "ended"
}

// keyAndAddress returns what a credential for replicas knows of a node.
func (n Node) keyAndAddress() string { return n.Key + "@" + cmp.Or(n.ClientAddress, n.WebURL) }

// nodeKeys returns the identity keys and addresses of all nodes. A credential for replicas names them when it is written.
func (s *State) nodeKeys() (keys []string) {
	for _, name := range sorted(s.Nodes) {
		keys = append(keys, s.Nodes[name].keyAndAddress())
	}
	return keys
}

// KnownNodes counts the nodes through which a starting copy of a client for replicas can find the cluster.
func (s *State) KnownNodes(c SigningClient) (known int) {
	for _, n := range s.Nodes {
		if slices.Contains(c.Machine.NodeKeys, n.keyAndAddress()) {
			known++
		}
	}
	return known
}

// ReportCopies is a node's report of the copies of a client that have started, changed, stopped or still run.
type ReportCopies struct {
	Client string       `json:"client"`
	Copies []ClientCopy `json:"copies"`
}

func (c *ReportCopies) Kind() string               { return "signing.copies" }
func (c *ReportCopies) rules() rules               { return report(noScope) }
func (c *ReportCopies) describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportCopies) validate() error {
	for _, k := range c.Copies {
		if err := k.Check(); err != nil {
			return err
		}
	}
	return check(checkName("name of the client", c.Client), checkRange("the number of copies", len(c.Copies), 1, MaxCopies))
}

// Check refuses a copy that cannot be reported.
func (k ClientCopy) Check() error {
	return check(checkToken("ID of the copy", k.ID), checkLine("name of the copy", k.Name, MaxMachineName),
		checkLine("address of the copy", k.Address, 64), checkHash("hash of the certificate", k.Certificate), checkTime("the last contact", k.Seen))
}

// apply keeps a copy that has stopped, because another node's report of it may come later.
func (c *ReportCopies) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Client]
	if !p.Replicas || p.InDoubt() {
		return nil
	}

	copies := slices.Clone(p.Copies)
	for _, k := range c.Copies {
		if k.Seen.After(m.Time) { // a clock that was ahead must not keep it in contact
			k.Seen = m.Time
		}
		_, valid := p.Machine.With(k.Certificate)
		switch i := slices.IndexFunc(copies, func(known ClientCopy) bool { return known.ID == k.ID }); {
		case !valid: // the copy uses a credential that has ended
		case i < 0:
			copies = append(copies, k)
		case k.Stopped || (!copies[i].Stopped && !k.Seen.Before(copies[i].Seen)): // a stop is final; otherwise the later report wins
			copies[i] = k
		}
	}

	p.Copies = trimCopies(copies, m.Time)
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// trimCopies orders copies, the latest first, and drops those that are old or too many. The latest stays for UsesPrevious, and
// short jobs never displace a copy that runs.
func trimCopies(copies []ClientCopy, now time.Time) []ClientCopy {
	slices.SortStableFunc(copies, func(a, b ClientCopy) int { return b.Seen.Compare(a.Seen) })
	for i := len(copies) - 1; i >= 0; i-- {
		if (i > 0 && now.Sub(copies[i].Seen) >= CopyLife) || (copies[i].Stopped && len(copies) > MaxCopies) {
			copies = slices.Delete(copies, i, i+1)
		}
	}
	return copies[:min(len(copies), MaxCopies)]
}
