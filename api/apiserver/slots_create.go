package apiserver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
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

	_, repeated := c.m.State().Slots[r.Label].Seats[c.m.Name()]
	switch {
	case !repeated || len(others) == 0:
		own := r
		own.Code = bytes.Clone(r.Code)
		own.OrNew = r.OrNew || (r.Serial != "" && len(others) > 0)
		if err := c.m.CreateSlot(c.ctx, c.caller(), own); err != nil {
			return err
		}
	case c.dryRun || c.http.QueryParam(api.ReviewedParam) != "":
		return httperr.Invalid("this node has the slot, and a review shows the token of one node: call %s%s", api.OnPrefix, others[0])
	}

	if c.dryRun {
		return nil
	}
	return createElsewhere(c, r, others)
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

// createElsewhere gives other nodes a token in a slot that this node has. Its error names each node that still lacks one.
func createElsewhere(c *call, r slots.Request, nodes []string) error {
	n := slots.Request{NewSlot: r.NewSlot}
	n.Mode = cmp.Or(n.Mode, slots.UsualMode(c.m.State().Slots[n.Label].Seats, false))
	n.OrNew = n.Serial != ""
	if r.DeclinesDomain() {
		n.WithDomain = r.WithDomain
	}

	var failures []string
	wrongCode := false
	for _, node := range nodes {
		if wrongCode { // it must not use up an attempt on every token
			failures = append(failures, node+": not tried")
			continue
		}

		err := createOn(c, node, n)
		if err != nil {
			failures = append(failures, node+": "+acts.Line(err.Error()))
		}
		if refusal, ok := errors.AsType[*api.Error](err); ok {
			wrongCode = refusal.Reason == acts.WrongCode || refusal.Reason == acts.CodeLocked
		}
	}

	if len(failures) == 0 {
		return nil
	}
	return httperr.New(http.StatusConflict, api.Refused, "slot %q is on %s, but not on all of its nodes (%s). Repeat the request with them in \"nodes\"",
		n.Label, c.m.Name(), strings.Join(failures, "; "))
}

// protocolOnlyHere is the first protocol whose nodes know "only_here". Older ones always create only their own token.
const protocolOnlyHere = 8

// createOn asks another node for its own token. A refusal of that node is an *api.Error.
func createOn(c *call, node string, r slots.Request) error {
	r.OnlyHere = c.m.State().Nodes[node].Protocol >= protocolOnlyHere
	body, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encoding the request: %w", err)
	}
	defer clear(body)

	q := forward.Request{Method: api.CreateSlot.Method, URI: api.Prefix + api.CreateSlot.Path, ContentType: "application/json", Caller: &c.actor}
	answer, err := c.passOn(node, q, body)
	if err != nil || answer.Status == http.StatusOK {
		return err
	}

	var refusal api.ErrorResponse
	if json.Unmarshal(answer.JSON, &refusal) != nil || refusal.Error.Message == "" {
		return relayError(node, forward.ErrLost)
	}
	return &refusal.Error
}
