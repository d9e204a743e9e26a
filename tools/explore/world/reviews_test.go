package world

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// reviewed returns a world after a step with one review. Before the step, node1 and node2 had a token in slot web, and only node1 had its key.
// The key is in no backup.
func reviewed(t *testing.T, consequences ...consequence) (*World, *Key) {
	k := &Key{Slot: "web", Kind: p11child.Plain, Stem: "key1", Fingerprint: "f1", Listed: true}
	before := &facts{
		keys:   map[string]keyFacts{"f1": {works: true, listed: true, lacking: []string{"node2"}}},
		seats:  map[Place]string{{"node1", "web"}: "1", {"node2", "web"}: "2"},
		access: map[string][]slotGrant{"web": {{"officer", "anna"}}},
	}

	log := newReviewLog()
	log.before = before
	log.Recent = Reviews{{Slots: []string{"web"}, Consequences: consequences}}
	return &World{Record: &Record{Keys: []*Key{k}}, NAS: t.TempDir(), Reviews: log}, k
}

func wantBroken(t *testing.T, what string, err error, want Kind) {
	t.Helper()
	var got Kind
	if v, broken := errors.AsType[*Violation](err); broken {
		got = v.Kind
	} else if err != nil {
		t.Fatalf("%s: %v", what, err)
	}

	if got != want {
		t.Errorf("%s: got %q, want %q", what, got.Name, want.Name)
	}
}

func TestLossesMustBeReviewed(t *testing.T) {
	gone := consequence{"keys", "No usable copy and no backup", "web/key1."}
	for what, c := range map[string]struct {
		said     consequence
		action   string
		accepted bool
		want     Kind
	}{
		"another key is named": {consequence{"keys", "No usable copy and no backup", "web/key10."}, "remove-node", true, lossUnreviewed},
		"only a copy is named": {consequence{"keys", "Slot web", "Loses the copies of 1 key (key1)."}, "remove-node", true, finalUnreviewed},
		"no ID was needed":     {gone, "remove-node", false, lossUnaccepted},
		"the ID was needed":    {gone, "remove-node", true, Kind{}},
		"the node was stolen":  {gone, "declare-stolen", false, Kind{}},
	} {
		w, _ := reviewed(t, c.said)
		w.Reviews.accepted = c.accepted
		wantBroken(t, what, w.checkReviewedLosses(Target{Step: Step{Action: c.action}, M: new(Machine)}, new(facts)), c.want)
	}
}

func TestSealsMustBeReviewed(t *testing.T) {
	named := consequence{"final", "Slot web", "1 key (key1) will become non-extractable."}
	for what, c := range map[string]struct {
		said                   consequence
		ordered, left, unsaved bool
		want                   Kind
	}{
		"nobody has ordered it":         {unsaved: true, want: sealUnreviewed},
		"an earlier order runs":         {ordered: true, unsaved: true},
		"a removal lets it run":         {ordered: true, left: true, unsaved: true, want: sealUnreviewed},
		"that removal says so":          {said: named, ordered: true, left: true, unsaved: true},
		"the destination lacks the key": {said: named, ordered: true, want: SealUnsaved},
	} {
		w, k := reviewed(t, c.said)
		k.Sealed = true
		w.Reviews.SealOrders[k.Fingerprint] = c.ordered
		w.Reviews.UnsavedOK[k.Slot] = c.unsaved
		now := w.Reviews.before
		if c.left {
			now = &facts{seats: map[Place]string{{"node1", "web"}: "1"}}
		}
		wantBroken(t, what, w.checkSeals(now), c.want)
	}
}

func TestGainsMustBeReviewed(t *testing.T) {
	now := &facts{access: map[string][]slotGrant{"web": {{"officer", "anna"}, {"role", "carl"}}}}
	for who, want := range map[string]Kind{"As crypto officer: carl": {}, "As crypto officer: bert": accessUnreviewed} {
		w, _ := reviewed(t, consequence{"access", who, "Keys in slot web"})
		wantBroken(t, who, w.checkGains(now), want)
	}
}
