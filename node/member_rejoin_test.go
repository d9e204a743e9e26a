package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/datadir"
	"github.com/keyferry/keyferry/node/nodetest"
)

// damages are what happens to files.
var damages = map[string]func(path string, content []byte) error{
	"cut": func(path string, b []byte) error {
		return os.Truncate(path, int64(len(strings.TrimRight(string(b), "\x00"))/2))
	},
	"empty":   func(path string, _ []byte) error { return os.Truncate(path, 0) },
	"zeroed":  func(path string, b []byte) error { return os.WriteFile(path, make([]byte, len(b)), 0o600) },
	"deleted": func(path string, _ []byte) error { return os.Remove(path) },
}

func damage(t *testing.T, how, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil {
		err = damages[how](path, b)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func repair(dir string, scope datadir.Scope) error {
	r, err := datadir.Inspect(dir)
	if err != nil {
		return err
	}
	plan, err := r.Plan(scope)
	if err == nil {
		_, err = plan.Apply()
	}
	return err
}

// wantRejoined waits until a node has caught up and opened slot ca, and fails if it has raised an alarm.
func wantRejoined(t *testing.T, m *Member) {
	t.Helper()
	nodetest.Eventually(t, m.Name()+" has caught up and opened its slot", func() bool {
		_, waits := m.Rejoining()
		_, err := m.Slots.Token("ca")
		return !waits && err == nil && m.Cluster.Status().Quorum
	})

	m.Trail.Scan(t.Context(), m.State())
	if m.Trail.Damage() != "" {
		t.Error(m.Trail.Damage())
	}

	alarm := func(e model.Entry) bool { return e.Act == model.NoteForged || e.Act == model.NoteAuditDiffers }
	if forged := m.Cluster.Forged(); len(forged) > 0 || slices.ContainsFunc(m.State().Audit, alarm) {
		t.Errorf("%s has raised an alarm: %v, %v", m.Name(), forged, m.State().Audit)
	}
}

// Each file of a member is cut, emptied, zeroed and deleted. It is named, and the node either starts or says what to do.
func TestEveryFileIsInspected(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2, func(c *Config) { c.SnapshotEvery = 100 * time.Millisecond })
	newSlot(t, members, "ca", model.Generated)
	newKey(t, members[1], "ca", ecKey("root"))
	waitFor(t, members[1], "root", "node2", coverage.Present)
	ship(t, members[1], members[0], "ca", "node1")
	cfg := members[0].node.cfg
	nodetest.Eventually(t, "a snapshot", func() bool {
		found, _ := filepath.Glob(cfg.Dir + "/cluster/snapshots/*[0-9]")
		return len(found) > 0
	})

	if r, err := datadir.Inspect(cfg.Dir); err != nil || !r.InUse || r.Err(datadir.Mended) != nil || repair(cfg.Dir, datadir.State) == nil {
		t.Errorf("while the node runs: %v, %+v", err, r)
	}

	members[0].node.Close()
	good := cfg.Dir
	if r, err := datadir.Inspect(good); err != nil || len(r.Findings) > 0 {
		t.Fatalf("without damage: %v, %+v", err, r)
	}

	grades := map[string]datadir.Grade{"node.db": datadir.Lost, "node.key": datadir.Lost, "log.db": datadir.Repairable, "committed": datadir.Mended,
		"meta.json": datadir.Mended, "state.bin": datadir.Mended, "member.json": datadir.Mended, "owner.pem": datadir.Mended, ".keyferry": datadir.Mended}
	tried := map[string]bool{}
	err := fs.WalkDir(os.DirFS(good), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || filepath.Ext(name) == ".lock" { // a lock has no content
			return err
		}

		kind := e.Name()
		if filepath.Dir(name) == "packages" {
			kind = filepath.Ext(name)
		}

		tried[kind] = true
		for how := range damages {
			want, known := grades[kind]
			if !known {
				return errors.New(name + " is new: let datadir.Inspect check it")
			}
			if kind == "log.db" && how == "deleted" {
				want = datadir.Mended
			}
			cfg.Dir = t.TempDir()
			if err := os.CopyFS(cfg.Dir, os.DirFS(good)); err != nil {
				return err
			}
			t.Run(kind+" "+how, func(t *testing.T) { tryDamage(t, cfg, filepath.Join(cfg.Dir, name), how, want) })
		}

		return nil
	})
	if err != nil || len(tried) != len(grades) {
		t.Errorf("%v; tried only %v", err, tried)
	}
}

func tryDamage(t *testing.T, cfg Config, path, how string, want datadir.Grade) {
	damage(t, how, path)
	r, err := datadir.Inspect(cfg.Dir)
	if err != nil || len(r.Findings) != 1 || r.Findings[0].Path != path || r.Findings[0].Grade != want {
		t.Fatalf("want grade %d: %v, %+v", want, err, r.Findings)
	}

	if want > datadir.Mended {
		if _, err := Open(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "keyferry repair") {
			t.Fatalf("the start: %v", err)
		}
		if err := repair(cfg.Dir, datadir.Damaged); (err != nil) != (want == datadir.Lost) {
			t.Fatalf("the repair: %v", err)
		}
	}

	if want == datadir.Lost {
		if err := repair(cfg.Dir, datadir.StartOver); err != nil {
			t.Fatal(err)
		}
	}

	n := open(t, cfg)
	if _, err := n.Member(); errors.Is(err, ErrNotMember) != (want == datadir.Lost) {
		t.Errorf("after the start: %v", err)
	}

	n.Close()
	r, err = datadir.Inspect(cfg.Dir)
	if err != nil || (len(r.Findings) > 0 && !r.Behind) { // the mark needs a leader
		t.Errorf("after the start: %v, %+v", err, r.Findings)
	}
}

// The first node knows the others only from its own record. Two nodes without a log elect the third, but not while it is away.
func TestRepairFromTheOthers(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "ca", model.Generated)
	lose := func(i int, file, how string, scope datadir.Scope) {
		t.Helper()
		members[i].node.Close()
		dir := members[i].node.cfg.Dir
		if file != "" {
			damage(t, how, filepath.Join(dir, "cluster", file))
		}
		if err := repair(dir, scope); err != nil {
			t.Fatal(err)
		}
	}

	start := func(i int) *Member {
		members[i] = reopened(t, members[i])
		return members[i]
	}

	lose(0, "log.db", "cut", datadir.Damaged)
	wantRejoined(t, start(0))
	lose(0, "committed", "zeroed", datadir.Damaged)
	wantRejoined(t, start(0))

	nodetest.CatchUp(t, members[0], members[2])
	members[2].node.Close()
	lose(0, "log.db", "zeroed", datadir.Damaged)
	lose(1, "", "", datadir.State)
	start(0)
	if others, waits := start(1).Rejoining(); !waits || !slices.Equal(others, []string{"node1", "node3"}) {
		t.Errorf("node2 waits: %v, for %v", waits, others)
	}
	start(2)
	for _, m := range members {
		wantRejoined(t, m)
	}
}
