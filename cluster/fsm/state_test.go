package fsm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A State in which everything is set survives both its JSON and its snapshot form.
func TestStateRoundTrip(t *testing.T) {
	s := play(t, new(state.State), append(history(), succession()...)...)
	versioned := testHeld("key-1")
	versioned.Astray, versioned.Summaries = versioned.Certs, model.ListOf(model.CertificateSummary{SHA256: strings.Repeat("ce", 32), Until: epoch})
	versioned.SignatureAlgorithms = model.ListOf("Ed25519")
	versioned.Extra, versioned.Entry = 1, reconcile.Entry{Label: reconcile.Name{Digest: "ab", Version: reconcile.Pending}}.Encode()
	s = play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{versioned}}})
	s.Backup.After = &model.Restored{Time: epoch, By: "console/root", Backup: "backup-1", From: "node1", Made: epoch, Closed: []string{"anna"}} // by no command
	s.Backup.Code.Lock = []byte("lock")                                                                                                         // until cards open the keys
	rememberAll(s)
	s.Stolen[testNode("node4").Key].Keys["key-2 payments"] = model.StolenKey{Slot: "payments", Mode: model.Generated, Key: testHeld("key-2"),
		Escrow: true, Former: true}
	checklistAll(s)
	formerAll(s)
	escrowAll(s)
	cardsAll(s)
	ordersAll(s)
	expectedAll(s)
	clientsAll(s)
	agentsAll(s)
	usesAll(s)
	domainsAll(s)
	carriedAll(s)
	crlsAll(s)
	watchedAll(s)
	risksAll(s)
	companyAll(s)
	recheckAll(s)
	drilledFilesAll(s)
	exportsAll(s)
	requestsAll(s)
	s.ImportKeys = map[string]model.ImportKey{model.ImportKeyName("payments", testInvite(1)): {
		ListedImportKey: model.ListedImportKey{ID: testInvite(1), Fingerprint: testInvite(2), Expires: epoch},
		Slot:            "payments", Tokens: []model.ImportToken{{Node: "node1", Serial: "100"}},
		Opens: []string{"key-1"}, OpensAny: true, Era: "first", Ended: epoch,
	}}
	s.WrappedFiles = map[string]model.WrappedFile{model.DestructionName("payments", "key-1"): {Slot: "payments", Key: "key-1", Digest: testInvite(3)}}
	retireIdentityKeys(s, []model.PastIdentity{{Key: testNode("node9").Key}})
	s.Settings.RequirePasskey = true
	s.Settings.Offline = true
	s.Approvals = cow.With(s.Approvals, "running", model.Approval{ID: "running", State: model.ApprovalUsed, Running: "act-1"})
	s.Accounts["needed"] = model.Account{Name: "needed", Disabled: true, Needed: true}
	s.Slots["tls"].Seats["node9"] = model.Seat{Node: "node9", OldCode: true}
	skipping := s.Slots["tls"]
	skipping.Sync.SkipBackup = true
	s.Slots["tls"] = skipping
	wantAllSet(t, "State", reflect.ValueOf(*s))

	var buf bytes.Buffer
	if err := state.WriteSnapshot(s, &buf); err != nil {
		t.Fatal(err)
	}
	viaSnapshot, err := state.ReadSnapshot(&buf)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(s, viaSnapshot) {
		t.Errorf("a snapshot changes the state:\n%+v\n%+v", s, viaSnapshot)
	}
	if s.Hash() != viaSnapshot.Hash() {
		t.Error("a snapshot changes the hash")
	}
}

// The last inventory of a slot goes. Nodes that restart from a snapshot have the same state as those that do not.
func TestNoInventoryLeft(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	s = play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node1", model.Actor{Kind: model.ByNode, Name: "node1"}, &commands.ReportKeys{Slot: "payments", Complete: true}})
	for name, cmd := range map[string]commands.Command{
		"the node leaves the slot":   &commands.RemoveSeat{Slot: "payments", Node: "node1"},
		"the node has another token": &commands.PutSeat{Slot: "payments", Seat: testSeat("101")},
	} {
		after := play(t, s, step{"node1", anna, cmd})
		var buf bytes.Buffer
		if err := state.WriteSnapshot(after, &buf); err != nil {
			t.Fatal(err)
		}
		if restored, err := state.ReadSnapshot(&buf); err != nil || restored.Hash() != after.Hash() {
			t.Errorf("%s: a snapshot changes the hash: %v", name, err)
		}
	}
}

// wantAllSet checks that every field of every type is set in at least one value, so that a new field
// cannot be forgotten in history.
func wantAllSet(t *testing.T, path string, v reflect.Value) {
	t.Helper()
	set := make(map[string]bool)
	walk(path, v, set)
	delete(set, "state.State.view") // it is not replicated
	for field, ok := range set {
		if !ok {
			t.Errorf("%s is set nowhere in history() and succession()", field)
		}
	}
}

func walk(path string, v reflect.Value, set map[string]bool) {
	if v.Type() == reflect.TypeFor[model.KeyList]() { // it is walked with its Inventory
		return
	}
	if v.Type() == reflect.TypeFor[model.Inventory]() {
		walk("model.Inventory.list", reflect.ValueOf(v.Interface().(model.Inventory).List().Map()), set)
	}
	set[path] = set[path] || !v.IsZero()
	switch v.Kind() {
	case reflect.Struct:
		if v.Type().PkgPath() == "time" {
			return
		}
		for i := range v.NumField() {
			walk(v.Type().String()+"."+v.Type().Field(i).Name, v.Field(i), set)
		}
	case reflect.Map:
		for _, k := range v.MapKeys() {
			walk(path+"[]", v.MapIndex(k), set)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			for i := range v.Len() {
				walk(path+"[]", v.Index(i), set)
			}
		}
	}
}

// The same log gives the same state, whatever the order of maps was in between.
func TestDeterminism(t *testing.T) {
	want := play(t, new(state.State), append(history(), succession()...)...).Hash()
	for range 20 {
		if got := play(t, new(state.State), append(history(), succession()...)...).Hash(); got != want {
			t.Fatalf("the same log gave the hash %s, then %s", want, got)
		}
	}
}

// A state that a reader holds does not change while others are made from it.
func TestStatesAreImmutable(t *testing.T) {
	s := new(state.State)
	var states []*state.State
	var hashes []string
	for _, st := range append(history(), succession()...) {
		s = play(t, s, st)
		states, hashes = append(states, s), append(hashes, s.Hash())
	}
	s = unruled(t, s,
		step{"node1", anna, &commands.RemoveNode{Node: "node2", GiveUp: true}},
		step{"node1", anna, &commands.RemoveNode{Node: "node3"}},
		step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}},
		step{"node1", anna, &commands.RemoveApp{Name: "ejbca"}},
		step{"node1", anna, &commands.RemoveApp{Name: "database"}},
	)
	if len(s.Slots) != 0 || len(s.Keys) != 0 || len(s.Trust) != 0 || len(s.Apps) != 0 {
		t.Errorf("removal left something behind: %+v", s)
	}
	for i, old := range states {
		if old.Hash() != hashes[i] {
			t.Errorf("the state after entry %d changed later", i+1)
		}
	}
}

func TestRestoreIsStrict(t *testing.T) {
	var buf bytes.Buffer
	if err := state.WriteSnapshot(play(t, new(state.State), append(history(), succession()...)...), &buf); err != nil {
		t.Fatal(err)
	}
	good := buf.String()
	lines := strings.SplitAfter(strings.TrimSuffix(good, "\n"), "\n")
	firstSeat := strings.Index(good, `{"t":"seat"`)
	for name, bad := range map[string]string{
		"empty":                "",
		"no format":            strings.Join(lines[1:], ""),
		"other format":         strings.Replace(good, state.SnapshotFormat, "keyferry-state-3", 1),
		"cut off":              strings.Join(lines[:len(lines)-1], ""),
		"cut off in a line":    good[:len(good)/2],
		"a line is missing":    strings.Join(append(lines[:5:5], lines[6:]...), ""),
		"a line comes twice":   strings.Join(append(lines[:6:6], lines[5:]...), ""),
		"goes on after end":    good + lines[3],
		"unknown field":        strings.Replace(good, `"serial":`, `"cereal":`, 1),
		"unknown type":         strings.Replace(good, `{"t":"trust"`, `{"t":"thrust"`, 1),
		"a child alone":        lines[0] + good[firstSeat:],
		"a line that is long":  lines[0] + strings.Repeat("x", model.MaxRecord+1),
		"rest of another line": strings.Replace(good, "}\n", "} {}\n", 1),
		"keys without an end":  strings.Replace(good, `"runs":[0,0]`, `"runs":[0]`, 1),
		"keys that are not":    strings.Replace(good, `"runs":[0,0]`, `"runs":[0,7]`, 1),
		"keys that come twice": strings.Replace(good, `"runs":[0,0]`, `"runs":[0,0,0,0]`, 1),
		"no key":               strings.Replace(good, `{"t":"node","k":"node1"`, `{"t":"node"`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			if bad == good {
				t.Fatal("the case changes nothing")
			}
			_, err := state.ReadSnapshot(strings.NewReader(bad))
			wantCode(t, err, model.Internal)
		})
	}
}

// TestStateBefore: of a log that a program of protocol 1 has written, this one makes the same State, to the last byte of the
// snapshot, with hundreds of refusals in the trail. Else nodes would differ while a cluster is upgraded.
func TestStateBefore(t *testing.T) {
	f, err := os.Open("testdata/state-1.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(z)
	replayed := new(state.State)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			t.Fatal(err)
		}
		if len(line) == 1 {
			break // the snapshot follows
		}
		e, err := commands.DecodeLogEntry(line)
		if err != nil {
			t.Fatal(err)
		}
		replayed, _ = Next(replayed, replayed.Index+1, e)
	}
	want, err := io.ReadAll(in)
	if err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	if err := state.WriteSnapshot(replayed, &got); err != nil {
		t.Fatal(err)
	}
	if replayed.Index < 600 || replayed.Keys["payments"]["node1"].List().Len() == 0 {
		t.Errorf("entry %d, %d keys", replayed.Index, replayed.Keys["payments"]["node1"].List().Len())
	}
	before := strings.Split(string(want), "\n")
	for i, line := range strings.Split(got.String(), "\n") {
		if i >= len(before) || line != before[i] {
			t.Fatalf("record %d is now\n%s\nand was\n%s", i, line, before[min(i, len(before)-1)])
		}
	}
	if restored, err := state.ReadSnapshot(bytes.NewReader(want)); err != nil || restored.Hash() != replayed.Hash() {
		t.Errorf("the snapshot is read as another state: %v", err)
	}
}

// The audit trail stays bounded, counts on, and is not rewritten under a reader.
func TestAuditIsBounded(t *testing.T) {
	s := &state.State{Cluster: model.Info{ID: "c1"}}
	m := model.Meta{Time: epoch, Node: "node1", Actor: console}
	for range model.MaxAudit {
		trail.Record(s, m, model.Entry{Act: "x"})
	}
	full := *s
	trail.Record(s, m, model.Entry{Act: "y"})
	if n := len(s.Audit); n != model.MaxAudit-model.MaxAudit/10+1 {
		t.Errorf("%d entries are left", n)
	}
	if first, last := s.Audit[0].Seq, s.Audit[len(s.Audit)-1].Seq; first != model.MaxAudit/10+1 || last != model.MaxAudit+1 {
		t.Errorf("entries %d to %d are left", first, last)
	}
	checkChain(t, s)
	checkChain(t, &full)
	if len(full.Audit) != model.MaxAudit || full.Audit[0].Seq != 1 || full.Audit[model.MaxAudit-1].Seq != model.MaxAudit {
		t.Error("a state that was read before changed")
	}
}
