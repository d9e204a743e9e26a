package situation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestConfinedKeyIsNotComplete(t *testing.T) {
	onlyNode := func(v *Situation) {
		delete(v.State.Nodes, "node2")
		delete(v.State.Nodes, "node3")
	}
	sealed := func(v *Situation) {
		v.State.Seals = map[string]model.SealOrder{keyName: {Slot: "ca", Key: "ab", Cause: model.SealForClient, Begun: true}}
	}

	for _, c := range []struct {
		name    string
		v       *Situation
		state   string // empty if it is complete
		alerted bool
	}{
		{"a slot on one of three nodes", compared(lockedKeyOn("node1")), "cannot be copied", true},
		{"a cluster of one node", compared(lockedKeyOn("node1"), onlyNode), "cannot be copied", true},
		{"accepted", compared(lockedKeyOn("node1"), onlyNode, keyAccepted), "accepted with one copy", false},
		{"clones", compared(lockedKeyOn("node1", "node2", "node3")), "", false},
		{"sealed after its backup", compared(lockedKeyOn("node1"), onlyNode, sealed), "", false},
	} {
		counts, _ := c.v.CountKeys()
		complete := 0
		want := fmt.Sprintf("[1 %s]", c.state)
		if c.state == "" {
			complete = 1
			want = "[]"
		}

		if got := fmt.Sprint(counts.Exceptions()); got != want || counts.Complete != complete {
			t.Errorf("%s: %d complete, and %s", c.name, counts.Complete, got)
		}
		if ready := coverage.Tally(c.v.State, c.v.Coverage, c.v.Now)[0].Ready; ready != complete || c.v.Summary.Everywhere != complete {
			t.Errorf("%s: %d are ready in the metrics, and the status has %+v", c.name, ready, c.v.Summary)
		}
		if mark := c.v.Copies()[0].Mark(); (mark.Word == "Complete") != (complete == 1) {
			t.Errorf("%s: the slot has the mark %q", c.name, mark.Word)
		}
		if list := c.v.StuckProblems(); (len(list) > 0) != c.alerted || len(c.v.missingKeyProblems()) > 0 {
			t.Errorf("%s: %+v, %+v", c.name, list, c.v.missingKeyProblems())
		}
	}
}

func TestStuckKeyLeadsToTheWaysOut(t *testing.T) {
	v := compared(lockedKeyOn("node1"))
	list := v.StuckProblems()
	if len(list) != 1 || !strings.HasSuffix(list[0].Path, "#bring") {
		t.Fatalf("for a key that the token had before: %+v", list)
	}

	rest := list[0].Remedy
	for _, way := range []string{"adopt the clone", "import the original key file", "roll over", "accept"} {
		var found bool
		if _, rest, found = strings.Cut(rest, way); !found {
			t.Errorf("%q is not in its place in %q", way, list[0].Remedy)
		}
	}
	if why := v.Coverage[0].Reasons["node2"]; !strings.Contains(why, "If the node has a clone") {
		t.Errorf("the reason for a node without the slot is %q", why)
	}
}

func TestProgramThatCreatesStuckKeys(t *testing.T) {
	appearsLater := func(v *Situation) {
		slot := v.State.Slots["ca"]
		slot.Created = slot.Created.Add(-time.Minute)
		v.State.Slots["ca"] = slot
	}

	v := compared(lockedKeyOn("node1"), appearsLater)
	alerts := v.group(v.StuckProblems())
	if len(alerts) != 1 || len(alerts[0].Effects) != 1 {
		t.Fatalf("%+v", alerts)
	}
	if p := alerts[0].Effects[0]; p.Path != "/new-program?slot=ca" || !strings.Contains(p.Remedy, "keyferry clients create NAME --slot ca --on-nodes") {
		t.Errorf("%+v", p)
	}

	for name, change := range map[string]situationChange{
		"the program is connected": func(v *Situation) {
			v.State.Clients = map[string]model.Client{"ejbca": {Slot: "ca", Created: v.Now, Rights: []string{model.RightCreate}}}
		},
		"the HSM lets no key out": func(v *Situation) {
			seat := v.State.Slots["ca"].Seats["node1"]
			seat.Sends = coverage.TellSchemes(nil)
			v.State.Slots["ca"].Seats["node1"] = seat
		},
	} {
		if list := compared(lockedKeyOn("node1"), appearsLater, change).StuckProblems(); len(list) != 1 {
			t.Errorf("%s: %+v", name, list)
		}
	}
}
