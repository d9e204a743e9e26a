package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/recovery"
)

// Agreement is whether the nodes have come to the same state.
type Agreement struct {
	Agree bool      `json:"agree"` // all nodes that answer
	Nodes []StateOf `json:"nodes"`

	Split *recovery.Split `json:"split,omitempty"` // set if nodes have applied different changes
}

// StateOf is the state that one node has come to.
type StateOf struct {
	Node  string `json:"node"`
	Index uint64 `json:"index"`
	Hash  string `json:"hash"`
	Error string `json:"error,omitempty"` // why it is not known
}

const (
	statePath = "/node/v1/state"

	// comparePatience is how long nodes that go on changing are tried; two states can be compared as of the same log entry.
	comparePatience = 10 * time.Second
	// catchUp is how long a node that is asked for its state may take to come to an entry.
	catchUp = 2 * time.Second
)

// Compare asks all nodes for a hash of their state as of the same log entry.
func (p *Peers) Compare(ctx context.Context) Agreement {
	ctx, cancel := context.WithTimeout(ctx, comparePatience)
	defer cancel()
	for {
		list, sameIndex := p.states(ctx, p.m.State())
		if slices.ContainsFunc(list, func(s StateOf) bool { return p.Seen(s.Node).Obstacle == acts.Diverged }) {
			return Agreement{Nodes: list}
		}
		if !sameIndex && ctx.Err() == nil {
			continue
		}
		differs := func(s StateOf) bool { return s.Error == "" && s.Hash != list[0].Hash }
		return Agreement{Agree: sameIndex && !slices.ContainsFunc(list, differs), Nodes: list}
	}
}

// states is that of this node, and then those of the others, once they have come as far.
func (p *Peers) states(ctx context.Context, own *state.State) (list []StateOf, sameIndex bool) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(own.Nodes)), func(name string) bool { return name == p.m.Name() })
	list = make([]StateOf, 1+len(names))
	list[0] = StateOf{Node: p.m.Name(), Index: own.Index, Hash: own.Hash()}
	var asked sync.WaitGroup
	for i, name := range names {
		asked.Go(func() {
			s := &list[1+i]
			err := p.Get(ctx, name, fmt.Sprintf("%s?index=%d", statePath, own.Index), func(r io.Reader) error { return json.NewDecoder(r).Decode(s) })
			if s.Node = name; err != nil {
				s.Error = acts.Line(err.Error())
			} else if disk := p.Seen(name).Health.DiskError; disk != "" && s.Index < own.Index {
				s.Error = "it cannot write to its disk: " + disk
			}
		})
	}
	asked.Wait()
	return list, !slices.ContainsFunc(list, func(s StateOf) bool { return s.Error == "" && s.Index != own.Index })
}

// serveState tells another node which state this one has come to, as soon as it has an entry of the log.
func (p *Peers) serveState(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		http.Error(w, "which index?", http.StatusBadRequest)
		return
	}
	s := acts.AwaitState(r.Context(), p.m.Cluster, catchUp, func(s *state.State) bool { return s.Index >= index })
	acts.Respond(w, http.StatusOK, StateOf{Node: p.m.Name(), Index: s.Index, Hash: s.Hash()})
}
