package bench

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// bareRaft is three nodes of the Raft library as it comes, over TCP on loopback, and nothing else: what a commit costs
// at least. It returns the leader.
func bareRaft(b testing.TB, dir string) *raft.Raft {
	b.Helper()
	var servers raft.Configuration
	var nodes []*raft.Raft
	for i := range 3 {
		conf := raft.DefaultConfig()
		conf.LocalID, conf.Logger = raft.ServerID(fmt.Sprint(i)), hclog.NewNullLogger()
		if err := os.MkdirAll(filepath.Join(dir, fmt.Sprint(i)), 0o700); err != nil {
			b.Fatal(err)
		}
		store, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, fmt.Sprint(i), "log.db")})
		if err != nil {
			b.Fatal(err)
		}
		transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, 3, 10*time.Second, io.Discard)
		if err != nil {
			b.Fatal(err)
		}
		cache, err := raft.NewLogCache(512, store)
		if err != nil {
			b.Fatal(err)
		}
		r, err := raft.NewRaft(conf, nothing{}, cache, store, raft.NewDiscardSnapshotStore(), transport)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { r.Shutdown().Error(); store.Close() })
		nodes = append(nodes, r)
		servers.Servers = append(servers.Servers, raft.Server{ID: conf.LocalID, Address: transport.LocalAddr()})
	}
	if err := nodes[0].BootstrapCluster(servers).Error(); err != nil {
		b.Fatal(err)
	}
	for {
		for _, r := range nodes {
			if r.State() == raft.Leader && r.Barrier(time.Minute).Error() == nil {
				return r
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// nothing is a state machine without a state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                 { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nothing{}, nil }
func (nothing) Restore(r io.ReadCloser) error       { return r.Close() }
func (nothing) Persist(s raft.SnapshotSink) error   { return s.Close() }
func (nothing) Release()                            {}
