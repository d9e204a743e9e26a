package explore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
)

var (
	originalStays = kind{"the original file of a key does not bring it to the other nodes", false}
	linkFails     = kind{"a link certificate does not join the two keys of a CA", false}
)

// existingCAActions bring the token and the keys of an existing CA to other nodes.
var existingCAActions = []action{
	{name: "extend-stored-slot", weight: 8, takes: aSeat, ops: "CreateSlot", when: extendsStoredSlot, run: (*world).extendStoredSlot},
	{name: "import-original", weight: 2, takes: aSeat | aNumber, ops: "ImportKey DestroyKey", when: copiesAtOnce, run: (*world).importOriginal},
	{name: "roll-over", weight: 3, takes: seatOfKey | aNumber, ops: "CreateKey CreateCertificate SignCSR", run: (*world).rollOver,
		when: func(w *world, t target) bool {
			return w.program.rollsOver && isCurrent(w, t) && roomForKey(w, t) && t.m.seats[t.slot].seen[t.k.fingerprint].ca
		}},
}

func extendsStoredSlot(w *world, t target) bool {
	stores := func(m *machine) bool { return m.seats[t.slot] != nil && m.seats[t.slot].mode == "kept" }
	return w.program.rollsOver && t.m.seats[t.slot] == nil && slices.ContainsFunc(w.members, stores)
}

func (w *world) extendStoredSlot(t target) error {
	if t.m.removed[t.slot] != nil {
		if err := w.deleteToken(t.m, t.slot); err != nil {
			return err
		}
	}
	if _, err := w.change(t.m, "slot.create", slotCode, "slots", "create", t.slot, "--mode", "stored", "--open-alone"); err != nil {
		return err
	}

	t.m.seats[t.slot] = &seat{code: slotCode, mode: "kept"}
	return w.admit(t.m, t.slot)
}

// copiesAtOnce reports whether nothing keeps a new key of a slot from reaching all nodes.
func copiesAtOnce(w *world, t target) bool {
	closed := func(m *machine) bool { return !m.running() || !m.open(t.slot) || m.failed(t.slot) }
	settings := w.slots[t.slot]
	unrestricted := settings.sync == "automatic" && !settings.limited && !settings.seals && !w.hasPolicies() && !w.inDomain(t.slot)
	return w.program.rollsOver && unrestricted && roomForKey(w, t) && len(w.members) > 1 && !slices.ContainsFunc(w.members, closed)
}

// importOriginal lets another program store a key that cannot be copied, and imports its file on the same node. It destroys the key
// afterwards, because the record knows no key that only some of its tokens hand out.
func (w *world) importOriginal(t target) error {
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}

	private, err := x509.MarshalPKCS8PrivateKey(pair)
	if err != nil {
		return err
	}
	file, err := w.writePEM("original", pem.Block{Type: "PRIVATE KEY", Bytes: private})
	if err != nil {
		return err
	}

	t.k = newKey(t, fixed)
	c := creation(t.k)
	c.Private = private
	a, err := w.asProgram(t.m, t.slot, c)
	if err != nil {
		return err
	}
	if err := errors.Join(w.addCreated(t.k, a), w.settle()); err != nil {
		return err
	}

	if _, err := w.change(t.m, "key.import", "", "keys", "import", t.slot, file, "--confirm"); err != nil {
		return err
	}
	if err := w.eventually(func() error { return w.checkOnAllTokens(t.k) }); err != nil {
		return err
	}
	return w.destroyKey(t)
}

// checkOnAllTokens: the key signs on each member, with its names.
func (w *world) checkOnAllTokens(k *key) error {
	for _, m := range w.members {
		tokens, err := m.readTokens()
		if err != nil {
			return err
		}
		if h, signs := tokens[k.slot][k.fingerprint]; !signs || h.entry != k.entry {
			return w.broken(originalStays, "%s does not sign on %s with its names", k, m.name)
		}
	}
	return nil
}

// rollOver gives a CA a new key with a certificate like that of the old one, which then signs the link to it.
func (w *world) rollOver(t target) error {
	old := t.k
	t.k = newKey(t, plain)
	if err := w.createKeyAs(t, t.k); err != nil {
		return err
	}

	var made struct {
		Chain []struct{ SHA256, PEM string }
	}
	err := w.changeInto(&made, t.m, "certificate.issue", "", "keys", "certify", t.slot, t.k.fingerprint, "--like", old.fingerprint, "--self-signed")
	if err != nil {
		return err
	}
	t.k.certs = made.Chain[0].SHA256

	var link struct{ Chain string }
	if err := w.changeInto(&link, t.m, "certificate.issue", "", "keys", "sign-request", t.slot, old.fingerprint, "--link", t.k.fingerprint); err != nil {
		return err
	}
	if err := checkLink(link.Chain, old, t.k); err != nil {
		return w.broken(linkFails, "from %s to %s: %v", old, t.k, err)
	}
	return nil
}

// checkLink checks that the first certificate of a chain is for the key next, and signed by the key old.
func checkLink(chain string, old, next *key) error {
	block, _ := pem.Decode([]byte(chain))
	if block == nil {
		return errors.New("the answer has no certificate")
	}

	link, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	if digest(link.RawSubjectPublicKeyInfo) != next.fingerprint || !link.IsCA {
		return errors.New("it is no CA certificate for the new key")
	}

	public, err := x509.ParsePKIXPublicKey(old.public)
	if err != nil {
		return err
	}
	signer := x509.Certificate{PublicKey: public}
	return signer.CheckSignature(link.SignatureAlgorithm, link.RawTBSCertificate, link.Signature)
}
