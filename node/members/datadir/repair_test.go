package datadir

import (
	"strings"
	"testing"
)

func TestAdviceInsteadOfStartingOver(t *testing.T) {
	fresh, err := Inspect(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	for advice, r := range map[string]Report{"keyferry init": fresh, "keyferry cluster leave": {removed: true}, "keyferry nodes remove": {}} {
		if _, err := r.Plan(StartOver); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v, want the advice %q", err, advice)
		}
	}
}

func TestGivingWayNeedsNoDamage(t *testing.T) {
	for _, alone := range []bool{false, true} {
		r := Report{Dir: t.TempDir(), Alone: alone}
		if _, err := r.Plan(StartOver); err == nil || !strings.Contains(err.Error(), "--two-clusters") {
			t.Errorf("alone %t: starting over gives %v", alone, err)
		}
		if p, err := r.Plan(GiveWay); err != nil || !p.KeepsCodes {
			t.Errorf("alone %t: %+v, %v", alone, p, err)
		}
	}

	if _, err := (Report{removed: true}).Plan(GiveWay); err == nil || !strings.Contains(err.Error(), "keyferry cluster leave") {
		t.Errorf("a node that can leave: %v", err)
	}
}
