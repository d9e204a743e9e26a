package describecmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/plan"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/review"
)

const matches = "The cluster is as the file describes."

// A Report is the JSON of diff and apply.
type Report struct {
	Changes []Change `json:"changes"`
	Notes   []string `json:"notes,omitempty"`
}

// A Change is a step with its state.
type Change struct {
	Action    string                   `json:"action"`
	Object    string                   `json:"object"`
	Settings  []description.Difference `json:"settings,omitempty"`
	State     string                   `json:"state"`
	Reason    string                   `json:"reason,omitempty"`    // why it is in that state, for people
	Request   string                   `json:"request,omitempty"`   // the ID of its request for approval
	Command   string                   `json:"command,omitempty"`   // with which a person makes it
	Then      string                   `json:"then,omitempty"`      // with which a person gets its secret, once it is made
	Collector string                   `json:"collector,omitempty"` // who collects that secret in WebConf instead, after the request of an API token
	Remark    string                   `json:"remark,omitempty"`    // what else a person should know
	Warnings  []string                 `json:"warnings,omitempty"`  // of the node, about the result
	Review    *review.Review           `json:"review,omitempty"`
}

// The states of a change.
const (
	statePlanned  = "planned"
	stateDone     = "done"
	stateLater    = "later"
	stateApproval = "needs_approval"
	stateRejected = "rejected"
	statePerson   = "needs_person"
	stateRefused  = "refused"
)

func changeOf(s plan.Step) Change {
	return Change{Action: s.Action, Object: s.Object, Settings: s.Differences, Remark: s.Remark, State: statePlanned}
}

// outcome says why a step is not made yet.
func (r *run) outcome(s plan.Step) Change {
	c := changeOf(s)
	last, tried := r.attempts[s.ID()]
	switch waiting := r.waitingRequest(s); {
	case s.Invalid != nil:
		c.State = stateRefused
		c.Reason = s.Invalid.Error()
	case s.After != "":
		c.State = stateLater
		c.Reason = "It comes after: " + s.After + "."
	case s.Call == nil:
		c.State = statePerson
		c.Reason = s.Obstacle
		c.Command = s.Command
	case r.wasRejected(s):
		c.State = stateRejected
		c.Request = s.Asked.ID
		c.Reason = fmt.Sprintf("The request %s was %s. Correct the file, or apply it with --ask-again.", s.Asked.ID, s.Asked.Result)
	case waiting != "":
		c.State = stateApproval
		c.Request = waiting
		c.Reason = "It waits for approval, as request " + waiting + "."
		c.Then = s.Then
		c.Collector = s.Collector
	case r.isBlocked(s):
		c.State = stateLater
		c.Reason = rivalText(s.Rival)
	case tried && last.err == nil:
		c.State = stateRefused
		c.Reason = "The node has accepted this, but stores another value. Write that value into the file."
	case tried:
		c.State = stateRefused
		c.Reason = refusalText(s, last.err)
	case s.Rival.ID != "":
		c.Reason = rivalText(s.Rival)
	}
	return c
}

func refusalText(s plan.Step, err error) string {
	refusal, refused := errors.AsType[*api.Error](err)
	switch {
	case refused && refusal.Loss != "":
		return refusal.Message + ". To confirm, add --accept-loss " + refusal.Loss
	case refused && refusal.Code == api.Refused && s.IfRefused != "":
		return refusal.Message + ". " + s.IfRefused
	}
	return err.Error()
}

func rivalText(v approvals.View) string {
	return fmt.Sprintf("The request %s of %s asks for something else: %s. This change cannot be requested while that one waits.",
		v.ID, v.Asker.Name+v.Asker.Via(), plan.Summary(v))
}

// isBlocked reports whether the cluster has refused to request a step, because another request about its object waits. That is a conflict.
func (r *run) isBlocked(s plan.Step) bool {
	return api.CodeOf(r.attempts[s.ID()].err) == api.Conflict && s.Rival.ID != ""
}

// waitingRequest returns the ID of the request for approval that a step waits for, or "".
func (r *run) waitingRequest(s plan.Step) string {
	last, tried := r.attempts[s.ID()]
	refusal, refused := errors.AsType[*api.Error](last.err)
	if refused && refusal.Code == api.NeedsApproval {
		return refusal.Approval
	}

	// The cluster refuses a second request for the same object as a conflict.
	request := s.Asked
	waits := request.State == model.ApprovalWaiting && !request.Outdated
	if waits && ((!tried && !request.Approved) || api.CodeOf(last.err) == api.Conflict) {
		return request.ID
	}
	return ""
}

// wasRejected reports whether people have rejected the caller's last request for exactly this step. That holds until the request would have
// expired, so that a pipeline does not ask again with each run.
func (r *run) wasRejected(s plan.Step) bool {
	request := s.Asked
	return !r.askAgain && request.Mine && request.State == model.ApprovalRejected && time.Now().Before(request.Expires)
}

func (r *run) print(report Report) {
	for _, c := range report.Changes {
		r.printChange(c)
	}
	for _, note := range report.Notes {
		fmt.Fprintln(r.app.Out, base.Printable(note))
	}
}

var (
	signs = map[string]string{plan.Create: "+", plan.Change: "~", plan.Remove: "-", plan.Withdraw: "-"}

	stateWords = map[string]string{stateDone: ": done", stateLater: ": later", stateApproval: ": needs approval", stateRejected: ": rejected",
		statePerson: ": needs a person", stateRefused: ": refused"}
)

func (r *run) printChange(c Change) {
	fmt.Fprintln(r.app.Out, base.Printable(signs[c.Action]+" "+c.Action+" "+c.Object+stateWords[c.State]))
	for _, line := range c.details() {
		fmt.Fprintln(r.app.Out, "    "+base.Printable(line))
	}
}

func (c Change) details() (lines []string) {
	for _, d := range c.Settings {
		if d.From == "" {
			lines = append(lines, d.Setting+" = "+d.To)
		} else {
			lines = append(lines, d.Setting+" = "+d.From+" -> "+d.To)
		}
	}

	if c.Review != nil {
		lines = append(lines, reviewLines(*c.Review)...)
	}
	if c.Reason != "" {
		lines = append(lines, c.Reason)
	}
	if c.Command != "" {
		lines = append(lines, "Run: "+c.Command)
	}
	if c.Then != "" {
		lines = append(lines, "Then a person runs: "+c.Then)
	}
	if c.Collector != "" {
		lines = append(lines, "Then "+c.Collector+" collects its secret in WebConf.")
	}
	if c.Remark != "" {
		lines = append(lines, c.Remark)
	}
	for _, warning := range c.Warnings {
		if c.Review == nil || !strings.Contains(c.Review.Paragraph(), warning) {
			lines = append(lines, "Warning: "+warning)
		}
	}
	return lines
}

func reviewLines(r review.Review) (lines []string) {
	if r.Warning != "" {
		lines = append(lines, "Warning: "+r.Warning)
	}
	for _, section := range r.Sections() {
		lines = append(lines, section.Title+":")
		for _, line := range section.Lines {
			lines = append(lines, "  "+line.Who+": "+line.How)
		}
	}
	return lines
}
