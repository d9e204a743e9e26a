package main

import (
	"strings"
	"testing"
)

func TestClientThatCannotUseANamedKeyIsAFinding(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	b.run("keys create CA root --purpose ca")

	out := b.n.finds("the client build is saved, but cannot use root", "", b.args("clients create build --slot CA --key root")...)
	if !strings.Contains(out, "Client secret") || !strings.Contains(out, `its purpose is "ca"`) {
		t.Errorf("the secret or the cause is missing:\n%s", out)
	}

	b.run("clients change build --purpose ca")
	b.n.finds("cannot use root", "", b.args("clients change build --purpose other")...)
}
