package slots

import (
	"strings"
	"testing"
)

func TestNoAdviceToDeleteAMissingToken(t *testing.T) {
	l := RemovalPreview{Slot: "ca", Node: "node1", Keeps: true, Delete: "softhsm2-util"}
	if got := l.WayBack(); !strings.Contains(got, l.Delete) {
		t.Errorf("a token that the HSM shows: %s", got)
	}

	l.NoToken = true
	if got, want := l.WayBack(), "The HSM did not show this token. In case it comes back, node1 still stores its authentication code."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
