package explore

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// sealingActions take away what a key waits for before it is sealed.
var sealingActions = []action{
	{name: "swap-destination", weight: 1, takes: aSlot | aNumber, hows: []string{"seal", "withdraw"}, ops: "Reload", run: swapDestination,
		when: func(w *world.World, t world.Target) bool {
			if w.InDomain(t.Slot) { // no order would wait
				return false
			}
			return mayAskForSealing(w, t) && w.AllRunning() && allOpen(w, t.Slot) && !w.HasPolicies() && unthrottled(4)(w, t)
		}},
}

func mayAskForSealing(w *world.World, t world.Target) bool {
	return w.Serves(t.Slot) && fewKeys(w) && w.Slots[t.Slot].Sync == "automatic"
}

// clientCreateSealed asks for a key that is not extractable. The explorer gets the codes of all slots, so the key is sealed
// unless a key domain protects it.
func clientCreateSealed(w *world.World, t world.Target) error {
	if err := enroll(w, t); err != nil {
		return err
	}

	k, err := askForSealing(w, t)
	if err != nil {
		return err
	}
	return awaitSealing(w, k)
}

// awaitSealing settles, and requires that a client's key is sealed if nothing is left to wait for.
func awaitSealing(w *world.World, k *world.Key) error {
	k.SealAsked = !w.InDomain(k.Slot)
	defer func() { k.SealAsked = false }()
	return w.Settle()
}

func askForSealing(w *world.World, t world.Target) (*world.Key, error) {
	k := newKey(t, p11child.Plain)
	k.SealAsked = true
	err := clientCreate(w, t, k)
	k.SealAsked = false
	if err == nil {
		w.Reviews.SealOrders[k.Fingerprint] = true
	}
	return k, err
}

// sealingTime is how long a key gets to be sealed wrongly. Nothing shows that a node has decided to wait.
const sealingTime = 2 * time.Second

// swapDestination takes the destination out of each node's configuration for a while. Meanwhile a client asks for a sealed key, and the nodes
// back it up to their own disks. It is sealed only when the destination is back, and has it, and never if a person has withdrawn the order.
func swapDestination(w *world.World, t world.Target) error {
	if err := enroll(w, t); err != nil {
		return err
	}
	if err := useDestination(w, false); err != nil {
		return err
	}

	k, err := askForSealing(w, t)
	if err == nil {
		err = checkStaysExtractable(w, k)
	}
	if err == nil && t.How == "withdraw" {
		_, err = w.Change(w.First(), "", "", "slots", "sync", t.Slot, "--keep-extractable", k.Fingerprint)
	}
	if err := cmp.Or(useDestination(w, true), err); err != nil {
		return err
	}

	if err := backUp(w, w.Members...); err != nil {
		return err
	}
	if t.How == "withdraw" {
		delete(w.Reviews.SealOrders, k.Fingerprint) // so a seal at any later step breaks the promise on dry runs
		return nil
	}
	return awaitSealing(w, k)
}

func useDestination(w *world.World, on bool) error {
	w.WithoutNAS = !on
	w.Note("The configuration of each node has the destination nas: %t", on)
	for _, m := range w.Members {
		if err := w.Configure(m); err != nil {
			return err
		}
		if _, err := w.Typed(m, "", "reload"); err != nil {
			return fmt.Errorf("%s does not reload its configuration: %v", m.Name, err)
		}
	}
	return nil
}

// checkStaysExtractable gives a key all that it waits for, except a backup on another machine.
func checkStaysExtractable(w *world.World, k *world.Key) error {
	for _, m := range w.Seated(k.Slot) {
		if err := awaitCopy(w, m, k, world.NotCopied); err != nil {
			return err
		}
	}
	if err := backUp(w, w.Members...); err != nil {
		return err
	}

	time.Sleep(sealingTime)
	for _, m := range w.Seated(k.Slot) {
		token, err := w.Read(m, k.Slot)
		if err != nil {
			return err
		}
		if token[k.Fingerprint].Sealed && !w.Reviews.UnsavedOK[k.Slot] {
			return w.Broken(world.SealUnsaved, "%s, while the nodes have only their own disks", k)
		}
	}
	return nil
}
