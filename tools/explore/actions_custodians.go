package explore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var custodianActions = []action{
	{name: "appoint-custodians", weight: 1, takes: aNode, ops: "SetCustodianPassphrase CreateCustodianCardRequest AddCustodianCard",
		when: func(w *world.World, t world.Target) bool { return !hasCustodians(w, t) }, run: appointCustodians},
	{name: "share-slot", weight: 8, takes: aSeat, hows: []string{"here", "all"}, ops: "SetCustody PrepareCustody ActivateSlots CreateShareRequest",
		run: shareSlot,
		when: func(w *world.World, t world.Target) bool {
			return hasCustodians(w, t) && !w.LockedOut && t.M.Open(t.Slot) && allOpen(w, t.Slot)
		}},
	{name: "unshare-slot", weight: 2, takes: aSeat, ops: "LeaveCustody", when: sharedAndOpen, run: unshareSlot},
	{name: "replace-shares", weight: 3, takes: aSeat, when: sharedAndOpen, run: replaceShares},
	{name: "change-custodian", weight: 3, takes: aNode, hows: []string{"disable", "role", "card"}, ops: "RemoveCustodianCard",
		when: hasCustodians, run: changeCustodian},
	{name: "reinstate-custodians", weight: 6, takes: aNode, when: func(w *world.World, _ world.Target) bool { return w.LockedOut },
		run: func(w *world.World, t world.Target) error { return reinstate(w, t.M) }},
}

func hasCustodians(w *world.World, _ world.Target) bool {
	return w.People[world.WithCard].Password != ""
}

func sharedAndOpen(w *world.World, t world.Target) bool {
	return !w.LockedOut && t.M.Open(t.Slot) && t.M.Shared(t.Slot)
}

func allOpen(w *world.World, slot string) bool {
	return !slices.ContainsFunc(w.Members, func(m *world.Machine) bool { return m.Seats[slot] != nil && !m.Open(slot) })
}

func appointCustodians(w *world.World, t world.Target) error {
	for _, name := range world.Custodians {
		if err := appoint(w, t.M, name, "crypto-user", ""); err != nil {
			return err
		}
	}
	_, err := w.Change(t.M, "", newPassword(0)+"\n"+world.Passphrase+"\n"+world.Passphrase, "custodians", "setup", world.WithPhrase)
	if err := errors.Join(err, registerCard(w, t.M), deliverCodes(w, t.M)); err != nil {
		return fmt.Errorf("the custodians are not ready: %v", err)
	}
	return nil
}

func registerCard(w *world.World, m *world.Machine) error {
	if err := insertCard(w, m, world.WithCard); err != nil {
		return err
	}
	_, err := w.Change(m, "", newPassword(0)+"\n"+world.CardPIN, "custodians", "cards", "add", world.WithCard, "--reader", "--card", world.WithCard)
	return err
}

// shareSlot gives tokens a new code that the custodians share.
func shareSlot(w *world.World, t world.Target) error {
	on := w.Seated(t.Slot)
	args := []string{"slots", "custodians", t.Slot, "--holders", strings.Join(world.Custodians, ","), "--threshold", "2"}
	if t.How == "here" {
		on = []*world.Machine{t.M}
		args = append(args, "--node", t.Node)
	}

	if _, err := w.Change(t.M, "", "", args...); err != nil {
		if world.Refused(err) && strings.Contains(err.Error(), "for other slots") { // it was isolated before it had custodians
			w.Alarmed = true
			w.LockedOut = true
		}
		return err
	}

	for _, m := range on {
		if s := m.Seats[t.Slot]; s.Mode == "shared" {
			w.Snapshot = nil // its token has a code that the custodians give up
		} else if s.Mode != "generated" {
			if err := w.Eventually(func() error { _, err := w.Change(m, "", s.Code, "slots", "prepare", t.Slot); return err }); err != nil {
				return w.Broken(remedyFails, "%v", err)
			}
		}
	}

	return contribute(w, t.Slot, "shared", on...)
}

// replaceShares splits the current code again, as it is done for other custodians.
func replaceShares(w *world.World, t world.Target) error {
	args := []string{"slots", "custodians", t.Slot, "--holders", strings.Join(world.Custodians, ","), "--threshold", "2", "--replace"}
	if _, err := w.Change(t.M, "", "", args...); err != nil {
		return err
	}
	return contribute(w, t.Slot, "shared", t.M)
}

func unshareSlot(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "", world.SlotCode, "slots", "mode", t.Slot, "manual"); err != nil {
		return err
	}
	w.Snapshot = nil
	return contribute(w, t.Slot, "manual", t.M)
}

// contribute lets the custodians take part in all that waits for them, until tokens are active in a mode. That opens all shared slots.
func contribute(w *world.World, slot, mode string, on ...*world.Machine) error {
	if w.LockedOut {
		if err := reinstate(w, on[0]); err != nil {
			return err
		}
	}

	for _, m := range w.Running() {
		for label, s := range m.Seats {
			s.Closed = s.Closed && !m.Shared(label)
		}
	}

	return w.Eventually(func() error {
		var needs []struct{ Request string }
		if err := on[0].Get("/custodians/needs", &needs); err != nil {
			return err
		}

		args := []string{"slots", "contribute"}
		for _, n := range needs {
			if n.Request != "" && !slices.Contains(args, n.Request) {
				args = append(args, "--agree", n.Request)
			}
		}

		if len(needs) > 0 {
			_, err := w.Typed(on[0], world.CardPIN, append(args, "--as", world.WithCard, "--reader", "--card", world.WithCard)...)
			_, other := w.Typed(on[0], world.Passphrase, append(args, "--as", world.WithPhrase)...)
			return w.Broken(world.TokenLost, "slot %s waits for its custodians: %v", slot, errors.Join(err, other))
		}

		for _, m := range on {
			if here, err := m.Here(slot); err != nil {
				return err
			} else if here.State != "active" || here.Mode != mode {
				return w.Broken(world.TokenLost, "nothing waits for custodians, and %s has %+v", m.Name, here)
			}
		}
		return nil
	})
}

// changeCustodian takes from a custodian what they need. A slot that they share must then be named, except for a lost card.
func changeCustodian(w *world.World, t world.Target) error {
	p := w.People[world.WithPhrase]
	args := []string{"people", "disable", world.WithPhrase}
	switch t.How {
	case "disable":
		p.Disabled = true
	case "role":
		p.Role = "auditor"
		args = []string{"people", "roles", world.WithPhrase, "--role", "auditor"}
	case "card":
		check, err := custodianCard(t.M)
		if err != nil {
			return err
		}
		args = []string{"custodians", "cards", "remove", check, "--yes"}
	}

	if _, err := w.Change(t.M, "", "", args...); err != nil {
		return err
	}

	w.People[world.WithPhrase] = p
	for _, slot := range world.SlotNames {
		if t.How != "card" && !w.LockedOut && w.Named == "" && slices.ContainsFunc(w.Members, func(m *world.Machine) bool { return m.Shared(slot) }) {
			if err := w.Broken(world.CustodianLost, "slot %s", slot); err != nil {
				return err
			}
		}
	}

	w.LockedOut = true
	return nil
}

// custodianCard returns the check value of the registered card.
func custodianCard(m *world.Machine) (string, error) {
	var cards []struct{ Check, Custodian string }
	if err := m.Get("/cards", &cards); err != nil {
		return "", err
	}
	for _, c := range cards {
		if c.Custodian == world.WithCard {
			return c.Check, nil
		}
	}
	return "", world.Refusal("the custodian has no card")
}

// reinstate gives the custodians their accounts, their card, and roles that also count for isolated slots.
func reinstate(w *world.World, m *world.Machine) error {
	for _, name := range world.Custodians {
		if w.People[name].Disabled {
			if err := enable(w, m, name); err != nil {
				return err
			}
		}
		if _, err := w.Change(m, "", "", "people", "roles", name, "--role", "crypto-user="+strings.Join(slices.Sorted(maps.Keys(w.Slots)), ",")); err != nil {
			return err
		}
		w.People[name] = world.Person{Role: "crypto-user", Password: newPassword(0)}
	}

	_, err := custodianCard(m)
	if world.Refused(err) {
		err = registerCard(w, m)
	}

	w.LockedOut = err != nil
	w.Lists = nil
	return err
}
