package backups

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A notingLedger notes what it is given.
type notingLedger struct {
	learned []*state.State
	merged  int // how many states it had at the last Merge
}

func (l *notingLedger) Learn(last *state.State) error {
	l.learned = append(l.learned, last)
	return nil
}

func (l *notingLedger) Merge(context.Context) error {
	l.merged = len(l.learned)
	return nil
}

func TestLostBackupsAreRead(t *testing.T) {
	content, err := os.ReadFile("../../testdata/protocol5/backup.tar")
	if err != nil {
		t.Fatal(err)
	}

	f, err := backup.Read(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}

	m := f.Manifest
	h := nodetest.Host(t)
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "packages"), 0o700); err != nil {
		t.Fatal(err)
	}

	forced := []model.Forced{{Time: time.Now()}}
	passed := []model.Entry{{Seq: m.Audit.Seq, Hash: m.Audit.Hash}}
	for name, c := range map[string]struct {
		s    state.State
		want int
	}{
		"a lost backup":   {state.State{Forced: forced}, 1},
		"an earlier one":  {state.State{Forced: forced, Audit: passed}, 0},
		"no lost history": {state.State{}, 0},
	} {
		for kind, target := range map[string]DestinationConfig{"nas": {Directory: t.TempDir()}, "s3": s3Settings(t, new(fault), nil)} {
			target.Name = kind
			if err := newPlace(t, target).Put(t.Context(), bytes.NewReader(content), int64(len(content)), m); err != nil {
				t.Fatal(err)
			}

			s := c.s
			s.Cluster.ID = m.Cluster.ID
			s.Cluster.Name = m.Cluster.Name
			survivor := *h
			survivor.Cluster = fixedReplica{h.Cluster, &s}

			ledger := new(notingLedger)
			New(&survivor, Deps{Dir: dir, Destinations: []DestinationConfig{target}, Ledger: ledger,
				CatchUp: func(context.Context) bool { return true },
				StateIn: func(*backup.File, *backup.Code) (*state.State, error) { return &state.State{Audit: passed}, nil },
			}).ReadLost(t.Context(), backup.NewCode())
			if ledger.merged != c.want {
				t.Errorf("%s in %s: %d states are merged, want %d", name, kind, ledger.merged, c.want)
			}
		}
	}
}

func TestOnlyTheEndOfALostHistoryCounts(t *testing.T) {
	first := model.Entry{Seq: 1, Hash: "first"}
	early := &state.State{Audit: []model.Entry{first}}
	late := &state.State{Audit: []model.Entry{first, {Seq: 2, Hash: "late"}}}
	other := &state.State{Audit: []model.Entry{first, {Seq: 2, Hash: "other"}}}

	var ends lostEnds
	for _, s := range []*state.State{early, late, other} {
		ends.add(s)
	}
	if !slices.Equal(ends, lostEnds{late, other}) {
		t.Errorf("%d ends, want the two last states", len(ends))
	}
}
