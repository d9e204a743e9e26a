package audit

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/nodetest"
)

// In these tests a file has 10 entries, and the state 20 to 29.
const (
	testPerFile = 10
	testKept    = 20
)

// An archivist is a node with an archive, whose state the test sets.
type archivist struct {
	*Archive
	t       *testing.T
	trail   *signedTrail
	state   *state.State
	host    *acts.Host
	records acts.Replica
	path    string
	other   *archivist // the only other node that answers
}

func newArchivist(t *testing.T, w *signedTrail, name string) *archivist {
	db, err := store.Open(t.TempDir(), nil)
	must(t, err)
	db.NoSync()
	t.Cleanup(func() { db.Close() })
	n := &archivist{t: t, trail: w, path: filepath.Join(t.TempDir(), "audit")}
	n.host = &acts.Host{Node: name, Cluster: stateOf{n: n}, Store: db, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Write: func(_ string, write func() error) error { return write() }, Member: func() error { return nil }}
	n.restart()
	return n
}

// recording has a real cluster record the acts of node1.
func (n *archivist) recording() *archivist {
	h := nodetest.Host(n.t)
	n.host.Acts = h.Acts
	n.records = h.Cluster
	return n
}

type stateOf struct {
	acts.Replica
	n *archivist
}

func (s stateOf) State() *state.State { return s.n.state }

func (n *archivist) restart() {
	n.Archive = NewArchive(n.host, testKeys{n: n}, testPeers{n}, n.path, Retention{})
	n.perFile = testPerFile
}

type testKeys struct {
	Keys
	n *archivist
}

func (k testKeys) Signer() (crypto.Signer, error) { return k.n.trail.keys[k.n.host.Node], nil }
func (k testKeys) NodeCertificate() []byte        { return k.n.trail.state.Nodes[k.n.host.Node].Identity }
func (k testKeys) OwnersEver(s *state.State) []*x509.Certificate {
	return newSignerList(s, nil).owners
}

type testPeers struct{ n *archivist }

func (p testPeers) Answers(string) bool { return p.n.other != nil }

func (p testPeers) Get(_ context.Context, _, path string, read func(io.Reader) error) error {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.SetPathValue("name", strings.TrimPrefix(path, ArchivePath))
	p.n.other.Serve(w, r)
	if w.Code != http.StatusOK {
		return errors.New(w.Body.String())
	}
	return read(w.Body)
}

// jump gives the node the state of the time when last was the newest entry.
func (n *archivist) jump(last int) ArchiveStatus {
	s := *n.trail.state
	if gone := max(0, last-testKept) / testPerFile * testPerFile; gone > 0 {
		s.AuditBase = s.Audit[gone-1].Hash
		s.Audit = s.Audit[gone:last]
	} else {
		s.Audit = s.Audit[:last]
	}
	n.state = &s
	return n.look()
}

// follow is jump for a node that sees the states in between.
func (n *archivist) follow(from, last int) ArchiveStatus {
	for i := from; i < last; i += testKept {
		n.jump(i)
	}
	return n.jump(last)
}

func (n *archivist) look() ArchiveStatus {
	n.update(n.t.Context(), false)
	return n.Status()
}

// exported returns the verdict on an export, which must be valid.
func (n *archivist) exported(since, until time.Time, former ...*x509.Certificate) *Verdict {
	n.t.Helper()
	var b bytes.Buffer
	if err := n.export(n.t.Context(), &b, since, until, n.trail.keys[n.host.Node]); err != nil {
		n.t.Fatal(err)
	}
	v, err := Verify(&b, n.trail.poc, former...)
	if err != nil || !v.Intact() {
		n.t.Fatalf("the export: %+v, %v", v, err)
	}
	return v
}

func (n *archivist) exports(first, last uint64) {
	n.t.Helper()
	if v := n.exported(time.Time{}, time.Time{}); v.First != first || v.Last != last {
		n.t.Errorf("the export has the entries %d to %d, want %d to %d", v.First, v.Last, first, last)
	}
}

func (n *archivist) file(last int) string {
	return filepath.Join(n.path, n.nameOf(uint64(last), n.trail.state.Audit[last-1].Hash))
}

func (n *archivist) recorded(act string) string {
	for _, e := range n.records.State().Audit {
		if e.Act == act && e.Result == model.Started {
			return e.Detail
		}
	}
	return ""
}

func calm(t *testing.T, st ArchiveStatus) {
	t.Helper()
	if st.Error != "" || st.MissingTo != 0 || len(st.Faults) != 0 {
		t.Errorf("a problem is reported: %+v", st)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func content(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return b
}

func TestArchiveExport(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 65)
	n := newArchivist(t, w, "node1")
	st := n.follow(1, 65)
	calm(t, st)
	if st.Files != 6 || st.First != 1 || st.Last != 60 || st.Lacks() != "" {
		t.Errorf("status: %+v", st)
	}
	if v := n.exported(time.Time{}, time.Time{}); v.Entries != 65 || v.Signed[0].Count+v.Signed[1].Count != 13 {
		t.Errorf("the whole log: %+v", v)
	}

	at := func(seq uint64) time.Time { return trailEpoch.Add(time.Duration(seq-1) * time.Second) }
	for _, r := range [][2]uint64{{1, 1}, {3, 7}, {10, 11}, {11, 40}, {15, 41}, {40, 65}, {41, 50}} {
		if v := n.exported(at(r[0]), at(r[1])); v.First != r[0] || v.Last != r[1] {
			t.Errorf("%v: exported %d to %d", r, v.First, v.Last)
		}
	}

	for _, r := range [][2]uint64{{7, 3}, {25, 3}, {70, 80}} {
		if v := n.exported(at(r[0]), at(r[1])); v.Entries != 0 {
			t.Errorf("%v: exported %d to %d", r, v.First, v.Last)
		}
	}

	text, err := Unpacked(bytes.NewReader(content(t, n.file(20))))
	must(t, err)
	if v, err := Verify(text, w.poc); err != nil || !v.Intact() || v.First != 11 || v.Last != 20 {
		t.Errorf("one file: %+v, %v", v, err)
	}
}

// Old files have signatures of nodes and owners that are gone, and the state may have one that is not valid.
// A node without a majority delivers its records later. An export up to some time still has all uses up to then.
func TestExportHasLateRecords(t *testing.T) {
	t.Parallel()
	at := func(seq uint64) time.Time { return trailEpoch.Add(time.Duration(seq-1) * time.Second) }
	for name, late := range map[string]uint64{"in the same file": 9, "in a later file": 35, "in the state": 62} {
		t.Run(name, func(t *testing.T) {
			w := newSignedTrail(t, 65)
			record := &w.state.Audit[late-1]
			record.Act = model.ActUse
			record.Detail = "signatures at " + at(6).UTC().Format(time.RFC3339) + " with key web by ecdsa"
			w.chain()
			w.state.Checkpoints = nil
			n := newArchivist(t, w, "node1")
			calm(t, n.follow(1, 65))
			n.restart()

			for until, last := range map[uint64]uint64{4: 4, 7: late, 64: 64} {
				if v := n.exported(at(3), at(until)); v.First != 3 || v.Last != last {
					t.Errorf("until entry %d: exported %d to %d, want 3 to %d", until, v.First, v.Last, last)
				}
			}
		})
	}
}

func TestArchiveSigners(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 65)
	w.state.Checkpoints[0].Statement = w.state.Checkpoints[1].Statement
	n := newArchivist(t, w, "node1")
	calm(t, n.follow(1, 45))

	former := w.poc
	next := newSignedTrail(t, 0)
	next.state.Audit, next.state.Cluster.Former = w.state.Audit, [][]byte{former.Raw}
	n.trail = next
	calm(t, n.jump(65))
	if v := n.exported(time.Time{}, time.Time{}, former); v.Entries != 65 || len(v.Signed) != 2 || v.Signed[0].Count+v.Signed[1].Count != 7 {
		t.Errorf("with both owners: %+v", v)
	}
	if v := n.exported(time.Time{}, time.Time{}); len(v.Signed) != 0 || len(v.Said) != 2 {
		t.Errorf("with the new owner: %+v", v)
	}
}

func TestArchiveDamage(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 65)
	n := newArchivist(t, w, "node1")
	other := newArchivist(t, w, "node2")
	n.follow(1, 65)
	other.follow(1, 65)
	path := n.file(20)

	good := content(t, n.file(20))
	edited := func(old, new string) []byte {
		text, err := unpack(good)
		must(t, err)
		plain, err := io.ReadAll(text)
		must(t, err)
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		z.Write(bytes.Replace(plain, []byte(old), []byte(new), 1))
		z.Close()
		return b.Bytes()
	}

	for says, damaged := range map[string][]byte{
		"is damaged: it is cut off":   good[:len(good)/2],
		"is damaged: it is empty":     {},
		"not in the gzip format":      make([]byte, len(good)),
		"entry 11 was changed":        edited("anna", "olga"),
		"its header was changed":      edited(`"c1"`, `"c2"`),
		"has the content of 00000000": content(t, n.file(30)),
		"was deleted":                 nil,
	} {
		must(t, os.Remove(path))
		if damaged != nil {
			must(t, os.WriteFile(path, damaged, 0o600))
		}

		n.other = nil
		for range 2 { // it is still known after a restart
			n.restart()
			st := n.look()
			if len(st.Faults) != 1 || st.Faults[0].File != filepath.Base(path) || !strings.Contains(st.Faults[0].String(), says) ||
				st.MissingFrom != 11 || st.MissingTo != 20 {
				t.Errorf("%s: %+v", says, st)
			}
			if says == "its header was changed" { // only the gap is, since the file looks like one of another cluster
				break
			}
		}

		if err := n.export(t.Context(), io.Discard, time.Time{}, time.Time{}, w.keys["node1"]); !acts.IsRefusal(err) ||
			!strings.Contains(err.Error(), "entries 11 to 20 are missing") {
			t.Errorf("%s: export: %v", says, err)
		}
		if v := n.exported(n.Status().Since, time.Time{}); v.First != 21 {
			t.Errorf("%s: the rest begins with %d", says, v.First)
		}

		n.other = other
		if st := n.look(); len(st.Faults) != 1 || !st.Faults[0].Replaced || st.MissingTo != 0 {
			t.Errorf("%s: with another node: %+v", says, st)
		}

		n.exports(1, 65)
		if damaged == nil {
			n.host.Now = func() time.Time { return time.Now().Add(AlertWindow + time.Hour) }
		} else {
			if !bytes.Equal(content(t, path+asideSuffix), damaged) {
				t.Errorf("%s: the damaged file is not kept", says)
			}
			must(t, os.Remove(path+asideSuffix))
		}

		calm(t, n.look())
	}

	// A disk can change a file without changing its size or time.
	info, err := os.Stat(path)
	must(t, err)
	must(t, os.WriteFile(path, make([]byte, info.Size()), 0o600))
	must(t, os.Chtimes(path, time.Time{}, info.ModTime()))
	n.exports(1, 65)
	if len(n.Status().Faults) != 1 {
		t.Errorf("after a silent change: %+v", n.Status())
	}
}

func TestArchiveWriteFails(t *testing.T) {
	t.Parallel()
	n := newArchivist(t, newSignedTrail(t, 45), "node1")
	must(t, os.WriteFile(n.path, nil, 0o600))
	if st := n.jump(15); !strings.Contains(st.Error, "not a directory") {
		t.Errorf("a file in place of the directory: %+v", st)
	}

	must(t, os.Remove(n.path))
	for _, done := range []bool{false, true} {
		n.host.Write = func(_ string, write func() error) error {
			if done {
				must(t, write())
			}
			return errors.New("no space left")
		}
		if st := n.look(); st.Error != "entries 1 to 10 are not in a file: no space left" {
			t.Errorf("a write that fails: %+v", st)
		}
	}

	n.host.Write = func(_ string, write func() error) error { return write() }
	left := filepath.Join(n.path, ".new-123")
	must(t, os.WriteFile(left, nil, 0o600))
	n.restart()
	calm(t, n.follow(25, 45))
	n.exports(1, 45)
	if _, err := os.Stat(left); err == nil {
		t.Error("the remains of an interrupted write stay")
	}
}

func TestArchiveGaps(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 85)
	full := newArchivist(t, w, "node2")
	full.follow(1, 85)

	t.Run("away", func(t *testing.T) {
		n := newArchivist(t, w, "node1")
		n.jump(15)
		if st := n.jump(85); st.MissingFrom != 11 || st.MissingTo != 60 || !st.Searching {
			t.Errorf("at first: %+v", st)
		}
		n.searching = n.searching.Add(-searchTime)
		if st := n.look(); st.Searching {
			t.Errorf("while nobody answers: %+v", st)
		}
		n.other = full
		calm(t, n.look())
		n.exports(1, 85)
	})

	t.Run("joined", func(t *testing.T) {
		n := newArchivist(t, w, "node1")
		n.other = full
		calm(t, n.jump(85))
		n.exports(1, 85)
	})

	t.Run("upgraded, and joined then", func(t *testing.T) {
		old := newArchivist(t, w, "node2")
		must(t, old.host.Store.Put(store.Trail, store.Single, ownCheckpoint{}))
		old.restart()
		n := newArchivist(t, w, "node1")
		n.other = old
		for _, st := range []ArchiveStatus{old.follow(55, 85), n.jump(85)} {
			calm(t, st)
			if st.Lacks() != "entries 1 to 30 were gone before this node began to keep files" {
				t.Errorf("%+v", st)
			}
		}
		n.exports(31, 85)
	})

	t.Run("restored", func(t *testing.T) {
		n := newArchivist(t, w, "node1").recording()
		if st := n.jump(45); st.Lacks() != "entries 1 to 20 are missing" {
			t.Errorf("%+v", st)
		}
		if err := n.AcceptGap(t.Context(), nodetest.Console, 10); !acts.IsRefusal(err) {
			t.Errorf("another gap: %v", err)
		}

		must(t, n.AcceptGap(t.Context(), nodetest.Console, 20))
		n.restart()
		calm(t, n.look())
		if n.Status().Earlier != EarlierLost || !strings.Contains(n.recorded("audit.accept-gap"), "entries 1 to 20") {
			t.Errorf("after the gap was accepted: %+v", n.Status())
		}
		n.exports(21, 45)

		foreign := newArchivist(t, newSignedTrail(t, 10), "node1")
		foreign.jump(10)
		for _, wrong := range [][]byte{content(t, foreign.file(10)), content(t, full.file(10))[:500], []byte("text")} {
			if _, err := n.Import(t.Context(), nodetest.Console, bytes.NewReader(wrong)); !acts.IsRefusal(err) {
				t.Errorf("a wrong file: %v", err)
			}
		}

		for _, last := range []int{10, 20, 20} {
			_, err := n.Import(t.Context(), nodetest.Console, bytes.NewReader(content(t, full.file(last))))
			must(t, err)
		}

		n.exports(1, 45)
		must(t, os.RemoveAll(n.path))
		if st := n.look(); st.MissingFrom != 1 || len(st.Faults) != 4 {
			t.Errorf("without the directory: %+v", st)
		}
	})
}

// After a restore or a repair, the node has files with other entries of the same numbers.
func TestArchiveOfReplacedHistory(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 85)
	n := newArchivist(t, w, "node1").recording()
	n.follow(1, 65)
	replaced := []string{n.file(20), n.file(30), n.file(40), n.file(50), n.file(60)}

	s := *w.state
	next := *w
	next.state = &s
	s.Audit = slices.Clone(s.Audit)
	s.Checkpoints = nil
	s.Audit[14].Detail = "another history"
	next.chain()
	other := newArchivist(t, &next, "node2")
	other.follow(1, 55)

	n.trail = &next
	n.other = other
	n.state = &state.State{}
	calm(t, n.look())
	st := n.jump(55)
	calm(t, st)
	if st.Files != 5 || st.Others != 5 {
		t.Errorf("status: %+v", st)
	}
	n.exports(1, 55) // the chain would not verify with a file of the other history

	n.host.Now = func() time.Time { return trailEpoch.AddDate(1, 0, 0) }
	s.Audit[84].Time = n.host.Now()
	next.chain()
	n.SetRetention(Retention{KeepDays: 1})
	calm(t, n.follow(65, 85))
	n.exports(61, 85)
	for _, path := range replaced {
		if _, err := os.Stat(path); err != nil {
			t.Errorf("the retention has removed a file of the other history: %v", err)
		}
	}
}

func TestArchiveRetention(t *testing.T) {
	t.Parallel()
	w := newSignedTrail(t, 0)
	for i := range 65 {
		w.state.Audit = append(w.state.Audit, model.Entry{Seq: uint64(i + 1), Time: trailEpoch.AddDate(0, 0, i)})
	}
	w.chain()
	n := newArchivist(t, w, "node1").recording()
	other := newArchivist(t, w, "node2")
	other.follow(1, 65)
	// a wrong clock
	n.other = other
	n.host.Now = func() time.Time { return trailEpoch.AddDate(50, 0, 0) }
	n.follow(1, 65)

	n.SetRetention(Retention{KeepDays: 40})
	st := n.look()
	calm(t, st)
	if st.Lacks() != "entries 1 to 20 were removed by the retention settings" || st.Files != 4 {
		t.Errorf("status: %+v", st)
	}
	if detail := n.recorded("audit.prune"); !strings.HasPrefix(detail, "entries 1 to 20, from 2026-03-01 to 2026-03-20") {
		t.Errorf("the audit log says %q", detail)
	}
	n.restart()
	n.exports(21, 65) // it does not fetch them again
	calm(t, n.Status())

	c := chain{older: []File{{Size: 9e6}, {Size: 9e6}, {Size: 9e6}}, newer: []File{{Size: 9e6}}}
	for limit, want := range map[int]int{0: 0, 36: 0, 35: 1, 20: 2, 1: 3} {
		if got := (Retention{MaxSizeMB: limit}).expired(c, time.Now()); len(got) != want {
			t.Errorf("%d MB: %d files are removed, want %d", limit, len(got), want)
		}
	}
}
