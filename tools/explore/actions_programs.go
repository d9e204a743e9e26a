package explore

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// programActions are what other programs do on the tokens, without telling Keyferry. They create and delete keys also where it cannot see that.
var programActions = []action{
	{name: "program-create", weight: 4, takes: anyNode | aSlot | aNumber,
		hows: []string{p11child.Plain, p11child.Plain, p11child.Plain, p11child.Fixed, p11child.Protected, p11child.Symmetric}, run: programCreate,
		when: func(w *world.World, t world.Target) bool { // SoftHSM protects a key only by replacing it
			return t.M != nil && t.M.Seats[t.Slot] != nil && fewKeys(w) && (t.How != p11child.Protected || !w.InDomain(t.Slot))
		}},
	{name: "program-rename", weight: 3, takes: seatOfKey | aNumber, hows: []string{"label", "id"}, when: isCurrent, run: programRename},
	{name: "program-certify", weight: 3, takes: seatOfKey, hows: profiles, when: isCurrent, run: programCertify},
	{name: "program-delete", weight: 4, takes: anyNode | aKey,
		when: func(_ *world.World, t world.Target) bool { return t.M != nil && t.M.Holds(t.K) && deletable(t.K) },
		run:  func(w *world.World, t world.Target) error { return programDelete(w, t.K, t.M) }},
	{name: "program-delete-everywhere", weight: 3, takes: aKey,
		when: func(_ *world.World, t world.Target) bool { return deletable(t.K) },
		run:  func(w *world.World, t world.Target) error { return programDelete(w, t.K, w.Copies(t.K)...) }},
	{name: "program-wipe", weight: 1, takes: aSeat, when: wipeable, run: programWipe},
}

// wipeable reports whether a program can delete everything on a token. delete-domain-key covers the tokens of a key domain.
func wipeable(w *world.World, t world.Target) bool {
	stays := func(k *world.Key) bool { return k.Slot == t.Slot && t.M.Holds(k) && !deletable(k) }
	return t.M.Open(t.Slot) && !w.InDomain(t.Slot) && w.Find(stays) == nil
}

func deletable(k *world.Key) bool { return k.Usable() && k.Kind != p11child.Protected }

func unhex(id string) []byte {
	b, _ := hex.DecodeString(id) // the explorer has chosen it
	return b
}

// asProgram makes a call on the token of a machine. It is repeated only if it has not begun, as when SoftHSM shows a token that is being written.
func asProgram(w *world.World, m *world.Machine, slot string, c p11child.Call) (a p11child.Answer, err error) {
	c.Token = slot
	c.Codes = []string{m.Seats[slot].Code}
	w.Note("%s$ pkcs11-tool --token-label %s --login %s", m.Name, slot, c.Describe())
	for range 5 {
		var answers []p11child.Answer
		if answers, err = world.UsePKCS11(world.CommandLimit, world.SoftHSM, "SOFTHSM2_CONF="+m.Path("softhsm2.conf"), c); err == nil {
			return answers[0], nil
		} else if !strings.Contains(err.Error(), "login to") {
			break
		}
	}
	return a, err
}

func creation(k *world.Key) p11child.Call {
	return p11child.Call{Do: p11child.Create, ID: unhex(k.ID), Label: k.Label, Kind: k.Kind}
}

func renaming(from, to world.Entry) p11child.Call {
	c := p11child.Call{Do: p11child.Rename, ID: unhex(from.ID), Label: to.Label}
	if to.ID != from.ID {
		c.NewID = unhex(to.ID)
	}
	return c
}

// addCreated records the key that a call has created.
func addCreated(w *world.World, k *world.Key, a p11child.Answer) error {
	if len(a.Keys) != 1 || a.Keys[0].Public == nil {
		return fmt.Errorf("after the creation of %s, %d keys have its ID", k.Label, len(a.Keys))
	}
	add(w, k, a.Keys[0].Public)
	return nil
}

func programCreate(w *world.World, t world.Target) error {
	k := newKey(t, t.How)
	a, err := asProgram(w, t.M, t.Slot, creation(k))
	if err != nil {
		return err
	}
	return addCreated(w, k, a)
}

func programRename(w *world.World, t world.Target) error {
	from := t.K.Entry
	t.K.Entry = renamed(t)
	_, err := asProgram(w, t.M, t.Slot, renaming(from, t.K.Entry))
	return err
}

func programCertify(w *world.World, t world.Target) error {
	der, err := issue(w, t.K, t.K.Public, t.How)
	if err != nil {
		return err
	}
	t.K.Certs = world.Digest(der)
	if t.How != "server" { // no policy can keep a program from making it a CA key
		delete(w.Lists, t.Key)
	}
	_, err = asProgram(w, t.M, t.Slot, p11child.Call{Do: p11child.Certify, ID: unhex(t.K.ID), Label: t.K.Label, Certificate: der})
	return err
}

func programDelete(w *world.World, k *world.Key, on ...*world.Machine) error {
	w.Doubt(k)
	k.Deleted = true
	w.Alarmed = w.Alarmed || w.Slots[k.Slot].Follows // a token may seem to have lost most of its keys
	for _, m := range slices.Clone(on) {
		t, err := w.Read(m, k.Slot)
		if err != nil {
			return err
		}
		if t.Has(k) {
			if _, err := asProgram(w, m, k.Slot, p11child.Call{Do: p11child.Destroy, ID: unhex(t[k.Fingerprint].ID)}); err != nil {
				return err
			}
		}
	}

	return nil
}

// programWipe empties a token, as the initialization of a device does that keeps its serial number.
func programWipe(w *world.World, t world.Target) error {
	for _, k := range w.Keys {
		if k.Slot == t.Slot && t.M.Holds(k) {
			w.Doubt(k)
			k.Deleted = true
			if r, _ := w.Last.Row(k); r.Nodes[t.M.Name] == "present" && k.Expected() {
				w.Wiped = world.Place{Node: t.M.Name, Slot: t.Slot}
			}
		}
	}
	w.Alarmed = true

	_, err := asProgram(w, t.M, t.Slot, p11child.Call{Do: p11child.Wipe})
	return err
}
