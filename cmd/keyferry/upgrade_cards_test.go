package main

import (
	"crypto/elliptic"
	"strings"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// cardWaits requires that a custodian's card is refused while node2 runs a program before protocol 4, and before anybody enters
// a PIN. The function that it returns is for after the upgrade: it registers the card, and gives it a slot.
func (u *upgrade) cardWaits() (afterUpgrade func()) {
	desk := newCardReader(u.t)
	t := u.t
	socket := u.Nodes[0].Config.Socket
	anna := cardCustodian{addPerson(t, socket, "anna", "crypto-user"), pivcard.NewCard(t, elliptic.P256(), "Kq7zW2xm")}
	u.must(0, anna.password+"\n"+anna.own()+"\n", "people", "change-password", anna.name)
	register := func() (string, error) {
		return answered(socket, anna.own()+"\n", desk.of(anna), "custodians", "cards", "add", anna.name)
	}
	out, err := register()
	if err == nil || !strings.Contains(err.Error(), `node "node2" runs an older program`) || anna.card.PINsSeen() > 0 {
		t.Errorf("a card for a custodian, with an older node: %v, after %d PINs\n%s", err, anna.card.PINsSeen(), out)
	}
	t.Logf("registering a card with an older node: %v", err)

	return func() {
		if out, err := register(); err != nil || !strings.Contains(out, card.Check(anna.card.Point())) {
			t.Fatalf("a card for a custodian, after the upgrade: %v\n%s", err, out)
		}
		u.must(0, "", "slots", "custodians", demoAuto, "--cards", "--threshold", "1", "--holders", anna.name)
		u.done(u.Nodes[0].Await(t.Context(), "all nodes wait for the card", func() (bool, error) {
			return strings.Count(u.must(0, "", "custodians", "needs"), "0 of 1") == len(u.Nodes), nil
		}))
		if out, err := answered(socket, "", desk.of(anna), "slots", "contribute", "--as", anna.name, "--desk"); err != nil {
			t.Fatalf("the card takes the slot over: %v\n%s", err, out)
		}
		u.done(u.Nodes[0].Await(t.Context(), "only the card opens the slot", func() (bool, error) {
			return strings.Count(u.must(0, "", "slots", "codes"), "with smart cards only") == len(u.Nodes), nil
		}))
	}
}
