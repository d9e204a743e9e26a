package review

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestWhatNeedsAConfirmation(t *testing.T) {
	for _, c := range []struct {
		name   string
		review Review
		asks   bool
	}{
		{"nothing", Review{}, false},
		{"a next step", Review{Consequences: []Consequence{{Kind: Next}}}, false},
		{"any other kind", Review{Consequences: []Consequence{{Kind: Next}, {Kind: Access}}}, true},
		{"a warning", Review{Warning: "A key is lost."}, true},
	} {
		if got := c.review.Asks(); got != c.asks {
			t.Errorf("%s: got %t, want %t", c.name, got, c.asks)
		}
	}
}

// A recovery code is reviewed with a stand-in, and then again when it is typed back.
func TestDigestIsTheSameForEachNewRecoveryCode(t *testing.T) {
	s := healthy(1)
	replace := func(first byte) Review {
		public := slices.Clone(s.Backup.Code.Public)
		public[len(public)-1] ^= first
		return dryRun(t, s, &commands.SetRecoveryCode{Public: public, Owner: model.CertificateHash(s.Cluster.Owner),
			Replaces: s.Backup.Code.Digest(), Lock: []byte("{}")})
	}

	if one, other := replace(1), replace(2); !one.Has(Access) || one.Digest != other.Digest {
		t.Errorf("the reviews differ, or name no access:\n%s\n%s", one.Paragraph(), other.Paragraph())
	}
}

// A person who has read that a backup has the key has not agreed to lose it.
func TestDigestChangesWithTheWayBack(t *testing.T) {
	s := healthy(3)
	saved := dryRun(t, s, destroy(firstKey))
	unsaved := dryRun(t, withoutBackups(s), destroy(firstKey))

	checkSays(t, saved, Keys, "Key key-0001", "can be restored from the backup")
	checkWarns(t, unsaved, "Key key-0001 will be lost for good")
	if saved.Digest == unsaved.Digest {
		t.Error("both reviews have one digest")
	}
	if other := dryRun(t, withoutBackups(s), destroy(secondKey)); other.Digest == unsaved.Digest {
		t.Error("the review of one key confirms another")
	}
}

func TestDigestChangesWithWhatNeedsAConfirmation(t *testing.T) {
	s := healthy(3)
	seen := dryRun(t, s, riskyCommand).Digest

	for _, c := range []struct {
		name  string
		state *state.State
		same  bool
	}{
		{"the node has got another key", withKeyOnAll(s, statetest.Key(slot, 2, longAgo)), true},
		{"the removal now waits for approval", withPolicy(s, "node.remove", 1), true},
		{"an application now uses the node", withApp(s, model.Delivery{Kind: model.DeliverFile}), false},
	} {
		if got := dryRun(t, c.state, riskyCommand).Digest; (got == seen) != c.same {
			t.Errorf("%s: want the same digest: %t", c.name, c.same)
		}
	}
}

// withKeyOnAll gives a key to all nodes.
func withKeyOnAll(s *state.State, key model.Held) *state.State {
	for node := range s.Nodes {
		s = statetest.WithKey(s, slot, node, key)
	}
	return s
}

func TestSectionsHaveAFixedOrder(t *testing.T) {
	r := Review{Consequences: []Consequence{{Next, "c", ""}, {Final, "b", ""}, {Access, "a1", ""}, {Access, "a2", ""}}}
	var got []string
	for _, section := range r.Sections() {
		got = append(got, section.Title)
		for _, line := range section.Lines {
			got = append(got, line.Who)
		}
	}

	want := []string{"Who gains access", "a1", "a2", "What is final", "b", "What follows", "c"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
