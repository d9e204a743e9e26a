package node

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
)

// retiring is a cluster in which deletions follow after five seconds, with a program on the token of node1.
type retiring struct {
	testing.TB
	members []*Member
	module  ModuleConfig // of node1
	program *hsmtest.Foreign
	tokens  string // directory of the token files of node1
}

func newRetiring(t testing.TB, nodes int) retiring {
	t.Helper()
	var modules []ModuleConfig
	members := newCluster(t, nodes, func(c *Config) { modules = append(modules, c.Modules[0]) })
	newSlot(t, members, "zones", model.Manual)
	travellers(t, members[0], "zones", model.SyncPolicy{Mode: model.Automatic, Deletions: 5})
	return retiring{t, members, modules[0], hsmtest.NewForeign(t, hsm.Config{Path: modules[0].Path, Env: modules[0].Env}, "zones", manualCode),
		filepath.Join(filepath.Dir(members[0].node.cfg.Dir), "softhsm", "tokens")}
}

func (r retiring) state() *state.State { return r.members[0].State() }

// make has the program create keys, and waits for them.
func (r retiring) make(labels ...string) (prints []string) {
	r.Helper()
	for _, label := range labels {
		r.program.Make([]byte(label), label, 1)
	}
	return r.everywhere(labels...)
}

// everywhere waits until all nodes have keys and the token of node1 shows that.
func (r retiring) everywhere(labels ...string) (prints []string) {
	r.Helper()
	for _, label := range labels {
		for _, m := range r.members {
			waitFor(r, r.members[0], label, m.Name(), coverage.Present)
		}
		prints = append(prints, r.print(label))
	}

	nodetest.Eventually(r, "the token of node1 has a mark for them", func() bool {
		m, err := store.Get[struct {
			Next string
			Keys []string
		}](r.members[0].node.store, store.Marks, "zones")
		for _, fp := range prints {
			if err != nil || m.Next != "" || !slices.Contains(m.Keys, brief(fp)) {
				return false
			}
		}
		return true
	})

	return prints
}

func (r retiring) print(label string) string {
	r.Helper()
	for _, inv := range r.state().Keys["zones"] {
		for fp, h := range inv.List().All() {
			if h.Label == label {
				return fp
			}
		}
	}
	r.Fatalf("no node has the key %s", label)
	return ""
}

func (r retiring) has(node, fp string) bool {
	has := r.state().Keys["zones"][node].List().Has(fp)
	return has
}

// gone waits until all nodes know that a key is gone from node1, and returns what they know of that.
func (r retiring) gone(fp string) (g model.Gone) {
	r.Helper()
	for _, m := range r.members {
		nodetest.Eventually(r, m.Name()+" knows that the key is gone from node1", func() (gone bool) {
			g, gone = m.State().Keys["zones"]["node1"].Gone[fp]
			return gone
		})
	}
	return g
}

// copied copies the token files of node1, again if the module has deleted one meanwhile.
func (r retiring) copied(t *testing.T) (dir string) {
	t.Helper()
	for {
		dir = filepath.Join(t.TempDir(), "tokens")
		err := os.CopyFS(dir, os.DirFS(r.tokens))
		if err == nil {
			return dir
		}
		if !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// exchange puts other token files in the place of those of node1, and starts the module again.
func (r retiring) exchange(t *testing.T, dir string) {
	t.Helper()
	mod, err := r.members[0].node.module("softhsm")
	if err == nil {
		err = errors.Join(os.Rename(r.tokens, filepath.Join(t.TempDir(), "before")), os.Rename(dir, r.tokens)) // at once, since the module is at work
	}
	if err == nil {
		err = mod.Restart(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestDeletionsFollow has a program delete keys on the token of node1, as in key rollovers.
//
//make:race
func TestDeletionsFollow(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 3)
	prints := r.make("old", "away", "kept", "here", "new", "other")
	old := prints[0]
	away := prints[1]
	kept := prints[2]
	here := prints[3]

	t.Run("deleted on the others", func(t *testing.T) {
		r.program.Delete([]byte("old"))
		if g := r.gone(old); g.Due.IsZero() || g.Loss {
			t.Fatalf("the others do not follow: %+v", g)
		}

		for _, k := range r.members[1].Keys.Coverage() {
			if k.Key.Fingerprint == old && (!k.Leaves() || !slices.Equal(k.Deletion.On, []string{"node2", "node3"}) ||
				k.Lacks() || !strings.Contains(k.Reasons["node1"], "deleted on node1 at")) {
				t.Errorf("coverage says %+v, %v", k.Deletion, k.Reasons)
			}
		}

		nodetest.Eventually(t, "node2 and node3 have followed", func() bool { return !r.has("node2", old) && !r.has("node3", old) })
		for _, m := range r.members {
			o, err := m.Sync.Here(t.Context(), "zones")
			if err != nil || slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return keyforms.Fingerprint(k) == old }) {
				t.Errorf("it is still on the token of %s (%v)", m.Name(), err)
			}
			if !r.has(m.Name(), prints[4]) {
				t.Errorf("%s has lost another key", m.Name())
			}
		}
	})

	t.Run("kept", func(t *testing.T) {
		r.program.Delete([]byte("kept"))
		r.gone(kept)
		d, err := r.members[1].Sync.Keep(t.Context(), console, keysync.Choice{Slot: "zones", Keys: []string{"kept"}})
		if err != nil || d.Keys != 1 || !slices.Equal(d.Nodes, []string{"node1"}) {
			t.Fatalf("%+v, %v", d, err)
		}
		nodetest.Eventually(t, "it is back on node1", func() bool { return r.has("node1", kept) })
		if _, err := r.members[1].Sync.Keep(t.Context(), console, keysync.Choice{Slot: "zones", Keys: []string{"new"}}); !acts.IsRefusal(err) {
			t.Errorf("a key that nobody has deleted: %v", err)
		}
	})

	t.Run("a node that is away follows later", func(t *testing.T) {
		if err := r.members[2].Slots.Deactivate(t.Context(), console, "zones"); err != nil {
			t.Fatal(err)
		}
		r.program.Delete([]byte("away"))
		nodetest.Eventually(t, "node2 has followed, and confirmed that", func() bool {
			d, _ := r.state().Destruction("zones", away)
			return !r.has("node2", away) && d.Open() <= 1
		})
		if d, _ := r.state().Destruction("zones", away); d.Open() != 1 || !r.has("node3", away) {
			t.Errorf("node3 has followed with its slot closed: %+v", d)
		}
		if err := r.members[2].Slots.Activate(t.Context(), console, "zones", []byte(manualCode)); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "node3 has followed", func() bool { return !r.has("node3", away) })
	})

	t.Run("removed by a person", func(t *testing.T) {
		if err := r.members[0].Keys.RemoveHere(t.Context(), console, "zones", here, "here"); err != nil {
			t.Fatal(err)
		}
		if g := r.gone(here); !g.Due.IsZero() {
			t.Errorf("the others follow at %v", g.Due)
		}
	})

	t.Run("only its public key", func(t *testing.T) { // without which the private key still proves which it is
		r.program.DeleteClass([]byte("other"), 2)
		if err := r.members[0].Keys.Look(t.Context(), "zones"); err != nil {
			t.Fatal(err)
		}
		if !r.has("node1", prints[5]) {
			t.Errorf("node1 does not list it: %+v", r.state().Keys["zones"]["node1"].Gone[prints[5]])
		}
	})
}

// TestLostTokens: nothing follows when keys are gone with their token.
func TestLostTokens(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	stays := func(t *testing.T, prints ...string) {
		t.Helper()
		for _, fp := range prints {
			if g := r.gone(fp); !g.Due.IsZero() && !g.Loss {
				t.Errorf("node2 follows at %v", g.Due)
			}
		}
	}

	first := r.make("one", "two", "three")
	t.Run("restored from an old copy", func(t *testing.T) {
		copied := r.copied(t)
		four := r.make("four")
		r.exchange(t, copied)
		stays(t, four...)
	})

	t.Run("most keys at once", func(t *testing.T) {
		more := r.make("five", "six", "seven")
		for _, label := range []string{"one", "two", "five", "six", "seven"} {
			r.program.Delete([]byte(label))
		}

		for _, fp := range slices.Concat(first[:2], more) { // a scan during the deletions can report too few of them for a loss
			r.gone(fp)
		}

		stays(t, more...)
		w := r.members[1].Sync.Waiting()
		if len(w) != 1 || !slices.ContainsFunc(w[0].Deletions, func(k keysync.WaitingKey) bool { return k.Deletion.Loss }) {
			t.Fatalf("nobody is asked: %+v", w)
		}
		if _, err := r.members[1].Sync.FollowNow(t.Context(), console, keysync.Choice{Slot: "zones", Keys: []string{"seven"}}); err != nil {
			t.Fatal(err)
		}

		nodetest.Eventually(t, "node2 has followed by order of a person", func() bool { return !r.has("node2", more[2]) })
		if !r.has("node2", more[0]) {
			t.Error("it has deleted another key, too")
		}
	})

	t.Run("initialized again", func(t *testing.T) { // which leaves its label and serial number
		prints := r.make("eight", "nine")
		empty := r.copied(t)
		objects, err := filepath.Glob(filepath.Join(empty, "*", "*-*.object"))
		if err != nil || len(objects) == 0 {
			t.Fatalf("the token has no objects: %v", err)
		}

		for _, file := range objects {
			if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
		}

		r.exchange(t, empty)
		stays(t, prints...)
		for _, fp := range prints {
			if !r.has("node2", fp) {
				t.Error("node2 has deleted a key")
			}
		}
	})
}

// brief is a fingerprint as marks have it.
func brief(fp string) string {
	sum := sha256.Sum256([]byte(fp))
	return hex.EncodeToString(sum[:8])
}
