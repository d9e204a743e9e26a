package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/link"
)

// A leader that is frozen or cut off closes no connection, and refuses none. But it is silent, while a
// leader says something to each voter at each beat. A follower that hears nothing may be to blame itself, so it
// asks the other voters; only when a majority hears no leader does one of them stand for election. Such a
// leader could not have anything done either, so little is lost if it only was slow. In a cluster that starts,
// nobody hears a leader as soon as a majority is there, and need not wait for Raft's timeouts.

// Silence is what a voter answers when it is asked whether it hears a leader.
type Silence struct {
	Silent bool   `json:"silent"`        // it hears none
	Active bool   `json:"active"`        // it leads itself, or stands for election just now
	Log    uint64 `json:"log,omitempty"` // how far its log goes; 0 if it could not stand for election at once
	Term   uint64 `json:"term"`          // Raft term; 0: no answer

	// Committed is the last entry that a leader has committed, if that is one of its own term.
	Committed uint64 `json:"committed,omitempty"`
}

const (
	// listenTick is how often a voter looks whether it has heard its leader.
	listenTick = 50 * time.Millisecond

	// silentTicks without a word make a silent leader: more than twice as long as a healthy one ever pauses. They are
	// counted and not measured: a node that was kept from running does not take its own pause for the leader's.
	silentTicks = 5

	// staggerTicks is how much longer than the one before it each voter waits, so that they do not stand against each
	// other. An election takes some flushes to disk.
	staggerTicks = 2

	// eagerTicks is how long a voter asks at each tick; then it does so once in as many, since the others may be
	// away for days.
	eagerTicks = int(time.Second / listenTick)

	// greetTicks is how often a voter greets the others: less than clientIdle.
	greetTicks = int(10 * time.Second / listenTick)

	// silenceTimeout bounds the question: who does not answer hears a leader, for all that is known.
	silenceTimeout = 150 * time.Millisecond
)

// listen stands for election when a majority hears no leader: once for each that fell silent. If that elects
// nobody, Raft's own timeouts do.
func (c *Cluster) listen(p *part, w Watcher) {
	tick := time.NewTicker(listenTick)
	defer tick.Stop()
	var heard time.Time
	var greeted []string
	term, agreed, stood := p.raft.CurrentTerm(), 0, false
	p.quiet.Store(p.patience) // who has just started need not wait for a word
	for n := 0; ; n++ {
		moved := c.moved.wait()
		if others := p.others(); n%greetTicks == 0 || !slices.Equal(others, greeted) {
			greeted = others
			c.tasks.Go(func() { c.greet(p, w, others) })
		}
		if contact := p.lastContact(); contact != heard || p.raft.State() == raft.Leader {
			heard, agreed, stood = contact, 0, false
			p.quiet.Store(0)
		} else if now := p.raft.CurrentTerm(); now != term { // somebody stands for election, and gets as long
			term, agreed = now, 0
			p.quiet.Store(0)
		} else {
			p.quiet.Add(1)
		}
		quiet := int(p.quiet.Load())
		if s := p.silence(); s.Silent && s.Log > 0 && !stood && !p.overlooked() && (quiet < eagerTicks+int(p.patience-silentTicks) || quiet%eagerTicks == 0) {
			if place := c.place(p, w, false); place < 0 {
				agreed = 0
			} else if agreed++; agreed > place*staggerTicks {
				stood = true
				c.stand(p, "a majority hears no leader")
			}
		}
		if p.raft.State() == raft.Leader { // it has nobody to listen to, and only greets
			select {
			case <-moved:
			case <-time.After(time.Duration(greetTicks) * listenTick):
			case <-p.ctx.Done():
			}
			n = -1
			tick.Reset(listenTick)
		}
		select {
		case <-tick.C:
		case <-p.ctx.Done():
			return
		}
	}
}

// overlooked reports whether another voter may be about to stand for election without having counted this one, which until
// this tick said that it hears a leader. One tick later that voter is known to stand. Of three voters, none finds a majority
// without the other follower.
func (p *part) overlooked() bool {
	return p.quiet.Load() == p.patience && len(p.named(raft.Voter)) > 3
}

// silence is what this node answers others. Before Start it says nothing that counts.
func (c *Cluster) silence() Silence {
	p := c.part.Load()
	if p == nil {
		return Silence{}
	}
	s, last := p.silence(), p.raft.CommitIndex()
	var entry raft.Log
	if p.raft.State() == raft.Leader && c.store.GetLog(last, &entry) == nil && entry.Term == s.Term {
		s.Committed = last
	}
	return s
}

// silence tells whether this node hears a leader.
func (p *part) silence() Silence {
	s := Silence{Term: p.raft.CurrentTerm(), Silent: p.quiet.Load() >= p.patience}
	switch standing, state := p.standing.Load(), p.raft.State(); {
	case standing, state == raft.Leader:
		s.Silent, s.Active = false, true
	case state == raft.Candidate:
		s.Active = !s.Silent
	case state == raft.Follower && p.disk.trouble() == nil:
		s.Log = p.raft.LastIndex()
	}
	return s
}

// others are the voters besides this node and the leader; none if this node has no vote.
func (p *part) others() []string {
	voters, leader := p.named(raft.Voter), p.leader()
	if !slices.Contains(voters, p.Node) {
		return nil
	}
	return slices.DeleteFunc(voters, func(name string) bool { return name == p.Node || name == leader })
}

// greet keeps connections to the other voters ready, which an election would wait for otherwise. To Raft it is an entry
// of a term long past, which nobody takes.
func (c *Cluster) greet(p *part, w Watcher, others []string) {
	ctx, cancel := context.WithTimeout(p.ctx, link.HandshakeTimeout)
	defer cancel()
	for _, name := range others {
		if _, err := w.Silence(ctx, name); err == nil {
			old := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
			fresh(func() error {
				return p.Transport.AppendEntries(raft.ServerID(name), raft.ServerAddress(name), old, new(raft.AppendEntriesResponse))
			})
		}
	}
}

// place asks the other voters whether they hear a leader, and returns this node's place among those who do not, or among
// all who answer if the leader is known to be gone. Who has the longest log comes first, since the others would not vote
// for a shorter one. It is -1 if this node has no vote, if they are no majority, and if somebody leads or stands for election
// already; who is in a later term has been asked for a vote, and this node will be.
func (c *Cluster) place(p *part, w Watcher, gone bool) int {
	voters := p.named(raft.Voter)
	if !slices.Contains(voters, p.Node) {
		return -1
	}
	type answer struct {
		from string
		Silence
	}
	self, others := p.silence(), p.others()
	answers := make(chan answer, len(others))
	for _, name := range others {
		c.tasks.Go(func() { // on its own when it takes too long: the next question finds the connection ready
			ctx, cancel := context.WithTimeout(p.ctx, link.HandshakeTimeout)
			defer cancel()
			s, _ := w.Silence(ctx, name) // no answer: it may hear a leader
			answers <- answer{name, s}
		})
	}
	patience, cancel := context.WithTimeout(context.Background(), silenceTimeout)
	defer cancel()
	agree, before := 1, 0
	for range others {
		a := answer{}
		select {
		case a = <-answers:
		case <-patience.Done():
		}
		if a.Active || a.Term > self.Term {
			return -1
		}
		if a.Silent || gone && a.Term > 0 {
			agree++
			if a.Log > self.Log || a.Log == self.Log && a.from < p.Node {
				before++
			}
		}
	}
	if agree <= len(voters)/2 {
		return -1
	}
	return before
}
