package ledger

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/nodetest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// started returns the ledger of a node that has just started.
func started(h *acts.Host) *Ledger { return New(h, func(context.Context) bool { return true }) }

// apart returns a state that continues that of h with one entry, an export of the key "done", and an open export of the key "open".
func apart(h *acts.Host) *state.State {
	now := time.Now().UTC().Add(-time.Minute)
	recipient := strings.Repeat("ab", 32)
	record := model.Exported{Key: "done", Slot: "ca", Recipient: "cloud", Fingerprint: recipient, Time: now, Result: model.Done}

	s := *h.State()
	s.Audit = append(slices.Clone(s.Audit), model.Entry{Seq: state.LastAuditSeq(&s) + 1, Time: now, Hash: strings.Repeat("cd", 32)})
	s.Exported = map[string]model.Exported{record.Name(): record}
	s.Exports = map[string]model.Export{"open": {Slot: "ca", Keys: []string{"open"}, Recipient: "cloud", Fingerprint: recipient, Opened: now}}
	return &s
}

func wantRecords(t *testing.T, h *acts.Host, want ...string) {
	t.Helper()
	var got []string
	for _, e := range state.ExportedKeys(h.State(), "") {
		got = append(got, e.Key+" "+e.Result)
	}

	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the cluster has the records %q, want %q", got, want)
	}
}

func TestReturningNode(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(given, cluster *state.State)
		records []string
		events  int
	}{
		"with changes of its own": {func(_, _ *state.State) {}, []string{"done done", "open unknown"}, 1},
		"left behind":             {func(given, _ *state.State) { given.Cluster.Generation = "old" }, []string{"done done", "open unknown"}, 0},
		"only behind":             {func(given, cluster *state.State) { given.Audit = cluster.Audit }, []string{"done done"}, 0},
		"from another cluster":    {func(given, _ *state.State) { given.Cluster.ID = "other" }, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h := nodetest.Host(t)
			given := apart(h)
			c.change(given, h.State())

			before := started(h)
			check(t, before.GiveUp(given, 1, time.Now().UTC()))
			check(t, before.compare(t.Context(), h.State()))
			wantRecords(t, h)

			for range 2 {
				check(t, started(h).compare(t.Context(), h.State()))
			}
			wantRecords(t, h, c.records...)
			if got := histories.Of(h.State()); len(got) != c.events {
				t.Errorf("the events are %+v, want %d", got, c.events)
			}
		})
	}
}

// A repair replaces the node's state without GiveUp.
func TestRecordsOutlastTheState(t *testing.T) {
	h := nodetest.Host(t)
	check(t, started(h).follow(apart(h)))
	check(t, started(h).compare(t.Context(), h.State()))
	wantRecords(t, h, "done done")
}

func TestRecordsWait(t *testing.T) {
	isolated := func(s *state.State) { s.Slots = map[string]model.Slot{"ca": {Label: "ca", Isolated: true}} }
	for name, c := range map[string]struct {
		protocol int
		change   func(*state.State)
	}{
		"for an upgrade":       {model.MinProtocol, func(*state.State) {}},
		"for an isolated slot": {model.Protocol, isolated},
	} {
		t.Run(name, func(t *testing.T) {
			h := nodetest.HostAt(t, c.protocol)
			lost := apart(h)
			c.change(lost)

			l := started(h)
			check(t, l.Learn(lost))
			check(t, l.Merge(t.Context()))
			wantRecords(t, h)

			later := *h.State()
			c.change(&later)
			missing, err := started(h).missingIn(&later)
			if err != nil || len(missing["ca"]) != 2 {
				t.Errorf("later, the cluster gets %+v, %v", missing, err)
			}
		})
	}
}

func TestRehearsalLeavesNoRecords(t *testing.T) {
	h := nodetest.Host(t)
	rehearsal := apart(h)
	rehearsal.Backup.After = &model.Restored{Rehearsal: true}
	check(t, started(h).Learn(rehearsal))

	if stored, err := store.All[entry](h.Store, store.Exported); err != nil || len(stored) > 0 {
		t.Errorf("the ledger has %+v, %v", stored, err)
	}
}
