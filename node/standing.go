package node

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A node that was removed is told nothing any more: the others close their connections to it. So it asks, as a
// node that joins would, which needs no membership; and it believes the answer, since it comes from a member
// whose identity it knows, and from a later state than its own.

const (
	standingPath  = "/node/v1/standing"
	standingEvery = 2 * time.Second // while it is not clear
	standingLater = time.Minute     // once the node is known to be removed: it may have been a mistake
	standingTime  = 3 * time.Second // for one answer
	maxStanding   = 1 << 10
)

// standing is whether this node is still a member, as far as it has found out.
type standing struct {
	m     *Member
	apart atomic.Pointer[LeftBehind] // see Member.Apart
}

// A standingAnswer is what a member says of the node that asks.
type standingAnswer struct {
	Member bool        `json:"member"`
	Index  uint64      `json:"index"` // of the state that says so
	Left   *LeftBehind `json:"left,omitempty"`
	Knows  bool        `json:"knows,omitempty"` // its audit log has the last entry of the node that asks
}

// LeftBehind records that another node was forced to continue without this one.
type LeftBehind struct {
	Node string    `json:"node"` // the node that continued
	Time time.Time `json:"time"`
	By   string    `json:"by"`
}

// serve answers who knows the name and the hash of the identity key of a node. A member that does not
// see the cluster itself knows nothing.
func (st *standing) serve(w http.ResponseWriter, r *http.Request) {
	s := st.m.State()
	if !st.m.ready.Load() || !st.m.Cluster.Status().Quorum || s.Nodes[st.m.Name()].Status != model.Connected {
		http.Error(w, "unknown at the moment", http.StatusServiceUnavailable)
		return
	}
	n, ok := s.Nodes[r.FormValue("node")]
	a := standingAnswer{Member: ok && n.Admits(r.FormValue("key")), Index: s.Index}
	if f, left := s.LeftBehind(r.FormValue("key")); left {
		a.Left = &LeftBehind{f.Node, f.Time, f.By}
	}
	if seq, err := strconv.ParseUint(r.FormValue("seq"), 10, 64); err == nil {
		e, has := s.EntryAt(seq)
		a.Knows = has && e.Hash == r.FormValue("hash")
	}
	acts.Respond(w, http.StatusOK, a)
}

// Apart tells of a node that was forced to rule without this one, although this one has a majority: there are two
// clusters then. nil: there is none.
func (m *Member) Apart() *LeftBehind { return m.standing.apart.Load() }

// Left tells how this node was left behind; nil: it was not.
func (m *Member) Left() *LeftBehind {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	return m.Identity.rec.Left
}

// Removed is since when this node knows that it was removed from its cluster; zero while it is a member.
func (m *Member) Removed() time.Time {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	return m.Identity.rec.Removed
}

// StillMember refuses what a removed node does not do any more: everything.
func (m *Member) StillMember() error {
	if m.node.dissolving.Load() {
		return acts.Refuse("node %s is leaving its cluster", m.Name())
	}
	if m.Removed().IsZero() {
		return nil
	}
	if l := m.Left(); l != nil {
		return acts.Refuse("node %s was left behind at %s, when %s was forced to continue without it. To use it again, run \"keyferry cluster leave\" on it and let it join again", m.Name(), l.Time.UTC().Format("2006-01-02 15:04 UTC"), l.Node)
	}
	return acts.Refuse("node %s was removed from cluster %q. To use it again, run \"keyferry cluster leave\" on it and let it join again",
		m.Name(), m.State().Cluster.Name)
}

// watch finds out whether this node was removed.
func (st *standing) watch(ctx context.Context) {
	for {
		st.check(ctx)
		wait := standingEvery
		if !st.m.Removed().IsZero() {
			st.forget(ctx)
			wait = standingLater
		}
		if retry.Sleep(ctx, wait) != nil {
			return
		}
	}
}

// forget closes the slots of a removed node, and forgets the codes that it has in memory: nobody decides any more
// who may use them here. What is stored stays as it is, since it may have been a mistake.
func (st *standing) forget(ctx context.Context) {
	st.m.Custody.Close()
	st.m.Slots.CloseAll(ctx)
}

func (st *standing) check(ctx context.Context) {
	s := st.m.State()
	self, here := s.Nodes[st.m.Name()]
	switch {
	case s.Cluster.ID == "" || here && self.Status != model.Connected: // still on its way in
		return
	case st.m.Left() != nil: // for good
		return
	}
	majority := here && st.m.Cluster.Status().Quorum
	backed := majority // by a majority, which does not obey a single node
	var left *LeftBehind
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if name == st.m.Name() || majority && !st.m.Peers.Seen(name).Apart {
			continue
		}
		a, err := st.ask(ctx, name, s)
		later := a.Index > s.Index || a.Index == s.Index && !here
		switch {
		case err != nil:
		case a.Left != nil:
			left = a.Left
			backed = backed || st.defies(left)
		case later && (a.Member || left == nil):
			st.setRemoved(!a.Member, nil)
			return
		default: // it knows no more than this node
			backed = backed || a.Member
		}
	}
	st.apart.Store(left)
	switch {
	case majority:
		st.setRemoved(false, nil)
		if left != nil && !st.defies(left) { // also when this node sees no majority for a moment later
			st.defy(left)
		}
	case left != nil && !backed:
		st.setRemoved(true, left)
		st.m.reconnect()
	}
}

// defies tells whether this node goes on, whatever a node says that was forced to rule without it.
func (st *standing) defies(l *LeftBehind) bool {
	st.m.Identity.mu.Lock()
	defer st.m.Identity.mu.Unlock()
	d := st.m.Identity.rec.Defied
	return d != nil && d.Node == l.Node && d.Time.Equal(l.Time)
}

func (st *standing) defy(l *LeftBehind) {
	st.m.Identity.mu.Lock()
	defer st.m.Identity.mu.Unlock()
	st.m.Identity.rec.Defied = l
	if err := st.m.node.saveIdentity(&st.m.Identity.rec); err != nil {
		st.m.log.Error("the node's standing in the cluster cannot be stored", "error", err)
	}
}

// sharesHistory reports whether the cluster that has removed this node is proved to have all changes in s, the node's own state.
func (st *standing) sharesHistory(ctx context.Context, s *state.State) bool {
	if _, here := s.Nodes[st.m.Name()]; !here { // its last change was its own removal
		return true
	}
	return slices.ContainsFunc(slices.Sorted(maps.Keys(s.Nodes)), func(name string) bool {
		if name == st.m.Name() {
			return false
		}
		a, err := st.ask(ctx, name, s)
		return err == nil && !a.Member && a.Knows
	})
}

// ask asks another node about this one, whose state is s.
func (st *standing) ask(ctx context.Context, name string, s *state.State) (standingAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, standingTime)
	defer cancel()
	st.m.Identity.mu.Lock()
	key := model.KeyHash(st.m.Identity.pic)
	st.m.Identity.mu.Unlock()
	q := url.Values{"node": {st.m.Name()}, "key": {key}}
	if n := len(s.Audit); n > 0 {
		q.Set("seq", strconv.FormatUint(s.Audit[n-1].Seq, 10))
		q.Set("hash", s.Audit[n-1].Hash)
	}
	var a standingAnswer
	err := askPeer(ctx, st.m.link.Stranger(), name, standingPath+"?"+q.Encode(), func(r io.Reader) error {
		return json.NewDecoder(io.LimitReader(r, maxStanding)).Decode(&a)
	})
	return a, err
}

// setRemoved keeps what was found out, so that a removed node knows it from its start on.
func (st *standing) setRemoved(removed bool, left *LeftBehind) {
	id := st.m.Identity
	id.mu.Lock()
	defer id.mu.Unlock()
	if removed == !id.rec.Removed.IsZero() {
		return
	}
	id.rec.Removed, id.rec.Left = time.Time{}, left
	if left != nil {
		id.rec.Removed = time.Now().UTC()
		st.m.log.Error("this node was left behind when another was forced to continue without it: it closes its slots", "rules", left.Node,
			"by", left.By, "at", left.Time)
	} else if removed {
		id.rec.Removed = time.Now().UTC()
		st.m.log.Error("this node was removed from its cluster: it does nothing any more, and closes its slots")
	} else {
		st.m.log.Info("this node is a member of its cluster after all")
	}
	if err := id.node.saveIdentity(&id.rec); err != nil {
		st.m.log.Error("the node's standing in the cluster cannot be stored", "error", err)
	}
	st.m.Slots.Nudge()
}

// reconnect opens the connections to others again, and closes those to nodes that are members no more.
func (m *Member) reconnect() {
	m.link.Renew()
	m.link.Recheck()
}
