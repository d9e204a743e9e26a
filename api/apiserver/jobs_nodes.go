// This file makes the calls of a job for several nodes, and classifies their answers.

package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
)

func startJob(c *call, q api.StartJobRequest) (api.StartedJob, error) {
	wipe := func() {
		for _, call := range q.Calls {
			clear(call.Body)
		}
	}

	action, nodes, err := checkCalls(c, q.Calls)
	if err == nil {
		err = authorizeAction(c, action)
	}
	if err != nil {
		wipe()
		return api.StartedJob{}, err
	}

	caller := c.inJob()
	turn := func(ctx context.Context, node string) forward.Result {
		call := q.Calls[slices.Index(nodes, node)]
		result, refusal := caller.call(ctx, call)
		if refusal == nil {
			return checkSuccess(action.Operation, result)
		}

		switch {
		case api.IsQuestion(refusal):
			result.Halts = "not tried, because " + node + " needs a confirmation first"
		case hasCode(call.Body) && !api.LeavesCodeUntried(refusal):
			result.Halts = guess.NotTried
		}
		return result
	}

	job := c.m.Forward.Start(forward.Plan{Act: action.Act, Object: action.Object, Actor: c.actor, Nodes: nodes, Turn: turn, Wipe: wipe})
	started, err := c.awaitJob(job.ID, 0)
	return api.StartedJob{Job: started}, err
}

// checkCalls returns the one action of some calls, and their nodes.
func checkCalls(c *call, calls []api.NodeCall) (action api.Action, nodes []string, err error) {
	if len(calls) == 0 {
		return action, nil, httperr.Invalid("\"calls\" must have a call for each node")
	}

	action, _ = calls[0].Action()
	for _, call := range calls {
		other, allowed := call.Action()
		_, member := c.m.State().Nodes[call.Node]
		switch {
		case !allowed:
			return action, nil, httperr.Invalid("a path in \"calls\" is not that of an operation that runs on several nodes")
		case other != action:
			return action, nil, httperr.Invalid("all \"calls\" must have the same operation, and the same slot or application")
		case !member:
			return action, nil, httperr.NotFound("\"calls\" names a node that is not in this cluster")
		case slices.Contains(nodes, call.Node):
			return action, nil, httperr.Invalid("\"calls\" names %s twice", call.Node)
		case !action.Forwards() && nodeIn(call.Body) != call.Node:
			return action, nil, httperr.Invalid("the body of the call for %s must have that name as its \"node\"", call.Node)
		}
		nodes = append(nodes, call.Node)
	}
	return action, nodes, nil
}

// nodeIn returns the node that the body of a call names, or "".
func nodeIn(body []byte) string {
	var q struct{ Node string }
	_ = json.Unmarshal(body, &q) // a malformed body names none
	return q.Node
}

// authorizeAction refuses a job whose calls no node would accept. Each node decides again.
func authorizeAction(c *call, action api.Action) error {
	noun, name, _ := strings.Cut(action.Object, "/")
	s := c.m.State()
	_, slotShown := s.Slots[name]
	_, appShown := s.Apps[name]

	if err := c.checkReach(action.Operation); err != nil {
		return err
	}

	switch {
	case acts.Line(name) != name || len(name) > model.MaxText:
		return httperr.Invalid("the name of the slot or application is not valid")
	case action.Operation == api.CreateSlot.Operation:
		if err := httpserve.CheckNewLabel(c.http, name); err != nil {
			return err
		}
	case s.Hidden().Any() && ((noun == "slot" && !slotShown) || (noun == "app" && !appShown)):
		return httperr.NotFound("this does not exist, or it belongs to an isolated slot for which you have no role")
	}

	if noun == "slot" {
		return c.authorize(action.May, name)
	}
	return c.authorize(action.May, model.AnySlot)
}

// hasCode reports whether the body of an action has an authentication code. It does not decode the code, which would leave a copy.
func hasCode(body []byte) bool {
	var codes struct{ Code, Old, New isGiven }
	_ = json.Unmarshal(body, &codes) // no token gets the code of a malformed body
	return bool(codes.Code || codes.Old || codes.New)
}

// isGiven notes whether a field of JSON has a value.
type isGiven bool

func (g *isGiven) UnmarshalJSON(value []byte) error {
	*g = string(value) != "null" && string(value) != `""`
	return nil
}

// A jobCaller is what a job keeps of the call that has started it.
type jobCaller struct {
	m     *node.Member
	actor model.Actor
	once  bool
}

func (c *call) inJob() jobCaller { return jobCaller{c.m, c.actor, c.asked.Once} }

// call runs a call on its node. The error is the one in the node's answer.
func (j jobCaller) call(ctx context.Context, call api.NodeCall) (forward.Result, error) {
	answer, err := j.send(ctx, call)
	if err != nil {
		r := httperr.Classify(err)
		answer.Status = r.Status
		answer.JSON, _ = json.Marshal(api.ErrorResponse{Error: api.Error{Code: r.Code, Message: r.Message}}) // it has only texts
	}

	result := forward.Result{Node: call.Node, Outcome: forward.Done, Status: answer.Status, JSON: answer.JSON}
	if answer.Status < http.StatusBadRequest {
		return result, nil
	}

	refusal := api.ErrorIn(answer.JSON)
	result.Outcome = outcomeOf(answer.Status, refusal)
	result.Lines = forward.Lines([]string{refusal.Message})
	result.Next = acts.Line(refusal.Approval)
	if isWrongCode(refusal) {
		result.Halts = guess.NotTried
	}
	return result, refusal
}

func (j jobCaller) send(ctx context.Context, call api.NodeCall) (forward.Answer, error) {
	uri := api.Prefix + call.Path
	if action, _ := call.Action(); call.Node != j.m.Name() && action.Forwards() {
		q := forward.Request{Method: http.MethodPost, URI: uri, ContentType: api.JSON, Caller: &j.actor}
		return passOn(ctx, j.m, call.Node, q, call.Body)
	}

	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+j.m.Name()+uri, bytes.NewReader(call.Body))
	if err != nil {
		return forward.Answer{}, httperr.Invalid("the path of the call is not well-formed")
	}
	r.Header.Set("Content-Type", api.JSON)
	if j.once {
		r.Header.Set(api.OnceHeader, "true")
	}
	return j.m.Forward.CallHere(r, j.actor), nil
}

func isWrongCode(e *api.Error) bool { return e.Reason == acts.WrongCode || e.Reason == acts.CodeLocked }

// outcomeOf classifies the error of a call.
func outcomeOf(status int, e *api.Error) forward.Outcome {
	switch {
	case e.Code == api.Offline:
		return forward.Offline
	case e.Code == api.NeedsApproval:
		return forward.Waiting
	case e.Code.IsUncertain():
		return forward.Unknown
	case status < http.StatusInternalServerError || isWrongCode(e):
		return forward.Refused
	}
	return forward.Failed
}

// checkSuccess corrects the result of an operation that reports a failure in its response.
func checkSuccess(op *api.Operation, result forward.Result) forward.Result {
	if err := failureIn(op, result.JSON); err != nil {
		result.Outcome = forward.Failed
		result.Lines = forward.Lines([]string{err.Error()})
	}
	return result
}

func failureIn(op *api.Operation, response []byte) error {
	switch op {
	case api.RestartApplication.Operation:
		var restart acts.RestartResult
		if err := json.Unmarshal(response, &restart); err != nil || restart.OK {
			return err
		}
		return errors.New(restart.Detail)

	case api.TestDestinations.Operation:
		var trials []backups.Trial
		if err := json.Unmarshal(response, &trials); err != nil {
			return err
		}
		return backups.Failed(trials)

	case api.CreateBackup.Operation:
		var backup backups.NodeView
		if err := json.Unmarshal(response, &backup); err != nil {
			return err
		}
		for _, run := range backup.Runs {
			if run.Error != "" {
				return fmt.Errorf("the backup was not stored in %s: %s", run.Target, run.Error)
			}
		}
	}
	return nil
}
