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
