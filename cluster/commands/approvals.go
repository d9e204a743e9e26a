package commands

import (
	"encoding/json"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// RequestApproval asks people to approve a command that a policy is about. It takes the same permission as
// the command.
type RequestApproval struct {
	ID      string          `json:"id"`   // NewID
	Command string          `json:"kind"` // of the command
	Data    json.RawMessage `json:"data"` // the command

	Once bool `json:"once,omitempty"` // see callers.Caller.Once
}

func (c *RequestApproval) Kind() string { return "approval.request" }

// Decode decodes what is asked for. Its shape was checked before the request was proposed.
func (c *RequestApproval) Decode() (Command, error) {
	if _, ok := Kinds[c.Command]; !ok {
		return nil, model.Errorf(model.Invalid, "there is no command %q", model.Clip(c.Command))
	}
	return DecodeCommand(c.Command, c.Data)
}

func (c *RequestApproval) Describe() (string, string) {
	cmd, err := c.Decode()
	if err != nil {
		return "approval/" + c.ID, ""
	}
	object, detail := cmd.Describe()
	return "approval/" + c.ID, model.ClipTo(strings.TrimSuffix(ActName(cmd)+" "+object+": "+detail, ": "), model.MaxText)
}

func (c *RequestApproval) Validate() error {
	most := model.MaxApprovalData
	if c.Command == model.ActKindBeginAct || c.Command == new(CarrySeat).Kind() { // that has 5 kB for each custodian
		most = model.MaxApprovalAct
	}
	if len(c.Data) > most {
		return model.Errorf(model.Invalid, "an action of %d bytes is too large to wait for approval: at most %d are allowed", len(c.Data), most)
	}
	cmd, err := c.Decode()
	if err != nil {
		return err
	}
	if _, nested := cmd.(*RequestApproval); nested || Kinds[cmd.Kind()].May == model.MayApprove || Kinds[cmd.Kind()].May == model.MayReport {
		return model.CheckPolicyAct(cmd.Kind())
	}
	return model.Check(model.CheckToken("approval id", c.ID), cmd.Validate())
}

// Requested is the command that a request is about; nil where it was not kept.
func Requested(a model.Approval) Command {
	cmd, _ := DecodeCommand(a.Kind, a.Data)
	return cmd
}

// Approve is one person's word that exactly this act may be done. With the last that is needed, a command
// is carried out in the name and with the rights of who asked; an act on an HSM can then be repeated.
type Approve struct {
	ID   string `json:"id"`
	Hash string `json:"hash"` // of the act that the person saw

	Signature *model.Signature `json:"signature,omitempty"`
}

func (c *Approve) Kind() string               { return "approval.approve" }
func (c *Approve) Describe() (string, string) { return "approval/" + c.ID, "hash " + c.Hash }

func (c *Approve) Validate() error {
	return model.Check(model.CheckToken("approval id", c.ID), model.CheckHash("hash of the act", c.Hash), c.Signature.Validate())
}

// Reject ends a request. It takes one person who could have approved it.
type Reject struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"`
}

func (c *Reject) Kind() string               { return "approval.reject" }
func (c *Reject) Describe() (string, string) { return "approval/" + c.ID, c.Reason }

func (c *Reject) Validate() error {
	return model.Check(model.CheckToken("approval id", c.ID), model.CheckText("reason", c.Reason, model.MaxReason))
}

// Withdraw ends a request of one's own.
type Withdraw struct {
	ID string `json:"id"`
}

func (c *Withdraw) Kind() string               { return "approval.withdraw" }
func (c *Withdraw) Describe() (string, string) { return "approval/" + c.ID, "" }
func (c *Withdraw) Validate() error            { return model.CheckToken("approval id", c.ID) }
