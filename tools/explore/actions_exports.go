package explore

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// People export keys to another system. The promises: no key leaves while its export is closed, and a key that has left lists its
// recipient, whatever else happens to it.

var exportActions = []action{
	{name: "export-key", weight: 3, takes: seatOfKey, ops: "OpenExport ExportKey CloseExport", run: exportKey,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && t.M.Open(t.Slot) && !t.K.Stays() && !w.InDomain(t.Slot)
		}},
}

func exportKey(w *world.World, t world.Target) error {
	public, err := newRecipient(w)
	if err != nil {
		return err
	}

	export := []string{"keys", "export", t.Slot, t.K.Fingerprint, "--hash", "sha1", "--file", filepath.Join(w.Dir, "exported.bin")}
	if err := checkExportClosed(w, t, export); err != nil {
		return err
	}
	open := []string{"keys", "open-export", t.Slot, t.K.Fingerprint, "--recipient", world.RecipientName, "--public-key", public}
	if _, err := w.Change(t.M, "export.open", "", open...); err != nil {
		return err
	}

	_, failed := w.Change(t.M, "", "", export...)
	t.K.Exported = t.K.Exported || failed == nil
	if _, err := w.Change(t.M, "", "", "keys", "exports", "--close", t.Slot); err != nil {
		return err
	}
	if err := checkExportClosed(w, t, export); err != nil {
		return err
	}
	return failed
}

// newRecipient returns a file with a new RSA public key.
func newRecipient(w *world.World) (string, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return "", err
	}
	path := filepath.Join(w.Dir, "recipient.der")
	return path, os.WriteFile(path, x509.MarshalPKCS1PublicKey(&key.PublicKey), 0o600)
}

func checkExportClosed(w *world.World, t world.Target, export []string) error {
	_, err := w.Typed(t.M, "", export...)
	switch {
	case err == nil:
		return w.Broken(world.ClosedExports, "%s on %s", t.K, t.Node)
	case world.Refused(err):
		return nil
	}
	return err
}
