package commands

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// CloseClient stops a client from using keys. It needs no approval, and also succeeds for a client that is closed already.
type CloseClient struct {
	Name   string `json:"name"`
	Slot   string `json:"slot"` // of the client: a role for it is enough
	Reason string `json:"reason,omitempty"`

	// Period ends only the period with this model.ClientSwitch.Index, and leaves the requests of other jobs alone.
	Period uint64 `json:"period,omitempty" since:"8"`
}

func (c *CloseClient) Kind() string { return model.ActSigningClose }

func (c *CloseClient) Describe() (string, string) {
	return "signing-client/" + c.Name, withReason("", c.Reason)
}

func (c *CloseClient) Validate() error {
	return model.Check(
		model.CheckName("name of the client", c.Name),
		model.CheckLabel(c.Slot),
		model.About("reason", model.CheckText("the reason", c.Reason, model.MaxReason)),
	)
}

// OpenClient lets a client use its keys, from the moment at which the command is carried out. It needs the same approvals as adding
// the client, unless the client is open already, and would be so for longer.
type OpenClient struct {
	Name     string `json:"name"`
	Slot     string `json:"slot"`              // of the client: a role for it is enough
	Seconds  int    `json:"seconds,omitempty"` // 0: until it is closed
	Reason   string `json:"reason,omitempty"`
	Replaces uint64 `json:"replaces"` // the version that its author saw
}

// Period returns how long the client is to be open; 0 if that has no end.
func (c *OpenClient) Period() time.Duration { return time.Duration(c.Seconds) * time.Second }

func (c *OpenClient) Kind() string { return model.ActSigningOpen }

func (c *OpenClient) Describe() (string, string) {
	period := "until it is closed"
	if c.Seconds > 0 {
		period = "for " + model.PeriodWords(c.Period())
	}
	return "signing-client/" + c.Name, withReason("open "+period, c.Reason)
}

func (c *OpenClient) Validate() error {
	if c.Seconds < 0 || c.Seconds > int(model.MaxPeriod/time.Second) {
		return model.About("seconds", model.Errorf(model.Invalid, "a client can be opened for up to %s, or without an end", model.PeriodWords(model.MaxPeriod)))
	}
	return model.Check(
		model.CheckName("name of the client", c.Name),
		model.CheckLabel(c.Slot),
		model.About("reason", model.CheckText("the reason", c.Reason, model.MaxReason)),
	)
}

// EndPeriod is a node's report that the period of a client is over. Nodes refuse the client without it: it brings the end into the audit
// log, and to nodes whose clocks are behind.
type EndPeriod struct {
	Client string `json:"client"`
	Period uint64 `json:"period"` // see ClientSwitch.Index
}

func (c *EndPeriod) Kind() string               { return "signing.end-period" }
func (c *EndPeriod) Describe() (string, string) { return "signing-client/" + c.Client, "" }
func (c *EndPeriod) Validate() error            { return model.CheckName("name of the client", c.Client) }

// ReopenClient opens a client that a restore or a forced recovery has closed. It needs the same approvals as adding it. From
// protocol 7 on, nodes send OpenClient instead.
type ReopenClient struct {
	Name string `json:"name"`
	Slot string `json:"slot"` // of the client: a role for it is enough
}

func (c *ReopenClient) Kind() string { return model.ActSigningResume }

// Describe says "restore" also after a forced recovery, because released nodes hash this text.
func (c *ReopenClient) Describe() (string, string) {
	return "signing-client/" + c.Name, "signs with keys of slot " + c.Slot + " again, with the credential that it had before the restore"
}

func (c *ReopenClient) Validate() error {
	return model.Check(model.CheckName("name of the client", c.Name), model.CheckLabel(c.Slot))
}

func withReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return strings.TrimPrefix(text+"; reason: "+reason, "; ")
}
