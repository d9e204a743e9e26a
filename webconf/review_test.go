package webconf

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Isolation takes a slot from custodians whose roles are for all slots.
func TestLossIsConfirmed(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	s := newSocket(t, a.web)
	a.slot(t, "CA", model.Manual)
	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, model.RoleGrant{Role: model.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase)).wants(t, http.StatusOK, "You are a custodian")
	}
	b.follow(b.post("/slots/CA/custody", "what", "code", "threshold", "2", "holder", "anna", "holder", "bert")).
		wants(t, http.StatusOK, "Every custodian is needed")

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
	b.do(post, path, strings.NewReader("isolated=yes&accept_loss="+id), "Content-Type", "application/x-www-form-urlencoded") // a script gets no review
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
	a.slot(t, "CA", model.Manual)
	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, model.RoleGrant{Role: model.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase))
	}
	b.follow(b.post("/slots/CA/custody", "what", "code", "threshold", "2", "holder", "anna", "holder", "bert"))

	// node1 loses nothing, but keeps the slot until the loss on node2 is confirmed.
	for _, n := range nodes {
		n.slot(t, "web", model.Manual)
	}
	key := ecKey("fixed")
	key.Extractable = false
	generate(t, nodes[1].application(t, "web"), key)
	a.sees(t, 1)
	const remove = "/slots/web/remove"
	loss := b.post(remove, selecting("remove", remove, "node1 node2", "confirm", "yes")...)
	loss.wants(t, http.StatusConflict, "Nothing was done yet on node1 and node2", "web/fixed")
	b.follow(b.acceptLoss(loss)).wants(t, http.StatusOK, "removed from node1 and node2")
	b.send("/slots/web/forget", "name", "web").wants(t, http.StatusConflict, "only the removed tokens have: fixed")

	// The real forms for several nodes meet a loss only in a race.
	const path = "/slots/CA/try"
	isolate := func(c *base.Call) error {
		if c.ReadForm("try", "code").Secret("code") != testCode {
			t.Error("the form has lost its code")
		}
		if _, err := c.Member.Cluster.Apply(c.Request().Context(), &commands.SetIsolation{Slot: "CA", Isolated: true}, c.Caller()); err != nil {
			return err
		}
		return c.Done("/slots", "It is isolated.")
	}

	nodes[1].answerForwarded([]base.Route{base.Post("/slots/:label/try", model.MayView, isolate).Selectable("Isolate slot")})
	field := regexp.MustCompile(`type="(?:hidden|checkbox)" name="(review_id|accept_loss)" value="(.*?)"`)
	for to, fields := range map[string][]string{"/on/node2" + path: nil, path: selecting("try", "/slots/CA", "node1 node2")} {
		asked := b.post(to, append(fields, "code", testCode)...)
		asked.wants(t, http.StatusConflict, "I accept this loss", "custodians")
		asked.has(t, `action="`+to+`"`)
		if strings.Contains(asked.body, testCode) {
			t.Errorf("%s: the page has the code", to)
		}

		var again []string
		for _, m := range field.FindAllStringSubmatch(asked.body, -1) {
			again = append(again, m[1:]...)
		}

		b.follow(b.post(to, again...)).wants(t, http.StatusOK, "It is isolated.")
		if _, err := a.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: "CA"}, root); err != nil {
			t.Fatal(err)
		}
	}
}

// send is post without a confirmation.
func (b *browser) send(path string, fields ...string) reply {
	b.t.Helper()
	v := url.Values{}
	for pair := range slices.Chunk(fields, 2) {
		v.Add(pair[0], pair[1])
	}
	// Most tests create their recovery code later or never. Those of the defaults submit the form as it is shown.
	if strings.HasSuffix(path, "/new-slot") && !v.Has("protection") {
		v.Set("no_backup", "yes")
		v.Set("protection", "none")
	}
	// Their slots allow CA keys and have no key domain, and they give the codes to people and applications.
	discloses := (strings.HasSuffix(path, "/mode") && v.Get("mode") == model.Manual) || v.Get("delivery") == model.DeliverFile
	if discloses && !v.Has("domain") {
		v.Set("domain", "false")
	}
	return b.do(post, path, strings.NewReader(v.Encode()), "Content-Type", "application/x-www-form-urlencoded", "Accept", "text/html")
}

func (b *browser) confirmReview(r reply, fields ...string) reply {
	b.t.Helper()
	m := regexp.MustCompile(`(?s)action="([^"]*)"[^<]*<input type="hidden" name="review_id" value="(.*?)"`).FindStringSubmatch(r.body)
	if m == nil {
		b.t.Fatalf("no review: %s", r.text())
	}
	return b.send(html.UnescapeString(m[1]), append(fields, base.ReviewedField, m[2])...)
}

func TestReviewOfPrograms(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	for _, n := range nodes {
		succeeds(t, n.Slots.Create(t.Context(), root, slots.NewSlot{Label: "web", Mode: model.Generated, Sync: model.Automatic}))
	}

	settle := func() { nodetest.Settle(t, a.Member, nodes[1].Member) }
	addApp := func(name string) {
		_, err := a.Cluster.Apply(t.Context(), &commands.PutApp{App: model.App{Name: name, Slots: []string{"web"}, Nodes: []string{"node2"},
			Restart: model.Restart{Kind: model.RestartNone}, Delivery: model.Delivery{Kind: model.DeliverFile}}}, root)
		succeeds(t, err)
	}

	addApp("nginx")
	settle()
	b.follow(b.send("/slots/web/new-key", "label", "tls", "type", issuing.DefaultType, "use", model.UseOther)) // it has no consequences
	_, err := a.Signing.Add(t.Context(), root, signing.NewClient{Name: "builds", Slot: "web", AllKeys: true, Uses: model.KeyKinds()})
	succeeds(t, err)
	settle()

	const mode = "/slots/web/mode"
	fields := []string{"mode", model.Manual, "new", testCode, "again", testCode}
	for to, fields := range map[string][]string{"/on/node2" + mode: fields, mode: selecting("mode", mode, "node2", fields...)} {
		asked := b.send(to, fields...)
		asked.wants(t, http.StatusConflict, "Application nginx")
		asked.has(t, `data-form-page="`+to+`"`) // where "Back" leads
		b.follow(b.confirmReview(asked, "cancel", "yes")).wants(t, http.StatusOK, "node2", "web")
		b.confirmReview(asked).wants(t, http.StatusConflict, "or cancelled")
	}

	tls := slices.Collect(a.State().Keys["web"]["node1"].List().Fingerprints())[0]
	b.send("/coverage/web/"+tls+"/destroy", "name", "tls").wants(t, http.StatusConflict, "Application nginx", "Client builds")
	asked := b.send(mode, selecting("mode", mode, "node1 node2", fields...)...)
	asked.wants(t, http.StatusConflict, "Anyone who knows the authentication code on node1 and node2", "Loses the authentication code of slot web on node2")
	addApp("haproxy")
	again := b.confirmReview(asked)
	again.wants(t, http.StatusConflict, "The consequences have changed", "Application haproxy")
	b.follow(b.confirmReview(asked)).wants(t, http.StatusOK, "There are further consequences")
	if strings.Contains(again.body, testCode) || a.State().Slots["web"].Seats["node1"].Mode != model.Generated {
		t.Fatal("the review has the code, or comes too late")
	}

	b.follow(b.confirmReview(again))
	settle()
	if seats := a.State().Slots["web"].Seats; seats["node1"].Mode != model.Manual || seats["node2"].Mode != model.Manual {
		t.Fatalf("after the confirmation: %+v", seats)
	}

	const deactivate = "/slots/web/deactivate"
	b.send(deactivate, selecting("deactivate", deactivate, "node1 node2", "backup", "yes")...).wants(t, http.StatusConflict, "Client builds", "1 key (tls)")
	b.follow(b.send(deactivate)).wants(t, http.StatusOK, "Nothing was changed on node2") // which serves the client
	b.follow(b.send("/slots/web/activate", "code", testCode))
	settle()
	nodes[1].Node().Close()
	eventually(t, "node2 is offline", func() bool { return !a.Peers.Answers("node2") })
	b.send(deactivate).wants(t, http.StatusConflict, "Client builds")
}

func TestReviewOfEscrowInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.slot(t, "CA", model.Manual)
	a.slot(t, "vault", model.Generated)
	_, err := a.Cluster.Apply(t.Context(), &commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts}, root)
	succeeds(t, err)
	b.follow(b.post("/escrow/master-keys", "slot", "vault", "label", "escrow-2026"))
	const undone = "This undoes the protection of slot CA: root on a node can open the copy at any time."
	key := []string{"label", "root-2026", "type", issuing.DefaultType}
	asked := b.send("/slots/CA/new-key", append(key, "escrow", "yes")...)
	asked.wants(t, http.StatusConflict, undone, "The new key")
	b.follow(b.confirmReview(asked, "cancel", "yes")).has(t, `value="root-2026"`)
	asked = b.send("/slots/CA/new-key", key...)
	asked.wants(t, http.StatusConflict, "can take this CA key")
	b.follow(b.confirmReview(asked))

	v := visit{c, a.site.URL}
	v.open("/coverage/CA/" + a.fingerprint(t, "root-2026"))
	v.fill("login-name", testAccount, "login-password", testPassword)
	v.press("main", "Log in")
	v.press("main", "Keep in escrow")
	v.sees("main", undone, "Root on node1")
	v.inspect("review")
	v.press("main", "Cancel")
	if len(a.State().Escrow.Keys) > 0 {
		t.Fatal("the key is in escrow without a confirmation")
	}

	v.press("main", "Keep in escrow")
	v.press("main", "Confirm")
	v.sees("main", "The key is in escrow.")
	b.send("/slots/vault/mode", "mode", model.Manual, "new", testCode, "again", testCode).wants(t, http.StatusConflict, "Keys in slot CA, through their master escrow key in slot vault")
	b.follow(b.post("/slots/CA/mode", "mode", model.Generated, "old", testCode))
	nodetest.Settle(t, a.Member)
	b.send("/slots/CA/mode", "mode", model.Manual, "new", testCode, "again", testCode).wants(t, http.StatusConflict, "Escrow undoes the protection")
}
