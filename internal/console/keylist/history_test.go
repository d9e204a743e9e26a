package keylist

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestHistoryHasOnlyTheKeysOwnCreation(t *testing.T) {
	s, start := &cluster.State{}, time.Now()
	create := func(node, result, outcome string) time.Time {
		at := start.Add(time.Duration(len(s.Audit)) * time.Second)
		begin := cluster.Entry{Seq: uint64(len(s.Audit)), Time: at, Node: node, Act: "key.create", Object: "slot/s", ActID: node,
			Result: cluster.Started, Detail: `EC P-256 key "BCPRV1", ID 01, on node/` + node}
		end := begin
		end.Seq, end.Result, end.Detail = begin.Seq+1, result, outcome
		s.Audit = append(s.Audit, begin, end)
		return at.Add(time.Second)
	}
	create("earlier", cluster.Done, "")
	old := create("old", cluster.Done, "")
	create("later", cluster.Done, "")
	first := create("first", cluster.Done, acts.KeyCreated("aaaa"))
	second := create("second", cluster.Done, acts.KeyCreated("bbbb"))
	create("refused", cluster.Refused, "the HSM did not create the key")
	for _, c := range []struct {
		fingerprint, label, node string
		since                    time.Time
	}{{"0000", "BCPRV1", "old", old}, {"aaaa", "BCPRV1", "first", first.Add(time.Hour)}, {"bbbb", "renamed", "second", second}} {
		k := &coverage.KeyCoverage{Slot: "s", Key: coverage.KeyName{Fingerprint: c.fingerprint, Label: c.label, ID: "01"}, Since: c.since}
		if got := History(s, k, 10); len(got) != 1 || got[0].What != "Key created on "+c.node {
			t.Errorf("key %s: %+v", c.fingerprint, got)
		}
	}
}
