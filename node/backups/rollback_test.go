package backups

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

type fixedReplica struct {
	acts.Replica
	s *state.State
}

func (r fixedReplica) State() *state.State { return r.s }

func TestLaterBackupIsFound(t *testing.T) {
	content, err := os.ReadFile("../../testdata/protocol5/backup.tar")
	if err != nil {
		t.Fatal(err)
	}

	f, err := backup.Read(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}

	h := nodetest.Host(t)
	signer := model.KeyHash(f.Identity)
	m := f.Manifest
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "packages"), 0o700); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		cluster, key string
		found        bool
	}{{"another", signer, false}, {m.Cluster.ID, "another", false}, {m.Cluster.ID, signer, true}} {
		// The SFTP server in memory lets only one connection download a file, so each case gets its own.
		targets := map[string]DestinationConfig{"nas": {Directory: t.TempDir()}, "s3": s3Settings(t, new(fault), nil), "sftp": sftpSettings(t, new(fault), nil)}
		for name, target := range targets {
			target.Name = name
			if err := newPlace(t, target).Put(t.Context(), bytes.NewReader(content), int64(len(content)), m); err != nil {
				t.Fatal(err)
			}

			s := &state.State{Nodes: map[string]model.Node{m.Node: {Key: c.key, Protocol: model.Protocol}}}
			s.Cluster.ID = c.cluster
			s.Cluster.Name = m.Cluster.Name
			s.Cluster.Generation = m.Cluster.Generation
			early := *h
			early.Node = m.Node
			early.Cluster = fixedReplica{h.Cluster, s}
			b := New(&early, Deps{Dir: dir, Destinations: []DestinationConfig{target}})
			if !b.survey(t.Context(), b.all()[0]) || (b.rollbackReport(s) != nil) != c.found {
				t.Errorf("%s, %+v: %+v", name, c, b.rollbackReport(s))
			}
		}
	}
}
