package webconf

import (
	"crypto/elliptic"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/tools/pivcard"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A cardRoom is a node with two readers, for emulated cards behind the real pcscd and OpenSC.
type cardRoom struct {
	*appliance
	t       *testing.T
	readers *pivcard.Readers
}

func checkOf(k *pivcard.Card) string { return model.CardCheck(k.Point()) }

// shows returns a page once it has a text: the list of cards can be a second old.
func (r cardRoom) shows(b *browser, path, text string) (page reply) {
	r.t.Helper()
	eventually(r.t, path+" shows "+text, func() bool {
		page = b.get(path)
		return strings.Contains(unescape(page.text()), text)
	})
	return page
}

// insert puts a card into the first reader, and waits until a page shows it.
func (r cardRoom) insert(b *browser, path string, k *pivcard.Card) reply {
	r.t.Helper()
	r.readers.Insert(r.t, 0, k)
	return r.shows(b, path, "Check value "+checkOf(k))
}

func present(b *browser, path string, k *pivcard.Card, pin string, more ...string) reply {
	return b.post(path, append([]string{"inserted", hex.EncodeToString(k.Point()), "pin", pin}, more...)...)
}

// uses inserts a card, and enters its PIN.
func (r cardRoom) uses(b *browser, begun reply, k *pivcard.Card) reply {
	r.t.Helper()
	begun.wants(r.t, http.StatusSeeOther)
	r.insert(b, begun.location(), k)
	return present(b, begun.location(), k, k.PIN())
}

// result waits for the job that an answer has started.
func (r cardRoom) result(started reply) acts.Opening {
	r.t.Helper()
	started.wants(r.t, http.StatusSeeOther)
	done, err := r.Jobs.Await(r.t.Context(), strings.TrimPrefix(started.location(), "/jobs/"))
	if err != nil {
		r.t.Fatal(err)
	}
	if len(done.Openings) != 1 {
		r.t.Fatalf("%+v", done)
	}
	return done.Openings[0]
}

func (r cardRoom) closed() bool {
	v, err := r.Slots.One("CA")
	return err == nil && v.State == model.Down
}

// TestCardsInTheReader goes through the life of custodians' cards with a reader on the node, and its faults.
func TestCardsInTheReader(t *testing.T) {
	t.Parallel()
	readers := pivcard.Start(t)
	a := newCluster(t, 1, func(cfg *node.Config) { cfg.Cards = readers.Config(t) })[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	officer := a.loggedIn(t)
	r := cardRoom{a, t, readers}
	user := model.RoleGrant{Role: model.CryptoUser}
	anna := a.colleague(t, "anna", user)
	bert := a.colleague(t, "bert", user)
	dora := a.colleague(t, "dora", user)
	annas := pivcard.NewCard(t, elliptic.P256(), "31415926")
	spare := pivcard.NewCard(t, elliptic.P384(), "27182818")
	berts := pivcard.NewCard(t, elliptic.P256(), "16180339")
	register := func(b *browser) reply { return b.post("/account/cards", "password", testPassword) }
	activate := func(b *browser) reply { return b.post("/activate/card") }

	untouched := func(k *pivcard.Card, what string, f func()) {
		t.Helper()
		before := k.PINsSeen()
		f()
		if k.PINsSeen() != before {
			t.Errorf("%s: a PIN has reached the card", what)
		}
	}

	// Registration waits for the card.
	anna.post("/account/cards", "password", "not hers").wants(t, http.StatusUnprocessableEntity, "password is wrong")
	begun := register(anna)
	if waiting := anna.follow(begun); !strings.Contains(waiting.text(), "Waiting for a card") || !strings.Contains(waiting.body, `http-equiv="refresh"`) {
		t.Errorf("without a card: %s", waiting.text())
	}
	bert.get(begun.location()).wants(t, http.StatusNotFound, "begin again")
	anna.follow(r.uses(anna, begun, annas)).wants(t, http.StatusOK, checkOf(annas)+" is registered")
	begun = register(bert)
	untouched(annas, "registering another's card", func() {
		r.shows(bert, begun.location(), `already registered for "anna"`)
		present(bert, begun.location(), annas, annas.PIN()).wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
	})
	r.uses(bert, begun, berts).wants(t, http.StatusSeeOther)

	officer.follow(officer.post("/slots/CA/custody", "what", "code", "cards", "yes", "threshold", "2", "holder", "anna", "holder", "bert")).
		wants(t, http.StatusOK, "Smart cards are required", "Can still be activated without smart cards")
	r.result(r.uses(bert, activate(bert), berts))
	if o := r.result(r.uses(anna, activate(anna), annas)); o.Result != acts.Changed {
		t.Fatalf("%+v", o)
	}
	officer.get("/slots/CA/custody").wants(t, http.StatusOK, "Only smart cards activate it")
	anna.follow(r.uses(anna, r.uses(anna, register(anna), spare), annas)).wants(t, http.StatusOK, checkOf(spare)+" is registered")
	if err := a.Slots.Deactivate(t.Context(), root, "CA"); err != nil {
		t.Fatal(err)
	}

	// Another's card, beside her own in a second reader.
	path := activate(anna).location()
	untouched(berts, "another's card", func() {
		readers.Insert(t, 1, berts)
		r.shows(anna, path, "not a card that this request is for").
			wants(t, http.StatusOK, "Card of custodian bert", "Card of custodian anna", "Slot CA: activate it", "Tries left: 3.")
		present(anna, path, berts, annas.PIN()).wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
		present(anna, base.PINPath, berts, berts.PIN(), "new", "99887766", "again", "99887766").wants(t, http.StatusUnprocessableEntity, "not your card")

		// Two wrong PINs, and the last try is not used.
		present(anna, path, annas, "55667788").wants(t, http.StatusUnprocessableEntity, "Wrong PIN", "Tries left: 2.")
		present(anna, path, annas, "55667788").wants(t, http.StatusUnprocessableEntity, "One try is left")
		readers.Remove(t, 1)
	})

	untouched(annas, "the last try", func() {
		present(anna, path, annas, annas.PIN()).wants(t, http.StatusUnprocessableEntity, "only one more try")
	})
	annas.SetTries(pivcard.MaxTries)

	// Pulled out at each step: nothing counts, and the request stays open.
	for _, fault := range []pivcard.Fault{{At: pivcard.VerifyPIN, Do: pivcard.PullBefore}, {At: pivcard.VerifyPIN, Do: pivcard.PullAfter},
		{At: pivcard.UseKey, Do: pivcard.PullAfter}, {At: pivcard.UseKey, Skip: 1, Do: pivcard.PullBefore}} {
		readers.Insert(t, 0, annas)
		r.shows(anna, path, "the last try is never used")
		annas.Fail(fault)
		present(anna, path, annas, annas.PIN()).wants(t, http.StatusUnprocessableEntity, "was removed")
		if needs := a.Custody.Needs(); !annas.Failed() || annas.Tries() != pivcard.MaxTries || needs[0].Have != 0 {
			t.Errorf("%+v: %d tries, %+v", fault, annas.Tries(), needs)
		}
		r.shows(anna, path, "Waiting for a card")
	}

	r.insert(anna, path, annas)
	if o := r.result(present(anna, path, annas, annas.PIN())); o.Result != acts.Waits {
		t.Errorf("the first card: %+v", o)
	}
	if o := r.result(r.uses(anna, activate(anna), spare)); !strings.Contains(o.Detail, "each person counts once") || !r.closed() {
		t.Errorf("one person with two cards: %+v", o)
	}

	// A hand-over, during which the card is pulled out before its PIN has changed.
	officer.post(paths.Card(checkOf(berts))+"/hand-over", "account", "anna").wants(t, http.StatusUnprocessableEntity, "has a smart card already")
	path = officer.post(paths.Card(checkOf(berts))+"/hand-over", "account", "dora").location()
	r.insert(officer, path, berts)
	untouched(berts, "a mistyped new PIN", func() {
		present(officer, path, berts, berts.PIN(), "new", "14142135", "again", "14142136").wants(t, http.StatusUnprocessableEntity, "differ")
	})

	berts.Fail(pivcard.Fault{At: pivcard.ChangePIN, Do: pivcard.PullBefore})
	officer.follow(present(officer, path, berts, berts.PIN(), "new", "14142135", "again", "14142135")).
		wants(t, http.StatusOK, "has been handed over.", "while both people are present", "Card of custodian dora")
	r.insert(dora, base.PINPath, berts)
	present(dora, base.PINPath, berts, "16180339", "new", "17320508", "again", "17320508").wants(t, http.StatusSeeOther)
	activate(bert).wants(t, http.StatusUnprocessableEntity, "has no smart card")
	if o := r.result(present(dora, activate(dora).location(), berts, "17320508")); o.Result != acts.Opened || r.closed() {
		t.Errorf("the new holder: %+v", o)
	}

	// Under a policy, the card keeps its PIN until the hand-over is approved.
	a.colleague(t, "vera", model.RoleGrant{Role: model.SecurityOfficer})
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "custody.put", Needs: 1, Role: model.SecurityOfficer}, root); err != nil {
		t.Fatal(err)
	}
	path = officer.post(paths.Card(checkOf(berts))+"/hand-over", "account", "bert").location()
	if to := present(officer, path, berts, berts.PIN(), "new", "22360679", "again", "22360679").location(); !strings.HasPrefix(to, "/approvals/") {
		t.Errorf("the hand-over leads to %q", to)
	}

	// The PIN of a card from elsewhere.
	foreign := pivcard.NewCard(t, elliptic.P256(), pivcard.DefaultPIN)
	r.insert(officer, base.PINPath, foreign).wants(t, http.StatusOK, "not registered in this cluster")
	untouched(foreign, "an auditor", func() {
		present(a.colleague(t, "otto", model.RoleGrant{Role: model.Auditor}), base.PINPath, foreign, "55667788", "new", "24494897", "again", "24494897").
			wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
	})
	present(officer, base.PINPath, foreign, foreign.PIN(), "new", "24494897", "again", "24494897").wants(t, http.StatusSeeOther)
	if berts.PIN() != "17320508" || foreign.PIN() != "24494897" {
		t.Error("a card has the wrong PIN")
	}

	// A lost card.
	bert.post(paths.Card(checkOf(annas))+"/remove").wants(t, http.StatusForbidden)
	anna.post(paths.Card(checkOf(annas))+"/remove").wants(t, http.StatusSeeOther)
	officer.get("/alerts").wants(t, http.StatusOK, "that its custodian no longer has", checkOf(annas))
	officer.post(paths.Card(checkOf(spare))+"/remove").wants(t, http.StatusConflict, "Too few custodians are left")

	state, err := json.Marshal(a.State())
	if err != nil {
		t.Fatal(err)
	}

	for _, pin := range []string{"31415926", "27182818", "16180339", "55667788", "14142135", "17320508", "22360679", "24494897"} {
		if strings.Contains(string(state)+a.log.String(), pin) {
			t.Errorf("the PIN %s is in the state or the log", pin)
		}
	}

	for _, want := range [][2]string{
		{"card.pin", model.Done},
		{"card.pin", model.Refused},
		{"card.answer", model.Refused},
		{"custodian.hand-over", model.Done},
		{"custody.ask-card", model.Done},
	} {
		if !slices.ContainsFunc(a.State().Audit, func(e model.Entry) bool { return e.Act == want[0] && e.Result == want[1] }) {
			t.Errorf("the audit log lacks %v", want)
		}
	}
}

// TestBackupCardsInTheReader registers a spare for a backup card, replaces a lost one, opens a backup, and hands a card over, with the node's reader.
func TestBackupCardsInTheReader(t *testing.T) {
	t.Parallel()
	soft := pivcard.NewSoftware(t)
	a := newCluster(t, 1, func(cfg *node.Config) { cfg.Cards = soft.Config() })[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	if _, err := a.application(t, "CA").Generate(t.Context(),
		hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("ca"), Label: "ca", Usage: hsm.UseSign, Extractable: true}); err != nil {
		t.Fatal(err)
	}

	a.sees(t, 1)
	shown, err := a.Backups.NewCode(root.Actor, false)
	if err != nil {
		t.Fatal(err)
	}

	code := string(shown)
	if err := a.Backups.ConfirmCode(t.Context(), root, shown); err != nil {
		t.Fatal(err)
	}

	b := a.loggedIn(t)
	var points, checks []string
	for _, name := range []string{"first", "spare", "new"} {
		k := pivcard.NewSoftwareCard(t, name, "31415926")
		soft.Insert(t, k)
		checks = append(checks, model.CardCheck(k.Point))
		points = append(points, hex.EncodeToString(k.Point))
	}

	uses := func(path string, card int) reply { return b.post(path, "inserted", points[card], "pin", "31415926") }
	opening := func() (list []string) {
		for _, k := range a.State().Backup.Cards.Known {
			if k.Share == 1 && k.Holder == "Anna" {
				list = append(list, k.Check())
			}
		}
		return list
	}

	begun := b.post(base.CardsPath+"/request", "holder", "Anna")
	if page := b.follow(begun); !strings.Contains(page.text(), "Software card") || strings.Contains(page.body, " checked") {
		t.Errorf("of several software cards, one is chosen, or they are not marked: %s", page.text())
	}

	uses(begun.location(), 0).wants(t, http.StatusSeeOther)
	b.post(base.CardsPath, "need", "1", "known", "yes", "card", checks[0]).wants(t, http.StatusSeeOther)
	uses(b.post(paths.Card(checks[0])+"/spare").location(), 0).wants(t, http.StatusConflict, "already registered")
	older := []byte(b.post("/backups/file").body)
	copying := uses(b.post(paths.Card(checks[0])+"/spare").location(), 1)
	b.follow(copying).wants(t, http.StatusOK, "present the original card "+checks[0])
	uses(copying.location(), 1).wants(t, http.StatusUnprocessableEntity, "not a card that this request is for")
	b.follow(uses(copying.location(), 0)).wants(t, http.StatusOK, "opens the backups that its original opens", "Download file")
	if file := b.get(paths.Card(checks[1]) + "/file"); !strings.Contains(file.body, "keyferry-spare-card-1") {
		t.Errorf("the file of the spare: %s", file.body)
	}
	if !slices.Equal(opening(), checks[:2]) {
		t.Errorf("with the spare: %v", opening())
	}

	b.follow(uses(b.post(paths.Card(checks[0])+"/replace").location(), 2)).wants(t, http.StatusOK, "opens new backups")
	if !slices.Equal(opening(), checks[1:]) || len(a.State().Backup.Cards.Known) != 2 {
		t.Errorf("after the loss: %+v", a.State().Backup.Cards.Known)
	}

	path := b.sendBackup(older, code).location()
	b.get(path).wants(t, http.StatusOK, "Anna, card "+checks[1]) // and not its lost original

	// The chosen reader holds for later pages.
	b.get(path+"?at=desk").wants(t, http.StatusOK, "Answer of the card")
	path = b.sendBackup(older, code).location()
	b.get(path).wants(t, http.StatusOK, "Answer of the card")
	b.get(path+"?at=node").wants(t, http.StatusOK, "Use a reader at your desk")
	b.get(path).wants(t, http.StatusOK, "Use a reader at your desk")
	b.follow(uses(path+"/card", 1)).wants(t, http.StatusOK, "Enough cards have been read")

	path = b.sendBackup([]byte(b.post("/backups/file").body), code).location()
	uses(path+"/card", 0).wants(t, http.StatusUnprocessableEntity, "not a card that this request is for")
	b.follow(uses(path+"/card", 2)).wants(t, http.StatusOK, "Enough cards have been read")

	path = b.post(paths.Card(checks[1])+"/hand-over", "holder", "Dora").location()
	b.follow(b.post(path, "inserted", points[1], "pin", "31415926", "new", "27182818", "again", "27182818")).
		wants(t, http.StatusOK, "has its new PIN", "Card of Dora for backups")
	uses(b.post(paths.Card(checks[2])+"/spare").location(), 0).wants(t, http.StatusConflict, "same share as another person")

	// Nobody else tries PINs on a card for backups, and a custodian's software card stays marked.
	bert := a.colleague(t, "bert", model.RoleGrant{Role: model.CryptoUser})
	path = bert.post("/account/cards", "password", testPassword).location()
	bert.post(path, "inserted", points[2], "pin", "55667788").wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
	bert.follow(bert.post(path, "inserted", points[0], "pin", "31415926")).wants(t, http.StatusOK, "Software card Has no share yet")
}
