package explore

import (
	"cmp"
	"slices"
	"strings"
)

// clientActions are what programs do through Keyferry's PKCS#11 module. A slot without a client gets one first.
var clientActions = []action{
	{name: "add-client", weight: 2, takes: aSlot,
		when: func(w *world, t target) bool { return !w.clients[appOf(t.slot)].inForce() && w.serves(t.slot) },
		run:  (*world).enroll},
	{name: "client-sign", weight: 3, takes: aKey, run: (*world).clientSign,
		when: func(w *world, t target) bool { return !t.k.wraps && clientSees(w, t) }},
	{name: "client-wrap", weight: 8, takes: aKey, run: (*world).clientWrap,
		when: func(w *world, t target) bool { return t.k.wraps && clientSees(w, t) }},
	{name: "client-derive", weight: 4, takes: aKey, run: (*world).clientDerive,
		when: func(w *world, t target) bool { return t.k.derives && clientSees(w, t) }},
	{name: "client-create", weight: 3, takes: aSlot | aNumber, hows: []string{"", "", "", symmetric, symmetric, frozen},
		when: func(w *world, t target) bool { return w.serves(t.slot) && w.fewKeys() },
		run:  func(w *world, t target) error { return w.clientCreate(t, newKey(t, cmp.Or(t.how, plain))) }},
	{name: "client-create-sealed", weight: 1, takes: aSlot | aNumber, when: mayAskForSealing, run: (*world).clientCreateSealed},
	{name: "client-share-label", weight: 5, takes: aKey | aNumber, run: (*world).clientShareLabel,
		when: func(w *world, t target) bool {
			return clientSees(w, t) && t.k.alias == "" && t.k.kind != symmetric && w.fewKeys()
		}},
	{name: "client-rename", weight: 2, takes: aKey | aNumber, hows: []string{"label"}, run: (*world).clientRename,
		when: func(w *world, t target) bool { return clientSees(w, t) && !t.k.hasIssuerID() }},
	{name: "client-set-subject", weight: 2, takes: aKey | aNumber, run: (*world).clientSetSubject,
		when: func(w *world, t target) bool { return w.program.setsSubjects() && clientSees(w, t) }},
	{name: "client-certify", weight: 2, takes: aKey, hows: profiles, run: (*world).clientCertify,
		when: func(w *world, t target) bool { return clientSees(w, t) && t.k.certs == "" }},
	{name: "client-remove-certificate", weight: 3, takes: aKey, run: (*world).clientUncertify,
		when: func(w *world, t target) bool { return clientSees(w, t) && t.k.certs != "" }},
	{name: "client-delete", weight: 4, takes: aKey, when: clientSees, run: (*world).clientDelete},
	{name: "client-rotate", weight: 3, takes: aKey | aNumber, when: clientSees, run: (*world).clientRotate},
	{name: "rotate-named-key", weight: 12, takes: aClient | aKey | aNumber, run: (*world).rotateNamedKey,
		when: func(w *world, t target) bool {
			c := w.clients[t.client]
			return t.client == server && c.inForce() && c.name == t.k.label && c.names(t.k) && c.credential.agent.knows(w.members) && clientSees(w, t)
		}},
}

// caller returns the client that makes the calls of a step.
func (t target) caller() string { return cmp.Or(t.client, appOf(t.slot)) }

// servers returns the nodes on which a slot is open.
func (w *world) servers(slot string) []*machine {
	return slices.DeleteFunc(w.running(), func(m *machine) bool { return !m.open(slot) })
}

func (w *world) serves(slot string) bool { return len(w.servers(slot)) > 0 }

// clientSees reports whether a client gets the same key from each node that it may ask.
func clientSees(w *world, t target) bool {
	return w.serves(t.slot) && !w.slots[t.slot].limited && w.twin(t.k) == nil &&
		!slices.ContainsFunc(w.members, func(m *machine) bool { return m.open(t.slot) && !w.current(m, t.k) })
}

// enroll gives a slot an application with all rights, unless the step has a client.
func (w *world) enroll(t target) error {
	c, exists := w.clients[t.caller()]
	if c.inForce() {
		return nil
	}
	if exists {
		if err := w.revoke(w.first(), t.caller()); err != nil {
			return err
		}
	}
	if err := w.grant(w.first(), t.caller(), terms{slot: t.slot, uses: "ca,other"}); err != nil {
		return err
	}
	return w.check(target{})
}

// asClient makes a call through the module, and turns its error into a refusal where the record can stay right. CKR_DEVICE_ERROR leaves open
// whether a change was made, so it usually ends the history without a verdict. There are two exceptions. For the creation or destruction of
// a key, the tokens show what has been done. And with one open token, that error is also the refusal of a change that must reach two.
func (w *world) asClient(t target, act string, c call) (answer, error) {
	if err := w.enroll(t); err != nil {
		return answer{}, err
	}

	w.note("%s$ pkcs11-tool --module keyferry-pkcs11.so --login %s", t.caller(), c.describe())
	a, err := w.callAgent(w.clients[t.caller()].credential.agent, commandLimit, c)
	switch {
	case err == nil && act != "":
		w.changes = append(w.changes, act)
	case err != nil:
		w.note("    %v", err)
		w.alarmed = w.alarmed || c.Do == destroy || w.guardsClients(t.slot) // a policy may forbid it
		if c.Do == create || c.Do == wrap || c.Do == destroy || len(w.servers(t.slot)) == 1 || !strings.Contains(err.Error(), "CKR_DEVICE_ERROR") {
			err = refusal(err.Error())
		}
	}

	return a, err
}

func (w *world) clientSign(t target) error {
	if err := w.enroll(t); err != nil {
		return err
	}
	w.note("%s$ keyferry-client status --sign %s", t.caller(), t.k.label)
	return w.eventually(func() error {
		a, err := w.callAgent(w.clients[t.caller()].credential.agent, commandLimit, call{})
		if h, signs := tokenOf(a.Keys)[t.k.fingerprint]; !signs || h.entry != t.k.entry {
			return w.broken(clientWrong, "%s should sign with %s. It signs: %t, with %s (%v)", t.k, t.k.entry, signs, h.entry, err)
		}
		return nil
	})
}

func (w *world) clientCreate(t target, k *key) error {
	k.use = "ca"             // a new key pair gets the strictest purpose of the client
	if k.kind == symmetric { // the only purpose of secret keys
		k.use = "other"
	}

	k.derives = k.kind != symmetric && w.program.derives()
	c := creation(k)
	if k.sealAsked {
		c.Kind = fixed
	}

	a, err := w.asClient(t, "key.create", c)
	if err != nil {
		return err
	}
	if err = w.addCreated(k, a); err == nil && k.kind == frozen {
		_, err = w.asClient(t, "key.freeze", call{Do: freeze, ID: unhex(k.id)})
	}
	return err
}

// clientShareLabel creates a key with the label of another, as Teleport does. A client that is limited to that label must not get it.
func (w *world) clientShareLabel(t target) error {
	k := newKey(t, plain)
	k.shares = stems.FindString(t.k.label)
	k.label = t.k.label
	return w.clientCreate(t, k)
}

func (w *world) clientRename(t target) error {
	e := renamed(t)
	_, err := w.asClient(t, "", renaming(t.k.entry, e))
	if err == nil {
		t.k.entry = e
	}
	return err
}

func (w *world) clientCertify(t target) error {
	der, err := w.issue(t.k, t.k.public, t.how)
	if err != nil {
		return err
	}
	if _, err = w.asClient(t, "certificate.import", call{Do: certify, ID: unhex(t.k.id), Label: t.k.label, Certificate: der}); err == nil {
		t.k.certs = digest(der)
	}
	if refused(err) && t.k.certified { // a certificate that the client has just removed is put back
		for _, m := range w.servers(t.slot) {
			if now, _ := w.read(m, t.slot); now[t.k.fingerprint].certs != digest(der) {
				t.k.certs = cmp.Or(t.k.certs, now[t.k.fingerprint].certs)
			}
		}
	}
	return err
}

func (w *world) clientUncertify(t target) error {
	if _, err := w.asClient(t, "certificate.change", call{Do: uncertify, ID: unhex(t.k.id)}); err != nil {
		return err
	}
	for range w.servers(t.slot)[0].seats[t.slot].seen[t.k.fingerprint].objects - 1 { // each removal is a change
		w.changes = append(w.changes, "certificate.change")
	}
	return w.replaceCertificate(w.servers(t.slot)[0], t.k, "")
}

func (w *world) clientDelete(t target) error {
	_, err := w.asClient(t, "key.destroy", call{Do: destroy, ID: unhex(t.k.id)})
	if err == nil {
		t.k.end = byClient
		t.k.ordered = true
	}
	if !refused(err) {
		return err
	}
	before := t.k.mayEnd
	t.k.mayEnd = byClient // the order may be in force although the call has failed
	defer func() { t.k.mayEnd = before }()
	return cmp.Or(w.settle(), err)
}

// clientRotate replaces a key by a new one with the same names.
func (w *world) clientRotate(t target) error {
	if err := w.clientDelete(t); err != nil {
		return err
	}

	k := newKey(t, plain)
	k.stem = t.k.stem
	k.alias = t.k.alias
	k.shares = t.k.shares
	k.label = t.k.label
	k.id = t.k.id
	if err := w.clientCreate(t, k); err != nil {
		return err
	}
	w.passLabel(k)
	return nil
}

// rotateNamedKey: a client that is limited to a label can use the key that it has created under that label.
func (w *world) rotateNamedKey(t target) error {
	if err := w.clientRotate(t); err != nil {
		return err
	}
	c := w.clients[t.client]
	c.key, c.later = t.fresh, append(c.later, t.key)
	w.clients[t.client], t.k = c, w.key(t.fresh)
	return w.clientSign(t)
}
