package commands

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
)

// EnrollClient redeems the code of a PKCS#11 client. The machine replaces the client's previous one.
type EnrollClient struct {
	Name        string                   `json:"name"`
	Code        string                   `json:"code"` // its hash
	Machine     string                   `json:"machine"`
	Address     string                   `json:"address"`
	PIN         string                   `json:"pin"` // the hash of its proof
	Certificate model.MachineCertificate `json:"certificate"`
}

func (c *EnrollClient) Kind() string { return "signing.enroll" }

func (c *EnrollClient) Describe() (string, string) {
	return "signing-client/" + c.Name, fmt.Sprintf("machine %s from %s, with %s", c.Machine, c.Address, c.Certificate)
}

func (c *EnrollClient) Validate() error {
	return model.Check(
		model.CheckName("name of the client", c.Name),
		model.CheckHash("hash of the code", c.Code),
		model.CheckHash("hash of the PIN", c.PIN),
		model.CheckLine("name of the machine", c.Machine, model.MaxMachineName),
		model.CheckLine("address of the machine", c.Address, 64),
		c.Certificate.Validate(),
	)
}

// RenewClient registers the next certificate of a PKCS#11 client. Its PIN and its rights stay.
type RenewClient struct {
	Name        string                   `json:"name"`
	From        string                   `json:"from"` // the hash of the certificate with which the machine asks; it stays valid
	Certificate model.MachineCertificate `json:"certificate"`

	Code string `json:"code,omitempty"` // the hash of the enrollment code that a client for replicas needs for this
}

func (c *RenewClient) Kind() string { return "signing.renew" }

func (c *RenewClient) Describe() (string, string) {
	return "signing-client/" + c.Name, c.Certificate.String()
}

func (c *RenewClient) Validate() error {
	return model.Check(model.CheckName("name of the client", c.Name), model.CheckHash("hash of the earlier certificate", c.From), c.Certificate.Validate())
}

const ActSigningCode = "signing.code"

// IssueClientCode gives a PKCS#11 client a new enrollment code. It needs the same approvals as adding the client. The client's
// current machine works until the code is used; that of a client in doubt never works again. That ends the doubt, and opens
// the client if only the event has closed it. A client on the nodes gets a new PIN instead, which ends the old one at once.
// An HTTPS client gets a client secret in this way only while its first one is model.Client.Unseen.
type IssueClientCode struct {
	Name     string `json:"name"`
	Slot     string `json:"slot"`     // of the client: a role for it is enough
	Code     string `json:"code"`     // its hash
	Replaces uint64 `json:"replaces"` // the version that its author saw

	PIN    bool `json:"pin,omitempty" since:"8"`    // the code is the PIN of a client on the nodes
	Secret bool `json:"secret,omitempty" since:"8"` // the code is the client secret of an HTTPS client
}

func (c *IssueClientCode) Kind() string { return ActSigningCode }

func (c *IssueClientCode) Describe() (string, string) {
	if c.Secret {
		return "signing-client/" + c.Name, "its first client secret, for keys of slot " + c.Slot
	}
	if c.PIN {
		return "signing-client/" + c.Name, "programs on the nodes get a new PIN for keys of slot " + c.Slot
	}
	return "signing-client/" + c.Name, "another machine can enroll, and use keys of slot " + c.Slot
}

func (c *IssueClientCode) Validate() error {
	return model.Check(model.CheckName("name of the client", c.Name), model.CheckLabel(c.Slot), model.CheckHash("hash of the code", c.Code))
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
	return model.Check(
		model.CheckName("name of the client", c.Client),
		model.CheckHash("hash of the PIN", c.Code),
		model.CheckText("problem", a.Problem, model.MaxAgentProblem),
	)
}
