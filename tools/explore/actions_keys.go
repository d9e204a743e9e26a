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
)

// keyActions are what people do with keys.
var keyActions = []action{
	{name: "create-key", weight: 8, takes: aSeat | aNumber, hows: []string{plain, plain, plain, "other", fixed, symmetric, wrapping}, ops: "CreateKey",
		when: roomForKey, run: (*world).createKey},
	{name: "import-key", weight: 3, takes: aSeat | aNumber, hows: profiles, ops: "ImportKey", when: roomForKey, run: (*world).importKey},
	{name: "rename-key", weight: 5, takes: seatOfKey | aNumber, hows: []string{"label", "id"}, ops: "RenameKey", when: isCurrent, run: (*world).renameKey},
	{name: "certify", weight: 5, takes: seatOfKey, ops: "CreateCertificate", run: (*world).certify,
		when: func(w *world, t target) bool { return isCurrent(w, t) && !t.k.hasRealCertificate() }},
	{name: "renew", weight: 5, takes: seatOfKey, ops: "CreateCertificate", run: (*world).certify,
		when: func(w *world, t target) bool { return isCurrent(w, t) && t.k.hasRealCertificate() }},
	{name: "import-certificate", weight: 5, takes: seatOfKey, hows: append([]string{"chain", "chain"}, profiles...), ops: "ImportCertificate",
		when: isCurrent, run: (*world).importCertificate},
	{name: "accept-key", weight: 3, takes: seatOfKey, ops: "AcceptKey",
		when: func(w *world, t target) bool { return w.needsAcceptance(w.last, t.k) },
		run: func(w *world, t target) error {
			t.k.waived = w.last.backup(t.k).Backup.File == ""
			return w.onKey(t, "", "accept", "--reason", "it has a backup of the vendor")
		}},
	{name: "remove-key", weight: 3, takes: seatOfKey, ops: "RemoveKey", run: (*world).removeKey,
		when: func(_ *world, t target) bool { return t.k.usable() && t.m.open(t.slot) && t.m.holds(t.k) }},
	{name: "destroy-key", weight: 4, takes: seatOfKey, ops: "DestroyKey", run: (*world).destroyKey,
		when: func(_ *world, t target) bool { return t.k.usable() && t.k.request == "" }},
	{name: "withdraw-destruction", weight: 12, takes: seatOfKey, ops: "WithdrawDestruction", run: (*world).withdrawDestruction,
		when: func(w *world, t target) bool {
			return t.k.ordered && len(w.holders(t.k)) > 0 && w.twin(t.k) == nil
		}},
	{name: "confirm-loss", weight: 3, takes: seatOfKey, ops: "ConfirmKeyLoss", run: (*world).confirmLoss,
		when: func(w *world, t target) bool { return w.program.has("confirm-loss") && t.k.expected() && t.k.vanished }},
	{name: "confirm-certificate-loss", weight: 6, takes: seatOfKey, run: (*world).confirmCertificateLoss,
		when: func(w *world, t target) bool { return w.program.carries && isCurrent(w, t) && t.k.lacksCertificate() }},
	{name: "decide-deletion", weight: 6, takes: seatOfKey, hows: []string{"restore", "restore", "follow"}, ops: "RestoreRemovedKeys KeepKeys FollowDeletions",
		run: (*world).decideDeletion,
		when: func(w *world, t target) bool {
			applies := t.how == "restore" || t.k.mayEnd == byPolicy
			return t.k.usable() && w.last.anywhere(t.k, "removed") && applies
		}},
	{name: "release-key", weight: 8, takes: seatOfKey, ops: "ReleaseKeys", run: (*world).releaseKey,
		when: func(w *world, t target) bool {
			return t.k.usable() && w.slots[t.slot].sync == "approval" && w.last.anywhere(t.k, "missing")
		}},
	{name: "carry-package", weight: 8, takes: seatOfKey, ops: "CreatePackage UploadPackage ImportPackage", run: (*world).carryPackage,
		when: func(w *world, t target) bool {
			return w.slots[t.slot].sync == "manual" && isCurrent(w, t) && w.receiver(t.k) != nil
		}},
}

func isCurrent(w *world, t target) bool { return w.current(t.m, t.k) }

// needsAcceptance reports whether a node or the backups lack a key that cannot be copied.
func (w *world) needsAcceptance(v *view, k *key) bool {
	r, _ := v.row(k)
	return k.usable() && k.stays() && (r.Accepted == nil || v.backup(k).Ended) && (v.backup(k).Status != "backed-up" || len(w.holders(k)) < len(w.members))
}

// fewKeys keeps the number of keys small, so that many steps concern the same one.
func (w *world) fewKeys() bool {
	n := 0
	for _, k := range w.keys {
		if k.usable() {
			n++
		}
	}
	return n < 5
}

func roomForKey(w *world, t target) bool { return t.m.open(t.slot) && w.fewKeys() }

// newKey returns the key that a step creates, without its public key.
func newKey(t target, kind string) *key {
	stem := fmt.Sprintf("key%d", t.fresh)
	return &key{number: t.fresh, slot: t.slot, kind: kind, stem: stem, entry: entry{label: stem, id: fmt.Sprintf("%04x", t.fresh)}}
}

// renamed returns the entry that a key has after a step has renamed it.
func renamed(t target) entry {
	e := t.k.entry
	e.label = fmt.Sprintf("%s-%d", t.k.stem, t.fresh)
	if t.how == "id" {
		e.id = fmt.Sprintf("%04x", t.fresh)
	}
	return e
}

func (w *world) add(k *key, public []byte) {
	k.public = public
	k.fingerprint = digest(public)
	w.keys = append(w.keys, k)
}

// onKey runs a command of "keyferry keys" for the key of a step.
func (w *world) onKey(t target, act, command string, flags ...string) error {
	_, err := w.change(t.m, act, "", append([]string{"keys", command, t.slot, t.k.fingerprint[:16]}, flags...)...)
	return err
}

func (w *world) createKey(t target) error { return w.createKeyAs(t, newKey(t, plain)) }

// createKeyAs creates a key with the names of k.
func (w *world) createKeyAs(t target, k *key) error {
	args := []string{"keys", "create", t.slot, "--label", k.label, "--id", k.id}
	k.use = "ca"
	switch t.how {
	case fixed:
		k.kind = fixed
		args = append(args, "--non-extractable")
	case symmetric:
		k.kind = symmetric
		k.use = "other"
		args = append(args, "--type", "aes-256")
	case wrapping:
		k.kind = symmetric
		k.wraps = true
		k.use = "other"
		args = append(args, "--type", wrapping)
	case "other":
		k.use = t.how
		args = append(args, "--purpose", t.how)
	}

	var made struct{ Fingerprint string }
	if err := w.changeInto(&made, t.m, "key.create", "", args...); err != nil {
		return err
	}
	if other := w.key(k.number); other != nil {
		return w.broken(nameTaken, "%s, and %.16s on %s", other, made.Fingerprint, t.node)
	}
	return w.awaitNewKey(t.m, k, made.Fingerprint)
}

// awaitNewKey adds a key to the record once it signs on the machine that has created it.
func (w *world) awaitNewKey(m *machine, k *key, fingerprint string) error {
	return w.eventually(func() error {
		tokens, err := m.readTokens()
		if h, signs := tokens[k.slot][fingerprint]; signs {
			w.add(k, h.public)
			return nil
		} else if err != nil {
			return err
		}
		return w.broken(presentDiffers, "the new key %s does not sign on %s", k.label, m.name)
	})
}

func (w *world) importKey(t target) error {
	k := newKey(t, plain)
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}

	private, err := x509.MarshalPKCS8PrivateKey(pair)
	public, other := x509.MarshalPKIXPublicKey(pair.Public())
	if err := errors.Join(err, other); err != nil {
		return err
	}

	der, err := w.issue(k, public, t.how)
	if err != nil {
		return err
	}

	file, err := w.writePEM("key-with-"+t.how+"-certificate", pem.Block{Type: "PRIVATE KEY", Bytes: private}, pem.Block{Type: "CERTIFICATE", Bytes: der})
	if err != nil {
		return err
	}
	if _, err := w.change(t.m, "key.import", "", "keys", "import", t.slot, file, "--label", k.label, "--id", k.id, "--confirm"); err != nil {
		return err
	}

	k.certs = digest(der)
	w.add(k, public)
	return nil
}

func (w *world) renameKey(t target) error {
	e := renamed(t)
	err := w.onKey(t, "key.rename", "rename", "--label", e.label, "--id", e.id)
	if err == nil {
		t.k.entry = e
	}
	return err
}

func (w *world) certify(t target) error {
	name := t.k.label
	if w.find(func(k *key) bool { return k != t.k && k.label == name }) != nil {
		name = t.k.id
	}
	args := []string{"keys", "certify", t.slot, name, "--name", t.k.stem, "--purpose", "ca"}
	if t.k.hasRealCertificate() {
		args = append(args[:4], "--replace", "--self-signed")
	}
	var made struct{ Chain []struct{ SHA256 string } }
	if err := w.changeInto(&made, t.m, "certificate.issue", "", args...); err != nil {
		return err
	}
	return w.replaceCertificate(t.m, t.k, made.Chain[0].SHA256)
}

func (w *world) importCertificate(t target) error {
	der, issuer, err := w.issueChain(t.k, t.k.public, t.how)
	if err != nil {
		return err
	}

	blocks := []pem.Block{{Type: "CERTIFICATE", Bytes: der}}
	if t.how == "chain" {
		blocks = append(blocks, pem.Block{Type: "CERTIFICATE", Bytes: issuer.Raw})
	}

	file, err := w.writePEM(t.how+"-certificate", blocks...)
	if err != nil {
		return err
	}
	if err := w.onKey(t, "certificate.import", "import-certificate", file, "--confirm"); err != nil {
		return err
	}

	delete(w.issuers, t.k.fingerprint)
	switch t.how {
	case "chain":
		w.issuers[t.k.fingerprint] = hex.EncodeToString(issuer.SubjectKeyId)
	case "server":
		t.k.use = "" // the person has confirmed what that changes
	}
	return w.replaceCertificate(t.m, t.k, digest(der))
}

// replaceCertificate records a change of a key's certificate, and checks that the history has the one that is gone.
func (w *world) replaceCertificate(m *machine, k *key, next string) error {
	before := k.certs
	k.certs = next
	if before == "" {
		return nil
	}

	return w.eventually(func() error {
		var history struct{ Earlier json.RawMessage }
		if err := m.get("/slots/"+k.slot+"/key/"+k.fingerprint+"/certificate", &history); err != nil {
			return err
		}
		if !strings.Contains(string(history.Earlier), before) {
			return w.broken(notInHistory, "\"keyferry keys certificate-history\" lacks %.16s for %s", before, k)
		}
		return nil
	})
}

func (w *world) removeKey(t target) error {
	w.doubt(t.k)
	flags := []string{"--confirm", t.m.seats[t.slot].seen[t.k.fingerprint].label}
	last := w.listedOnlyOn(t.m, t.k)
	if last {
		flags = append(flags, "--last-copy")
	}
	err := w.onKey(t, "key.remove-here", "remove", flags...)
	if err == nil && last {
		t.k.end = byPerson
	}
	return err
}

// listedLabel returns the label that a person sees in the list of keys.
func (w *world) listedLabel(k *key) string {
	r, _ := w.last.row(k)
	return r.Key.Label
}

func (w *world) destroyKey(t target) error {
	err := w.onKey(t, "key.destroy", "destroy", "--confirm", w.listedLabel(t.k))
	if err == nil {
		t.k.end = byPerson
		t.k.ordered = true
	}
	return err
}

// withdrawDestruction asks for the way back first, because the command restores a key whose destruction has begun from a backup or escrow.
func (w *world) withdrawDestruction(t target) error {
	out, err := w.typed(t.m, "", "keys", "restore", t.slot, t.k.fingerprint, "--destroyed", "--dry-run", "-o", "json")
	if err != nil {
		return err
	}

	var ways []struct{ Way string }
	if json.Unmarshal([]byte(out), &ways) != nil || len(ways) != 1 || ways[0].Way != "withdraw" {
		return refusal("the order can no longer be withdrawn")
	}

	err = w.onKey(t, "", "restore", "--destroyed")
	if err == nil {
		t.k.revive()
	}
	return err
}

func (w *world) confirmLoss(t target) error {
	err := w.onKey(t, "", "confirm-loss", "--reason", "it is no longer needed", "--yes")
	if err == nil {
		t.k.end = byPerson
	}
	return err
}

func (k *key) lacksCertificate() bool { return k.certified && k.certs == "" }

func (w *world) confirmCertificateLoss(t target) error {
	err := w.onKey(t, "", "confirm-loss", "--certificate", "--reason", "it needs none", "--yes")
	if err == nil {
		t.k.certified = false
	}
	return err
}

// anywhere reports whether a key has a state on some node.
func (v *view) anywhere(k *key, state string) bool {
	r, _ := v.row(k)
	for _, s := range r.Nodes {
		if s == state {
			return true
		}
	}
	return false
}

func (w *world) decideDeletion(t target) error {
	if t.how == "restore" {
		return w.copyBack(t)
	}

	_, err := w.change(t.m, "", "", "sync", "follow", t.slot, t.k.fingerprint)
	if err == nil {
		t.k.end = byPerson
		t.k.ordered = true
	}
	return err
}

// copyBack restores a key from the nodes that still have it. With --to, the command takes no other way.
func (w *world) copyBack(t target) error {
	if err := w.reviewOperation(t.m, "/sync/restore", map[string]any{"slot": t.slot, "keys": []string{t.k.fingerprint}}); err != nil {
		return err
	}

	var nodes []string
	for _, m := range w.members {
		nodes = append(nodes, m.name)
	}

	_, err := w.change(t.m, "", "", "keys", "restore", t.slot, t.k.fingerprint, "--to", strings.Join(nodes, ","))
	return err
}

// receiver returns an open node that lacks a key or its current entry.
func (w *world) receiver(k *key) *machine {
	r, _ := w.last.row(k)
	for _, m := range w.running() {
		if state := r.Nodes[m.name]; m.open(k.slot) && (state == "missing" || state == "incomplete") {
			return m
		}
	}
	return nil
}

func (w *world) releaseKey(t target) error {
	if _, err := w.change(t.m, "sync.release", "", "sync", "release", "--slot", t.slot, "--key", t.k.fingerprint); err != nil {
		return err
	}
	to := w.receiver(t.k)
	if to == nil || !w.last.anywhere(t.k, "present") || w.twin(t.k) != nil {
		return nil
	}
	return w.awaitCopy(to, t.k, notCopied)
}

func (w *world) awaitCopy(m *machine, k *key, otherwise kind) error {
	return w.eventually(func() error {
		tokens, err := m.readTokens()
		if err != nil || tokens[k.slot].has(k) {
			return err
		}
		return w.broken(otherwise, "%s does not arrive on %s", k, m.name)
	})
}

func (w *world) carryPackage(t target) error {
	to := w.receiver(t.k)
	file := filepath.Join(w.dir, "keys.keyferry")
	defer os.Remove(file)

	args := []string{"sync", "create", "--slot", t.slot, "--key", t.k.fingerprint, "--to", to.name, "--file", file}
	if to.holds(t.k) {
		args = append(args, "--certificates")
	}
	if _, err := w.change(t.m, "sync.build", "", args...); err != nil {
		return err
	}
	if _, err := w.change(to, "sync.import", "", "sync", "import", file); err != nil {
		return err
	}
	return w.awaitCopy(to, t.k, notCopied)
}
