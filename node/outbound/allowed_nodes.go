package outbound

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/state"
)

// allowedID stands below Path for a node's allowed addresses. The ID of a secret is a hash, and so is never the same.
const allowedID = "allowed"

// maxAllowed bounds that answer.
const maxAllowed = 1 << 20

func (m *Manager) serveAllowed(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(m.Allowed())
}

// nodesRefusing returns the nodes that may not use an address. It leaves out those that do not answer.
func (m *Manager) nodesRefusing(ctx context.Context, s *state.State, address string) []string {
	nodes := slices.Sorted(maps.Keys(s.Nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			if allowed, known := m.allowedOn(ctx, node); !known || allowed.refusal(node, address) == nil {
				nodes[i] = ""
			}
		})
	}

	asking.Wait()
	return slices.DeleteFunc(nodes, func(node string) bool { return node == "" })
}

func (m *Manager) allowedOn(ctx context.Context, node string) (allowed Allowed, known bool) {
	if node == m.node {
		return m.Allowed(), true
	}
	if !m.deps.Answers(node) {
		return nil, false
	}

	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	err := m.deps.Get(ctx, node, Path+allowedID, func(r io.Reader) error { return json.NewDecoder(io.LimitReader(r, maxAllowed)).Decode(&allowed) })
	return allowed, err == nil
}
