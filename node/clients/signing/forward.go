package signing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A node whose slot is closed forwards a request with its credential. The other node authenticates and authorizes it again.

// Path is the route for forwarded requests.
const Path = "/node/v1/sign"

type peerRequest struct {
	Credential Credential `json:"credential"`
	Request    Request    `json:"request"`
	Public     bool       `json:"public,omitempty"` // only the public key is wanted

	Decrypt *DecryptRequest `json:"decrypt,omitempty"` // instead of Request

	Record bool `json:"record,omitempty"` // the client has a record, which a node that is behind may not know
}

func (q peerRequest) right() string {
	if q.Decrypt != nil {
		return model.RightDecrypt
	}
	return model.RightSign
}

type peerResponse struct {
	Signature Signature `json:"signature,omitzero"`
	Public    PublicKey `json:"public,omitzero"`
	Plaintext Plaintext `json:"plaintext,omitzero"`
	Error     *Error    `json:"error,omitempty"`
}

func (a peerResponse) err() error {
	if a.Error == nil {
		return nil // not a nil *Error
	}
	return a.Error
}

// clientError converts an error for the client.
func clientError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return fail(http.StatusServiceUnavailable, "unavailable", "%s", err)
}

// Serve answers other nodes.
func (s *Signing) Serve(w http.ResponseWriter, r *http.Request) {
	var q peerRequest
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4*maxMessage))
	d.DisallowUnknownFields()
	if err := d.Decode(&q); err != nil {
		acts.Respond(w, http.StatusBadRequest, peerResponse{Error: invalid("the request cannot be read")})
		return
	}
	acts.Respond(w, http.StatusOK, s.handle(r.Context(), q, false))
}

// tryElsewhereError means that this node cannot use a key now, and another one may.
type tryElsewhereError struct{ error }

func (n tryElsewhereError) Unwrap() error { return n.error }

// peerError converts the error for a peer. 501 means that the HSM refuses the mechanism, which another HSM may support.
func (n tryElsewhereError) peerError() *Error {
	if errors.Is(n, hsm.Unsupported) {
		return fail(http.StatusNotImplemented, "invalid", "%s", n)
	}
	return fail(http.StatusServiceUnavailable, "slot_closed", "%s", n)
}

// forward forwards a request to the nodes that have the key in an open slot, until one answers.
func (s *Signing) forward(ctx context.Context, slot, key string, q peerRequest, why *Error) (peerResponse, error) {
	problems := map[string]string{s.h.Name(): why.Message}
	var refusal error // a permanent error, which the client does not retry
	note := func(node string, e *Error) {
		if e.Status == http.StatusNotImplemented {
			refusal = invalid("the HSM of %s cannot %s in this way with this key: %s", node, q.right(), e.Message)
		}
	}

	note(s.h.Name(), why)
	for _, node := range s.holders(slot, key) {
		var a peerResponse
		err := s.peers.Post(ctx, node, Path, q, &a)
		if err == nil && (a.Error == nil || a.Error.Status < 500) {
			return a, a.err()
		}
		if err == nil {
			err = a.Error
			note(node, a.Error)
		}
		problems[node] = err.Error()
	}

	if refusal != nil {
		return peerResponse{}, refusal
	}
	return peerResponse{}, s.unusable(slot, key, problems)
}

// holders returns the other reachable nodes that have a key in an open slot, in random order to spread the load.
func (s *Signing) holders(slot, key string) (nodes []string) {
	state := s.h.State()
	for node, seat := range state.Slots[slot].Seats { // map order is random
		if state.Keys[slot][node].List().Has(key) && node != s.h.Name() && seat.State == model.Active && s.peers.Answers(node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// unusable explains why no node can use a key now. problems holds each node's error.
func (s *Signing) unusable(slot, key string, problems map[string]string) error {
	state := s.h.State()
	var closed, offline, other []string
	for _, node := range slices.Sorted(maps.Keys(state.Slots[slot].Seats)) {
		has := state.Keys[slot][node].List().Has(key)
		switch {
		case !has:
		case node != s.h.Name() && !s.peers.Answers(node):
			offline = append(offline, node)
		case state.Slots[slot].Seats[node].State != model.Active:
			closed = append(closed, node)
		default:
			other = append(other, node+": "+problems[node])
		}
	}

	text := fmt.Sprintf("no node can use this key of slot %q now", slot)
	if len(closed) > 0 {
		text += "; the slot is closed on " + strings.Join(closed, ", ") + ": activate it"
	}
	if len(offline) > 0 {
		text += "; offline: " + strings.Join(offline, ", ")
	}

	for _, problem := range other {
		text += "; " + problem
	}

	e := fail(http.StatusServiceUnavailable, "slot_closed", "%s", text)
	e.Retry = 10 * time.Second
	return e
}
