package explore

import (
	"crypto/sha1"
	"slices"
	"strings"
)

// purposeActions change what access to a key depends on: its purpose, and names that already mean something.
func purposeActions() []action {
	return []action{
		{name: "set-purpose", weight: 3, takes: seatOfKey, hows: []string{"other", "other", "ca"}, ops: "SetKeyPurpose", run: (*world).setPurpose,
			when: func(w *world, t target) bool { return w.program.has("purpose") && t.k.usable() && t.k.use != t.how }},
		{name: "move-label", weight: 16, takes: seatOfKey | aClient | aNumber, when: labelMovable, run: (*world).moveLabel},
		{name: "take-issuer-id", weight: 12, takes: seatOfKey, run: (*world).takeIssuerID,
			when: func(w *world, t target) bool { return isCurrent(w, t) && w.issuers[t.k.fingerprint] != "" }},
	}
}

func (w *world) setPurpose(t target) error {
	err := w.onKey(t, "", "purpose", "--purpose", t.how)
	if err == nil {
		t.k.use, t.k.wasCA = t.how, t.k.wasCA || t.k.use != "other"
	}
	return err
}

// tighten records that a CA certificate makes its key a CA key. Keyferry may not know of one on a closed token.
func (w *world) tighten(k *key) {
	for _, m := range w.holders(k) {
		switch ca := m.seats[k.slot].seen[k.fingerprint].ca; {
		case ca && m.open(k.slot):
			k.use = "ca"
		case ca && k.use == "other":
			k.use = ""
		}
	}
}

// wantedLabel returns the label that a client is limited to in a slot, or that it has asked for.
func (w *world) wantedLabel(name, slot string) string {
	for _, t := range []terms{w.clients[name].asked, w.clients[name].terms} {
		if t.slot == slot && stems.MatchString(t.name) {
			return t.name
		}
	}
	return ""
}

func (w *world) withLabel(label string) *key {
	return w.find(func(k *key) bool { return k.expected() && k.label == label })
}

func labelMovable(w *world, t target) bool {
	label := w.wantedLabel(t.client, t.slot)
	owner := w.withLabel(label)
	return label != "" && isCurrent(w, t) && t.k.alias == "" && stems.FindString(label) != t.k.stem && (owner == nil || (w.current(t.m, owner) && owner.kind != frozen))
}

// moveLabel gives a key the label that a client uses, as when a new key takes over. A key that has the label gets another one first.
func (w *world) moveLabel(t target) error {
	label := w.wantedLabel(t.client, t.slot)
	if owner := w.withLabel(label); owner != nil {
		if err := w.do(step{action: "rename-key", node: t.node, key: owner.number, fresh: t.fresh, how: "label"}); err != nil {
			return err
		}
	}
	if err := w.onKey(t, "key.rename", "rename", "--label", label); err != nil {
		return err
	}
	t.k.label = label
	t.k.alias = stems.FindString(label)
	w.passLabel(t.k)
	return nil
}

// passLabel records that the grants in force may follow a label to its new key. Those that wait must not.
func (w *world) passLabel(k *key) {
	for name, c := range w.clients {
		if c.name == k.label {
			c.later = append(slices.Clone(c.later), k.number)
			w.clients[name] = c
		}
	}
}

// hasIssuerID reports whether the key's ID also finds an issuer's certificate, which a client cannot rename. Other IDs are short.
func (k *key) hasIssuerID() bool { return len(k.id) == 2*sha1.Size }

// takeIssuerID gives a key the ID with which the certificate of its issuer is stored. If Keyferry refuses that, a program does it.
func (w *world) takeIssuerID(t target) error {
	id := w.issuers[t.k.fingerprint]
	delete(w.issuers, t.k.fingerprint)
	err := w.onKey(t, "key.rename", "rename", "--id", id)
	if refused(err) && strings.Contains(err.Error(), "take it for the certificate of this key") {
		_, err = w.asProgram(t.m, t.slot, call{Do: rename, ID: unhex(t.k.id), Label: t.k.label, NewID: unhex(id)})
	}
	if err == nil {
		t.k.id = id
	}
	return err
}
