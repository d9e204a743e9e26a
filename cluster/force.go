package cluster

import (
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Reach is how far the log of a node goes. Of two nodes without a leader, the one with the higher term knows more, and
// of two with the same, the one with the higher index.
type Reach struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// Before tells whether o goes further.
func (r Reach) Before(o Reach) bool { return r.Term < o.Term || r.Term == o.Term && r.Index < o.Index }

// Reach tells how far this node's log goes, committed or not.
func (c *Cluster) Reach() (Reach, error) {
	index, err := c.store.LastIndex()
	if err != nil {
		return Reach{}, err
	}
	var entry raft.Log
	if index > 0 {
		if err := c.store.GetLog(index, &entry); err != nil {
			return Reach{}, err
		}
	}
	r := Reach{entry.Term, index}
	snapshots, err := c.snaps.List()
	if err != nil {
		return Reach{}, err
	}
	if len(snapshots) > 0 && snapshots[0].Index > r.Index {
		r = Reach{snapshots[0].Term, snapshots[0].Index}
	}
	return r, nil
}

// Force has this node go on as the only one, with all that its log has: an entry may be confirmed without this node
// having heard so. Nobody but a person can know that the others do not come back. Raft ends and begins again meanwhile.
func (c *Cluster) Force(cmd *commands.ForceRule, actor model.Actor) error {
	c.turning.Lock()
	defer c.turning.Unlock()
	p := c.part.Load()
	if err := commands.Validate(cmd, actor); err != nil {
		return err
	}
	if c.Rejoining() {
		return errRejoining
	}
	if p == nil || c.Status().Quorum {
		return model.Errorf(model.Conflict, "node %q has a majority, so it does not have to continue alone", c.Status().Node)
	}
	m := model.Meta{Time: time.Now().UTC().Truncate(time.Millisecond), Node: p.Node, Actor: actor}
	order := &commands.LogEntry{Kind: cmd.Kind(), Meta: m, Command: cmd}
	if err := fsm.CheckForce(c.State(), cmd, m); err != nil { // before anything is stopped
		return err
	}
	if err := c.end(p); err != nil {
		return model.Errorf(model.Internal, "Raft does not end: %v", err)
	}
	next, err := c.rule(p, order)
	if err == nil {
		c.outcomes.skip() // who waits for a command that was in the log is told to look
		c.publish(next)
	}
	n := p.Network
	n.Transport = n.Another()
	if again := c.begin(n, false); again != nil {
		return model.Errorf(model.Internal, "restart the daemon of this node: %v", again)
	}
	return err
}

// rule makes the snapshot with which the new generation begins. It is there as a whole or not at all, and from then on
// it counts: whatever is left of the old log lies before it.
func (c *Cluster) rule(p *part, order *commands.LogEntry) (*state.State, error) {
	last, err := c.Reach()
	if err != nil {
		return nil, err
	}
	s, err := c.ahead(last.Index)
	if err != nil {
		return nil, err
	}
	next, err := fsm.Next(s, last.Index+1, order)
	if err != nil {
		return nil, err
	}
	c.cfg.Fault("force: before")
	self := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(p.Node), Address: raft.ServerAddress(p.Node)}}}
	sink, err := c.snaps.Create(raft.SnapshotVersionMax, next.Index, last.Term, self, next.Index, p.Transport)
	if err == nil {
		err = snapshot{next}.Persist(sink)
	}
	if err != nil {
		return nil, model.Errorf(model.Internal, "the cluster is as it was: its new state cannot be written: %v", err)
	}
	c.cfg.Fault("force: decided")
	if err := c.dropReplacedLog(); err != nil {
		c.log.Warn("the log from before is not removed", "error", err)
	}
	return next, nil
}

// ahead is the State with everything up to the end of the log. It is not published: it may not come to be.
func (c *Cluster) ahead(last uint64) (*state.State, error) {
	s := c.State()
	first := s.Index + 1
	if snapshots, err := c.snaps.List(); err != nil {
		return nil, err
	} else if len(snapshots) > 0 { // which the State has, and the log may not
		first = max(first, snapshots[0].Index+1)
	}
	for i := first; i <= last; i++ {
		var l raft.Log
		if err := c.store.GetLog(i, &l); err != nil {
			return nil, err
		}
		if l.Type != raft.LogCommand {
			continue
		}
		e, err := commands.DecodeLogEntry(l.Data)
		if err != nil {
			return nil, err
		}
		s, _ = fsm.Next(s, i, e) // what is refused stands in the trail
	}
	return s, nil
}
