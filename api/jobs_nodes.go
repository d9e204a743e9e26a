package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// StartJob calls one operation on several nodes, one after the other, as a job of this node. The job does not depend on the
// request. Each node authorizes its call. The turns of the job have the result of each node and, for the caller, its answer.
//
// The remaining nodes are skipped once a node needs a confirmation, or a call with an authentication code has failed. So a wrong
// code uses up an attempt on only one token. If this node stops, the job does not continue, and an alert says what is left.
//
// The operation is one of CreateSlot, RemoveSlot, DeactivateSlot, TestSlot, ChangeCode, SetMode, RotateCode, TryCode,
// PrepareCustody, LeaveCustody, CreateBackup, TestDestinations, RestartApplication, SetLevel, SetProtection, RenewIdentity and
// Reload. This node runs each call of SetLevel itself, so its request must name the node of the call, which may be offline.
var StartJob = declare[StartedJob](Spec{
	Name: "StartJob", Summary: "Call an operation on several nodes",
	Method: post, Path: "/jobs", May: model.MayView, Reach: Network, MaxBody: 1 << 20,
}, StartJobRequest{Calls: []NodeCall{{Node: "node1", Path: "/slots/payments/try"}, {Node: "node2", Path: "/slots/payments/try"}}})

// StartJobRequest is the request of StartJob.
type StartJobRequest struct {
	Calls []NodeCall `json:"calls"` // One for each node, in the order of their turns. All have the same operation, and the same slot or application.
}

// A NodeCall is the call of an operation for one node.
type NodeCall struct {
	Node string          `json:"node"`           // The node that runs it.
	Path string          `json:"path"`           // The path of the operation after /api/v1, with its query.
	Body json.RawMessage `json:"body,omitempty"` // The request of the operation.
}

// An Action is an operation that StartJob accepts, with what it is called for.
type Action struct {
	*Operation
	Act    string // the name in the audit log
	Object string // likewise; empty if it is about the node itself
}

func actions() []Action {
	return []Action{
		{Operation: CreateSlot.Operation, Act: model.ActSlotCreate},
		{Operation: RemoveSlot.Operation, Act: model.ActSeatRemove},
		{Operation: DeactivateSlot.Operation, Act: "slot.deactivate"},
		{Operation: TestSlot.Operation, Act: "slot.test"},
		{Operation: ChangeCode.Operation, Act: model.ActSlotChangeCode},
		{Operation: SetMode.Operation, Act: model.ActSlotSetMode},
		{Operation: RotateCode.Operation, Act: model.ActSlotRotate},
		{Operation: TryCode.Operation, Act: "slot.try-code"},
		{Operation: PrepareCustody.Operation, Act: "slot.prepare"},
		{Operation: LeaveCustody.Operation, Act: "custody.request"},
		{Operation: CreateBackup.Operation, Act: "backup.create"},
		{Operation: TestDestinations.Operation, Act: "backup.test"},
		{Operation: RestartApplication.Operation, Act: "app.restart"},
		{Operation: SetLevel.Operation, Act: model.ActSeatLevel},
		{Operation: SetProtection.Operation, Act: "node.protect"},
		{Operation: RenewIdentity.Operation, Act: "identity.renew"},
		{Operation: Reload.Operation, Act: "node.configure"},
	}
}

// IsAction reports whether StartJob accepts an operation.
func (o *Operation) IsAction() bool {
	return slices.ContainsFunc(actions(), func(a Action) bool { return a.Operation == o })
}

// Action returns what a call does, or false if a job cannot make that call.
func (n NodeCall) Action() (Action, bool) {
	target, err := url.ParseRequestURI(n.Path)
	if err != nil || !strings.HasPrefix(n.Path, "/") || strings.Contains(n.Path, "#") {
		return Action{}, false
	}

	for _, action := range actions() {
		object, matches := objectIn(action.Path, target.EscapedPath())
		if !matches {
			continue
		}

		action.Object = object
		if action.Operation == CreateSlot.Operation {
			var slot struct{ Label string }
			_ = json.Unmarshal(n.Body, &slot) // the node refuses a malformed body
			action.Object = "slot/" + strings.TrimSpace(slot.Label)
		}
		return action, true
	}
	return Action{}, false
}

// objectIn compares a path with that of an operation, and returns the slot or application that it names.
func objectIn(pattern, path string) (object string, matches bool) {
	wanted := strings.Split(pattern, "/")
	segments := strings.Split(path, "/")
	if len(segments) != len(wanted) {
		return "", false
	}

	for i, segment := range segments {
		value, err := url.PathUnescape(segment)
		switch {
		case err != nil:
			return "", false
		case wanted[i] == ":slot":
			object = "slot/" + value
		case wanted[i] == ":name":
			object = "app/" + value
		case wanted[i] != segment:
			return "", false
		}
	}
	return object, true
}

// A Collector gets a call instead of the node, makes it part of a job, and returns its turn. The call does not name its node.
type Collector func(ctx context.Context, call NodeCall) (acts.Turn, error)

// Collecting returns a client that passes the calls which a job can make to collect. It still makes dry runs and other calls itself.
func (c *Client) Collecting(collect Collector) *Client {
	other := *c
	other.collect = collect
	return &other
}

// collects reports whether the calls of an operation go to the client's Collector.
func (c *Client) collects(o *Operation) bool { return c.collect != nil && o.IsAction() }

// callInJob is call through the client's Collector.
func (c *Client) callInJob(ctx context.Context, target string, q, a any) error {
	address, err := url.Parse(target)
	if err != nil {
		return err
	}
	c.addConsent(address)

	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	defer clear(body) // it may contain codes

	turn, err := c.collect(ctx, NodeCall{Path: address.RequestURI(), Body: body})
	switch {
	case err != nil:
		return err
	case turn.Status == 0:
		return &Error{Code: Uncertain, Message: "the answer of " + turn.Node + " was lost: check before you repeat the action"}
	case turn.Status >= http.StatusBadRequest:
		return ErrorIn(turn.Answer)
	case turn.Status == http.StatusNoContent:
		return nil
	}

	if err := json.Unmarshal(turn.Answer, a); err != nil {
		return fmt.Errorf("the node's response cannot be read: %w", err)
	}
	return nil
}

// ErrorIn returns the error in the body of a response that reports one.
func ErrorIn(body []byte) *Error {
	var refusal ErrorResponse
	_ = json.Unmarshal(body, &refusal) // the defaults below then apply
	refusal.Error.Code = cmp.Or(refusal.Error.Code, Uncertain)
	refusal.Error.Message = cmp.Or(refusal.Error.Message, "the answer of the node cannot be read: check before you repeat the action")
	return &refusal.Error
}

// IsUncertain reports whether an action may have taken effect in spite of an error with this code.
func (c Code) IsUncertain() bool {
	return slices.Contains([]Code{Internal, Uncertain, Behind, DiskFull, DiskError}, c)
}

// IsQuestion reports whether an error only asks the caller to confirm something, and to call again.
func IsQuestion(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (len(e.Confirm) > 0 || e.Loss != "" || e.Code == Unreviewed)
}

// LeavesCodeUntried reports whether an error is certain not to come from a wrong authentication code.
func LeavesCodeUntried(err error) bool {
	code := CodeOf(err)
	return code == Offline || code == NeedsApproval || code == Upgrade
}
