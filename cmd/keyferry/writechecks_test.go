package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"go.etcd.io/bbolt"
)

// check holds the victim to what must be so after each fault.
func (w *writers) check(what string) {
	w.t.Helper()
	select {
	case <-w.victim.daemon.done:
		w.t.Fatalf("%s: the daemon has ended", what)
	default:
	}
	w.open(w.victim)
	var wrong string
	for _, c := range []struct {
		what string
		so   func() string // what is not so
	}{
		{"every key is on both nodes, once", w.keys},
		{"every confirmed act is in the trail, and every act has ended", w.trail},
		{"the application has the code of its slot", w.delivered},
		{"nothing is left half done", w.halves},
	} {
		defer func() {
			if w.t.Failed() {
				w.t.Logf("%s: not so: %s: %s", what, c.what, wrong)
			}
		}()
		w.victim.wait(what+": "+c.what, func() bool { wrong = c.so(); return wrong == "" })
	}
}

// read runs a command that prints data on the victim.
func read[T any](w *writers, args ...string) (v T, err error) {
	out, err := w.victim.keyferry("", append(args, "-o", "json")...)
	if err == nil {
		err = json.Unmarshal([]byte(out), &v)
	}
	return v, err
}

func (w *writers) keys() string {
	list, err := read[[]coverage.KeyCoverage](w, "keys", "list")
	if err != nil {
		return err.Error()
	}
	for _, k := range list {
		if k.Nodes["node1"] != coverage.Present || k.Nodes["node2"] != coverage.Present {
			return fmt.Sprintf("%s: %v", k.Key.Label, k.Nodes)
		}
	}
	return ""
}

func (w *writers) trail() string {
	entries, err := read[[]model.Entry](w, "audit", "--limit", "1000")
	if err != nil {
		return err.Error()
	}
	slices.Reverse(entries)
	if wrong := compareTrail(entries, w.unseen); wrong != "" {
		return wrong
	}
	clear(w.unseen)
	return ""
}

// compareTrail finds acts that have not ended, and confirmed ones that are not there.
func compareTrail(entries []model.Entry, confirmed map[string]int) string {
	open, done := map[string]string{}, map[string]int{}
	for _, e := range entries {
		delete(open, e.ActID)
		if e.Result == model.Started {
			open[e.ActID] = e.Act + " " + e.Object
		}
		if e.Result == model.Done && e.Node == "node2" {
			done[e.Act+" "+e.Object]++
		}
	}
	for entry, n := range confirmed {
		if done[entry] < n {
			return fmt.Sprintf("%s was confirmed %d times, and is in the trail %d times", entry, n, done[entry])
		}
	}
	for _, entry := range open {
		return entry + " has not ended"
	}
	return ""
}

func (w *writers) delivered() string {
	code, err := os.ReadFile(filepath.Join(w.dir, "codes/reader/own"))
	if err == nil {
		m := hsm.Start(w.modules[1])
		defer m.Close()
		err = m.Token(w.victim.slot("own").Serial).TryCode(w.t.Context(), code)
	}
	if err != nil {
		return err.Error()
	}
	return ""
}

func (w *writers) halves() string {
	for _, label := range []string{"by-hand", "own"} {
		if v := w.victim.slot(label); v.Loose != 0 {
			return fmt.Sprintf("%d objects in %s", v.Loose, label)
		}
	}
	for _, pattern := range []string{"*/ballast", "data/.new*", "data/packages/.*", "data/cluster/snapshots/*.tmp", "codes/.new", "codes/*/.new"} {
		if found, err := filepath.Glob(filepath.Join(w.dir, pattern)); err != nil || len(found) > 0 {
			return fmt.Sprint(found, err)
		}
	}
	return ""
}

// checkPlaces finds places where the victim has written that are not in the table.
func (w *writers) checkPlaces() {
	b, err := os.ReadFile(w.victim.conf + ".places")
	if err != nil {
		w.t.Fatal(err)
	}
	for name := range strings.Lines(string(b)) {
		name = strings.TrimSpace(name)
		if _, known := likeOthers[name]; !known && !slices.ContainsFunc(places, func(p place) bool { return p.name == name }) {
			w.t.Errorf("the node writes to %q, which is not in the table of places", name)
		}
	}
}

// checkStopped looks at what the two nodes have on their disks and tokens.
func (w *writers) checkStopped() {
	w.t.Helper()
	nodes := []*loneNode{w.well, w.victim}
	var waits string
	defer func() {
		if w.t.Failed() {
			w.t.Log(waits)
		}
	}()
	w.victim.wait("both nodes have the same state, and nothing waits", func() bool {
		for _, n := range nodes {
			n.daemon.cmd.Process.Kill()
			n.daemon.wait()
		}
		if waits = w.compare(); waits == "" {
			return true
		}
		for _, n := range nodes { // what they had not heard yet, they hear now
			n.start()
		}
		for _, n := range nodes {
			w.open(n)
		}
		time.Sleep(2 * time.Second)
		return false
	})
	for i, module := range w.modules {
		m := hsm.Start(module)
		defer m.Close()
		w.checkToken(fmt.Sprintf("node%d", i+1), m)
	}
}

// compare tells what the two nodes, which have stopped, have not done yet.
func (w *writers) compare() (waits string) {
	w.t.Helper()
	var states []*state.State
	for _, n := range []*loneNode{w.well, w.victim} {
		c, err := cluster.Open(cluster.Config{Dir: filepath.Join(filepath.Dir(n.conf), "data/cluster")})
		if err != nil {
			w.t.Fatal(err)
		}
		states = append(states, c.State())
		c.Close()
	}
	if states[0].Index != states[1].Index {
		return fmt.Sprintf("the log was applied up to %d and %d", states[0].Index, states[1].Index)
	}
	if states[0].Hash() != states[1].Hash() {
		w.t.Fatal("the nodes have come to different states by the same log")
	}
	return w.compareStore(states[1])
}

// compareStore looks at what the victim alone knows: no import is open, no record waits, each package has its file, and
// syslog will get each entry of the trail once.
func (w *writers) compareStore(s *state.State) (waits string) {
	w.t.Helper()
	if wrong := compareTrail(s.Audit, w.confirmed); wrong != "" {
		return wrong
	}
	db, err := bbolt.Open(filepath.Join(w.dir, "data/node.db"), 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Minute})
	if err != nil {
		w.t.Fatal(err)
	}
	defer db.Close()
	keys := func(bucket string) (list []string) {
		db.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(bucket)).ForEach(func(k, _ []byte) error {
				list = append(list, string(k))
				return nil
			})
		})
		return list
	}
	if open := append(keys("journal"), keys("outbox")...); len(open) > 0 {
		return fmt.Sprintf("imports and records are open: %q", open)
	}
	for _, digest := range keys("staged") {
		if _, err := os.Stat(filepath.Join(w.dir, "data/packages", digest+".keyferry")); err != nil {
			w.t.Errorf("a package without its file: %v", err)
		}
	}
	var own []string
	for _, e := range s.Audit {
		if e.Node == "node2" {
			own = append(own, string(binary.BigEndian.AppendUint64(nil, e.Seq)))
		}
	}
	queued := keys("syslog")
	if len(queued) > len(own) || !slices.Equal(queued, own[:len(queued)]) {
		w.t.Errorf("%d entries are queued for syslog that are not the first of the %d in the trail", len(queued), len(own))
	}
	if len(queued) < len(own) {
		return fmt.Sprintf("%d of %d entries are queued for syslog", len(queued), len(own))
	}
	return ""
}

// checkToken looks for keys that are there twice, or not as a whole.
func (w *writers) checkToken(node string, m *hsm.Module) {
	w.t.Helper()
	info, err := m.Info(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	token := m.Token(info.Tokens[slices.IndexFunc(info.Tokens, func(i hsm.TokenInfo) bool { return i.Label == "by-hand" })].Serial)
	if err := token.Login(w.t.Context(), []byte(makersCode), false); err != nil {
		w.t.Fatal(err)
	}
	o, err := token.Objects(w.t.Context(), 0, true)
	if err != nil {
		w.t.Fatal(err)
	}
	count := map[string]int{}
	for _, k := range o.Keys {
		if count[string(k.ID)]++; !k.PublicObject {
			w.t.Errorf("%s has key %q without its public key", node, k.Label)
		}
	}
	for _, id := range w.keyIDs {
		if count[id] != 1 {
			w.t.Errorf("%s has key %q %d times", node, id, count[id])
		}
	}
	if o.Loose != 0 {
		w.t.Errorf("%s has %d half-made objects", node, o.Loose)
	}
}
