// This file checks that a change gives nobody a key, and takes none away. Clients are limited to keys by name and by purpose, and
// certificates determine both. So every change is applied to a copy of the listing first, and its effect on each key is checked.

package objects

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// names are the label and the ID of an object.
type names struct {
	label string
	id    []byte
}

func (n names) String() string {
	if len(n.id) == 0 {
		return fmt.Sprintf("%q", hsm.Shown(n.label))
	}
	return fmt.Sprintf("%q, ID %x", hsm.Shown(n.label), n.id)
}

func (n names) check() error {
	switch {
	case max(len(n.label), len(n.id), len(hsm.Shown(n.label))) > hsm.MaxLabel:
		return p11client.Errorf(p11client.Invalid, "a label or ID has at most %d bytes", hsm.MaxLabel)
	case identity.IsOwn(n.id) || identity.IsOwn([]byte(n.label)):
		return p11client.Errorf(p11client.Invalid, "labels and IDs that begin with %q are reserved for Keyferry's own keys", "keyferry:")
	}
	return nil
}

// record returns the record that the cluster would have for a private key with these names.
func (n names) record(fingerprint string) model.Held {
	return model.Held{Fingerprint: fingerprint, Class: model.PrivateKey, Label: hsm.Shown(n.label), ID: hex.EncodeToString(n.id)}
}

// claims returns the claims that an act needs to use the names, and to change the keys or certificates in refs.
func (n names) claims(refs ...string) (claims []string) {
	for _, ref := range refs {
		if ref != "" {
			claims = append(claims, keyforms.Claim(ref))
		}
	}
	return append(claims, keyforms.NameClaims(n.label, n.id)...)
}

// hasName reports whether name is the label, ID or fingerprint of a key. Lists of keys do not distinguish these.
func hasName(h model.Held, name string) bool {
	return name != "" && (name == h.Label || name == h.ID || name == h.Fingerprint)
}

// inAnyKeyList reports whether the key list of any client of the slot has a name.
func (v *clientView) inAnyKeyList(name string) bool {
	for _, c := range v.state.Clients {
		if c.Slot == v.client.Slot && slices.Contains(c.Keys, name) {
			return true
		}
	}
	return false
}

// nameConflict returns a label or ID in want that conflicts with the key other, and the words for the error message. was has the object's
// present names, which are not checked again.
func (v *clientView) nameConflict(want, was, other model.Held) (name, why string) {
	label := want.Label
	id := want.ID
	if label == was.Label {
		label = ""
	}
	if id == was.ID {
		id = ""
	}

	switch {
	case id != "" && id == other.ID:
		return id, "has the ID"
	case label != "" && label == other.Label && (want.LabelClashes(other) || !v.mayShareWith(other)):
		return label, "has the label"
	}

	// A client's key list does not distinguish labels, IDs and fingerprints, so a name can also conflict with a name of another kind.
	for _, name := range []string{label, id} {
		switch {
		case !hasName(other, name) || hasName(was, name):
		case name == other.Fingerprint:
			return name, "has the fingerprint"
		case v.inAnyKeyList(name): // its clients would get both keys, and could not tell which one is meant
			return name, "is listed for a client by the name"
		}
	}

	return "", ""
}

// mayShareWith reports whether the client may give another key the label of the key pair other. The client must not be limited to named
// keys, and must be allowed to use other. Otherwise it could confuse the programs that look for other by its label.
func (v *clientView) mayShareWith(other model.Held) bool {
	h, reported := v.reportedKey(other.Fingerprint)
	return len(v.client.Keys) == 0 && (!reported || v.mayUse(h))
}

// checkNamesFree refuses the names in want if they conflict with a key of the slot on any node. IDs are unique. Key pairs may share a label,
// unless a client's key list has that label. was is the key that has the object's present names, or zero for a new object.
func (v *clientView) checkNamesFree(want, was model.Held) error {
	conflict := func(other model.Held) (name string, err error) {
		name, why := v.nameConflict(want, was, other)
		if name == "" || other.Fingerprint == was.Fingerprint || v.destroyed(other.Fingerprint) {
			return "", nil
		}
		advice := "choose another one"
		if name == other.ID { // Java and NSS leave no choice
			advice += `, or change the ID of that key with "keyferry keys rename --id"`
		}
		return name, p11client.Errorf(p11client.Conflict, "another key of slot %q %s %q: %s", v.client.Slot, why, name, advice)
	}

	for other := range v.keysOnToken {
		if _, err := conflict(other); err != nil {
			return err
		}
	}

	var later error // a temporary conflict; reported only if there is no lasting one
	for node, inv := range v.inventories() {
		for fp, other := range inv.List().All() {
			switch name, err := conflict(other); {
			case err == nil:
			case !v.renamedElsewhere(node, fp):
				return err
			// The other key has given up the name here, and node has yet to follow. A new key can wait for that during its copy. A renaming
			// must be retried later, because two keys that swap names would wait for each other on that node.
			case was.Fingerprint != "":
				later = p11client.Errorf(p11client.Unavailable, "the name %q is free once %s has followed the renaming of another key", name, node)
			}
		}
	}

	return later
}

// checkNotListedByOthers refuses names for a new key that only other clients list. Clients that list the same name may each create its key.
func (v *clientView) checkNotListedByOthers(h model.Held) error {
	for _, name := range []string{h.Label, h.ID} {
		if name != "" && v.inAnyKeyList(name) && !slices.Contains(v.client.Keys, name) {
			return errGivesKey
		}
	}
	return nil
}

// newKey returns the names of a key that does not exist yet.
func (n names) newKey(class string) model.Held {
	h := n.record("")
	h.Class = class
	if h.ID == "" {
		h.ID = randomID
	}
	return h
}

// randomID stands for the ID that a new key gets if its program gives none. No key has it, because it is not hexadecimal.
const randomID = "\x00"

// claimsOfNew returns the claims of a new key. A label that is shared already needs none, so that such keys are created in parallel.
func (v *clientView) claimsOfNew(n names, class string) []string {
	label := hsm.Shown(n.label)
	for other := range v.keysOnToken {
		if class == model.PrivateKey && other.Label == label && other.MayShareLabel() && !v.destroyed(other.Fingerprint) {
			return names{id: n.id}.claims()
		}
	}
	return n.claims()
}

// withoutRepeatedID drops a provisional ID that another pair with the label has, so that the new key gets a random one. An ID is
// provisional if the public key is to get another one, because no program finds a pair like that. Fabric starts with "BCPRV1" and
// "BCPUB1" in each process, and renames both halves at once, unless it crashes.
func (v *clientView) withoutRepeatedID(n pairNames, publicID []byte) pairNames {
	if len(publicID) == 0 || bytes.Equal(publicID, n.id) {
		return n
	}

	want := n.record("")
	repeats := func(other model.Held) bool { return other.ID == want.ID && other.Label == want.Label }
	for other := range v.keysOnToken {
		if repeats(other) {
			n.id = nil
		}
	}

	for _, inv := range v.inventories() {
		for other := range inv.List().Values() {
			if repeats(other) {
				n.id = nil
			}
		}
	}
	return n
}

// renamedElsewhere reports whether node still has earlier names or certificates of a key, this node has the latest ones, and synchronization
// will update node automatically.
func (v *clientView) renamedElsewhere(node, fingerprint string) bool {
	behind := slices.ContainsFunc(v.reports.Differences(node, fingerprint), reconcile.Difference.Follows)
	return behind && v.slot.Sync.ByItself() && v.isUpToDate(v.node, fingerprint)
}

// An effect describes how a change affects one key.
type effect struct {
	key           *key   // after the change
	was, purpose  string // the key's purpose before and after the change
	before, after model.Held
}

// checkEffects returns the keys whose names or certificates differ after a change, or an error if the client may not cause that.
func (v *clientView) checkEffects(after *objectIndex) (effects []effect, err error) {
	for _, fp := range slices.Sorted(maps.Keys(v.keys)) {
		old := v.keys[fp]
		now := after.keys[fp]
		if (old.record() == now.record() && sameCertificates(old, now)) || v.destroyed(fp) {
			continue
		}
		if !v.seesKey(old) {
			return nil, p11client.Errorf(p11client.KeyDenied, "this would change the certificates of a key that the client %s may not use", v.client.Name)
		}

		e := effect{key: now, was: v.state.KeyKind(v.client.Slot, fp), before: old.record(), after: now.record()}
		e.purpose = v.purposeOf(now, e.was)
		if err := cmp.Or(v.checkNames(e), v.checkID(old, now), v.checkPurpose(e)); err != nil {
			return nil, err
		}
		effects = append(effects, e)
	}

	return effects, nil
}

// sameCertificates reports whether two versions of a key have the same certificates. It also compares which of them have
// the ID of the key, since only those decide its purpose.
func sameCertificates(a, b *key) bool {
	return len(a.storedCerts) == len(b.storedCerts) && !slices.ContainsFunc(a.storedCerts, func(c hsm.Certificate) bool {
		return !slices.ContainsFunc(b.storedCerts, func(d hsm.Certificate) bool {
			return bytes.Equal(c.DER, d.DER) && bytes.Equal(c.ID, a.ID) == bytes.Equal(d.ID, b.ID)
		})
	})
}

// purposeOf returns the purpose that a key will have once it is reported, if its previous purpose is was.
func (v *clientView) purposeOf(k *key, was string) string {
	shown := keyforms.KindOf(k.Key, k.storedCerts)
	if len(k.storedCerts) > 0 && v.state.PurposeGuessed(v.client.Slot, k.fingerprint) {
		undecided := keyforms.NewCertificateIndex(hsm.Objects{Certificates: k.storedCerts}).Undecided()
		if !undecided[k.fingerprint] { // the certificate replaces the guess
			return cmp.Or(shown, model.UseOther)
		}
	}
	return keyforms.Stricter(was, shown)
}

var errGivesKey = p11client.Errorf(p11client.KeyDenied,
	"this name would give the key to another client, which is for a crypto officer to decide: choose another name")

// checkNames refuses new names that would take the key from the client, give it to another client, or conflict with another key.
func (v *clientView) checkNames(e effect) error {
	if e.before == e.after {
		return nil
	}
	if !signing.HasKey(v.client, e.after) {
		return p11client.Errorf(p11client.KeyDenied, "the client %s is limited to named keys, and would lose the key %q with this change: "+
			"a crypto officer can list the key by its fingerprint", v.client.Name, e.before.Label)
	}
	for _, name := range slices.Sorted(maps.Keys(v.state.Clients)) {
		if other := v.state.Clients[name]; other.Slot == v.client.Slot && signing.HasKey(other, e.after) && !signing.HasKey(other, e.before) {
			return errGivesKey
		}
	}
	return v.checkNamesFree(e.after, e.before)
}

// checkID refuses a new ID under which programs would find the certificate of another key.
func (v *clientView) checkID(old, now *key) error {
	if now.Class != hsm.PrivateKey || bytes.Equal(old.ID, now.ID) {
		return nil
	}
	return v.checkCertificateID(now.Public, now.ID)
}

// checkCertificateID refuses an ID for a key pair if an unrelated certificate has it on any node. public is nil for a new key.
func (v *clientView) checkCertificateID(public, id []byte) error {
	if err := keyforms.CheckCertificateID(v.state, v.client.Slot, v.node, v.objects.Certificates, public, id); err != nil {
		return p11client.Errorf(p11client.Conflict, "%v", err)
	}
	return nil
}

// checkPurpose refuses a new purpose that the client may not use, or that is less strict than before, which only a crypto officer may set.
func (v *clientView) checkPurpose(e effect) error {
	switch {
	case e.purpose == e.was:
		return nil
	case keyforms.Stricter(e.purpose, e.was) == e.was && e.was != model.UseOther:
		return p11client.Errorf(p11client.UseDenied, "the purpose of the key %s would change from %q to %q: "+
			"only a crypto officer can do that, by importing a certificate", e.key.Name(), e.was, e.purpose)
	case !slices.Contains(v.client.Uses, e.purpose):
		return p11client.Errorf(p11client.UseDenied, "the purpose of the key %s would become %q, and the client %s may not use such keys",
			e.key.Name(), e.purpose, v.client.Name)
	}
	return nil
}

// certificateImportAct returns the act that gives a key a certificate. The slot's uses and the policies on purposes apply to it.
func certificateImportAct(k *key, purpose, detail string) acts.Act {
	return acts.Act{Name: "certificate.import", Kinds: []string{purpose}, Key: k.actKey(), Detail: detail}
}

func (k *key) actKey() model.ActKey {
	return model.ActKey{Fingerprint: k.fingerprint, Label: k.record().Label}
}

func (k *key) String() string {
	return fmt.Sprintf("key %s (fingerprint %s)", names{k.record().Label, k.ID}, acts.Short(k.fingerprint))
}
