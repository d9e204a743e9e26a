package explore

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// clientActions are what programs do through Keyferry's PKCS#11 module. A slot without a client gets one first.
var clientActions = []action{
	{name: "add-client", weight: 2, takes: aSlot,
		when: func(w *world.World, t world.Target) bool {
			return !w.Clients[world.AppOf(t.Slot)].InForce() && w.Serves(t.Slot)
		},
		run: enroll},
	{name: "client-sign", weight: 3, takes: aKey, run: clientSign,
		when: func(w *world.World, t world.Target) bool { return !t.K.Wraps && world.ClientSees(w, t) }},
	{name: "client-wrap", weight: 8, takes: aKey, run: clientWrap,
		when: func(w *world.World, t world.Target) bool { return t.K.Wraps && world.ClientSees(w, t) }},
	{name: "client-derive", weight: 4, takes: aKey, run: clientDerive,
		when: func(w *world.World, t world.Target) bool { return t.K.Derives && world.ClientSees(w, t) }},
	{name: "client-create", weight: 3, takes: aSlot | aNumber, hows: []string{"", "", "", p11child.Symmetric, p11child.Symmetric, p11child.Frozen},
		when: func(w *world.World, t world.Target) bool { return w.Serves(t.Slot) && fewKeys(w) },
		run: func(w *world.World, t world.Target) error {
			return clientCreate(w, t, newKey(t, cmp.Or(t.How, p11child.Plain)))
		}},
	{name: "client-create-sealed", weight: 1, takes: aSlot | aNumber, when: mayAskForSealing, run: clientCreateSealed},
	{name: "client-share-label", weight: 5, takes: aKey | aNumber, run: clientShareLabel,
		when: func(w *world.World, t world.Target) bool {
			return world.ClientSees(w, t) && t.K.Alias == "" && t.K.Kind != p11child.Symmetric && fewKeys(w)
		}},
	{name: "client-rename", weight: 2, takes: aKey | aNumber, hows: []string{"label"}, run: clientRename,
		when: func(w *world.World, t world.Target) bool { return world.ClientSees(w, t) && !t.K.HasIssuerID() }},
	{name: "client-set-subject", weight: 2, takes: aKey | aNumber, run: clientSetSubject,
		when: world.ClientSees},
	{name: "client-certify", weight: 2, takes: aKey, hows: profiles, run: clientCertify,
		when: func(w *world.World, t world.Target) bool { return world.ClientSees(w, t) && t.K.Certs == "" }},
	{name: "client-remove-certificate", weight: 3, takes: aKey, run: clientUncertify,
		when: func(w *world.World, t world.Target) bool { return world.ClientSees(w, t) && t.K.Certs != "" }},
	{name: "client-delete", weight: 4, takes: aKey, when: world.ClientSees, run: clientDelete},
	{name: "client-rotate", weight: 3, takes: aKey | aNumber, when: world.ClientSees, run: clientRotate},
	{name: "rotate-named-key", weight: 12, takes: aClient | aKey | aNumber, run: rotateNamedKey,
		when: func(w *world.World, t world.Target) bool {
			c := w.Clients[t.Client]
			return t.Client == world.Server && c.InForce() && c.Name == t.K.Label && c.Names(t.K) && c.Credential.Agent.Knows(w.Members) && world.ClientSees(w, t)
		}},
}

// enroll gives a slot an application with all rights, unless the step has a client.
func enroll(w *world.World, t world.Target) error {
	c, exists := w.Clients[t.Caller()]
	if c.InForce() {
		return nil
	}
	if exists {
		if err := revoke(w, w.First(), t.Caller()); err != nil {
			return err
		}
	}
	if err := grant(w, w.First(), t.Caller(), world.Terms{Slot: t.Slot, Uses: "ca,other"}); err != nil {
		return err
	}
	return check(w, world.Target{})
}

// asClient makes a call through the module, and turns its error into a refusal where the record can stay right. CKR_DEVICE_ERROR leaves open
// whether a change was made, so it usually ends the history without a verdict. There are two exceptions. For the creation or destruction of
// a key, the tokens show what has been done. And with one open token, that error is also the refusal of a change that must reach two.
func asClient(w *world.World, t world.Target, act string, c p11child.Call) (p11child.Answer, error) {
	if err := enroll(w, t); err != nil {
		return p11child.Answer{}, err
	}

	w.Note("%s$ pkcs11-tool --module keyferry-pkcs11.so --login %s", t.Caller(), c.Describe())
	a, err := w.CallAgent(w.Clients[t.Caller()].Credential.Agent, world.CommandLimit, c)
	switch {
	case err == nil && act != "":
		w.Changes = append(w.Changes, act)
	case err != nil:
		w.Note("    %v", err)
		w.Alarmed = w.Alarmed || c.Do == p11child.Destroy || w.GuardsClients(t.Slot) // a policy may forbid it
		if c.Do == p11child.Create || c.Do == p11child.Wrap || c.Do == p11child.Destroy || len(w.Servers(t.Slot)) == 1 ||
			!strings.Contains(err.Error(), "CKR_DEVICE_ERROR") {
			err = world.Refusal(err.Error())
		}
	}

	return a, err
}

func clientSign(w *world.World, t world.Target) error {
	if err := enroll(w, t); err != nil {
		return err
	}
	w.Note("%s$ keyferry-client status --sign %s", t.Caller(), t.K.Label)
	return w.Eventually(func() error {
		a, err := w.CallAgent(w.Clients[t.Caller()].Credential.Agent, world.CommandLimit, p11child.Call{})
		if h, signs := world.TokenOf(a.Keys)[t.K.Fingerprint]; !signs || h.Entry != t.K.Entry {
			return w.Broken(world.ClientWrong, "%s should sign with %s. It signs: %t, with %s (%v)", t.K, t.K.Entry, signs, h.Entry, err)
		}
		return nil
	})
}

func clientCreate(w *world.World, t world.Target, k *world.Key) error {
	k.Use = "ca"                      // a new key pair gets the strictest purpose of the client
	if k.Kind == p11child.Symmetric { // the only purpose of secret keys
		k.Use = "other"
	}

	k.Derives = k.Kind != p11child.Symmetric
	c := creation(k)
	if k.SealAsked {
		c.Kind = p11child.Fixed
	}

	a, err := asClient(w, t, "key.create", c)
	if err != nil {
		return err
	}
	if err = addCreated(w, k, a); err == nil && k.Kind == p11child.Frozen {
		_, err = asClient(w, t, "key.freeze", p11child.Call{Do: p11child.Freeze, ID: unhex(k.ID)})
	}
	return err
}

// clientShareLabel creates a key with the label of another, as Teleport does. A client that is limited to that label must not get it.
func clientShareLabel(w *world.World, t world.Target) error {
	k := newKey(t, p11child.Plain)
	k.Shares = world.Stems.FindString(t.K.Label)
	k.Label = t.K.Label
	return clientCreate(w, t, k)
}

func clientRename(w *world.World, t world.Target) error {
	e := renamed(t)
	_, err := asClient(w, t, "", renaming(t.K.Entry, e))
	if err == nil {
		t.K.Entry = e
	}
	return err
}

func clientCertify(w *world.World, t world.Target) error {
	der, err := issue(w, t.K, t.K.Public, t.How)
	if err != nil {
		return err
	}
	if _, err = asClient(w, t, "certificate.import", p11child.Call{Do: p11child.Certify, ID: unhex(t.K.ID), Label: t.K.Label, Certificate: der}); err == nil {
		t.K.Certs = world.Digest(der)
	}
	if world.Refused(err) && t.K.Certified { // a certificate that the client has just removed is put back
		for _, m := range w.Servers(t.Slot) {
			if now, _ := w.Read(m, t.Slot); now[t.K.Fingerprint].Certs != world.Digest(der) {
				t.K.Certs = cmp.Or(t.K.Certs, now[t.K.Fingerprint].Certs)
			}
		}
	}
	return err
}

func clientUncertify(w *world.World, t world.Target) error {
	if _, err := asClient(w, t, "certificate.change", p11child.Call{Do: p11child.Uncertify, ID: unhex(t.K.ID)}); err != nil {
		return err
	}
	for range w.Servers(t.Slot)[0].Seats[t.Slot].Seen[t.K.Fingerprint].Objects - 1 { // each removal is a change
		w.Changes = append(w.Changes, "certificate.change")
	}
	return replaceCertificate(w, w.Servers(t.Slot)[0], t.K, "")
}

func clientDelete(w *world.World, t world.Target) error {
	_, err := asClient(w, t, "key.destroy", p11child.Call{Do: p11child.Destroy, ID: unhex(t.K.ID)})
	if err == nil {
		t.K.End = world.ByClient
		t.K.Ordered = true
	}
	if !world.Refused(err) {
		return err
	}
	before := t.K.MayEnd
	t.K.MayEnd = world.ByClient // the order may be in force although the call has failed
	defer func() { t.K.MayEnd = before }()
	return cmp.Or(w.Settle(), err)
}

// clientRotate replaces a key by a new one with the same names.
func clientRotate(w *world.World, t world.Target) error {
	if err := clientDelete(w, t); err != nil {
		return err
	}

	k := newKey(t, p11child.Plain)
	k.Stem = t.K.Stem
	k.Alias = t.K.Alias
	k.Shares = t.K.Shares
	k.Label = t.K.Label
	k.ID = t.K.ID
	if err := clientCreate(w, t, k); err != nil {
		return err
	}
	passLabel(w, k)
	return nil
}

// rotateNamedKey: a client that is limited to a label can use the key that it has created under that label.
func rotateNamedKey(w *world.World, t world.Target) error {
	if err := clientRotate(w, t); err != nil {
		return err
	}
	c := w.Clients[t.Client]
	c.Key, c.Later = t.Fresh, append(c.Later, t.Key)
	w.Clients[t.Client], t.K = c, w.Key(t.Fresh)
	return clientSign(w, t)
}
