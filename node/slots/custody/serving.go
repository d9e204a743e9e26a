package custody

import (
	"context"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Routes for other nodes.
const (
	ActivatePath = "/node/v1/activate"
	ComparePath  = "/node/v1/compare-code"
	SharesPath   = "/node/v1/custody"
)

// ServeActivate receives a code from the node where a user entered it. It authorizes that user against this node's own state.
func (c *Custody) ServeActivate(w http.ResponseWriter, r *http.Request) {
	h, code, err := c.handovers.read(link.PeerOf(r), handCode, r.Body)
	if err != nil {
		acts.Respond(w, http.StatusOK, answerOf(err))
		return
	}

	// The login continues if the other node disconnects, so that the token's answer is not lost.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), openTimeout)
	defer cancel()

	a := answerOf(c.deps.Slots.ActivateSince(ctx, callers.Unreviewed(h.Actor), h.Slot, code, time.Now().Add(-h.Age)))
	if v, err := c.deps.Slots.One(h.Slot); err == nil {
		a.Active = a.Refused && v.State == model.Active
	}
	acts.Respond(w, http.StatusOK, a)
}

// ServeNeeds sends this node's needs to another node.
func (c *Custody) ServeNeeds(w http.ResponseWriter, r *http.Request) {
	needs := c.Needs()
	if needs == nil {
		needs = []acts.ShareNeed{}
	}
	acts.Respond(w, http.StatusOK, needs)
}

// ServeShares takes shares from the node where their holder has opened them.
func (c *Custody) ServeShares(w http.ResponseWriter, r *http.Request) {
	h, secret, err := c.handovers.read(link.PeerOf(r), handShares, r.Body)
	if err != nil {
		acts.Respond(w, http.StatusOK, answerOf(err))
		return
	}

	given, err := readShares(secret)
	clear(secret)
	if err != nil {
		acts.Respond(w, http.StatusOK, answerOf(err))
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), openTimeout)
	defer cancel()
	acts.Respond(w, http.StatusOK, peerAnswer{Openings: c.accept(ctx, callers.Unreviewed(h.Actor), given)})
	for _, g := range given {
		clear(g.Share)
	}
}
