// Package source connects the reporter of package notify to a node and its status page.
package source

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/situation"
)

// Attach gives a node its reporter and its findings, which use the same source as the pages. The caller runs the reporter.
func Attach(n *node.Node, source *situation.Source, log *slog.Logger) {
	n.SetPeerProblems(source.Findings)
	n.SetReporter(notify.NewReporter(n.Name(), &host{node: n, source: source}, n.NotifyTiming(), log))
}

// host implements notify.Host.
type host struct {
	node   *node.Node
	source *situation.Source

	first sync.Once
	since time.Time // when the node was first seen to take part in its cluster
}

func (h *host) member() (*node.Member, error) {
	m, err := h.node.Member()
	if err == nil {
		h.first.Do(func() { h.since = time.Now() })
	}
	return m, err
}

func (h *host) NodeState() notify.NodeState {
	self := h.node.Name()
	m, err := h.member()
	if err != nil || m.StillMember() != nil {
		name, member := h.node.StoredCluster()
		switch {
		case !member:
			return notify.NodeState{Cluster: name, Role: notify.Outside, Members: []string{self}}
		case errors.Is(err, nodekey.ErrSealed):
			return notify.NodeState{Cluster: name, Role: notify.Alone}
		}
		return notify.NodeState{Cluster: name} // it is being unsealed
	}

	state := m.State()
	s := notify.NodeState{Cluster: m.Identity.ClusterName(), Members: slices.Sorted(maps.Keys(state.Nodes))}
	for _, name := range s.Members {
		if name == self {
			continue
		}
		if seen := m.Peers.Seen(name); seen.Answers {
			s.Answering = append(s.Answering, name)
			if seen.Health.Notifies {
				s.Notifying = append(s.Notifying, name)
			}
		}
	}

	s.Role = role(state, m.Cluster.Status())
	return s
}

// role returns the role of a running member.
func role(state *state.State, status cluster.Status) notify.Role {
	switch {
	case state.Nodes[status.Node].Status != model.Connected:
		return notify.Follower
	case !status.Quorum:
		return notify.Alone
	case status.Leader == status.Node:
		return notify.Leader
	}
	return notify.Follower
}

func (h *host) Look(all bool, open []model.Notice) notify.Observation {
	m, err := h.member()
	switch {
	case errors.Is(err, nodekey.ErrSealed):
		sealed := convert(situation.Sealed(h.node.Name()), h.node.Name(), "")
		sealed.Witness = h.node.Name()
		return notify.Observation{Found: []notify.Problem{sealed}}
	case err != nil:
		return notify.Observation{}
	case time.Since(h.since) < h.node.NotifyTiming().Settle: // just after a start, the node may not have found its problems again
		open = knownRequests(m.State(), open)
	}

	if all {
		return observe(h.source.Current(m), all, open)
	}
	return observe(h.source.CurrentHere(m), all, open)
}

func (h *host) Describe(n model.Notice) notify.Wording {
	state := &state.State{}
	if m, err := h.member(); err == nil {
		state = m.State()
	}
	return describe(n, state, state.Nodes[h.node.Name()].WebURL, time.Now())
}

func (h *host) Ask(ctx context.Context, name string, q notify.Query) (notify.Report, error) {
	m, err := h.member()
	if err != nil {
		return notify.Report{}, err
	}
	return m.Peers.Problems(ctx, name, q)
}

func (h *host) Deliver(ctx context.Context, name string, p notify.Batch) error {
	m, err := h.member()
	if err != nil {
		return err
	}
	return m.Peers.Notify(ctx, name, p)
}

func (h *host) Shared() model.Notices {
	m, err := h.member()
	if err != nil {
		return model.Notices{}
	}
	return m.State().Notices
}

func (h *host) Share(ctx context.Context, change *commands.RecordNotices) error {
	m, err := h.member()
	if err == nil {
		_, err = m.Cluster.Apply(ctx, change, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: m.Name()}))
	}
	return err
}

func (h *host) Kept() (model.Notices, error) { return h.node.KeptNotices() }
func (h *host) Keep(l model.Notices) error   { return h.node.KeepNotices(l) }
