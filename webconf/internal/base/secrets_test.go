package base

import (
	"fmt"
	"strings"
	"testing"
)

func TestShownSecrets(t *testing.T) {
	s := newShownSecrets()
	anna := secretFor{"alice", "/new-person", "anna"}
	before := s.stamp()
	s.add(anna)

	check := func(what string, secret secretFor, stamp, want string) {
		t.Helper()
		if got := s.refusal(secret, stamp); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q", what, got)
		}
	}
	check("the same form", anna, before, "already done")
	check("a form that was opened later", anna, s.stamp(), "")
	check("another tab for another person", secretFor{"alice", "/new-person", "bert"}, before, "")
	check("a form from before a restart", anna, newShownSecrets().stamp(), "restart")

	for i := range maxShown {
		s.add(secretFor{subject: fmt.Sprint(i)})
	}
	check("a form whose secret is forgotten", anna, before, "too old")
	if len(s.shown) != maxShown {
		t.Errorf("%d secrets are remembered", len(s.shown))
	}
}
