package node

import (
	"bytes"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// testOtherAttributes: what the token of a receiver does not keep is told with the receipt, and what another program
// changes there later on the page of the key.
func testOtherAttributes(t *testing.T, a, b *Member) {
	made := newKey(t, a, "demo", ecKey("dated"))
	waitFor(t, a, "dated", "node2", coverage.Missing)
	var h syncpkg.Header
	file := resealed(t, a, b, func(header *syncpkg.Header) { h = *header }, func(c *syncpkg.Content) {
		for i, k := range c.Keys {
			if k.Label == "dated" {
				c.Keys[i].StartDate = "2026-01-02"
			}
		}
	})
	if _, err := a.Cluster.Apply(t.Context(), &commands.RecordPackage{Package: model.Package{ID: h.ID, Slot: "demo", Receivers: []string{"node2"},
		Keys:   []string{keyforms.Fingerprint(made)},
		SHA256: acts.DigestHex(file), Size: int64(len(file)), Expires: h.Expires}}, console); err != nil {
		t.Fatal(err)
	}
	s, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	job, err := b.Sync.Import(t.Context(), console, s.SHA256)
	done, err := finish(t, b, job, err)
	if err != nil {
		t.Fatal(err)
	}
	const says = "cannot keep: start date"
	told := b.State().Packages[h.ID].Receipts["node2"].Unkept
	if said := slices.ContainsFunc(done.Log, func(l acts.JobLine) bool { return l.Text == "node2 "+says }); !said || done.Report.Unkept != says || told != says {
		t.Errorf("in the log %v, in the report %q, in the cluster %q", said, done.Report.Unkept, told)
	}
	waitFor(t, a, "dated", "node2", coverage.Present)
	if d, err := a.Keys.Details(t.Context(), "demo", keyforms.Fingerprint(made)); err != nil || len(d.Unlike) != 0 {
		t.Errorf("after the import: %+v, %v", d.Unlike, err)
	}
}
