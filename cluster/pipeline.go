package cluster

import "github.com/hashicorp/raft"

// AppendEntriesPipeline implements raft.Transport. In Raft 1.7.3 the leader stops reading answers after one that says no, as
// when the disk of the other node is full, and may go on sending. The pipeline takes no more until somebody reads: both wait
// for ever, and since heartbeats go on, the node seems well and never gets another entry. Here somebody always reads.
func (t patient) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.Transport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	d := &drained{AppendPipeline: p, cluster: t.cluster, node: string(id), answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go d.read()
	return d, nil
}

// drained is a pipeline whose answers are taken out of it at once.
type drained struct {
	raft.AppendPipeline
	cluster *Cluster
	node    string
	told    uint64 // the commit index of the last message
	answers chan raft.AppendFuture
	closed  chan struct{}
}

// AppendEntries implements raft.AppendPipeline. It returns no future for a message that it holds; Raft takes all from Consumer.
func (d *drained) AppendEntries(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if p := d.cluster.part.Load(); p != nil && d.mayHold(q) {
		return nil, d.hold(p, q)
	}
	return d.send(q, a)
}

// send sends nothing while the disk hangs, like patient.AppendEntries.
func (d *drained) send(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := d.cluster.disk.stalled(); err != nil {
		return nil, err
	}
	d.told = q.LeaderCommitIndex
	return d.AppendPipeline.AppendEntries(q, a)
}

// Consumer implements raft.AppendPipeline.
func (d *drained) Consumer() <-chan raft.AppendFuture { return d.answers }

// Close implements raft.AppendPipeline. Raft calls it once.
func (d *drained) Close() error {
	close(d.closed)
	return d.AppendPipeline.Close()
}

func (d *drained) read() {
	var waiting []raft.AppendFuture
	for {
		var next raft.AppendFuture
		var to chan raft.AppendFuture // nil while there is nothing to give
		if len(waiting) > 0 {
			next, to = waiting[0], d.answers
		}
		select {
		case answer := <-d.AppendPipeline.Consumer():
			waiting = append(waiting, answer)
		case to <- next:
			waiting = waiting[1:]
		case <-d.closed:
			return
		}
	}
}
