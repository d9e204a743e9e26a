package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// domainPages returns the page of a key domain with each form, and without one.
func domainPages(v *situation.Situation, text string) (list []base.Page) {
	for _, step := range []string{domains.Create, domains.Join, domains.Relock, domains.Replace, domains.AddSpare, domains.RemoveSpare, ""} {
		d := domains.View{Slot: "payments", Opens: step != domains.Relock}
		if step != "" {
			d.Needs = map[string]domains.Needs{step: {Officer: true, Code: true, Previous: step == domains.Relock, Spare: step == domains.Relock}, domains.AddSpare: {}}
		}
		if step != domains.Create {
			d.Check = "0123 4567 89ab cdef"
			d.Domain = model.Domain{Created: v.Now, By: "account/alice", Node: v.Node}
			d.Spare = &domains.Spare{Check: d.Check, Created: v.Now}
			d.Risk = text
			d.Offer = "After 12:15 UTC, a token needs the recovery code to join."
			d.Tokens = []domains.Seat{{Node: "node1", Joined: true, Check: d.Check}, {Node: "node2", Joined: true, Exposed: 2}, {Node: "node3", Problem: text}}
		}
		list = append(list, slotpages.NewDomainView(v, d, step).Page(base.NewForm("domain", nil)))
	}

	for _, w := range []slotpages.WrappingKeyView{{WrappingView: slots.WrappingView{Slot: "payments", Problem: "the slot is closed"}},
		{Choices: []base.Choice{{Value: "yubihsm:0010", Words: "yubihsm:0010"}}, WrappingView: slots.WrappingView{Slot: "payments", Name: "yubihsm:0010",
			Holders: "Ann", Tokens: []slots.WrappingToken{{Node: "node1", Proved: true}, {Node: "node2", Problem: "it has another key"}}}}} {
		w.Path = slotpages.WrappingKeyPath(w.Slot)
		list = append(list, w.Page(base.NewForm("wrapping", nil)))
	}

	shown := slotpages.NewDomainView(v, domains.View{Slot: "payments"}, "")
	shown.NewSpare = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"
	return append(list, shown.Page(nil), newDomainPage(v, true))
}

// newDomainPage returns the form that creates a domain on a token whose SO PIN Keyferry does not have.
func newDomainPage(v *situation.Situation, byMark bool) base.Page {
	d := domains.View{Slot: "payments", Needs: map[string]domains.Needs{domains.Create: {Officer: true}}}
	view := slotpages.NewDomainView(v, d, domains.Create)
	view.ByMark = byMark
	return view.Page(base.NewForm("domain", nil))
}

// The form links to its variant for marking the key, which asks for the recovery code instead of the SO PIN.
func TestDomainKeyCanBeMarked(t *testing.T) {
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	v := pagetest.PlainSituation(3, 1, 1)
	for _, byMark := range []bool{false, true} {
		page := newDomainPage(v, byMark)
		page.Permits = func(model.Permission, string) bool { return true }
		page.AddClusterData(v, page, page.Nav)
		html, err := draw(views, page)
		if err != nil {
			t.Fatal(err)
		}

		for text, want := range map[string]bool{`name="officer"`: !byMark, "?step=create&amp;with=mark": !byMark,
			`name="recovery"`: byMark, `name="with" value="mark"`: byMark} {
			if strings.Contains(string(html), text) != want {
				t.Errorf("by mark %v: the page should have %s: %v", byMark, text, want)
			}
		}
	}
}

// Sending that form stores the domain key without the SO PIN. The token stays outside the domain until the key is marked.
func TestMarkingFormStoresTheDomainKey(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.slot(t, "ca", model.Manual) // before there is a recovery code, so that Keyferry does not keep its SO PIN
	shown, err := a.Backups.NewCode(root.Actor, true)
	succeeds(t, err)
	code := string(shown)
	succeeds(t, a.Backups.ConfirmCode(t.Context(), root, []byte(code)))

	path := paths.Domain("ca")
	b.get(path+"?step=create&with=mark").wants(t, http.StatusOK, "You mark the key with the HSM")
	page := b.follow(b.post(path, "step", domains.Create, "with", "mark", "recovery", code))

	slot := a.State().Slots["ca"]
	if slot.Domain.ID == "" || !slot.OutsideDomain(a.Name()) {
		t.Fatalf("the domain is %q, and the token is outside: %v", slot.Domain.ID, slot.OutsideDomain(a.Name()))
	}
	page.wants(t, http.StatusOK, "The domain key is stored on the token", hsm.DomainKey+"/"+slot.Domain.ID, "Join key domain")
}

// If smart cards open the domain, the message after the last one also says that the key has yet to be marked.
func TestMarkingWithCardsSaysWhatIsLeft(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	b := one.loggedIn(t)
	code := shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", code)).wants(t, http.StatusOK, "The recovery code is correct")

	holders := []string{"Anna", "Bob", "Carla"}
	cards := smartCards(t, holders...)
	choice := []string{"need", "2", "known", "yes"}
	for i, holder := range holders {
		begun := b.post("/backups/cards/request", "holder", holder)
		b.follow(b.post(begun.location(), "answer", answers(t, b.follow(begun), cards[i])))
		choice = append(choice, "card", model.CardCheck(cards[i].PublicKey().Bytes()))
	}
	b.follow(b.post("/backups/cards", choice...)).wants(t, http.StatusOK, "the cards of 2 of 3 people")

	one.slot(t, "ca", model.Manual)
	two.slot(t, "ca", model.Manual)
	nodetest.CatchUp(t, two.Member, one.Member)
	path := paths.Domain("ca")
	b.follow(b.post(path, "step", domains.Create, "with", "mark", "recovery", code))
	nodetest.CatchUp(t, one.Member, two.Member)

	b = two.loggedIn(t)
	sent := b.post(path, "step", domains.Join, "with", "mark", "recovery", code)
	for _, card := range cards[:2] {
		asked := b.follow(sent)
		if !strings.Contains(asked.body, `action="`+sent.location()+`"`) {
			t.Fatalf("the form does not lead to %s:\n%s", sent.location(), asked.body)
		}
		sent = b.post(sent.location(), "answer", answers(t, asked, card))
	}
	b.follow(sent).wants(t, http.StatusOK, "The domain key is stored on the token. Mark it as trusted")
}
