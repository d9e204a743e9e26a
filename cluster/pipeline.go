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
	d := &drained{p, &t.cluster.disk, make(chan raft.AppendFuture), make(chan struct{})}
	go d.read()
	return d, nil
}

// drained is a pipeline whose answers are taken out of it at once.
type drained struct {
	raft.AppendPipeline
	disk    *diskWatch
	answers chan raft.AppendFuture
	closed  chan struct{}
}

// AppendEntries implements raft.AppendPipeline. Like patient.AppendEntries, it sends nothing while the disk hangs.
func (d *drained) AppendEntries(q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := d.disk.stalled(); err != nil {
		return nil, err
	}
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
