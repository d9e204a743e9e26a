package backups

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/nodetest"
)

// The backup is of a node whose name no member has, so a server's listing does not give it away as this node's.
func TestStrangerIsFoundInEachKindOfDestination(t *testing.T) {
	content, err := os.ReadFile("../../testdata/protocol5/backup.tar")
	if err != nil {
		t.Fatal(err)
	}

	f, err := backup.Read(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "packages"), 0o700); err != nil {
		t.Fatal(err)
	}

	m := f.Manifest
	h := nodetest.Host(t)
	h.Node = "real"
	s := &state.State{Cluster: model.Info{ID: m.Cluster.ID, Name: m.Cluster.Name}, Audit: []model.Entry{{Seq: m.Audit.Seq, Hash: "another"}},
		Nodes: map[string]model.Node{"real": {Key: "another", Protocol: model.Protocol}}}
	fixed := *h
	fixed.Cluster = fixedReplica{h.Cluster, s}

	targets := map[string]DestinationConfig{"nas": {Directory: t.TempDir()}, "s3": s3Settings(t, new(fault), nil), "sftp": sftpSettings(t, new(fault), nil)}
	for name, target := range targets {
		target.Name = name
		if err := newPlace(t, target).Put(t.Context(), bytes.NewReader(content), int64(len(content)), m); err != nil {
			t.Fatal(err)
		}

		deps := Deps{Dir: dir, Destinations: []DestinationConfig{target}}
		b := New(&fixed, deps)
		if !b.survey(t.Context(), b.all()[0]) {
			t.Fatalf("%s cannot be listed", name)
		}

		// A restarted node knows it before its first survey.
		if found := New(&fixed, deps).ForeignBackups()[name]; len(found) != 1 || found[0].Name != m.FileName() || found[0].Point.Node != m.Node {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
