package fsm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestRefusedBefore: while a member speaks protocol 2, each refusal leaves the State that a program of protocol 2 makes of it,
// to the last byte. testdata/refused-2.gz has what that program (d1c7674) has made: first the records of all states; then the
// cases, each with the records of its state as first and last number of runs, the log entry, and the hash of the State after it.
func TestRefusedBefore(t *testing.T) {
	f, err := os.Open("testdata/refused-2.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}

	lines := bufio.NewScanner(z)
	lines.Buffer(nil, model.MaxRecord)
	var records [][]byte
	for lines.Scan() && len(lines.Bytes()) > 0 {
		records = append(records, append(bytes.Clone(lines.Bytes()), '\n'))
	}

	cases := 0
	for ; lines.Scan(); cases++ {
		var c struct {
			State  []int
			Index  uint64
			Entry  json.RawMessage
			Detail string
			After  string
		}
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}

		var current bytes.Buffer
		for run := range slices.Chunk(c.State, 2) {
			current.Write(bytes.Join(records[run[0]:run[1]+1], nil))
		}

		s, err := state.ReadSnapshot(&current)
		if err != nil {
			t.Fatal(err)
		}

		e, err := commands.DecodeLogEntry(c.Entry)
		if err != nil {
			t.Fatal(err)
		}

		next, _ := Next(s, c.Index, e)
		if got := next.Audit[len(next.Audit)-1]; got.Detail != c.Detail || got.Reason != "" {
			t.Errorf("%s is refused with\n%s\nand was with\n%s", e.Kind, got.Detail, c.Detail)
		} else if next.Hash() != c.After {
			t.Errorf("%s, refused with %q, leaves another state", e.Kind, c.Detail)
		}
	}

	if err := lines.Err(); err != nil || cases < 100 {
		t.Errorf("%d cases, %v", cases, err)
	}
}

// TestRefusalsAreWorded: each code that refuse gets is in the table, and each of the table is used, with as many values as its
// sentences name.
func TestRefusalsAreWorded(t *testing.T) {
	used := map[string]bool{model.RefusedAfterApproval: true}
	for _, name := range sourceFiles(t) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}

		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if strings.TrimPrefix(types.ExprString(call.Fun), "model.") != "Refuse" {
				return true
			}

			code, err := strconv.Unquote(call.Args[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}

			used[code] = true
			values := slices.Repeat([]string{"x"}, len(call.Args)-1)
			for _, text := range []string{model.Refusals[code].Text, earlier.Sentences[code]} {
				if said := model.FillSentence(text, values); strings.Contains(said, "%!") || strings.Contains(said, "{") {
					t.Errorf("%s: %s is said as %q", name, code, said)
				}
			}
			return true
		})
	}

	for code := range used {
		if r := model.Refusals[code]; r.Class == 0 || r.Text == "" {
			t.Errorf("%s is used and not in the table", code)
		}
	}

	for _, table := range [][]string{slices.Collect(maps.Keys(model.Refusals)), slices.Collect(maps.Keys(earlier.Sentences))} {
		for _, code := range table {
			if !used[code] {
				t.Errorf("%s is in a table, and nothing is refused with it", code)
			}
		}
	}
}

// TestSentencesAreNotReplicated: a program with other sentences comes to the same trail, the same State and the same snapshot,
// and words them in its own way.
func TestSentencesAreNotReplicated(t *testing.T) {
	refuseAll := func() (*state.State, string) {
		s := asked(t)
		for _, st := range []step{
			{"node1", anna, &commands.RemoveApp{Name: "no\nne"}},
			vote("anna"), // her own request
			{"node1", anna, &commands.BeginAct{ID: "act-9", Act: "slot.activate", Object: "slot/none", Slot: "none", Permission: model.MayReport}},
		} {
			b, err := json.Marshal(st.cmd)
			if err != nil {
				t.Fatal(err)
			}
			cmd, err := commands.DecodeCommand(st.cmd.Kind(), b)
			if err != nil {
				t.Fatal(err)
			}
			next, err := Next(s, s.Index+1, &commands.LogEntry{Kind: cmd.Kind(), Meta: model.Meta{Time: epoch, Node: st.node, Actor: st.actor}, Command: cmd})
			if last := next.Audit[len(next.Audit)-1]; err == nil || last.Reason == "" || last.Detail != model.AsError(err).Message ||
				strings.Contains(last.Detail, "\n") {
				t.Fatalf("%v is recorded as %+v", err, last)
			}
			s = next
		}

		checkChain(t, s)
		return s, s.Audit[len(s.Audit)-3].Detail
	}

	today, said := refuseAll()
	var snapshot bytes.Buffer
	if err := state.WriteSnapshot(today, &snapshot); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(snapshot.String(), said) {
		t.Errorf("the snapshot has the sentence %q", said)
	}

	before := maps.Clone(model.Refusals)
	defer func() { model.Refusals = before }()
	model.Refusals = maps.Clone(model.Refusals)
	for code, r := range model.Refusals {
		r.Text = "better: " + r.Text
		model.Refusals[code] = r
	}
	delete(model.Refusals, today.Audit[len(today.Audit)-1].Reason) // as of a later version

	restored, err := state.ReadSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}

	checkChain(t, restored)
	if e := restored.Audit[len(restored.Audit)-3]; e.Detail != "better: "+said {
		t.Errorf("what was %q is now %q", said, e.Detail)
	}
	if e := restored.Audit[len(restored.Audit)-1]; !strings.HasPrefix(e.Detail, e.Reason+": anna, ") {
		t.Errorf("an unknown reason is shown as %q", e.Detail)
	}

	model.Refusals[today.Audit[len(today.Audit)-1].Reason] = before[today.Audit[len(today.Audit)-1].Reason]
	if bettered, _ := refuseAll(); bettered.Hash() != today.Hash() || restored.Hash() != today.Hash() {
		t.Error("the sentences are part of the State")
	}
}

// What was approved and has become impossible says so, in the request and in the trail.
func TestApprovedInVain(t *testing.T) {
	why := model.Refuse("no-app", "ejbca")
	s := &state.State{Cluster: model.Info{ID: "c1"}, Nodes: map[string]model.Node{"node1": testNode("node1")}}
	failApproval(s, model.Approval{ID: "approval-1"}, model.Meta{Time: epoch, Node: "node1", Actor: anna}, why, model.Entry{Act: "app.remove", Object: "app/ejbca"})
	if a := s.Approvals["approval-1"]; a.Reason != "no-app" || a.Result != why.Message || a.State != model.ApprovalFailed {
		t.Errorf("the request ended as %+v", a)
	}
	if e := s.Audit[0]; !strings.Contains(e.Detail, "approval-1") || !strings.HasSuffix(e.Detail, ": "+why.Message) || e.Values != "approval-1\tno-app\tejbca" {
		t.Errorf("the trail has %+v", e)
	}

	var b bytes.Buffer
	if err := state.WriteSnapshot(s, &b); err != nil {
		t.Fatal(err)
	}
	if restored, err := state.ReadSnapshot(&b); err != nil || restored.Approvals["approval-1"].Result != why.Message || restored.Audit[0] != s.Audit[0] {
		t.Errorf("after a restart, %v: %+v", err, restored)
	}
}
