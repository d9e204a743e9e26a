package commands

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A signing client is a program that uses the keys of a slot through Keyferry. This file adds and revokes clients, and counts their
// signatures. The other signing_*.go files open and close them, and have their rights, their enrollment, and their changes to a slot.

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

// ReopenClient opens a client that a restore or a forced recovery has closed. It needs the same approvals as adding it. From
// protocol 7 on, nodes send OpenClient instead.
type ReopenClient struct {
	Name string `json:"name"`
	Slot string `json:"slot"` // of the client: a role for it is enough
}

func (c *ReopenClient) Kind() string { return model.ActSigningResume }

// describe says "restore" also after a forced recovery, because released nodes hash this text.
func (c *ReopenClient) Describe() (string, string) {
	return "signing-client/" + c.Name, "signs with keys of slot " + c.Slot + " again, with the credential that it had before the restore"
}

func (c *ReopenClient) Validate() error {
	return model.Check(model.CheckName("name of the client", c.Name), model.CheckLabel(c.Slot))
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

// ReportSigned is a node's summary of its signatures for a client since its last report.
type ReportSigned struct {
	Client string            `json:"client"`
	Since  time.Time         `json:"since"` // the time of the first signature
	Keys   []model.SignedKey `json:"keys"`

	Decrypted bool `json:"decrypted,omitempty"` // it counts decryptions, not signatures

	Operation string `json:"operation,omitempty"` // or else what it counts, such as Encryptions
}

func (c *ReportSigned) Kind() string               { return "signing.report" }
func (c *ReportSigned) Describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportSigned) Validate() error {
	if len(c.Keys) == 0 || len(c.Keys) > model.MaxSignedKeys {
		return model.Errorf(model.Invalid, "%d keys are reported; 1 to %d are allowed", len(c.Keys), model.MaxSignedKeys)
	}
	for _, k := range c.Keys {
		if err := model.Optional(k.Key, model.CheckToken("key fingerprint", k.Key)); err != nil {
			return err
		}
		if err := model.Check(model.CheckText("key label", k.Label, model.MaxKeyLabel), model.CheckRange("the number of signatures", k.Count, 1, 1<<40)); err != nil {
			return err
		}
	}
	return model.Check(model.CheckName("name of the client", c.Client), model.CheckTime("the beginning", c.Since),
		model.CheckOneOf("operation", c.Operation, "", model.Encryptions, model.MACs, model.Agreements, model.Wrappings, model.Unwrappings))
}

// describePINOwner returns the text about SigningClient.Owner in an audit entry.
func describePINOwner(owner string) string {
	if owner == "" {
		return ""
	}
	return "; the user " + owner + " can read its PIN"
}

// ReportAgent enrolls the sending node for a client on the nodes, and says whether programs there can use it.
type ReportAgent struct {
	Client string          `json:"client"`
	Code   string          `json:"code"` // the hash of the PIN that the report is about
	Agent  model.NodeAgent `json:"agent"`
}

func (c *ReportAgent) Kind() string               { return "signing.agent" }
func (c *ReportAgent) Describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportAgent) Validate() error {
	a := c.Agent
	if a.Certificate != "" || a.PIN != "" || a.Ready {
		if err := model.Check(model.CheckHash("hash of the certificate", a.Certificate), model.CheckHash("hash of the proof", a.PIN)); err != nil {
			return err
		}
	}
	return model.Check(model.CheckName("name of the client", c.Client), model.CheckHash("hash of the PIN", c.Code),
		model.CheckText("problem", a.Problem, model.MaxAgentProblem))
}

// describingAttributes are the attributes that an order can give a value.
var describingAttributes = []string{"CKA_SUBJECT", "CKA_START_DATE", "CKA_END_DATE"}

// OrderAttributes has nodes change attributes of a key. It adds to the AttributeRecord of that key.
type OrderAttributes struct {
	Act   string               `json:"act"` // its ID
	Slot  string               `json:"slot"`
	Nodes []string             `json:"nodes"`
	Key   string               `json:"key"` // fingerprint
	Order model.AttributeOrder `json:"order"`
}

func (c *OrderAttributes) Kind() string               { return "key.order-change" }
func (c *OrderAttributes) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *OrderAttributes) Validate() error {
	return model.Check(model.CheckToken("act id", c.Act), model.CheckLabel(c.Slot), model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckToken("key fingerprint", c.Key),
		CheckAttributes(c.Order.Key), CheckAttributes(c.Order.Public))
}

func CheckAttributes(values map[string][]byte) error {
	for _, name := range cow.SortedKeys(values) {
		if !slices.Contains(describingAttributes, name) {
			return model.Errorf(model.Invalid, "an order cannot set the attribute %q", model.Clip(name))
		}
		if err := model.CheckRange("size of "+name, len(values[name]), 0, model.MaxAttribute); err != nil {
			return err
		}
	}
	return nil
}

// ReportContacts is a node's summary of the clients that it has heard from since its last report.
type ReportContacts struct {
	Clients []model.ClientContact `json:"clients"`
}

func (c *ReportContacts) Kind() string               { return "signing.contacts" }
func (c *ReportContacts) Describe() (string, string) { return "signing-clients", "" }

func (c *ReportContacts) Validate() error {
	for _, r := range c.Clients {
		if err := model.Check(model.CheckName("name of the client", r.Client),
			model.CheckRange("the number of wrong PINs", r.Contact.WrongPINs, 0, 1<<40)); err != nil {
			return err
		}
	}
	return model.CheckRange("the number of clients", len(c.Clients), 1, model.MaxClients)
}

// FreezeKey orders nodes to replace a key pair by a copy with CKA_MODIFIABLE=false.
type FreezeKey struct {
	Act   string   `json:"act"` // its ID
	Slot  string   `json:"slot"`
	Nodes []string `json:"nodes"`
	Key   string   `json:"key"` // fingerprint
}

func (c *FreezeKey) Kind() string               { return "key.order-freeze" }
func (c *FreezeKey) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *FreezeKey) Validate() error {
	return model.Check(model.CheckToken("act id", c.Act), model.CheckLabel(c.Slot), model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckToken("key fingerprint", c.Key))
}

// ReportCopies is a node's report of the copies of a client that have started, changed, stopped or still run.
type ReportCopies struct {
	Client string             `json:"client"`
	Copies []model.ClientCopy `json:"copies"`
}

func (c *ReportCopies) Kind() string               { return "signing.copies" }
func (c *ReportCopies) Describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportCopies) Validate() error {
	for _, k := range c.Copies {
		if err := k.Check(); err != nil {
			return err
		}
	}
	return model.Check(model.CheckName("name of the client", c.Client), model.CheckRange("the number of copies", len(c.Copies), 1, model.MaxCopies))
}

// describeRights returns the text about rights in an audit entry. Entries of clients that only sign stay as earlier releases wrote them.
func describeRights(rights []string) string {
	if len(rights) == 0 {
		return ""
	}
	return "; rights: " + strings.Join(rights, ", ")
}

// describeNewKeys returns the text about SigningClient.NewKeys in an audit entry.
func describeNewKeys(kind string) string {
	if kind == "" {
		return ""
	}
	return "; its new keys are for " + kind
}

// ReportUnmet records an Unmet, within the act in which a client creates the key.
type ReportUnmet struct {
	Act        string   `json:"act"` // its ID
	Slot       string   `json:"slot"`
	Key        string   `json:"key"` // fingerprint
	Attributes []string `json:"attributes"`
	NoSeal     bool     `json:"no_seal,omitempty"` // the HSM cannot seal keys
}

func (c *ReportUnmet) Kind() string { return "key.unmet" }

func (c *ReportUnmet) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo("key "+c.Key+" lacks "+strings.Join(c.Attributes, ", "), model.MaxText-10)
}

func (c *ReportUnmet) Validate() error {
	for _, a := range c.Attributes {
		if err := model.CheckLine("attribute", a, 64); err != nil {
			return err
		}
	}
	return model.Check(model.CheckToken("act id", c.Act), model.CheckLabel(c.Slot), model.CheckToken("key fingerprint", c.Key),
		model.CheckRange("number of attributes", len(c.Attributes), 1, model.MaxUnmet))
}
