package explore

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// People export keys to another system. The promises: no key leaves while its export is closed, and a key that has left lists its
// recipient, whatever else happens to it.

var (
	closedExports   = kind{"a key is exported although no export is open", true}
	recipientIsLost = kind{"an exported key does not list its recipient", true}
)

const recipientName = "successor"

var exportActions = []action{
	{name: "export-key", weight: 3, takes: seatOfKey, ops: "OpenExport ExportKey CloseExport", run: (*world).exportKey,
		when: func(w *world, t target) bool {
			return w.program.has("open-export") && isCurrent(w, t) && t.m.open(t.slot) && !t.k.stays() && !w.inDomain(t.slot)
		}},
}

func (w *world) exportKey(t target) error {
	public, err := w.newRecipient()
	if err != nil {
		return err
	}

	export := []string{"keys", "export", t.slot, t.k.fingerprint, "--hash", "sha1", "--file", filepath.Join(w.dir, "exported.bin")}
	if err := w.checkExportClosed(t, export); err != nil {
		return err
	}
	open := []string{"keys", "open-export", t.slot, t.k.fingerprint, "--recipient", recipientName, "--public-key", public}
	if _, err := w.change(t.m, "export.open", "", open...); err != nil {
		return err
	}

	_, failed := w.change(t.m, "", "", export...)
	t.k.exported = t.k.exported || failed == nil
	if _, err := w.change(t.m, "", "", "keys", "exports", "--close", t.slot); err != nil {
		return err
	}
	if err := w.checkExportClosed(t, export); err != nil {
		return err
	}
	return failed
}

// newRecipient returns a file with a new RSA public key.
func (w *world) newRecipient() (string, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return "", err
	}
	path := filepath.Join(w.dir, "recipient.der")
	return path, os.WriteFile(path, x509.MarshalPKCS1PublicKey(&key.PublicKey), 0o600)
}

func (w *world) checkExportClosed(t target, export []string) error {
	_, err := w.typed(t.m, "", export...)
	switch {
	case err == nil:
		return w.broken(closedExports, "%s on %s", t.k, t.node)
	case refused(err):
		return nil
	}
	return err
}

// checkExported: a key lists its recipient, unless Keyferry says that it has lost a part of its history.
func (w *world) checkExported(v *view) error {
	for _, k := range w.keys {
		if r, _ := v.row(k); !k.exported || len(r.Holders) == 0 {
			continue
		}

		var answer struct {
			Grants  []grant
			Unknown []string
		}
		if err := w.first().get("/slots/"+k.slot+"/key/"+k.fingerprint+"/access", &answer); err != nil {
			return err
		}

		lost := slices.ContainsFunc(answer.Unknown, func(text string) bool { return strings.HasPrefix(text, "Which exports") })
		if !lost && !slices.Contains(answer.Grants, grant{"exported", recipientName}) {
			return w.broken(recipientIsLost, "%s lists %v", k, answer.Grants)
		}
	}
	return nil
}
