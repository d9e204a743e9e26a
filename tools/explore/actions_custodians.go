package explore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Both custodians are needed. One has a passphrase, and the other a card.
const (
	withPhrase = "finn"
	withCard   = "gina"
	passphrase = "amber kettle 93 orchard walnut"
)

var custodians = []string{withPhrase, withCard}

var custodianActions = []action{
	{name: "appoint-custodians", weight: 1, takes: aNode, ops: "SetCustodianPassphrase CreateCustodianCardRequest AddCustodianCard",
		when: func(w *world, t target) bool { return w.program.domains && !hasCustodians(w, t) }, run: (*world).appointCustodians},
	{name: "share-slot", weight: 8, takes: aSeat, hows: []string{"here", "all"}, ops: "SetCustody PrepareCustody ActivateSlots CreateShareRequest",
		run: (*world).shareSlot,
		when: func(w *world, t target) bool {
			return hasCustodians(w, t) && !w.lockedOut && t.m.open(t.slot) && w.allOpen(t.slot)
		}},
	{name: "unshare-slot", weight: 2, takes: aSeat, ops: "LeaveCustody", when: sharedAndOpen, run: (*world).unshareSlot},
	{name: "replace-shares", weight: 3, takes: aSeat, when: sharedAndOpen, run: (*world).replaceShares},
	{name: "change-custodian", weight: 3, takes: aNode, hows: []string{"disable", "role", "card"}, ops: "RemoveCustodianCard",
		when: hasCustodians, run: (*world).changeCustodian},
	{name: "reinstate-custodians", weight: 6, takes: aNode, when: func(w *world, _ target) bool { return w.lockedOut },
		run: func(w *world, t target) error { return w.reinstate(t.m) }},
}

func hasCustodians(w *world, _ target) bool { return w.people[withCard].password != "" }

func sharedAndOpen(w *world, t target) bool {
	return !w.lockedOut && t.m.open(t.slot) && t.m.shared(t.slot)
}

func (w *world) allOpen(slot string) bool {
	return !slices.ContainsFunc(w.members, func(m *machine) bool { return m.seats[slot] != nil && !m.open(slot) })
}

func (w *world) appointCustodians(t target) error {
	for _, name := range custodians {
		if err := w.appoint(t.m, name, "crypto-user", ""); err != nil {
			return err
		}
	}
	_, err := w.change(t.m, "", newPassword(0)+"\n"+passphrase+"\n"+passphrase, "custodians", "setup", withPhrase)
	if err := errors.Join(err, w.registerCard(t.m), w.deliverCodes(t.m)); err != nil {
		return fmt.Errorf("the custodians are not ready: %v", err)
	}
	return nil
}

func (w *world) registerCard(m *machine) error {
	if err := w.insertCard(m, withCard); err != nil {
		return err
	}
	_, err := w.change(m, "", newPassword(0)+"\n"+cardPIN, "custodians", "cards", "add", withCard, "--reader", "--card", withCard)
	return err
}

// shareSlot gives tokens a new code that the custodians share.
func (w *world) shareSlot(t target) error {
	on := w.seated(t.slot)
	args := []string{"slots", "custodians", t.slot, "--holders", strings.Join(custodians, ",")}
	if t.how == "here" {
		on = []*machine{t.m}
		args = append(args, "--node", t.node)
	}

	if _, err := w.change(t.m, "", "", args...); err != nil {
		if refused(err) && strings.Contains(err.Error(), "for other slots") { // it was isolated before it had custodians
			w.alarmed = true
			w.lockedOut = true
		}
		return err
	}

	for _, m := range on {
		if s := m.seats[t.slot]; s.mode == "shared" {
			w.snapshot = nil // its token has a code that the custodians give up
		} else if s.mode != "generated" {
			if err := w.eventually(func() error { _, err := w.change(m, "", s.code, "slots", "prepare", t.slot); return err }); err != nil {
				return w.broken(remedyFails, "%v", err)
			}
		}
	}

	return w.contribute(t.slot, "shared", on...)
}

// replaceShares splits the current code again, as it is done for other custodians.
func (w *world) replaceShares(t target) error {
	if _, err := w.change(t.m, "", "", "slots", "custodians", t.slot, "--holders", strings.Join(custodians, ","), "--replace"); err != nil {
		return err
	}
	return w.contribute(t.slot, "shared", t.m)
}

func (w *world) unshareSlot(t target) error {
	if _, err := w.change(t.m, "", slotCode, "slots", "mode", t.slot, "manual"); err != nil {
		return err
	}
	w.snapshot = nil
	return w.contribute(t.slot, "manual", t.m)
}

// contribute lets the custodians take part in all that waits for them, until tokens are active in a mode. That opens all shared slots.
func (w *world) contribute(slot, mode string, on ...*machine) error {
	if w.lockedOut {
		if err := w.reinstate(on[0]); err != nil {
			return err
		}
	}

	for _, m := range w.running() {
		for label, s := range m.seats {
			s.closed = s.closed && !m.shared(label)
		}
	}

	return w.eventually(func() error {
		var needs []struct{ Request string }
		if err := on[0].get("/custodians/needs", &needs); err != nil {
			return err
		}

		args := []string{"slots", "contribute"}
		for _, n := range needs {
			if n.Request != "" && !slices.Contains(args, n.Request) {
				args = append(args, "--agree", n.Request)
			}
		}

		if len(needs) > 0 {
			_, err := w.typed(on[0], cardPIN, append(args, "--as", withCard, "--reader", "--card", withCard)...)
			_, other := w.typed(on[0], passphrase, append(args, "--as", withPhrase)...)
			return w.broken(tokenLost, "slot %s waits for its custodians: %v", slot, errors.Join(err, other))
		}

		for _, m := range on {
			if here, err := m.here(slot); err != nil {
				return err
			} else if here.State != "active" || here.Mode != mode {
				return w.broken(tokenLost, "nothing waits for custodians, and %s has %+v", m.name, here)
			}
		}
		return nil
	})
}

// changeCustodian takes from a custodian what they need. A slot that they share must then be named, except for a lost card.
func (w *world) changeCustodian(t target) error {
	p := w.people[withPhrase]
	args := []string{"people", "disable", withPhrase}
	switch t.how {
	case "disable":
		p.disabled = true
	case "role":
		p.role = "auditor"
		args = []string{"people", "roles", withPhrase, "--role", "auditor"}
	case "card":
		check, err := t.m.custodianCard()
		if err != nil {
			return err
		}
		args = []string{"custodians", "cards", "remove", check, "--yes"}
	}

	if _, err := w.change(t.m, "", "", args...); err != nil {
		return err
	}

	w.people[withPhrase] = p
	for _, slot := range slotNames {
		if t.how != "card" && !w.lockedOut && w.named == "" && slices.ContainsFunc(w.members, func(m *machine) bool { return m.shared(slot) }) {
			if err := w.broken(custodianLost, "slot %s", slot); err != nil {
				return err
			}
		}
	}

	w.lockedOut = true
	return nil
}

// custodianCard returns the check value of the registered card.
func (m *machine) custodianCard() (string, error) {
	var cards []struct{ Check, Custodian string }
	if err := m.get("/cards", &cards); err != nil {
		return "", err
	}
	for _, c := range cards {
		if c.Custodian == withCard {
			return c.Check, nil
		}
	}
	return "", refusal("the custodian has no card")
}

// reinstate gives the custodians their accounts, their card, and roles that also count for isolated slots.
func (w *world) reinstate(m *machine) error {
	for _, name := range custodians {
		if w.people[name].disabled {
			if err := w.enable(m, name); err != nil {
				return err
			}
		}
		if _, err := w.change(m, "", "", "people", "roles", name, "--role", "crypto-user="+strings.Join(slices.Sorted(maps.Keys(w.slots)), ",")); err != nil {
			return err
		}
		w.people[name] = person{role: "crypto-user", password: newPassword(0)}
	}

	_, err := m.custodianCard()
	if refused(err) {
		err = w.registerCard(m)
	}

	w.lockedOut = err != nil
	w.lists = nil
	return err
}
