package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/model"
)

// When a leader's process ends, its followers need not wait until they miss its heartbeats: each holds an
// idle connection to the leader's host, which breaks at once, and a new one is refused, which only a host
// without the process does. A follower then campaigns at once, by the message with which a leader hands
// over (TimeoutNow). Raft's rules for votes are the same as ever, so a wrong guess costs an election and
// nothing else. A host that is frozen or cut off refuses nothing: see silence.go for that.

// Watcher is what a Forwarder can be besides: it knows soon when a leader is lost.
type Watcher interface {
	// Gone waits until it has reached node and node's process has ended. It fails only when ctx ends.
	Gone(ctx context.Context, node string) error
	// Silence asks node whether it hears a leader.
	Silence(ctx context.Context, node string) (Silence, error)
}

// succeed has this node know at once when the process of a leader ends, again and again. One of the other voters
// stands for election then; if it cannot win, all soon notice that there is silence.
func (c *Cluster) succeed(p *part, w Watcher) {
	for !p.ended() {
		moved := c.moved.wait()
		leader := p.leader()
		if leader == "" || leader == p.Node {
			select {
			case <-moved:
				continue
			case <-p.ctx.Done():
				return
			}
		}
		ctx, cancel := c.reign(p.ctx, p, leader, 0)
		if w.Gone(ctx, leader) == nil && c.place(p, w, true) == 0 && p.leader() == leader {
			c.stand(p, "the process of "+leader+" has ended")
		}
		cancel()
	}
}

// reign returns a context that ends some time after leader has ceased to be it, as far as this node
// knows, or this node closes.
func (c *Cluster) reign(ctx context.Context, p *part, leader string, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for moved := c.moved.wait(); p.leader() == leader && !p.ended(); moved = c.moved.wait() {
			select {
			case <-moved:
			case <-p.ctx.Done():
			case <-ctx.Done():
				return
			}
		}
		select {
		case <-time.After(grace):
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// stand has this node stand for election.
func (c *Cluster) stand(p *part, reason string) {
	if c.disk.trouble() != nil || c.State().HasNamesake(p.Node, p.Joined) {
		return
	}
	c.log.Info("this node stands for election", "reason", reason)
	p.standing.Store(true)
	defer p.standing.Store(false)
	p.quiet.Store(0) // others wait a moment for what becomes of it
	if err := p.callOn(p.Node); err != nil {
		c.log.Warn("this node cannot stand for election; it waits for the usual time", "error", err)
	}
}

// callOn sends a node the message with which a leader hands over to it: it stands for election at once.
func (p *part) callOn(node string) error {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(p.Node), Addr: []byte(p.Node)}
	return p.Transport.TimeoutNow(raft.ServerID(node), raft.ServerAddress(node), &raft.TimeoutNowRequest{RPCHeader: header}, new(raft.TimeoutNowResponse))
}

// HandOver gives the lead, which this node must have, to another one. Raft's own way waits until the other has all entries, and
// takes no command meanwhile. In 1.7.3 that may never end where the other is away, and then nothing can be changed any more.
func (c *Cluster) HandOver(to string) error {
	p := c.part.Load()
	if p == nil || p.raft.State() != raft.Leader {
		return model.Errorf(model.NoLeader, "this node does not lead")
	}
	called := make(chan error, 1)
	go func() { called <- p.callOn(to) }()
	enough := time.After(c.cfg.Heartbeat)
	for look := time.Tick(outcomeLook); p.leader() != to; {
		select {
		case err := <-called:
			if err != nil {
				return model.Errorf(model.NoLeader, "node %q cannot take the lead: %v", to, err)
			}
		case <-look:
		case <-enough:
			return model.Errorf(model.NoLeader, "node %q has not taken the lead", to)
		}
	}
	return nil
}

// giveUpLead hands over to the first other voter that takes the lead.
func (c *Cluster) giveUpLead(p *part) error {
	err := error(model.Errorf(model.NoLeader, "no other node has a vote"))
	for _, name := range p.named(raft.Voter) {
		if name == p.Node {
			continue
		}
		if err = c.HandOver(name); err == nil {
			break
		}
	}
	return err
}
