package fsm

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func TestSnapshotLimitIsTheSameForWriterAndReader(t *testing.T) {
	s := twoTokens(t)
	var b bytes.Buffer
	if err := state.WriteSnapshot(s, &b); err != nil {
		t.Fatal(err)
	}
	size := int64(b.Len())

	_, err := state.ReadSnapshotWithin(bytes.NewReader(b.Bytes()), size)
	if err := model.Check(err, state.WriteSnapshotWithin(s, io.Discard, state.SnapshotLimits{Total: size, Record: model.MaxRecord})); err != nil {
		t.Errorf("exactly at the limit: %v", err)
	}
	for _, limit := range []int64{size - 1, size / 2} {
		_, err := state.ReadSnapshotWithin(bytes.NewReader(b.Bytes()), limit)
		wantCode(t, err, model.Full)
		wantCode(t, state.WriteSnapshotWithin(s, io.Discard, state.SnapshotLimits{Total: limit, Record: model.MaxRecord}), model.Full)
	}
}

func TestRecordThatCannotBeReadIsNotWritten(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"node1": {Version: strings.Repeat("x", model.MaxRecord)}}}
	if err := state.WriteSnapshot(s, io.Discard); err == nil || !strings.Contains(err.Error(), `"node node1"`) {
		t.Errorf("the error is %v", err)
	}
	if s.Hash() == new(state.State).Hash() {
		t.Error("the hash leaves the record out")
	}
}

// A full token can lose its keys, get others, and lose those too.
func TestSnapshotOfFullInventory(t *testing.T) {
	s := twoTokens(t)
	inv := s.Keys["payments"]["node2"]
	inv.Lost = map[string]uint64{}
	inv.Unlogged = map[string]bool{}
	for i := range model.MaxKeys {
		inv.Lost[fmt.Sprintf("%064x", i)] = 1
		inv.Unlogged[fmt.Sprintf("%064x", model.MaxKeys+i)] = true
	}
	s.Keys = cow.With(s.Keys, "payments", cow.With(s.Keys["payments"], "node2", inv))

	var b bytes.Buffer
	if err := state.WriteSnapshot(s, &b); err != nil {
		t.Fatal(err)
	}
	if read, err := state.ReadSnapshot(&b); err != nil || read.Hash() != s.Hash() {
		t.Errorf("the state does not survive a snapshot: %v", err)
	}
}
