package main

import (
	"strings"
	"testing"
)

func TestPolicySetCommands(t *testing.T) {
	t.Parallel()
	n := newLoneNode(t)
	n.start()
	n.must("", "init", "--name", "test")
	n.must("", "slots", "create", "payments", "--mode", "generated")

	says := func(succeeds bool, command string, wants ...string) {
		t.Helper()
		out, err := n.keyferry("", strings.Fields(command)...)
		if err != nil {
			out = err.Error()
		}
		for _, want := range wants {
			if succeeds != (err == nil) || !strings.Contains(out, want) {
				t.Errorf("keyferry %s: %v, without %q:\n%s", command, err, want, out)
			}
		}
	}

	says(true, "policies", "No set is in force.")
	says(false, "policies set two-person", "needs 2 security officers")
	says(false, "policies set two-person --needs 2", "--needs is for one action")
	says(false, "policies set key.destroy", "--needs is required")
	says(false, "policies set two-persons", "there is no set or action")
	says(false, "policies set key.destory --needs 1", "lists the actions")
	says(false, "policies remove two-person", "there is no policy")

	for _, name := range []string{"ida", "ivo", "ina"} {
		added := answerOf[struct {
			Password string `json:"temporary_password"`
		}](n, "people", "add", name, "--role", "security-officer", "--role", "crypto-officer=payments")
		if name == "ivo" {
			says(false, "policies set two-person", "until ivo has logged in")
		}
		n.must(added.Password+"\nthe long secret of somebody\n", "people", "change-password", name)
	}

	says(false, "policies set two-person --signed", "register passkeys first")
	says(false, "policies set two-person --signed=false", "never weakens a policy")

	n.must("", "policies", "set", "key.destroy", "--needs", "2")
	says(true, "policies set two-person --slot payments", "two-person is in force in slot payments")
	says(true, "policies", "Remove node")
	says(true, "readiness --accept owner-key --reason pilot", "is accepted")
	says(true, "policies set two-person --dry-run", "Policies that stay as they are", "Nothing was changed.")
	says(true, "policies set two-person", "The set two-person is in force:")
	says(true, "policies set two-person --if-not-exists", "The set two-person is in force:")
	says(true, "policies", "More or other approvals", "Destroy key on every node  key.destroy  2")
	says(false, "policies remove two-person", "approval of 2 people")
	says(true, "approvals", "Switch off a set of policies", "set of policies two-person")

	says(false, "readiness --accept nodes --reason laboratory", "needs the approval of")
	says(true, "approvals", "Accept risk", "nodes")
	says(true, "readiness", "nodes is open")
	says(true, "readiness --withdraw owner-key", "no longer accepted")
}
