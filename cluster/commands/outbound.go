package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// People can add destinations for backups and recipients of notifications for the whole cluster. The State has their settings.
// Each node keeps their secrets, and decides whether it may reach their addresses.

func checkOutbound(name, address, issuers, secret string) error {
	err := model.Check(
		model.About("name", model.CheckName("the name", name)),
		model.About("address", model.CheckLine("the address", address, model.MaxAddress)),
		model.About("issuers", model.CheckRange("the size of the CA certificates in bytes", len(issuers), 0, model.MaxIssuersPEM)),
	)
	if err == nil && secret != "" {
		return model.CheckHash("the ID of the secrets", secret)
	}
	return err
}

// SetDestination adds a destination, or replaces the one with its name.
type SetDestination struct {
	Destination model.Destination `json:"destination"`        // Saved is ignored
	Replaces    *uint64           `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetDestination) Kind() string { return model.ActDestinationSet }

func (c *SetDestination) Describe() (string, string) {
	d := c.Destination
	detail := d.Address
	if d.Issuers != "" {
		detail += ", with its own CA certificates"
	}
	return "destination/" + d.Name, detail
}

func (c *SetDestination) Validate() error {
	d := c.Destination
	return model.Check(
		checkOutbound(d.Name, d.Address, d.Issuers, d.Secret),
		model.About("region", model.CheckText("the region", d.Region, model.MaxLabel)),
		model.About("host_key", model.CheckText("the host key", d.HostKey, model.MaxHostKey)),
		model.CheckText("the public key", d.PublicKey, model.MaxHostKey),
		model.CheckText("the last retired identity key", d.KeyAfter, model.MaxAddress),
	)
}

// RemoveDestination removes a destination. The backups in it stay.
type RemoveDestination struct {
	Name string `json:"name"`
}

func (c *RemoveDestination) Kind() string               { return "destination.remove" }
func (c *RemoveDestination) Describe() (string, string) { return "destination/" + c.Name, "" }
func (c *RemoveDestination) Validate() error            { return model.CheckName("the name", c.Name) }

// SetRecipient adds a recipient, or replaces the one with its name.
type SetRecipient struct {
	Recipient model.Recipient `json:"recipient"`          // Saved is ignored
	Replaces  *uint64         `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetRecipient) Kind() string { return model.ActRecipientSet }

func (c *SetRecipient) Describe() (string, string) {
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

func (c *SetRecipient) Validate() error {
	to := c.Recipient.To.Items()
	r := c.Recipient
	checks := []error{
		checkOutbound(r.Name, r.Address, r.Issuers, r.Secret),
		model.CheckOneOf("the kind", r.Kind, "mail", "slack", "teams", "alertmanager", "json"),
		model.About("severity", model.CheckOneOf("the severity", r.Severity, "bad", "warn", "info")),
		model.About("tls", model.CheckOneOf("the encryption", r.TLS, "", "starttls", "implicit", "none")),
		model.About("from", model.CheckText("the sender", r.From, model.MaxAddress)),
		model.About("user", model.CheckText("the user", r.User, model.MaxAddress)),
		model.About("to", model.CheckRange("the number of mail addresses", len(to), 0, model.MaxMailTo)),
	}
	for _, address := range to {
		checks = append(checks, model.About("to", model.CheckLine("a mail address", address, model.MaxAddress)))
	}
	return model.Check(checks...)
}

// RemoveRecipient removes a recipient.
type RemoveRecipient struct {
	Name string `json:"name"`
}

func (c *RemoveRecipient) Kind() string               { return "recipient.remove" }
func (c *RemoveRecipient) Describe() (string, string) { return "recipient/" + c.Name, "" }
func (c *RemoveRecipient) Validate() error            { return model.CheckName("the name", c.Name) }
