package webconf

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

// Isolation takes a slot from custodians whose roles are for all slots.
func TestLossIsConfirmed(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b, s := a.loggedIn(t), newSocket(t, a.web)
	a.slot(t, "CA", cluster.Manual)
	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, cluster.RoleGrant{Role: cluster.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase)).wants(t, http.StatusOK, "You are a custodian")
	}
	b.follow(b.post("/slots/CA/custody", "what", "code", "threshold", "2", "holder", "anna", "holder", "bert"))

	const path = "/slots/CA/isolation"
	isolated := func(when string, want bool) {
		t.Helper()
		if got := a.State().Slots["CA"].Isolated; got != want {
			t.Fatalf("%s, the slot is isolated: %v", when, got)
		}
	}
	asked := b.post(path, "isolated", "yes", "accept_loss", "0123456789ab-1")
	asked.wants(t, http.StatusConflict, "I accept this loss", "custodians")
	s.refused(s.asks(put, path, map[string]bool{"isolated": true}), http.StatusConflict, "conflict")
	isolated("without the right ID", false)

	id := regexp.MustCompile(`name="accept_loss" value="(.*?)"`).FindStringSubmatch(asked.body)[1]
	b.post(path, "isolated", "yes", "accept_loss", id)
	isolated("after the confirmation", true)
	s.ask(put, path, map[string]bool{"isolated": false}, http.StatusOK, nil)
	s.ask(put, path+"?accept_loss="+id, map[string]bool{"isolated": true}, http.StatusOK, nil)
	isolated("after the call with the ID", true)
}
