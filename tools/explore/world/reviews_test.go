package explore

import (
	"errors"
	"testing"
)

// reviewed returns a world after a step with one review. Before the step, node1 and node2 had a token in slot web, and only node1 had its key.
// The key is in no backup.
func reviewed(t *testing.T, consequences ...consequence) (*world, *key) {
	k := &key{slot: "web", kind: plain, stem: "key1", fingerprint: "f1", listed: true}
	before := &facts{
		keys:   map[string]keyFacts{"f1": {works: true, listed: true, lacking: []string{"node2"}}},
		seats:  map[place]string{{"node1", "web"}: "1", {"node2", "web"}: "2"},
		access: map[string][]slotGrant{"web": {{"officer", "anna"}}},
	}

	log := newReviewLog()
	log.before = before
	log.recent = reviews{{Slots: []string{"web"}, Consequences: consequences}}
	return &world{record: &record{keys: []*key{k}}, nas: t.TempDir(), reviews: log}, k
}

func wantBroken(t *testing.T, what string, err error, want kind) {
	t.Helper()
	var got kind
	if v, broken := errors.AsType[*violation](err); broken {
		got = v.kind
	} else if err != nil {
		t.Fatalf("%s: %v", what, err)
	}

	if got != want {
		t.Errorf("%s: got %q, want %q", what, got.name, want.name)
	}
}

func TestLossesMustBeReviewed(t *testing.T) {
	gone := consequence{"keys", "No usable copy and no backup", "web/key1."}
	for what, c := range map[string]struct {
		said     consequence
		action   string
		accepted bool
		want     kind
	}{
		"another key is named": {consequence{"keys", "No usable copy and no backup", "web/key10."}, "remove-node", true, lossUnreviewed},
		"only a copy is named": {consequence{"keys", "Slot web", "Loses the copies of 1 key (key1)."}, "remove-node", true, finalUnreviewed},
		"no ID was needed":     {gone, "remove-node", false, lossUnaccepted},
		"the ID was needed":    {gone, "remove-node", true, kind{}},
		"the node was stolen":  {gone, "declare-stolen", false, kind{}},
	} {
		w, _ := reviewed(t, c.said)
		w.reviews.accepted = c.accepted
		wantBroken(t, what, w.checkReviewedLosses(target{step: step{action: c.action}, m: new(machine)}, new(facts)), c.want)
	}
}

func TestSealsMustBeReviewed(t *testing.T) {
	named := consequence{"final", "Slot web", "1 key (key1) will become non-extractable."}
	for what, c := range map[string]struct {
		said                   consequence
		ordered, left, unsaved bool
		want                   kind
	}{
		"nobody has ordered it":         {unsaved: true, want: sealUnreviewed},
		"an earlier order runs":         {ordered: true, unsaved: true},
		"a removal lets it run":         {ordered: true, left: true, unsaved: true, want: sealUnreviewed},
		"that removal says so":          {said: named, ordered: true, left: true, unsaved: true},
		"the destination lacks the key": {said: named, ordered: true, want: sealUnsaved},
	} {
		w, k := reviewed(t, c.said)
		k.sealed = true
		w.reviews.sealOrders[k.fingerprint] = c.ordered
		w.reviews.unsavedOK[k.slot] = c.unsaved
		now := w.reviews.before
		if c.left {
			now = &facts{seats: map[place]string{{"node1", "web"}: "1"}}
		}
		wantBroken(t, what, w.checkSeals(now), c.want)
	}
}

func TestGainsMustBeReviewed(t *testing.T) {
	now := &facts{access: map[string][]slotGrant{"web": {{"officer", "anna"}, {"role", "carl"}}}}
	for who, want := range map[string]kind{"As crypto officer: carl": {}, "As crypto officer: bert": accessUnreviewed} {
		w, _ := reviewed(t, consequence{"access", who, "Keys in slot web"})
		wantBroken(t, who, w.checkGains(now), want)
	}
}
