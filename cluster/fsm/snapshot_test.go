package fsm

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestSnapshotLimitIsTheSameForWriterAndReader(t *testing.T) {
	s := twoTokens(t)
	var b bytes.Buffer
	if err := WriteSnapshot(s, &b); err != nil {
		t.Fatal(err)
	}
	size := int64(b.Len())

	_, err := readSnapshot(bytes.NewReader(b.Bytes()), size)
	if err := check(err, writeSnapshot(s, io.Discard, snapshotLimits{total: size, record: maxRecord})); err != nil {
		t.Errorf("exactly at the limit: %v", err)
	}
	for _, limit := range []int64{size - 1, size / 2} {
		_, err := readSnapshot(bytes.NewReader(b.Bytes()), limit)
		wantCode(t, err, Full)
		wantCode(t, writeSnapshot(s, io.Discard, snapshotLimits{total: limit, record: maxRecord}), Full)
	}
}

func TestRecordThatCannotBeReadIsNotWritten(t *testing.T) {
	s := &State{Nodes: map[string]Node{"node1": {Version: strings.Repeat("x", maxRecord)}}}
	if err := WriteSnapshot(s, io.Discard); err == nil || !strings.Contains(err.Error(), `"node node1"`) {
		t.Errorf("the error is %v", err)
	}
	if s.Hash() == new(State).Hash() {
		t.Error("the hash leaves the record out")
	}
}

// A full token can lose its keys, get others, and lose those too.
func TestSnapshotOfFullInventory(t *testing.T) {
	s := twoTokens(t)
	inv := s.Keys["payments"]["node2"]
	inv.Lost = map[string]uint64{}
	inv.Unlogged = map[string]bool{}
	for i := range maxKeys {
		inv.Lost[fmt.Sprintf("%064x", i)] = 1
		inv.Unlogged[fmt.Sprintf("%064x", maxKeys+i)] = true
	}
	s.Keys = with(s.Keys, "payments", with(s.Keys["payments"], "node2", inv))

	var b bytes.Buffer
	if err := WriteSnapshot(s, &b); err != nil {
		t.Fatal(err)
	}
	if read, err := ReadSnapshot(&b); err != nil || read.Hash() != s.Hash() {
		t.Errorf("the state does not survive a snapshot: %v", err)
	}
}
