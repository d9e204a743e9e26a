package restore

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestWarningNamesTheKeyThatHasTakenAName(t *testing.T) {
	t.Parallel()
	const slot = "Slot01"
	other := statetest.Key(slot, 0, longAgo)
	fingerprint := acts.Short(other.Fingerprint)

	for _, c := range []struct {
		name, here string
		absent     model.Held
		want       []string
	}{
		{"the ID", "node1", model.Held{Class: model.PrivateKey, Label: "lost", ID: other.ID},
			[]string{`"key-0001", has the same ID on node1, node2`, fingerprint, "and --id."}},
		{"the label of a secret key", "node1", model.Held{Class: model.SecretKey, Label: other.Label, ID: "01"},
			[]string{"has the same label on", "and --label."}},
		{"both", "node1", model.Held{Class: model.SecretKey, Label: other.Label, ID: other.ID},
			[]string{"has the same label and ID on", "--label and --id."}},
		{"only on other nodes", "node3", model.Held{Class: model.PrivateKey, ID: other.ID},
			[]string{"on node1, node2", "does not prevent a restore on node3"}},
		{"a label that key pairs may share", "node1", model.Held{Class: model.PrivateKey, Label: other.Label, ID: "01"},
			[]string{fingerprint, "does not prevent a restore, but Java"}},
		{"other names", "node1", model.Held{Class: model.PrivateKey, Label: "lost", ID: "01"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			warnings := namesakeWarnings(statetest.New(2, 1, 1, longAgo), slot, c.here, c.absent)
			if len(warnings) != min(1, len(c.want)) {
				t.Fatalf("got the warnings %q", warnings)
			}

			for _, part := range c.want {
				if !strings.Contains(warnings[0], part) {
					t.Errorf("%q lacks %q", warnings[0], part)
				}
			}
		})
	}
}

func TestKeyThatIsBeingDestroyedTakesNoName(t *testing.T) {
	t.Parallel()
	const slot = "Slot01"
	other := statetest.Key(slot, 0, longAgo)
	order := model.Destruction{Slot: slot, Key: other}
	s := statetest.New(2, 1, 1, longAgo)
	s.Destroyed = map[string]model.Destruction{order.Name(): order}

	if warnings := namesakeWarnings(s, slot, "node1", model.Held{Class: model.PrivateKey, ID: other.ID}); len(warnings) > 0 {
		t.Errorf("got the warnings %q", warnings)
	}
}

func TestEachLineIsOneWarning(t *testing.T) {
	t.Parallel()
	if warnings := (AbsentKey{}).NamesakeWarnings(); len(warnings) > 0 {
		t.Errorf("a key without a namesake has the warnings %q", warnings)
	}

	broken := namesake{fingerprint: "ab12", id: true, nodes: []string{"node1"}, known: "two\nlines"}
	want := []string{broken.warning("node1"), broken.warning("node2")}
	got := AbsentKey{Namesakes: strings.Join(want, "\n")}.NamesakeWarnings()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
