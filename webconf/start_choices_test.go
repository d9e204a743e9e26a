package webconf

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestChoicesOfTheStart: the TPM that the founder has chosen reaches the nodes that join, and one that has none says so.
func TestChoicesOfTheStart(t *testing.T) {
	t.Parallel()
	withTPM := func(c *node.Config) { c.Seal.TPM = nodetest.StartTPM(t) }
	one, first := newAppliance(t, "node1", withTPM)
	two, second := newAppliance(t, "node2", withTPM)
	three, third := newAppliance(t, "node3")

	b := withCode(t, one, first)
	form := b.get("/found")
	form.wants(t, http.StatusOK, "the stored codes are lost", "Owner key")
	if !strings.Contains(form.body, `name="tpm" value="yes" checked`) {
		t.Error("the TPM is not proposed")
	}

	b.post("/found", "cluster", "ca-prod", "name", testAccount, "password", testPassword, "again", testPassword, "tpm", "yes")
	b.arrives()

	var err error
	one.Member, err = first.Member()
	succeeds(t, err)

	alice := one.loggedIn(t)
	invite := func(names string) reply {
		return alice.post("/cluster/invitations", "node", names, "hours", "1")
	}
	invite("node2, node2").wants(t, http.StatusUnprocessableEntity, "named twice")
	invitations := regexp.MustCompile(`kfn_\w+`).FindAllString(invite("node2, node3").body, -1)
	if len(invitations) != 2 {
		t.Fatalf("%d invitations", len(invitations))
	}

	b = withCode(t, two, second)
	b.post("/join/invitation", "invitation", invitations[0])
	b.arrives().wants(t, http.StatusOK, "Connected")

	b = withCode(t, three, third)
	b.get("/found").wants(t, http.StatusOK, "This node has no TPM")
	b.post("/join/invitation", "invitation", invitations[1])
	b.arrives().wants(t, http.StatusOK, "other nodes use their TPM, but this node has no TPM")

	for n, want := range map[*node.Node]string{first: model.ByTPM, second: model.ByTPM, third: model.ByFile} {
		if got := n.Sealing().Protector; got != want {
			t.Errorf("%s is protected by %s, want %s", n.Name(), got, want)
		}
	}
}
