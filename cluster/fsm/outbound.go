package fsm

import (
	"slices"
	"strings"
	"time"
)

// People can add destinations for backups and recipients of notifications for the whole cluster. The State has their settings.
// Each node keeps their secrets, and decides whether it may reach their addresses.

const (
	destinationSet = "destination.set" // the policy also covers removing one
	recipientSet   = "recipient.set"   // the policy also covers removing one

	maxOutbound   = 10 // destinations, and as many recipients
	maxMailTo     = 20
	maxAddress    = 255
	maxHostKey    = 2 << 10
	maxIssuersPEM = 16 << 10
)

// A Destination is a place where all nodes store their backups.
type Destination struct {
	Name      string `json:"name"`
	Address   string `json:"address"`              // a directory, https://host/bucket/prefix, or sftp://user@host/directory
	Region    string `json:"region,omitempty"`     // of an S3 store
	Issuers   string `json:"issuers,omitempty"`    // CA certificates for an S3 store, in PEM format; empty: those that the machine trusts
	HostKey   string `json:"host_key,omitempty"`   // the public key of an SFTP server
	PublicKey string `json:"public_key,omitempty"` // the key with which the nodes log in to an SFTP server, for its authorized_keys
	Secret    string `json:"secret_id,omitempty"`  // identifies its secrets, which only the nodes have; empty if it needs none
	Saved     Saved  `json:"saved,omitzero"`
}

// A Recipient gets notifications, from any node.
type Recipient struct {
	Name      string       `json:"name"`
	Kind      string       `json:"kind"`    // mail, slack, teams, alertmanager or json
	Address   string       `json:"address"` // host:port of a mail server, or the scheme, host and port of a webhook, whose URL is a secret
	To        List[string] `json:"to,omitzero"`
	From      string       `json:"from,omitempty"`
	User      string       `json:"user,omitempty"`
	TLS       string       `json:"tls,omitempty"`     // starttls, implicit or none; empty: by the port or the scheme
	Issuers   string       `json:"issuers,omitempty"` // CA certificates for the server, in PEM format; empty: those that the machine trusts
	Severity  string       `json:"severity"`          // the least severe problems that it gets: bad, warn or info
	Approvals bool         `json:"approvals"`         // it also gets requests that wait for approval
	KeyLabels bool         `json:"key_labels"`        // messages may contain the labels of keys
	Secret    string       `json:"secret_id,omitempty"`
	Saved     Saved        `json:"saved,omitzero"`
}

// Saved says who last set a destination or recipient.
type Saved struct {
	By      string    `json:"by"`
	Node    string    `json:"node"` // where its secrets were entered
	Time    time.Time `json:"time"`
	Version uint64    `json:"version"` // increases with each change
}

func (s *State) saved(m Meta) Saved {
	return Saved{By: m.Actor.String(), Node: m.Node, Time: m.Time, Version: s.Index}
}

func checkOutbound(name, address, issuers, secret string) error {
	err := check(About("name", checkName("the name", name)), About("address", checkLine("the address", address, maxAddress)),
		About("issuers", checkRange("the size of the CA certificates in bytes", len(issuers), 0, maxIssuersPEM)))
	if err == nil && secret != "" {
		return checkHash("the ID of the secrets", secret)
	}
	return err
}

// SetDestination adds a destination, or replaces the one with its name.
type SetDestination struct {
	Destination Destination `json:"destination"`        // Saved is ignored
	Replaces    *uint64     `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetDestination) Kind() string { return destinationSet }
func (c *SetDestination) rules() rules { return scriptable(noScope, noEffects) }

func (c *SetDestination) describe() (string, string) {
	d := c.Destination
	detail := d.Address
	if d.Issuers != "" {
		detail += ", with its own CA certificates"
	}
	return "destination/" + d.Name, detail
}

func (c *SetDestination) versions(s *State) (*uint64, uint64) {
	return c.Replaces, s.Destinations[c.Destination.Name].Saved.Version
}

func (c *SetDestination) validate() error {
	d := c.Destination
	return check(checkOutbound(d.Name, d.Address, d.Issuers, d.Secret), About("region", checkText("the region", d.Region, maxLabel)),
		About("host_key", checkText("the host key", d.HostKey, maxHostKey)), checkText("the public key", d.PublicKey, maxHostKey))
}

func (c *SetDestination) apply(s *State, m Meta) error {
	d := c.Destination
	for _, name := range sorted(s.Destinations) {
		if name != d.Name && s.Destinations[name].Address == d.Address {
			return refuse("destination-twice", name)
		}
	}

	if old, exists := s.Destinations[d.Name]; exists && old.Address != d.Address {
		s.forgetDestination(d.Name)
	}

	d.Saved = s.saved(m)
	if s.Destinations = with(s.Destinations, d.Name, d); len(s.Destinations) > maxOutbound {
		return refuse("too-many-destinations", maxOutbound)
	}
	return nil
}

// RemoveDestination removes a destination. The backups in it stay.
type RemoveDestination struct {
	Name string `json:"name"`
}

func (c *RemoveDestination) Kind() string               { return "destination.remove" }
func (c *RemoveDestination) describe() (string, string) { return "destination/" + c.Name, "" }
func (c *RemoveDestination) validate() error            { return checkName("the name", c.Name) }

func (c *RemoveDestination) rules() rules {
	return scriptable(noScope, effects{is: []string{destinationSet}})
}

func (c *RemoveDestination) apply(s *State, _ Meta) error {
	if _, ok := s.Destinations[c.Name]; !ok {
		return refuse("no-destination", c.Name)
	}
	if s.Destinations = without(s.Destinations, c.Name); len(s.Destinations) == 0 {
		s.Destinations = nil // as a snapshot has it
	}
	s.forgetDestination(c.Name)
	return nil
}

// forgetDestination drops what nodes have reported about a destination. Otherwise the backups that an offline node has stored there would
// still count.
func (s *State) forgetDestination(name string) {
	for node, runs := range s.Backup.Runs {
		runs = slices.DeleteFunc(slices.Clone(runs), func(r BackupRun) bool { return r.Target == name })
		(&ReportBackups{Runs: runs}).apply(s, Meta{Node: node})
	}
	for key, b := range s.Backup.Keys {
		if b.Files = slices.DeleteFunc(slices.Clone(b.Files), func(f StoredBackup) bool { return f.Target == name }); len(b.Files) == 0 {
			s.forgetBackedUp(b.Node, b.Slot)
		} else {
			s.Backup.Keys = with(s.Backup.Keys, key, b)
		}
	}
}

// SetRecipient adds a recipient, or replaces the one with its name.
type SetRecipient struct {
	Recipient Recipient `json:"recipient"`          // Saved is ignored
	Replaces  *uint64   `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetRecipient) Kind() string { return recipientSet }
func (c *SetRecipient) rules() rules { return scriptable(noScope, noEffects) }

func (c *SetRecipient) describe() (string, string) {
	r := c.Recipient
	parts := []string{r.Kind + " at " + r.Address}
	if to := r.To.Items(); len(to) > 0 {
		parts = append(parts, "to "+strings.Join(to, " and "))
	}

	parts = append(parts, "severity "+r.Severity)
	for _, option := range []struct {
		set  bool
		text string
	}{{r.Approvals, "with requests for approval"}, {r.KeyLabels, "with key labels"}, {r.TLS == "none", "without encryption"},
		{r.Issuers != "", "with its own CA certificates"}} {
		if option.set {
			parts = append(parts, option.text)
		}
	}

	return "recipient/" + r.Name, strings.Join(parts, ", ")
}

func (c *SetRecipient) versions(s *State) (*uint64, uint64) {
	return c.Replaces, s.Recipients[c.Recipient.Name].Saved.Version
}

func (c *SetRecipient) validate() error {
	to := c.Recipient.To.Items()
	r := c.Recipient
	checks := []error{checkOutbound(r.Name, r.Address, r.Issuers, r.Secret),
		checkOneOf("the kind", r.Kind, "mail", "slack", "teams", "alertmanager", "json"),
		About("severity", checkOneOf("the severity", r.Severity, "bad", "warn", "info")),
		About("tls", checkOneOf("the encryption", r.TLS, "", "starttls", "implicit", "none")),
		About("from", checkText("the sender", r.From, maxAddress)), About("user", checkText("the user", r.User, maxAddress)),
		About("to", checkRange("the number of mail addresses", len(to), 0, maxMailTo))}
	for _, address := range to {
		checks = append(checks, About("to", checkLine("a mail address", address, maxAddress)))
	}
	return check(checks...)
}

func (c *SetRecipient) apply(s *State, m Meta) error {
	r := c.Recipient
	r.Saved = s.saved(m)
	if s.Recipients = with(s.Recipients, r.Name, r); len(s.Recipients) > maxOutbound {
		return refuse("too-many-recipients", maxOutbound)
	}
	return nil
}

// RemoveRecipient removes a recipient.
type RemoveRecipient struct {
	Name string `json:"name"`
}

func (c *RemoveRecipient) Kind() string               { return "recipient.remove" }
func (c *RemoveRecipient) describe() (string, string) { return "recipient/" + c.Name, "" }
func (c *RemoveRecipient) validate() error            { return checkName("the name", c.Name) }

func (c *RemoveRecipient) rules() rules {
	return scriptable(noScope, effects{is: []string{recipientSet}})
}

func (c *RemoveRecipient) apply(s *State, _ Meta) (err error) {
	if _, ok := s.Recipients[c.Name]; !ok {
		return refuse("no-recipient", c.Name)
	}
	if s.Recipients = without(s.Recipients, c.Name); len(s.Recipients) == 0 {
		s.Recipients = nil // as a snapshot has it
	}
	// Otherwise the ledger would keep the recipient for a node that is offline.
	rest := slices.DeleteFunc(slices.Clone(s.Notices.Recipients), func(r NoticeRecipient) bool { return r.Name == c.Name })
	s.Notices, err = s.Notices.With(&RecordNotices{Version: s.Notices.Version, Recipients: rest})
	return err
}

// OutboundSecrets returns the IDs of the secrets that destinations and recipients need, also those that wait for approval.
func (s *State) OutboundSecrets() []string {
	var ids []string
	for _, d := range s.Destinations {
		ids = append(ids, d.Secret)
	}

	for _, r := range s.Recipients {
		ids = append(ids, r.Secret)
	}

	for _, a := range s.Approvals {
		if a.State != ApprovalWaiting || (a.Kind != destinationSet && a.Kind != recipientSet) {
			continue
		}
		switch cmd, _ := DecodeCommand(a.Kind, a.Data); c := cmd.(type) {
		case *SetDestination:
			ids = append(ids, c.Destination.Secret)
		case *SetRecipient:
			ids = append(ids, c.Recipient.Secret)
		}
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
}
