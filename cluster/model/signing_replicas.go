package model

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
func (c Client) CopiesInContact(now time.Time) []ClientCopy {
	list := slices.DeleteFunc(slices.Clone(c.Copies), func(k ClientCopy) bool { return k.Stopped || now.Sub(k.Seen) >= CopyLife })
	slices.SortFunc(list, func(a, b ClientCopy) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return list
}

// UsesPrevious reports whether some copy still uses the previous credential. If no copy runs, as between the jobs of a CI system, the
// copy that was seen last decides.
func (c Client) UsesPrevious(now time.Time) bool {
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

// KeyAndAddress returns what a credential for replicas knows of a node.
func (n Node) KeyAndAddress() string { return n.Key + "@" + cmp.Or(n.ClientAddress, n.WebURL) }

// Check refuses a copy that cannot be reported.
func (k ClientCopy) Check() error {
	return Check(
		CheckToken("ID of the copy", k.ID),
		CheckLine("name of the copy", k.Name, MaxMachineName),
		CheckLine("address of the copy", k.Address, 64),
		CheckHash("hash of the certificate", k.Certificate),
		CheckTime("the last contact", k.Seen),
	)
}
