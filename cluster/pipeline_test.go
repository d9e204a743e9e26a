package cluster

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader can send on when it has stopped reading answers. Raft's own pipeline stands still then, for ever.
func TestPipelineUnread(t *testing.T) {
	t.Parallel()
	transport := func() *raft.NetworkTransport {
		tr, err := raft.NewTCPTransport("127.0.0.1:0", nil, 2, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { tr.Close() })
		return tr
	}
	from, to := transport(), transport()
	go func() {
		for {
			select {
			case call := <-to.Consumer():
				call.Respond(&raft.AppendEntriesResponse{Success: false}, nil) // as with a full disk
			case <-t.Context().Done():
				return
			}
		}
	}()
	p, err := patient{from, new(Cluster)}.AppendEntriesPipeline("other", to.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	const calls = 10
	sent := make(chan error, calls)
	go func() {
		for range calls {
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
			sent <- err
		}
	}()
	for i := range calls {
		select {
		case err := <-sent:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("after %d messages the pipeline stands still", i)
		}
	}
	for range calls {
		if answer := <-p.Consumer(); answer.Response().Success {
			t.Error("an answer is another one")
		}
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}
