package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
)

// A member that has lost its Raft data replays the cluster's history from the start. The intermediate states are long outdated: they have
// slots that were removed, and lack nodes that have joined. So the node starts no work of its own until it has caught up. Meanwhile it takes
// the list of members from its own record in the store. For a node that gives up a diverged history, see rejoin.go.

// rejoinPause is how long a node waits after an attempt to catch up.
const rejoinPause = 200 * time.Millisecond

// Rejoining returns the other nodes from which this one waits for the cluster's data. ok is false if it does not wait.
func (m *Member) Rejoining() (others []string, ok bool) {
	if !m.behind.Load() {
		return nil, false
	}
	for _, n := range m.otherMembers() {
		others = append(others, n.Name)
	}
	return others, true
}

// otherMembers returns the other nodes in this node's own record.
func (m *Member) otherMembers() []model.Node {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.Identity.rec.Members), func(n model.Node) bool { return n.Name == m.Name() })
}

// nodes returns the members of the cluster as the replicated state s lists them. While the node catches up and s is older than the
// node's own record of the members, it returns the members in that record instead.
func (m *Member) nodes(s *state.State) map[string]model.Node {
	if !m.behind.Load() {
		return s.Nodes
	}
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	if s.Index >= m.Identity.rec.MembersAt {
		return s.Nodes
	}
	nodes := map[string]model.Node{}
	for _, n := range m.Identity.rec.Members {
		nodes[n.Name] = n
	}
	return nodes
}

// rejoin waits until a node that is behind has caught up, and reports whether that was before ctx ended.
func (m *Member) rejoin(ctx context.Context) bool {
	if !m.behind.Load() {
		return true
	}

	m.log.Warn("this node waits for the cluster's data, and does nothing else until it has caught up")
	asking, stop := context.WithCancel(ctx)
	defer stop()

	m.tasks.Go(func() {
		for {
			m.compareLogs(asking)
			if retry.Sleep(asking, rejoinPause) != nil {
				return
			}
		}
	})

	for m.replica.Rejoin(ctx) != nil {
		if retry.Sleep(ctx, rejoinPause) != nil {
			return false
		}
	}

	m.behind.Store(false)
	m.link.Recheck()
	m.log.Info("this node has caught up with its cluster")
	return true
}

// compareLogs asks the other nodes how far their Raft logs go. If all voters answer, this node can help to elect a leader.
func (m *Member) compareLogs(ctx context.Context) {
	others := m.otherMembers()
	var asked sync.WaitGroup
	for _, n := range others {
		asked.Go(func() { m.Peers.poll(ctx, n.Name) })
	}
	asked.Wait()

	var longest cluster.Reach
	for _, n := range others {
		switch seen := m.Peers.Seen(n.Name); {
		case n.NoVote:
		case !seen.Answers:
			return
		case longest.Before(seen.Health.Reach):
			longest = seen.Health.Reach
		}
	}

	m.replica.VoteFrom(longest)
}

// recordMembers keeps the members in the node's own record current.
func (m *Member) recordMembers(ctx context.Context) {
	for {
		s, changed := m.Cluster.Watch()
		if err := m.Identity.setMembers(s); err != nil {
			m.log.Warn("the members of the cluster cannot be stored; without them, this node cannot be repaired", "error", err)
			retry.Sleep(ctx, time.Minute)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// joined returns when this node was admitted, by its own record.
func (id *Identity) joined() time.Time {
	id.mu.Lock()
	defer id.mu.Unlock()
	for _, n := range id.rec.Members {
		if n.Name == id.node.cfg.Name {
			return n.Joined
		}
	}
	return time.Time{}
}

// connectedIn reports whether s lists this node as a connected member. An earlier node with the same name does not count.
func (id *Identity) connectedIn(s *state.State) bool {
	return s.Nodes[id.node.cfg.Name].Status == model.Connected && !s.HasNamesake(id.node.cfg.Name, id.joined())
}

// setMembers copies the members of s into the node's own record. It writes only if the cluster's generation has changed, or something
// that is needed to reach the members: their names, addresses, keys, status or right to vote.
func (id *Identity) setMembers(s *state.State) error {
	if !id.connectedIn(s) {
		return nil
	}

	var members []model.Node
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		members = append(members, s.Nodes[name])
	}

	same := func(a, b model.Node) bool {
		return a.Name == b.Name && a.PeerAddress == b.PeerAddress && a.Key == b.Key && a.Status == b.Status && a.NoVote == b.NoVote
	}

	id.mu.Lock()
	defer id.mu.Unlock()
	rec := id.rec
	if rec.MembersAt != 0 && rec.Generation == s.Cluster.Generation && slices.EqualFunc(rec.Members, members, same) {
		return nil
	}

	rec.Members = members
	rec.MembersAt = s.Index
	rec.Generation = s.Cluster.Generation
	if err := id.node.saveIdentity(&rec); err != nil {
		return err
	}
	id.rec = rec
	return nil
}
