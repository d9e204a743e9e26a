package explore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

var (
	originalStays = world.Kind{Name: "the original file of a key does not bring it to the other nodes"}
	linkFails     = world.Kind{Name: "a link certificate does not join the two keys of a CA"}
)

// existingCAActions bring the token and the keys of an existing CA to other nodes.
var existingCAActions = []action{
	{name: "extend-stored-slot", weight: 8, takes: aSeat, ops: "CreateSlot", when: extendsStoredSlot, run: extendStoredSlot},
	{name: "import-original", weight: 2, takes: aSeat | aNumber, ops: "ImportKey DestroyKey", when: copiesAtOnce, run: importOriginal},
	{name: "roll-over", weight: 3, takes: seatOfKey | aNumber, ops: "CreateKey CreateCertificate SignCSR", run: rollOver,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && roomForKey(w, t) && t.M.Seats[t.Slot].Seen[t.K.Fingerprint].CA
		}},
}

func extendsStoredSlot(w *world.World, t world.Target) bool {
	stores := func(m *world.Machine) bool { return m.Seats[t.Slot] != nil && m.Seats[t.Slot].Mode == "kept" }
	return t.M.Seats[t.Slot] == nil && slices.ContainsFunc(w.Members, stores)
}

func extendStoredSlot(w *world.World, t world.Target) error {
	if t.M.Removed[t.Slot] != nil {
		if err := deleteToken(w, t.M, t.Slot); err != nil {
			return err
		}
	}
	args := []string{"slots", "create", t.Slot, "--node", t.M.Name, "--mode", "stored", "--open-alone"}
	if _, err := w.Change(t.M, "slot.create", world.SlotCode, args...); err != nil {
		return err
	}

	t.M.Seats[t.Slot] = &world.Seat{Code: world.SlotCode, Mode: "kept"}
	return admit(w, t.M, t.Slot)
}

// copiesAtOnce reports whether nothing keeps a new key of a slot from reaching all nodes.
func copiesAtOnce(w *world.World, t world.Target) bool {
	closed := func(m *world.Machine) bool { return !m.Running() || !m.Open(t.Slot) || m.Failed(t.Slot) }
	settings := w.Slots[t.Slot]
	unrestricted := settings.Sync == "automatic" && !settings.Limited && !settings.Seals && !w.HasPolicies() && !w.InDomain(t.Slot)
	return unrestricted && roomForKey(w, t) && len(w.Members) > 1 && !slices.ContainsFunc(w.Members, closed)
}

// importOriginal lets another program store a key that cannot be copied, and imports its file on the same node. It destroys the key
// afterwards, because the record knows no key that only some of its tokens hand out.
func importOriginal(w *world.World, t world.Target) error {
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}

	private, err := x509.MarshalPKCS8PrivateKey(pair)
	if err != nil {
		return err
	}
	file, err := writePEM(w, "original", pem.Block{Type: "PRIVATE KEY", Bytes: private})
	if err != nil {
		return err
	}

	t.K = newKey(t, p11child.Fixed)
	c := creation(t.K)
	c.Private = private
	a, err := asProgram(w, t.M, t.Slot, c)
	if err != nil {
		return err
	}
	if err := errors.Join(addCreated(w, t.K, a), w.Settle()); err != nil {
		return err
	}

	if _, err := w.Change(t.M, "key.import", "", "keys", "import", t.Slot, file, "--confirm"); err != nil {
		return err
	}
	if err := w.Eventually(func() error { return checkOnAllTokens(w, t.K) }); err != nil {
		return err
	}
	return destroyKey(w, t)
}

// checkOnAllTokens: the key signs on each member, with its names.
func checkOnAllTokens(w *world.World, k *world.Key) error {
	for _, m := range w.Members {
		tokens, err := m.ReadTokens()
		if err != nil {
			return err
		}
		if h, signs := tokens[k.Slot][k.Fingerprint]; !signs || h.Entry != k.Entry {
			return w.Broken(originalStays, "%s does not sign on %s with its names", k, m.Name)
		}
	}
	return nil
}

// rollOver gives a CA a new key with a certificate like that of the old one, which then signs the link to it.
func rollOver(w *world.World, t world.Target) error {
	old := t.K
	t.K = newKey(t, p11child.Plain)
	if err := createKeyAs(w, t, t.K); err != nil {
		return err
	}

	var made struct {
		Chain []struct{ SHA256, PEM string }
	}
	args := []string{"keys", "certify", t.Slot, t.K.Fingerprint, "--like", old.Fingerprint, "--self-signed", "--confirm"}
	if err := w.ChangeInto(&made, t.M, "certificate.issue", "", args...); err != nil {
		return err
	}
	t.K.Certs = made.Chain[0].SHA256

	var link struct{ Chain string }
	if err := w.ChangeInto(&link, t.M, "certificate.issue", "", "keys", "sign-request", t.Slot, old.Fingerprint, "--link", t.K.Fingerprint); err != nil {
		return err
	}
	if err := checkLink(link.Chain, old, t.K); err != nil {
		return w.Broken(linkFails, "from %s to %s: %v", old, t.K, err)
	}
	return nil
}

// checkLink checks that the first certificate of a chain is for the key next, and signed by the key old.
func checkLink(chain string, old, next *world.Key) error {
	block, _ := pem.Decode([]byte(chain))
	if block == nil {
		return errors.New("the answer has no certificate")
	}

	link, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err
	}
	if world.Digest(link.RawSubjectPublicKeyInfo) != next.Fingerprint || !link.IsCA {
		return errors.New("it is no CA certificate for the new key")
	}

	public, err := x509.ParsePKIXPublicKey(old.Public)
	if err != nil {
		return err
	}
	signer := x509.Certificate{PublicKey: public}
	return signer.CheckSignature(link.SignatureAlgorithm, link.RawTBSCertificate, link.Signature)
}
