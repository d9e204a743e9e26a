package node

import (
	"encoding/json"
	"net/http"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
)

// serveDomain answers a node that asks for the key of a new domain.
func (p *Peers) serveDomain(w http.ResponseWriter, r *http.Request) {
	var q domains.TakeRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, acts.MaxQuestion)).Decode(&q); err != nil {
		acts.Respond(w, http.StatusBadRequest, domains.TakeResponse{Error: "the request cannot be read"})
		return
	}
	wrapped, err := p.m.Domains.Give(r.Context(), link.PeerOf(r), q)
	if err != nil {
		// The request was understood, and the refusal is its answer. The asking node ignores the status, and reads Error.
		acts.Respond(w, http.StatusOK, domains.TakeResponse{Error: err.Error()})
		return
	}
	acts.Respond(w, http.StatusOK, domains.TakeResponse{Wrapped: wrapped})
}
