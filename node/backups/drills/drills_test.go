package drills

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestList: each key is named once, with the reason where it could not be restored.
func TestList(t *testing.T) {
	print := func(c string) string { return strings.Repeat(c, 64) }
	held := func(label, obstacle string) model.Held { return model.Held{Label: label, Obstacle: obstacle} }
	s := &state.State{Keys: map[string]map[string]model.Inventory{
		"ca": {
			"node1": model.Inventory{}.WithKeys(map[string]model.Held{
				print("1"): held("good", ""), print("2"): held("bad", ""), print("3"): held("fixed", coverage.ObstacleExtractable)}),
		},
		"vault": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{print("4"): held("closed", "")}),
			"node2": model.Inventory{}.WithKeys(map[string]model.Held{print("5"): held("elsewhere", "")})},
	}}
	m := backup.Manifest{
		ID:      strings.Repeat("ab", 16),
		Node:    "node1",
		Created: time.Now(),
		LeftOut: []backup.LeftOut{{Slot: "ca", Keys: 1, Why: "not extractable"}, {Slot: "vault", Keys: 1, Why: "the slot is closed"}},
	}
	l := NewList(m, RecordedBy(s, "node1", nil))
	proof := &syncpkg.Proof{Kind: syncpkg.ProofMAC, Value: make([]byte, 16)}
	l.Opened("ca", syncpkg.KeyResult{Fingerprint: print("1"), Label: "good", Result: syncpkg.Imported, Proof: proof})
	l.Opened("ca", syncpkg.KeyResult{Fingerprint: print("2"), Label: "bad", Result: syncpkg.Failed, Error: "it does not open"})
	l.Opened("ca", syncpkg.KeyResult{Fingerprint: print("6"), Label: "new", Result: syncpkg.Imported, Proof: proof})

	d := l.Result("cluster", "node2", time.Now())
	var got []string
	for _, k := range d.Keys {
		got = append(got, k.Label+" "+string(k.Result)+": "+k.Error)
		if (k.Proof != nil) != (k.Result == syncpkg.Proved || k.Result == syncpkg.Unknown) {
			t.Errorf("%s has the proof %v", k.Label, k.Proof)
		}
	}

	for i, want := range []string{
		"bad failed: it does not open", "fixed missing: not extractable", "closed missing: the slot is closed", "new unknown: it fits", "good proved: ",
	} {
		if i >= len(got) || !strings.HasPrefix(got[i], want) {
			t.Errorf("want %q in\n%s", want, strings.Join(got, "\n"))
		}
	}

	if c := Summary("drill-1", model.Actor{Kind: model.ByAccount, Name: "anna"}, d); c.Proved != 2 || c.Failed != 1 ||
		c.Absent != 2 || c.Good() || c.By != "account/anna" {
		t.Errorf("the cluster is told %+v", c)
	}
	if one := RecordedBy(s, "node1", []string{"vault"}); len(one) != 1 {
		t.Errorf("of one slot are recorded %v", one)
	}
}
