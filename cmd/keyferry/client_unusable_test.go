package main

import (
	"strings"
	"testing"
)

func TestClientThatCannotUseANamedKeyIsAFinding(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	b.run("keys create CA root --purpose ca")

	if out := b.n.finds("has found a fault", "", b.args("clients create build --slot CA --key root --dry-run")...); !strings.Contains(out, "Cannot use root") {
		t.Errorf("the dry run lacks the cause:\n%s", out)
	}

	out := b.n.finds("the client build is saved, but cannot use root", "", b.args("clients create build --slot CA --key root")...)
	if !strings.Contains(out, "Client secret") || !strings.Contains(out, `its purpose is "ca"`) {
		t.Errorf("the secret or the cause is missing:\n%s", out)
	}

	b.n.finds("cannot use root", "", b.args("clients create build --slot CA --key root --if-not-exists")...)

	b.run("clients change build --purpose ca")
	b.run("clients create build --slot CA --key root --purpose ca --if-not-exists")
	b.n.finds("has found a fault", "", b.args("clients change build --rights decrypt --dry-run")...)
	if out := b.n.finds("cannot use root", "", b.args("clients change build --rights decrypt")...); !strings.Contains(out, "needs the right to sign") {
		t.Errorf("the fitting right is not named:\n%s", out)
	}

	b.run("clients change build --rights sign")
	b.n.finds("cannot use root", "", b.args("clients change build --purpose other")...)
}
