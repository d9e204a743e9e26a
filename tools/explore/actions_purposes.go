package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// purposeActions change what access to a key depends on: its purpose, and names that already mean something.
func purposeActions() []action {
	return []action{
		{name: "set-purpose", weight: 3, takes: seatOfKey, hows: []string{"other", "other", "ca"}, ops: "SetKeyPurpose", run: setPurpose,
			when: func(w *world.World, t world.Target) bool {
				return t.K.Usable() && t.K.Use != t.How
			}},
		{name: "move-label", weight: 16, takes: seatOfKey | aClient | aNumber, when: labelMovable, run: moveLabel},
		{name: "take-issuer-id", weight: 12, takes: seatOfKey, run: takeIssuerID,
			when: func(w *world.World, t world.Target) bool { return isCurrent(w, t) && w.Issuers[t.K.Fingerprint] != "" }},
	}
}

func setPurpose(w *world.World, t world.Target) error {
	err := onKey(w, t, "", "purpose", "--purpose", t.How)
	if err == nil {
		t.K.Use, t.K.WasCA = t.How, t.K.WasCA || t.K.Use != "other"
	}
	return err
}

// wantedLabel returns the label that a client is limited to in a slot, or that it has asked for.
func wantedLabel(w *world.World, name, slot string) string {
	for _, t := range []world.Terms{w.Clients[name].Asked, w.Clients[name].Terms} {
		if t.Slot == slot && world.Stems.MatchString(t.Name) {
			return t.Name
		}
	}
	return ""
}

func withLabel(w *world.World, label string) *world.Key {
	return w.Find(func(k *world.Key) bool { return k.Expected() && k.Label == label })
}

func labelMovable(w *world.World, t world.Target) bool {
	label := wantedLabel(w, t.Client, t.Slot)
	owner := withLabel(w, label)
	return label != "" && isCurrent(w, t) && t.K.Alias == "" && world.Stems.FindString(label) != t.K.Stem &&
		(owner == nil || (w.Current(t.M, owner) && owner.Kind != p11child.Frozen))
}

// moveLabel gives a key the label that a client uses, as when a new key takes over. A key that has the label gets another one first.
func moveLabel(w *world.World, t world.Target) error {
	label := wantedLabel(w, t.Client, t.Slot)
	if owner := withLabel(w, label); owner != nil {
		if err := do(w, world.Step{Action: "rename-key", Node: t.Node, Key: owner.Number, Fresh: t.Fresh, How: "label"}); err != nil {
			return err
		}
	}
	if err := onKey(w, t, "key.rename", "rename", "--label", label); err != nil {
		return err
	}
	t.K.Label = label
	t.K.Alias = world.Stems.FindString(label)
	passLabel(w, t.K)
	return nil
}

// passLabel records that the grants in force may follow a label to its new key. Those that wait must not.
func passLabel(w *world.World, k *world.Key) {
	for name, c := range w.Clients {
		if c.Name == k.Label {
			c.Later = append(slices.Clone(c.Later), k.Number)
			w.Clients[name] = c
		}
	}
}

// takeIssuerID gives a key the ID with which the certificate of its issuer is stored. If Keyferry refuses that, a program does it.
func takeIssuerID(w *world.World, t world.Target) error {
	id := w.Issuers[t.K.Fingerprint]
	delete(w.Issuers, t.K.Fingerprint)
	err := onKey(w, t, "key.rename", "rename", "--id", id)
	if world.Refused(err) && strings.Contains(err.Error(), "take it for the certificate of this key") {
		_, err = asProgram(w, t.M, t.Slot, p11child.Call{Do: p11child.Rename, ID: unhex(t.K.ID), Label: t.K.Label, NewID: unhex(id)})
	}
	if err == nil {
		t.K.ID = id
	}
	return err
}
