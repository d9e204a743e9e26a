package apiserver

import "testing"

func TestUserName(t *testing.T) {
	if name := userName(4_000_000_000); name != "uid 4000000000" {
		t.Errorf("a user without a name is %q", name)
	}
}
