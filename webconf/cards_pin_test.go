package webconf

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/keyferry/keyferry/tools/pivcard"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestPINOfAnyCard uses cards without keys, for which OpenSC shows the same serial number.
func TestPINOfAnyCard(t *testing.T) {
	t.Parallel()
	readers := pivcard.Start(t)
	var hsms []cardworker.Config
	nodes := newCluster(t, 2, func(cfg *node.Config) {
		cfg.Cards = readers.Config(t)
		hsms = append(hsms, cardworker.Config{Module: cfg.Modules[0].Path, Env: cfg.Modules[0].Env})
	})

	a := nodes[0]
	a.administrator(t)
	officer := a.loggedIn(t)
	user := a.colleague(t, "anna", model.RoleGrant{Role: model.CryptoUser})
	r := cardRoom{a, t, readers}
	admins := pivcard.NewYubiKey(t, pivcard.Firmware54)
	other := pivcard.NewYubiKey(t, pivcard.Firmware54)
	choice := regexp.MustCompile(`(?s)name="inserted" value="(\w+)".*?Serial number <code>(\w+)`)
	readers.Insert(t, 0, admins)
	shown := choice.FindStringSubmatch(r.shows(officer, base.PINPath, "Serial number").body)
	change := func(b *browser, pin string) reply {
		return b.post(base.PINPath, "inserted", shown[1], "pin", pin, "new", "24494897", "again", "24494897")
	}

	change(user, pivcard.DefaultPIN).wants(t, http.StatusUnprocessableEntity, "only a security officer")
	readers.Insert(t, 0, other)
	swapped := change(officer, pivcard.DefaultPIN)
	swapped.wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
	if strings.Contains(swapped.body, " checked") {
		t.Error("the other card is selected")
	}

	readers.Insert(t, 0, admins)
	r.shows(officer, base.PINPath, shown[2])
	change(officer, "55667788").wants(t, http.StatusUnprocessableEntity, "Wrong PIN")
	if admins.PINsSeen() != 1 || other.PINsSeen() != 0 {
		t.Errorf("the card has seen %d PINs, and the other one %d", admins.PINsSeen(), other.PINsSeen())
	}

	officer.follow(change(officer, pivcard.DefaultPIN)).wants(t, http.StatusOK, shown[2], "has been changed")
	recorded := func(e model.Entry) bool {
		return e.Act == "card.pin" && e.Result == model.Done && e.Object == "card/"+shown[2]
	}
	if admins.PIN() != "24494897" || !slices.ContainsFunc(a.State().Audit, recorded) {
		t.Errorf("the change is not recorded, or the PIN is wrong: %s", admins.PIN())
	}

	// The library for cards shows the tokens of the other node.
	nodes[1].slot(t, "CA", model.Manual)
	a.Readers.Configure(hsms[1])
	page := r.shows(officer, base.PINPath, "is the token of a slot")
	page.wants(t, http.StatusOK, "is an admin token")
	for _, shown = range choice.FindAllStringSubmatch(page.body, -1) {
		change(officer, "55667788").wants(t, http.StatusUnprocessableEntity, "No PIN was tried")
	}
}
