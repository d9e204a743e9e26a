package commands

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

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
	return model.Check(
		model.CheckName("name of the client", c.Client),
		model.CheckTime("the beginning", c.Since),
		model.CheckOneOf("operation", c.Operation, "", model.Encryptions, model.MACs, model.Agreements, model.Wrappings, model.Unwrappings),
	)
}

// ReportContacts is a node's summary of the clients that it has heard from since its last report.
type ReportContacts struct {
	Clients []model.ClientContact `json:"clients"`
}

func (c *ReportContacts) Kind() string               { return "signing.contacts" }
func (c *ReportContacts) Describe() (string, string) { return "signing-clients", "" }

func (c *ReportContacts) Validate() error {
	for _, r := range c.Clients {
		if err := model.Check(
			model.CheckName("name of the client", r.Client),
			model.CheckRange("the number of wrong PINs", r.Contact.WrongPINs, 0, 1<<40),
		); err != nil {
			return err
		}
	}
	return model.CheckRange("the number of clients", len(c.Clients), 1, model.MaxClients)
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

// ReportUnmet records an Unmet, or the owner of a key, within the act in which a client creates the key.
type ReportUnmet struct {
	Act        string   `json:"act"` // its ID
	Slot       string   `json:"slot"`
	Key        string   `json:"key"` // fingerprint
	Attributes []string `json:"attributes"`
	NoSeal     bool     `json:"no_seal,omitempty"` // the HSM cannot seal keys

	Own bool `json:"own,omitempty" since:"8"` // the client has only its own keys, and gets this one; there may then be no attributes
}

func (c *ReportUnmet) Kind() string { return "key.unmet" }

func (c *ReportUnmet) Describe() (string, string) {
	if len(c.Attributes) == 0 {
		return "slot/" + c.Slot, "key " + c.Key + " belongs to the client that has created it"
	}
	return "slot/" + c.Slot, model.ClipTo("key "+c.Key+" lacks "+strings.Join(c.Attributes, ", "), model.MaxText-10)
}

func (c *ReportUnmet) Validate() error {
	for _, a := range c.Attributes {
		if err := model.CheckLine("attribute", a, 64); err != nil {
			return err
		}
	}

	fewest := 1
	if c.Own {
		fewest = 0
	}
	return model.Check(
		model.CheckToken("act id", c.Act),
		model.CheckLabel(c.Slot),
		model.CheckToken("key fingerprint", c.Key),
		model.CheckRange("number of attributes", len(c.Attributes), fewest, model.MaxUnmet),
	)
}
