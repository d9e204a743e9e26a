package webconf

import (
	"net/http"
	"regexp"
	"strings"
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
	b.follow(b.post("/slots/CA/custody", "what", "code", "threshold", "2", "holder", "anna", "holder", "bert")).wants(t, http.StatusOK, "Every custodian is needed")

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

func TestLossOnAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.slot(t, "CA", cluster.Manual)
	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, cluster.RoleGrant{Role: cluster.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase))
	}
	b.follow(b.post("/slots/CA/custody", "what", "code", "threshold", "2", "holder", "anna", "holder", "bert"))

	// node1 loses nothing, but keeps the slot until the loss on node2 is confirmed.
	for _, n := range nodes {
		n.slot(t, "web", cluster.Manual)
	}
	key := ecKey("fixed")
	key.Extractable = false
	generate(t, nodes[1].application(t, "web"), key)
	a.sees(t, 1)
	const remove = "/slots/web/remove"
	b.post(remove, selecting("remove", remove, "node1 node2")...).wants(t, http.StatusUnprocessableEntity, "not removed from node1, node2", "fixed")
	b.follow(b.post(remove, selecting("remove", remove, "node1 node2", "confirm", "yes")...)).wants(t, http.StatusOK, "removed from node1 and node2")
	b.get("/slots/web/forget").wants(t, http.StatusOK, "only the removed tokens have: fixed")

	// The real forms for several nodes meet a loss only in a race.
	const path = "/slots/CA/try"
	nodes[1].web.serveForwarded([]route{{post, "/slots/:label/try", cluster.MayView, func(c *call) error {
		c.readForm("try", "code")
		if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.SetIsolation{Slot: "CA", Isolated: true}, c.actor); err != nil {
			return err
		}
		return c.done("/slots", "It is isolated.")
	}, small}})
	field := regexp.MustCompile(`type="(?:hidden|checkbox)" name="(on.*?|accept_loss)" value="(.*?)"`)
	for to, fields := range map[string][]string{"/on/node2" + path: nil, path: selecting("try", "/slots/CA", "node1 node2")} {
		if fields != nil { // node2 does not call this field secret
			fields = append(fields, "old", testCode)
		}
		asked := b.post(to, append(fields, "code", testCode)...)
		asked.wants(t, http.StatusConflict, "I accept this loss", "custodians", "Enter the code again")
		asked.has(t, `action="`+to+`"`)
		if strings.Contains(asked.body, testCode) || strings.Contains(asked.body, `name="on" value="node1"`) {
			t.Errorf("%s: the page has the code, or repeats the form on node1", to)
		}
		var again []string
		for _, m := range field.FindAllStringSubmatch(asked.body, -1) {
			again = append(again, m[1:]...)
		}
		b.follow(b.post(to, again...)).wants(t, http.StatusOK, "It is isolated.")
		if _, err := a.Cluster.Apply(t.Context(), &cluster.SetIsolation{Slot: "CA"}, root); err != nil {
			t.Fatal(err)
		}
	}
}
