package commands

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A signing client is a program that uses the keys of a slot through Keyferry. These commands add, change and revoke clients. The other
// signing_*.go files open and close them, and have their enrollment, their changes to a slot, and the reports about them.

// ownKeysWords is the text about model.Client.OwnKeys in an audit entry.
const ownKeysWords = "its own keys"

// AddClient registers a program. Each credential is its own client, so the old credential works until the program has switched.
type AddClient struct {
	Client model.Client `json:"client"` // only the hash of its Code is used; apply sets the fields that record its use

	Closed bool `json:"closed,omitempty"` // it cannot use keys until it is opened
}

func (c *AddClient) Kind() string { return model.ActSigningAdd }

func (c *AddClient) Describe() (string, string) {
	keys := "all keys"
	if n := len(c.Client.Keys); n > 0 {
		keys = model.Plural(n, "key")
	}
	if c.Client.OwnKeys {
		keys = ownKeysWords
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

func (c *AddClient) Validate() error {
	p := &c.Client
	if p.OnNodes && (p.Replicas || !p.PKCS11) {
		return model.Errorf(model.Invalid, "a client on the nodes uses the PKCS#11 module, and cannot also be for replicas")
	}

	if p.PKCS11 {
		if p.Token != "" || p.Certificate != "" || len(p.Issuer) > 0 {
			return model.Errorf(model.Invalid, "a PKCS#11 client gets its certificate when it enrolls")
		}
		return model.Check(p.CheckTerms(), model.CheckHash("hash of the code", p.Code.Hash))
	}

	if p.Replicas {
		return model.Errorf(model.Invalid, "only a PKCS#11 client can be for replicas: programs that use HTTPS can share a client secret")
	}
	if (p.Token == "") == (p.Certificate == "") || p.Code.Hash != "" {
		return model.Errorf(model.Invalid, "a client has either a client secret or a client certificate")
	}
	if p.Certificate != "" && (len(p.Issuer) == 0 || len(p.Issuer) > model.MaxIssuer) {
		return model.Errorf(model.Invalid, "the issuer of the certificate has %d bytes; 1 to %d are allowed", len(p.Issuer), model.MaxIssuer)
	}
	return model.Check(p.CheckTerms(), model.CheckHash("hash of the credential", p.Token+p.Certificate))
}

// ChangeClient replaces what a program may sign, and keeps its credential. It needs a role for both the old and the new
// slot. A change that adds access needs the same approvals as a new client.
type ChangeClient struct {
	Name      string    `json:"name"`
	Slot      string    `json:"slot"`
	Keys      []string  `json:"keys,omitempty"`
	Uses      []string  `json:"uses"`
	Until     time.Time `json:"until"`
	PerMinute int       `json:"per_minute"`
	Replaces  uint64    `json:"replaces"` // the version that its author saw
	Rights    []string  `json:"rights,omitempty"`
	NewKeys   string    `json:"new_keys,omitempty"`
	Record    bool      `json:"record,omitempty"`
	Owner     string    `json:"owner,omitempty" since:"8"`
	OwnKeys   bool      `json:"own_keys,omitempty" since:"8"`
}

func (c *ChangeClient) Kind() string { return model.ActSigningChange }

func (c *ChangeClient) Describe() (string, string) {
	keys := "all keys"
	if len(c.Keys) > 0 {
		keys = fmt.Sprintf("%s (%s)", model.Plural(len(c.Keys), "key"), model.ClipTo(strings.Join(c.Keys, ", "), model.MaxLabel*4))
	}
	if c.OwnKeys {
		keys = ownKeysWords
	}
	return "signing-client/" + c.Name, fmt.Sprintf("signs with %s of slot %s for %s until %s, %d requests per minute, with the same credential",
		keys, c.Slot, strings.Join(c.Uses, ", "), c.Until.UTC().Format(time.RFC3339), c.PerMinute) +
		describeRights(c.Rights) + describeNewKeys(c.NewKeys) + describeRecord(c.Record) + describePINOwner(c.Owner)
}

// AppliedTo returns the client p as it is after the change.
func (c *ChangeClient) AppliedTo(p model.Client) model.Client {
	if !c.OwnKeys || c.Slot != p.Slot {
		p.Own = nil
	}

	p.Name = c.Name
	p.Slot = c.Slot
	p.Keys = c.Keys
	p.OwnKeys = c.OwnKeys
	p.Uses = c.Uses
	p.Until = c.Until
	p.PerMinute = c.PerMinute
	p.Rights = c.Rights
	p.NewKeys = c.NewKeys
	p.Record = c.Record
	p.Owner = c.Owner
	return p
}

func (c *ChangeClient) Validate() error {
	return c.AppliedTo(model.Client{}).CheckTerms()
}

// RevokeClient removes a signing client.
type RevokeClient struct {
	Name string `json:"name"`
	Slot string `json:"slot"` // of the client: a role for it is enough
}

func (c *RevokeClient) Kind() string               { return "signing.revoke" }
func (c *RevokeClient) Describe() (string, string) { return "signing-client/" + c.Name, "" }

func (c *RevokeClient) Validate() error {
	return model.Check(model.CheckName("name of the client", c.Name), model.CheckLabel(c.Slot))
}

// describeRights returns the text about rights in an audit entry. Entries of clients that only sign stay as earlier releases wrote them.
func describeRights(rights []string) string {
	if len(rights) == 0 {
		return ""
	}
	return "; rights: " + strings.Join(rights, ", ")
}

// describeNewKeys returns the text about model.Client.NewKeys in an audit entry.
func describeNewKeys(kind string) string {
	if kind == "" {
		return ""
	}
	return "; its new keys are for " + kind
}

// describeRecord continues the audit entry that adds or changes a client.
func describeRecord(record bool) string {
	if record {
		return model.RecordWords
	}
	return ""
}

// describePINOwner returns the text about model.Client.Owner in an audit entry.
func describePINOwner(owner string) string {
	if owner == "" {
		return ""
	}
	return "; the user " + owner + " can read its PIN"
}
