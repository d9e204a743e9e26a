package explore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// keyActions are what people do with keys.
var keyActions = []action{
	{name: "create-key", weight: 8, takes: aSeat | aNumber,
		hows: []string{p11child.Plain, p11child.Plain, p11child.Plain, "other", p11child.Fixed, p11child.Symmetric, p11child.Wrapping}, ops: "CreateKey",
		when: roomForKey, run: createKey},
	{name: "import-key", weight: 3, takes: aSeat | aNumber, hows: profiles, ops: "ImportKey", when: roomForKey, run: importKey},
	{name: "rename-key", weight: 5, takes: seatOfKey | aNumber, hows: []string{"label", "id"}, ops: "RenameKey", when: isCurrent, run: renameKey},
	{name: "certify", weight: 5, takes: seatOfKey, ops: "CreateCertificate", run: certify,
		when: func(w *world.World, t world.Target) bool { return isCurrent(w, t) && !t.K.HasRealCertificate() }},
	{name: "renew", weight: 5, takes: seatOfKey, ops: "CreateCertificate", run: certify,
		when: func(w *world.World, t world.Target) bool { return isCurrent(w, t) && t.K.HasRealCertificate() }},
	{name: "import-certificate", weight: 5, takes: seatOfKey, hows: append([]string{"chain", "chain"}, profiles...), ops: "ImportCertificate",
		when: isCurrent, run: importCertificate},
	{name: "accept-key", weight: 3, takes: seatOfKey, ops: "AcceptKey",
		when: func(w *world.World, t world.Target) bool { return w.NeedsAcceptance(w.Last, t.K) },
		run: func(w *world.World, t world.Target) error {
			t.K.Waived = w.Last.Backup(t.K).Backup.File == ""
			return onKey(w, t, "", "accept", "--reason", "it has a backup of the vendor")
		}},
	{name: "remove-key", weight: 3, takes: seatOfKey, ops: "RemoveKey", run: removeKey,
		when: func(_ *world.World, t world.Target) bool { return t.K.Usable() && t.M.Open(t.Slot) && t.M.Holds(t.K) }},
	{name: "destroy-key", weight: 4, takes: seatOfKey, ops: "DestroyKey", run: destroyKey,
		when: func(_ *world.World, t world.Target) bool { return t.K.Usable() && t.K.Request == "" }},
	{name: "withdraw-destruction", weight: 12, takes: seatOfKey, ops: "WithdrawDestruction", run: withdrawDestruction,
		when: func(w *world.World, t world.Target) bool {
			return t.K.Ordered && len(w.Holders(t.K)) > 0 && w.Twin(t.K) == nil
		}},
	{name: "confirm-loss", weight: 3, takes: seatOfKey, ops: "ConfirmKeyLoss", run: confirmLoss,
		when: func(w *world.World, t world.Target) bool {
			return t.K.Expected() && t.K.Vanished
		}},
	{name: "confirm-certificate-loss", weight: 6, takes: seatOfKey, run: confirmCertificateLoss,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && t.K.LacksCertificate()
		}},
	{name: "decide-deletion", weight: 6, takes: seatOfKey, hows: []string{"restore", "restore", "follow"}, ops: "RestoreRemovedKeys KeepKeys FollowDeletions",
		run: decideDeletion,
		when: func(w *world.World, t world.Target) bool {
			applies := t.How == "restore" || t.K.MayEnd == world.ByPolicy
			return t.K.Usable() && w.Last.Anywhere(t.K, "removed") && applies
		}},
	{name: "release-key", weight: 8, takes: seatOfKey, ops: "ReleaseKeys", run: releaseKey,
		when: func(w *world.World, t world.Target) bool {
			return t.K.Usable() && w.Slots[t.Slot].Sync == "approval" && w.Last.Anywhere(t.K, "missing")
		}},
	{name: "carry-package", weight: 8, takes: seatOfKey, ops: "CreatePackage UploadPackage ImportPackage", run: carryPackage,
		when: func(w *world.World, t world.Target) bool {
			return w.Slots[t.Slot].Sync == "manual" && isCurrent(w, t) && receiver(w, t.K) != nil
		}},
}

func isCurrent(w *world.World, t world.Target) bool { return w.Current(t.M, t.K) }

// fewKeys keeps the number of keys small, so that many steps concern the same one.
func fewKeys(w *world.World) bool {
	n := 0
	for _, k := range w.Keys {
		if k.Usable() {
			n++
		}
	}
	return n < 5
}

func roomForKey(w *world.World, t world.Target) bool { return t.M.Open(t.Slot) && fewKeys(w) }

// newKey returns the key that a step creates, without its public key.
func newKey(t world.Target, kind string) *world.Key {
	stem := fmt.Sprintf("key%d", t.Fresh)
	return &world.Key{Number: t.Fresh, Slot: t.Slot, Kind: kind, Stem: stem, Entry: world.Entry{Label: stem, ID: fmt.Sprintf("%04x", t.Fresh)}}
}

// renamed returns the entry that a key has after a step has renamed it.
func renamed(t world.Target) world.Entry {
	e := t.K.Entry
	e.Label = fmt.Sprintf("%s-%d", t.K.Stem, t.Fresh)
	if t.How == "id" {
		e.ID = fmt.Sprintf("%04x", t.Fresh)
	}
	return e
}

func add(w *world.World, k *world.Key, public []byte) {
	k.Public = public
	k.Fingerprint = world.Digest(public)
	w.Keys = append(w.Keys, k)
}

// onKey runs a command of "keyferry keys" for the key of a step.
func onKey(w *world.World, t world.Target, act, command string, flags ...string) error {
	_, err := w.Change(t.M, act, "", append([]string{"keys", command, t.Slot, t.K.Fingerprint[:16]}, flags...)...)
	return err
}

func createKey(w *world.World, t world.Target) error {
	return createKeyAs(w, t, newKey(t, p11child.Plain))
}

// createKeyAs creates a key with the names of k.
func createKeyAs(w *world.World, t world.Target, k *world.Key) error {
	args := []string{"keys", "create", t.Slot, "--label", k.Label, "--id", k.ID}
	k.Use = "ca"
	switch t.How {
	case p11child.Fixed:
		k.Kind = p11child.Fixed
		args = append(args, "--non-extractable")
	case p11child.Symmetric:
		k.Kind = p11child.Symmetric
		k.Use = "other"
		args = append(args, "--type", "aes-256")
	case p11child.Wrapping:
		k.Kind = p11child.Symmetric
		k.Wraps = true
		k.Use = "other"
		args = append(args, "--type", p11child.Wrapping)
	case "other":
		k.Use = t.How
		args = append(args, "--purpose", t.How)
	}

	var made struct{ Fingerprint string }
	if err := w.ChangeInto(&made, t.M, "key.create", "", args...); err != nil {
		return err
	}
	if other := w.Key(k.Number); other != nil {
		return w.Broken(nameTaken, "%s, and %.16s on %s", other, made.Fingerprint, t.Node)
	}
	return awaitNewKey(w, t.M, k, made.Fingerprint)
}

// awaitNewKey adds a key to the record once it signs on the machine that has created it.
func awaitNewKey(w *world.World, m *world.Machine, k *world.Key, fingerprint string) error {
	return w.Eventually(func() error {
		tokens, err := m.ReadTokens()
		if h, signs := tokens[k.Slot][fingerprint]; signs {
			add(w, k, h.Public)
			return nil
		} else if err != nil {
			return err
		}
		return w.Broken(world.PresentDiffers, "the new key %s does not sign on %s", k.Label, m.Name)
	})
}

func importKey(w *world.World, t world.Target) error {
	k := newKey(t, p11child.Plain)
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}

	private, err := x509.MarshalPKCS8PrivateKey(pair)
	public, other := x509.MarshalPKIXPublicKey(pair.Public())
	if err := errors.Join(err, other); err != nil {
		return err
	}

	der, err := issue(w, k, public, t.How)
	if err != nil {
		return err
	}

	file, err := writePEM(w, "key-with-"+t.How+"-certificate", pem.Block{Type: "PRIVATE KEY", Bytes: private}, pem.Block{Type: "CERTIFICATE", Bytes: der})
	if err != nil {
		return err
	}
	if _, err := w.Change(t.M, "key.import", "", "keys", "import", t.Slot, file, "--label", k.Label, "--id", k.ID, "--confirm"); err != nil {
		return err
	}

	k.Certs = world.Digest(der)
	add(w, k, public)
	return nil
}

func renameKey(w *world.World, t world.Target) error {
	e := renamed(t)
	err := onKey(w, t, "key.rename", "rename", "--label", e.Label, "--id", e.ID)
	if err == nil {
		t.K.Entry = e
	}
	return err
}

func certify(w *world.World, t world.Target) error {
	name := t.K.Label
	if w.Find(func(k *world.Key) bool { return k != t.K && k.Label == name }) != nil {
		name = t.K.ID
	}
	args := []string{"keys", "certify", t.Slot, name, "--name", t.K.Stem, "--purpose", "ca"}
	if t.K.HasRealCertificate() {
		args = append(args[:4], "--replace", "--self-signed", "--confirm")
	}
	var made struct{ Chain []struct{ SHA256 string } }
	if err := w.ChangeInto(&made, t.M, "certificate.issue", "", args...); err != nil {
		return err
	}
	return replaceCertificate(w, t.M, t.K, made.Chain[0].SHA256)
}

func importCertificate(w *world.World, t world.Target) error {
	root, err := newOutsideRoot(w)
	if err != nil {
		return err
	}
	_, err = importIssuedBy(w, t, root)
	return err
}

// importIssuedBy gives the key of a step a certificate from a root, and returns it.
func importIssuedBy(w *world.World, t world.Target, root outsideRoot) ([]byte, error) {
	der, err := root.issue(w, t.K, t.K.Public, t.How)
	if err != nil {
		return nil, err
	}

	blocks := []pem.Block{{Type: "CERTIFICATE", Bytes: der}}
	if t.How == "chain" {
		blocks = append(blocks, pem.Block{Type: "CERTIFICATE", Bytes: root.certificate.Raw})
	}

	file, err := writePEM(w, t.How+"-certificate", blocks...)
	if err != nil {
		return nil, err
	}
	if err := onKey(w, t, "certificate.import", "import-certificate", file, "--confirm"); err != nil {
		return nil, err
	}

	delete(w.Issuers, t.K.Fingerprint)
	switch t.How {
	case "chain":
		w.Issuers[t.K.Fingerprint] = hex.EncodeToString(root.certificate.SubjectKeyId)
	case "server":
		t.K.Use = "" // the person has confirmed what that changes
	}
	return der, replaceCertificate(w, t.M, t.K, world.Digest(der))
}

// replaceCertificate records a change of a key's certificate, and checks that the history has the one that is gone.
func replaceCertificate(w *world.World, m *world.Machine, k *world.Key, next string) error {
	before := k.Certs
	k.Certs = next
	if before == "" {
		return nil
	}

	return w.Eventually(func() error {
		var history struct{ Earlier json.RawMessage }
		if err := m.Get("/slots/"+k.Slot+"/key/"+k.Fingerprint+"/certificate", &history); err != nil {
			return err
		}
		if !strings.Contains(string(history.Earlier), before) {
			return w.Broken(world.NotInHistory, "\"keyferry keys certificate-history\" lacks %.16s for %s", before, k)
		}
		return nil
	})
}

func removeKey(w *world.World, t world.Target) error {
	w.Doubt(t.K)
	last := w.ListedOnlyOn(t.M, t.K)
	err := onKey(w, t, "key.remove-here", "remove", "--confirm", t.M.Seats[t.Slot].Seen[t.K.Fingerprint].Label)
	if err == nil && last {
		t.K.End = world.ByPerson
	}
	return err
}

// listedLabel returns the label that a person sees in the list of keys.
func listedLabel(w *world.World, k *world.Key) string {
	r, _ := w.Last.Row(k)
	return r.Key.Label
}

func destroyKey(w *world.World, t world.Target) error {
	err := onKey(w, t, "key.destroy", "destroy", "--confirm", listedLabel(w, t.K))
	if err == nil {
		t.K.End = world.ByPerson
		t.K.Ordered = true
	}
	return err
}

// withdrawDestruction asks for the way back first, because the command restores a key whose destruction has begun from a backup or escrow.
func withdrawDestruction(w *world.World, t world.Target) error {
	out, err := w.Typed(t.M, "", "keys", "restore", t.Slot, t.K.Fingerprint, "--destroyed", "--dry-run", "-o", "json")
	if err != nil {
		return err
	}

	var ways []struct{ Way string }
	if json.Unmarshal([]byte(out), &ways) != nil || len(ways) != 1 || ways[0].Way != "withdraw" {
		return world.Refusal("the order can no longer be withdrawn")
	}

	err = onKey(w, t, "", "restore", "--destroyed")
	if err == nil {
		t.K.Revive()
	}
	return err
}

func confirmLoss(w *world.World, t world.Target) error {
	err := onKey(w, t, "", "confirm-loss", "--reason", "it is no longer needed", "--yes")
	if err == nil {
		t.K.End = world.ByPerson
	}
	return err
}

func confirmCertificateLoss(w *world.World, t world.Target) error {
	err := onKey(w, t, "", "confirm-loss", "--certificate", "--reason", "it needs none", "--yes")
	if err == nil {
		t.K.Certified = false
	}
	return err
}

func decideDeletion(w *world.World, t world.Target) error {
	if t.How == "restore" {
		return copyBack(w, t)
	}

	_, err := w.Change(t.M, "", "", "sync", "follow", t.Slot, t.K.Fingerprint)
	if err == nil {
		t.K.End = world.ByPerson
		t.K.Ordered = true
	}
	return err
}

// copyBack restores a key from the nodes that still have it. With --to, the command takes no other way.
func copyBack(w *world.World, t world.Target) error {
	if err := w.ReviewOperation(t.M, "/sync/restore", map[string]any{"slot": t.Slot, "keys": []string{t.K.Fingerprint}}); err != nil {
		return err
	}

	var nodes []string
	for _, m := range w.Members {
		nodes = append(nodes, m.Name)
	}

	_, err := w.Change(t.M, "", "", "keys", "restore", t.Slot, t.K.Fingerprint, "--to", strings.Join(nodes, ","))
	return err
}

// receiver returns an open node that lacks a key or its current entry.
func receiver(w *world.World, k *world.Key) *world.Machine {
	r, _ := w.Last.Row(k)
	for _, m := range w.Running() {
		if state := r.Nodes[m.Name]; m.Open(k.Slot) && (state == "missing" || state == "incomplete") {
			return m
		}
	}
	return nil
}

func releaseKey(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "sync.release", "", "sync", "release", "--slot", t.Slot, "--key", t.K.Fingerprint); err != nil {
		return err
	}
	to := receiver(w, t.K)
	if to == nil || !w.Last.Anywhere(t.K, "present") || w.Twin(t.K) != nil {
		return nil
	}
	return awaitCopy(w, to, t.K, world.NotCopied)
}

func awaitCopy(w *world.World, m *world.Machine, k *world.Key, otherwise world.Kind) error {
	return w.Eventually(func() error {
		tokens, err := m.ReadTokens()
		if err != nil || tokens[k.Slot].Has(k) {
			return err
		}
		return w.Broken(otherwise, "%s does not arrive on %s", k, m.Name)
	})
}

func carryPackage(w *world.World, t world.Target) error {
	to := receiver(w, t.K)
	file := filepath.Join(w.Dir, "keys.keyferry")
	defer os.Remove(file)

	args := []string{"sync", "create", "--slot", t.Slot, "--key", t.K.Fingerprint, "--to", to.Name, "--file", file}
	if to.Holds(t.K) {
		args = append(args, "--certificates")
	}
	if _, err := w.Change(t.M, "sync.build", "", args...); err != nil {
		return err
	}
	if _, err := w.Change(to, "sync.import", "", "sync", "import", file); err != nil {
		return err
	}
	return awaitCopy(w, to, t.K, world.NotCopied)
}
