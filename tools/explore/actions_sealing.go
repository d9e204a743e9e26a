package explore

import (
	"cmp"
	"fmt"
	"time"
)

// sealingActions take away what a key waits for before it is sealed.
var sealingActions = []action{
	{name: "swap-destination", weight: 1, takes: aSlot | aNumber, hows: []string{"seal", "withdraw"}, ops: "Reload", run: (*world).swapDestination,
		when: func(w *world, t target) bool {
			if w.program.promises && w.inDomain(t.slot) { // no order would wait
				return false
			}
			return w.program.reviews && mayAskForSealing(w, t) && w.allRunning() && w.allOpen(t.slot) && !w.hasPolicies() && unthrottled(4)(w, t)
		}},
}

func mayAskForSealing(w *world, t target) bool {
	return w.serves(t.slot) && w.fewKeys() && w.slots[t.slot].sync == "automatic"
}

// clientCreateSealed asks for a key that is not extractable. The explorer gets the codes of all slots, so the key is sealed
// unless a key domain protects it.
func (w *world) clientCreateSealed(t target) error {
	if err := w.allowSealing(t); err != nil {
		return err
	}

	k, err := w.askForSealing(t)
	if err != nil {
		return err
	}
	return w.awaitSealing(k)
}

// awaitSealing settles, and requires that a client's key is sealed if nothing is left to wait for.
func (w *world) awaitSealing(k *key) error {
	k.sealAsked = !w.program.promises || !w.inDomain(k.slot)
	defer func() { k.sealAsked = false }() // in earlier releases, the order ends with the client's right
	return w.settle()
}

// allowSealing enrolls the client. In earlier releases, it also needs a right.
func (w *world) allowSealing(t target) error {
	if err := w.enroll(t); err != nil || w.program.promises {
		return err
	}
	_, err := w.change(w.first(), "signing.change", "", "clients", "change", t.caller(), "--rights", appRights+",non-extractable")
	return err
}

func (w *world) askForSealing(t target) (*key, error) {
	k := newKey(t, plain)
	k.sealAsked = true
	err := w.clientCreate(t, k)
	k.sealAsked = false
	if err == nil {
		w.reviews.sealOrders[k.fingerprint] = true
	}
	return k, err
}

// sealingTime is how long a key gets to be sealed wrongly. Nothing shows that a node has decided to wait.
const sealingTime = 2 * time.Second

// swapDestination takes the destination out of each node's configuration for a while. Meanwhile a client asks for a sealed key, and the nodes
// back it up to their own disks. It is sealed only when the destination is back, and has it, and never if a person has withdrawn the order.
func (w *world) swapDestination(t target) error {
	if err := w.allowSealing(t); err != nil {
		return err
	}
	if err := w.useDestination(false); err != nil {
		return err
	}

	k, err := w.askForSealing(t)
	if err == nil {
		err = w.checkStaysExtractable(k)
	}
	if err == nil && t.how == "withdraw" {
		_, err = w.change(w.first(), "", "", "slots", "sync", t.slot, "--keep-extractable", k.fingerprint)
	}
	if err := cmp.Or(w.useDestination(true), err); err != nil {
		return err
	}

	if err := w.backUp(w.members...); err != nil {
		return err
	}
	if t.how == "withdraw" {
		delete(w.reviews.sealOrders, k.fingerprint) // so a seal at any later step breaks the promise on dry runs
		return nil
	}
	return w.awaitSealing(k)
}

func (w *world) useDestination(on bool) error {
	w.withoutNAS = !on
	w.note("The configuration of each node has the destination nas: %t", on)
	for _, m := range w.members {
		if err := w.configure(m); err != nil {
			return err
		}
		if _, err := w.typed(m, "", "reload"); err != nil {
			return fmt.Errorf("%s does not reload its configuration: %v", m.name, err)
		}
	}
	return nil
}

// checkStaysExtractable gives a key all that it waits for, except a backup on another machine.
func (w *world) checkStaysExtractable(k *key) error {
	for _, m := range w.seated(k.slot) {
		if err := w.awaitCopy(m, k, notCopied); err != nil {
			return err
		}
	}
	if err := w.backUp(w.members...); err != nil {
		return err
	}

	time.Sleep(sealingTime)
	for _, m := range w.seated(k.slot) {
		token, err := w.read(m, k.slot)
		if err != nil {
			return err
		}
		if token[k.fingerprint].sealed && !w.reviews.unsavedOK[k.slot] {
			return w.broken(sealUnsaved, "%s, while the nodes have only their own disks", k)
		}
	}
	return nil
}
