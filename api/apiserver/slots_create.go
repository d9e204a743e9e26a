package apiserver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/slots"
)

func previewSlot(c *call, q api.PreviewSlotRequest) (slots.Return, error) {
	if err := c.authorize(model.MayManageSlots, cmp.Or(strings.TrimSpace(q.Label), model.AnySlot)); err != nil {
		return slots.Return{}, err
	}
	return c.m.PreviewSlot(c.ctx, slots.Request{NewSlot: slots.NewSlot{Label: q.Label, Module: q.Module, Serial: q.Serial}, For: q.For})
}

func createSlot(c *call, r slots.Request) (api.CreateSlotResponse, error) {
	defer clear(r.Code)
	if err := httpserve.CheckNewLabel(c.http, r.Label); err != nil {
		return api.CreateSlotResponse{}, err
	}

	r.Label = strings.TrimSpace(r.Label)
	if err := c.authorize(model.MayManageSlots, r.Label); err != nil {
		return api.CreateSlotResponse{}, err
	}

	v, err := c.slotAfter(r.Label, createTokens(c, r))
	if err != nil {
		return api.CreateSlotResponse{}, err
	}
	return api.CreateSlotResponse{View: v, Resumed: slots.Resumed(c.m.State(), r.Label, c.m.Name()),
		Domain: slots.InDomain(c.m.State(), r.Label, c.m.Name(), time.Now())}, nil
}

// createTokens creates the token of this node, and then those of the other nodes. A repeated request creates those that are missing.
func createTokens(c *call, r slots.Request) error {
	others, err := otherNodesOf(c, r)
	if err != nil {
		return err
	}

	own := r
	own.Code = bytes.Clone(r.Code)
	own.OrNew = r.OrNew || (r.Serial != "" && len(others) > 0)

	_, repeated := c.m.State().Slots[r.Label].Seats[c.m.Name()]
	switch {
	case len(others) == 0, c.dryRun && !repeated:
		return c.m.CreateSlot(c.ctx, c.caller(), own)
	case !repeated:
		return createInJob(c, r, &own, others)
	}

	clear(own.Code)
	if c.dryRun || c.http.QueryParam(api.ReviewedParam) != "" {
		return httperr.Invalid("this node has the slot, and a review shows the token of one node: call %s%s", api.OnPrefix, others[0])
	}
	return createInJob(c, r, nil, others)
}

// otherNodesOf returns the other nodes that are to get a token by this call.
func otherNodesOf(c *call, r slots.Request) ([]string, error) {
	s := c.m.State()
	me := c.m.Name()
	for _, node := range r.Nodes {
		if _, member := s.Nodes[node]; !member {
			return nil, httperr.NotFound("\"nodes\" names a node that is not in this cluster")
		}
	}

	switch {
	case len(r.Nodes) > 0 && !slices.Contains(r.Nodes, me):
		return nil, httperr.Invalid("\"nodes\" must include the node that is called, %s", me)
	case r.OnlyHere:
		return nil, nil
	}

	preview, err := c.m.PreviewSlot(c.ctx, r)
	if err != nil {
		return nil, err
	}

	nodes := preview.Nodes
	if len(r.Nodes) > 0 {
		nodes = slices.Compact(slices.Sorted(slices.Values(r.Nodes)))
	}
	others := slices.DeleteFunc(nodes, func(node string) bool {
		_, has := s.Slots[r.Label].Seats[node]
		return has || node == me
	})

	if len(others) > 0 && forward.Received(c.http.Request()) != nil { // a call is passed on only once
		return nil, httperr.New(http.StatusConflict, api.Refused, "nothing was created, because a call that was passed on to %s cannot create the tokens of %s. "+
			"Call a node directly, or ask each node with \"only_here\"", me, strings.Join(others, ", "))
	}
	return others, nil
}

// createInJob creates the tokens of several nodes, and waits for that. own is the request for this node, or nil if it has its token. The
// error is that of this node, or names each node that still lacks a token.
func createInJob(c *call, r slots.Request, own *slots.Request, others []string) error {
	r.Code = bytes.Clone(r.Code) // the job may outlast the request
	j := c.inJob()
	caller := c.caller()
	plan := forward.Plan{Act: model.ActSlotCreate, Object: "slot/" + r.Label, Actor: c.actor, Nodes: others, Wipe: func() { clear(r.Code) }}
	if own != nil {
		plan.Nodes = slices.Concat([]string{c.m.Name()}, others)
	}

	var ownErr error
	plan.Trivial = func(results []forward.Result) bool { return ownErr != nil && results[0].Outcome == forward.Refused }
	plan.Turn = func(ctx context.Context, node string) forward.Result {
		if node != j.m.Name() {
			return createOn(ctx, j, node, r)
		}
		ownErr = j.m.CreateSlot(ctx, caller, *own)
		return ownResult(node, ownErr)
	}

	job := c.m.Forward.Start(plan)
	c.extendDeadline(time.Duration(len(plan.Nodes)) * relayTimeout)
	select {
	case <-job.Finished:
	case <-c.ctx.Done():
		return c.ctx.Err()
	}

	results, _ := job.Results()
	return cmp.Or(ownErr, lackingTokens(r.Label, c.m.Name(), results))
}

// ownResult is the result of this node's turn. The other nodes build on it, so each error ends the job.
func ownResult(node string, err error) forward.Result {
	if err == nil {
		return forward.Result{Node: node, Outcome: forward.Done}
	}

	r := httperr.Classify(err)
	result := forward.Result{Node: node, Outcome: outcomeOf(r.Status, &api.Error{Code: r.Code}), Lines: []string{r.Message}}
	result.Halts = forward.NotTriedAfter(node)
	if _, stopped := review.Of(err); stopped {
		result.Outcome = forward.Refused
	}
	return result
}

// lackingTokens returns an error that names each node that has not created its token.
func lackingTokens(label, here string, results []forward.Result) error {
	var failures []string
	for _, r := range results {
		switch r.Outcome {
		case forward.Done:
		case forward.Skipped:
			failures = append(failures, r.Node+": not tried")
		default:
			failures = append(failures, r.Node+": "+acts.Line(strings.Join(r.Lines, " ")))
		}
	}

	if len(failures) == 0 {
		return nil
	}
	return httperr.New(http.StatusConflict, api.Refused, "slot %q is on %s, but not on all of its nodes (%s). Repeat the request with them in \"nodes\"",
		label, here, strings.Join(failures, "; "))
}

// protocolOnlyHere is the first protocol whose nodes know "only_here". Older ones always create only their own token.
const protocolOnlyHere = 8

// createOn asks another node for its own token in a slot that this node has.
func createOn(ctx context.Context, j jobCaller, node string, r slots.Request) forward.Result {
	s := j.m.State()
	n := slots.Request{NewSlot: r.NewSlot}
	n.Mode = cmp.Or(n.Mode, slots.UsualMode(s.Slots[n.Label].Seats, false))
	n.OrNew = n.Serial != ""
	n.OnlyHere = s.Nodes[node].Protocol >= protocolOnlyHere
	if r.DeclinesDomain() {
		n.WithDomain = r.WithDomain
	}

	body, err := json.Marshal(n)
	if err != nil {
		return forward.Result{Node: node, Outcome: forward.Failed, Lines: []string{"encoding the request: " + err.Error()}}
	}
	defer clear(body)

	result, _ := j.call(ctx, api.NodeCall{Node: node, Path: api.CreateSlot.Path, Body: body}) // the result has the error
	return result
}
