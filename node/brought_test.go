package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestReceiptByHand imports a package on a node that reaches nobody, and carries the receipt to the others.
func TestReceiptByHand(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "demo", model.Generated)
	newKey(t, members[0], "demo", ecKey("one"))
	waitFor(t, members[0], "one", "node3", coverage.Missing)
	file, made := made(t, members[0], "demo", "node2", "node3")
	id := made.Header.ID
	alone := members[2]
	nodetest.Eventually(t, "node3 knows the package", func() bool { _, ok := alone.State().Packages[id]; return ok })
	cfgs := []Config{members[0].node.cfg, members[1].node.cfg, alone.node.cfg}
	leaveAlone(t, alone, members[0], members[1])
	jws := importAlone(t, alone, file, id)
	alone.node.Close()
	a, b := again(t, cfgs[0]), again(t, cfgs[1])
	nodetest.Eventually(t, "a quorum of two", func() bool { return a.Cluster.Status().Quorum && b.Cluster.Status().Quorum })
	nodetest.Eventually(t, "the admin tokens are open", func() bool { return a.Identity.Open() && b.Identity.Open() })
	t.Run("bad ones", func(t *testing.T) { badReceipts(t, a, b, id, jws, file) })
	t.Run("judged offline", func(t *testing.T) { judgedOffline(t, a, file, jws) })
	t.Run("verified by public tools", func(t *testing.T) { verifiedByTools(t, a, file, jws) })
	t.Run("brought", func(t *testing.T) {
		for range 2 { // the second time nothing is new
			r, err := b.Sync.BringReceipt(t.Context(), console, strings.NewReader(jws+"\n"))
			if err != nil || r.Node != "node3" || len(r.Keys) != 1 {
				t.Fatalf("%+v, %v", r, err)
			}
		}
		nodetest.Eventually(t, "node1 knows it", func() bool { return a.State().Packages[id].Receipts["node3"].Brought == console.String() })
		told := a.State().Packages[id].Receipts["node3"]
		if told.Imported != 1 || told.Failed+told.Present+told.Conflicts != 0 || told.Statement != jws {
			t.Errorf("%+v", told)
		}
		if r, _, err := a.Sync.Receipt(t.Context(), made.SHA256, "node3"); err != nil || r.Keys[0].Proof == nil {
			t.Errorf("on node1: %+v, %v", r, err)
		}
		if n := a.State().Keys["demo"]["node3"].List().Len(); n != 0 {
			t.Errorf("a receipt that was brought changes what node3 is said to hold: %d keys", n)
		}
		brought := 0
		for _, e := range a.State().Audit {
			if e.Act == "receipt.bring" && e.Actor == console.Actor && e.Result == model.Done {
				brought++
			}
		}
		if brought != 1 {
			t.Errorf("%d entries in the trail", brought)
		}
	})
	t.Run("too long for the cluster", func(t *testing.T) {
		if err := b.node.store.Put(store.Receipts, id+"/node3", map[string]any{"Package": id, "JWS": jws, "Sent": true}); err != nil {
			t.Fatal(err)
		}
		if _, err := b.Cluster.Apply(t.Context(),
			&commands.BringReceipt{Package: id, Slot: "demo", Receipt: model.Receipt{Node: "node3", Imported: 1}}, console); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "node1 knows where it is", func() bool { return a.State().Packages[id].Receipts["node3"].At == "node2" })
		for _, m := range []*Member{a, b} {
			nodetest.Eventually(t, m.Name()+" has it from node2", func() bool {
				_, got, err := m.Sync.Receipt(t.Context(), id, "node3")
				return err == nil && got == jws
			})
		}
	})
	t.Run("told by the node itself", func(t *testing.T) {
		back := again(t, cfgs[2])
		nodetest.Eventually(t, "node3 tells it", func() bool {
			r := a.State().Packages[id].Receipts["node3"]
			return r.Brought == "" && r.At == "" && r.Statement == jws
		})
		nodetest.Eventually(t, "node3 knows that it has", func() bool { return !back.Sync.Untold(id) })
		if _, err := a.Sync.BringReceipt(t.Context(), console, strings.NewReader(jws)); err != nil {
			t.Errorf("bringing what is known: %v", err)
		}
		nodetest.Eventually(t, "the import is in the trail", func() bool {
			for _, e := range a.State().Audit {
				if e.Act == "sync.import" && e.Node == "node3" && strings.Contains(e.Detail, "without a quorum") {
					return true
				}
			}
			return false
		})
	})
}

// again opens a node that was closed.
func again(t *testing.T, cfg Config) *Member {
	t.Helper()
	m, err := open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// importAlone brings a package to a node without a quorum, imports it, and takes the receipt out.
func importAlone(t *testing.T, m *Member, file []byte, id string) string {
	t.Helper()
	s, err := m.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	job, err := m.Sync.Import(t.Context(), console, s.SHA256)
	done, err := finish(t, m, job, err)
	if err != nil {
		t.Fatal(err)
	}
	if r := done.Report; r.Imported != 1 || r.Receipt {
		t.Errorf("the report: %+v", r)
	}
	if !m.Sync.Untold(id) {
		t.Error("the receipt counts as told")
	}
	r, jws, err := m.Sync.Receipt(t.Context(), id, m.Name())
	if err != nil || r.Package != id {
		t.Fatalf("the receipt: %+v, %v", r, err)
	}
	return jws
}

// badReceipts brings what is no receipt, or none of this package.
func badReceipts(t *testing.T, a, b *Member, id, jws string, file []byte) {
	t.Helper()
	good, err := syncpkg.VerifyReceipt(jws, a.Trust.memberKeys(time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	signed := func(by *Member, change func(*syncpkg.Receipt)) string {
		r := good
		r.Node, r.Keys = by.Name(), append([]syncpkg.KeyResult{}, good.Keys...)
		change(&r)
		pik, err := by.Identity.Signer()
		if err != nil {
			t.Fatal(err)
		}
		s, err := syncpkg.SignReceipt(r, pik)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	flipped := []byte(jws)
	flipped[strings.Index(jws, ".")+20] ^= 1
	statement := a.State().Slots["demo"].Seats["node2"].Receiver
	for _, c := range []struct{ name, file, says string }{
		{"empty", "", "it is empty"},
		{"a text", "Dear administrator,\n", "receipt"},
		{"a package", string(file), "the file is a package"},
		{"a ZIP archive", "PK\x03\x04", "a ZIP archive"},
		{"another statement", statement, ""},
		{"truncated", jws[:len(jws)/2], "receipt"},
		{"trailing bytes", jws + "\nx", "receipt"},
		{"spaces around it", " " + jws, "receipt"},
		{"a changed payload", string(flipped), "receipt"},
		{"endless", strings.Repeat("eyJ0", syncpkg.MaxReceipt/4+10), "more than the"},
		{"of another cluster", signed(b, func(r *syncpkg.Receipt) { r.Cluster = "elsewhere" }), "it was created in another cluster (elsewhere)"},
		{"of a node that is no member", signed(b, func(r *syncpkg.Receipt) { r.Node = "node9" }), `node "node9" is not a member`},
		{"in another node's name", signed(b, func(r *syncpkg.Receipt) { r.Node = "node3" }), "node3"},
		{"of another package", signed(b, func(r *syncpkg.Receipt) { r.Package = strings.Repeat("0", 32) }), "the cluster does not know package 0000"},
		{"of another file with its id", signed(b, func(r *syncpkg.Receipt) { r.SHA256 = strings.Repeat("0", 64) }), "another file with the id"},
		{"of another slot", signed(b, func(r *syncpkg.Receipt) { r.Slot = "other" }), `about slot "other"`},
		{"of other keys", signed(b, func(r *syncpkg.Receipt) { r.Keys[0].Fingerprint = strings.Repeat("0", 64) }), "a key that package"},
		{"of the node that made it", signed(a, func(*syncpkg.Receipt) {}), "was not for that node"},
	} {
		if _, err := a.Sync.BringReceipt(t.Context(), console, strings.NewReader(c.file)); !acts.IsRefusal(err) ||
			!strings.HasPrefix(fmt.Sprint(err), "the receipt is refused: ") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	cut := errors.New("the browser went away")
	if _, err := a.Sync.BringReceipt(t.Context(), console, io.MultiReader(strings.NewReader(jws), iotest.ErrReader(cut))); !errors.Is(err, cut) {
		t.Errorf("cut off: %v", err)
	}
	if _, err := a.Sync.BringReceipt(t.Context(), a.self(), strings.NewReader(jws)); !errors.Is(err, model.Denied) {
		t.Errorf("brought by a node: %v", err)
	}
	if n := len(a.State().Packages[id].Receipts); n != 0 {
		t.Errorf("%d receipts are known after that", n)
	}
}
