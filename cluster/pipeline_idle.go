package cluster

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's leader has one timer for two purposes: it tells followers that an entry is committed, and keeps talking to them when
// nothing happens. The first should be quick and the second rare. So the timer is short, and the pipeline holds back the
// messages that say nothing new.

const (
	// commitNotice is Raft's timer: a follower applies an entry this long after the leader, or twice as long.
	commitNotice = 5 * time.Millisecond

	// beat is how often an idle leader talks to each voter, which listens for its silence. It talks to all of them at the
	// same instant, because waking a process costs more than a message.
	beat = 100 * time.Millisecond

	// holdBeats limits how long a message is held. Meanwhile Raft cannot react to a refusal of the follower.
	holdBeats = 10
)

// progress announces that this node has stored or applied entries.
type progress struct {
	signal
	stored atomic.Uint64 // the last entry that was written
}

// mayHold reports whether a message tells the follower nothing new. A node that stops holds none, because Raft hands the lead over only
// after such a message has left.
func (d *drained) mayHold(q *raft.AppendEntriesRequest) bool {
	select {
	case <-d.cluster.closed:
		return false
	default:
		return len(q.Entries) == 0 && q.LeaderCommitIndex == d.told
	}
}

// hold delays a message. It returns when there is something new to send, when the leader's term ends, when the node stops, or after
// holdBeats. Until then it repeats the message at each beat to a voter, and only at the last beat to any other node.
func (d *drained) hold(p *part, q *raft.AppendEntriesRequest) error {
	c := d.cluster
	voter := slices.Contains(p.named(raft.Voter), d.node)
	timer := time.NewTimer(beat)
	defer timer.Stop()

	for beats := 0; beats < holdBeats; {
		progressed := c.progress.wait()
		moved := c.moved.wait()
		if c.progress.stored.Load() > q.PrevLogEntry || p.raft.CommitIndex() > q.LeaderCommitIndex ||
			p.raft.State() != raft.Leader || p.raft.CurrentTerm() != q.Term {
			return nil
		}

		timer.Reset(beat - time.Duration(time.Now().UnixNano())%beat)
		select {
		case <-progressed:
		case <-moved:
		case <-c.closed:
			return nil
		case <-p.ctx.Done():
			return nil
		case <-timer.C:
			beats++
			if voter || beats == holdBeats {
				if _, err := d.send(q, new(raft.AppendEntriesResponse)); err != nil {
					return err
				}
			}
		}
	}

	return nil
}
