package explore

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// programActions are what other programs do on the tokens, without telling Keyferry. They create and delete keys also where it cannot see that.
var programActions = []action{
	{name: "program-create", weight: 4, takes: anyNode | aSlot | aNumber, hows: []string{plain, plain, plain, fixed, protected, symmetric}, run: (*world).programCreate,
		when: func(w *world, t target) bool { // SoftHSM protects a key only by replacing it
			return t.m != nil && t.m.seats[t.slot] != nil && w.fewKeys() && (t.how != protected || !w.inDomain(t.slot))
		}},
	{name: "program-rename", weight: 3, takes: seatOfKey | aNumber, hows: []string{"label", "id"}, when: isCurrent, run: (*world).programRename},
	{name: "program-certify", weight: 3, takes: seatOfKey, hows: profiles, when: isCurrent, run: (*world).programCertify},
	{name: "program-delete", weight: 4, takes: anyNode | aKey,
		when: func(_ *world, t target) bool { return t.m != nil && t.m.holds(t.k) && deletable(t.k) },
		run:  func(w *world, t target) error { return w.programDelete(t.k, t.m) }},
	{name: "program-delete-everywhere", weight: 3, takes: aKey,
		when: func(_ *world, t target) bool { return deletable(t.k) },
		run:  func(w *world, t target) error { return w.programDelete(t.k, w.copies(t.k)...) }},
	{name: "program-wipe", weight: 1, takes: aSeat, when: wipeable, run: (*world).programWipe},
}

// wipeable reports whether a program can delete everything on a token. delete-domain-key covers the tokens of a key domain.
func wipeable(w *world, t target) bool {
	stays := func(k *key) bool { return k.slot == t.slot && t.m.holds(k) && !deletable(k) }
	return t.m.open(t.slot) && !w.inDomain(t.slot) && w.find(stays) == nil
}

func deletable(k *key) bool { return k.usable() && k.kind != protected }

func unhex(id string) []byte {
	b, _ := hex.DecodeString(id) // the explorer has chosen it
	return b
}

// describe returns the options of pkcs11-tool that do about the same as a call.
func (c call) describe() string {
	id := fmt.Sprintf("--id %x", c.ID)
	switch c.Do {
	case create:
		if c.Private != nil {
			return "--write-object original.pem --type privkey --label " + c.Label + " " + id + " # and its public key"
		}
		if c.Kind == symmetric {
			return "--keygen --key-type AES:32 --extractable --label " + c.Label + " " + id
		}
		kind := map[string]string{plain: " --extractable", protected: " --extractable --undestroyable"}[c.Kind]
		return "--keypairgen --key-type EC:prime256v1 --label " + c.Label + " " + id + kind
	case wrap:
		return "--wrap " + id + " # a new session key"
	case freeze:
		return id + " # copy both halves with CKA_MODIFIABLE=false, and delete the originals"
	case rename:
		if c.NewID != nil {
			id += fmt.Sprintf(" --set-id %x", c.NewID)
		}
		return id + " # and set the label " + c.Label + ", for each object of the key"
	case setSubject:
		return id + fmt.Sprintf(" # set CKA_SUBJECT of the private key to %x", c.Subject)
	case certify:
		return "--write-object certificate.der --type cert --label " + c.Label + " " + id + " # and delete the earlier one"
	case block, unblock:
		return fmt.Sprintf("# set CKA_DERIVE=%t on the transport key", c.Do == unblock)
	case wipe:
		return "--delete-object # each key and certificate"
	case distrust:
		return "--delete-object --type secrkey --label " + domainKey
	case uncertify:
		return "--delete-object --type cert " + id
	}

	return "--delete-object --type privkey " + id + " # also pubkey and cert"
}

// asProgram makes a call on the token of a machine. It is repeated only if it has not begun, as when SoftHSM shows a token that is being written.
func (w *world) asProgram(m *machine, slot string, c call) (a answer, err error) {
	c.Token = slot
	c.Codes = []string{m.seats[slot].code}
	w.note("%s$ pkcs11-tool --token-label %s --login %s", m.name, slot, c.describe())
	for range 5 {
		var answers []answer
		if answers, err = usePKCS11(commandLimit, softHSM, "SOFTHSM2_CONF="+m.path("softhsm2.conf"), c); err == nil {
			return answers[0], nil
		} else if !strings.Contains(err.Error(), "login to") {
			break
		}
	}
	return a, err
}

func creation(k *key) call { return call{Do: create, ID: unhex(k.id), Label: k.label, Kind: k.kind} }

func renaming(from, to entry) call {
	c := call{Do: rename, ID: unhex(from.id), Label: to.label}
	if to.id != from.id {
		c.NewID = unhex(to.id)
	}
	return c
}

// addCreated records the key that a call has created.
func (w *world) addCreated(k *key, a answer) error {
	if len(a.Keys) != 1 || a.Keys[0].Public == nil {
		return fmt.Errorf("after the creation of %s, %d keys have its ID", k.label, len(a.Keys))
	}
	w.add(k, a.Keys[0].Public)
	return nil
}

func (w *world) programCreate(t target) error {
	k := newKey(t, t.how)
	a, err := w.asProgram(t.m, t.slot, creation(k))
	if err != nil {
		return err
	}
	return w.addCreated(k, a)
}

func (w *world) programRename(t target) error {
	from := t.k.entry
	t.k.entry = renamed(t)
	_, err := w.asProgram(t.m, t.slot, renaming(from, t.k.entry))
	return err
}

func (w *world) programCertify(t target) error {
	der, err := w.issue(t.k, t.k.public, t.how)
	if err != nil {
		return err
	}
	t.k.certs = digest(der)
	if t.how != "server" { // no policy can keep a program from making it a CA key
		delete(w.lists, t.key)
	}
	_, err = w.asProgram(t.m, t.slot, call{Do: certify, ID: unhex(t.k.id), Label: t.k.label, Certificate: der})
	return err
}

func (w *world) programDelete(k *key, on ...*machine) error {
	w.doubt(k)
	k.deleted = true
	w.alarmed = w.alarmed || w.slots[k.slot].follows // a token may seem to have lost most of its keys
	for _, m := range slices.Clone(on) {
		t, err := w.read(m, k.slot)
		if err != nil {
			return err
		}
		if t.has(k) {
			if _, err := w.asProgram(m, k.slot, call{Do: destroy, ID: unhex(t[k.fingerprint].id)}); err != nil {
				return err
			}
		}
	}

	return nil
}

// programWipe empties a token, as the initialization of a device does that keeps its serial number.
func (w *world) programWipe(t target) error {
	for _, k := range w.keys {
		if k.slot == t.slot && t.m.holds(k) {
			w.doubt(k)
			k.deleted = true
			if r, _ := w.last.row(k); r.Nodes[t.m.name] == "present" && k.expected() {
				w.wiped = place{t.m.name, t.slot}
			}
		}
	}
	w.alarmed = true

	_, err := w.asProgram(t.m, t.slot, call{Do: wipe})
	return err
}
