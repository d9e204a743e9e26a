package explore

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"slices"
)

var (
	listForgets = kind{"a revocation list lacks an earlier entry", false}
	listRepeats = kind{"the number of a revocation list repeats or goes back", false}
	listWrong   = kind{"a revocation list does not verify", false}
)

// A crlRecord is what the world outside the cluster knows of a key's lists. No restore and no recovery takes it back.
type crlRecord struct {
	published *x509.RevocationList // the latest that a node has served
	earlier   *x509.RevocationList // the one before
	givenUp   bool                 // lists were switched off, because the key could not sign one
	revoked   []string             // serial numbers that the next signed list must have
	due       bool                 // something has happened since a person had a list signed
}

var crlActions = []action{
	{name: "revoke-certificate", weight: 8, takes: seatOfKey, hows: []string{"sign", "together", "later", "automatic"}, ops: "SetCRL SignCSR RevokeCertificate",
		run:  (*world).revokeCertificate,
		when: func(w *world, t target) bool { return w.program.has("crl") && isCurrent(w, t) && t.k.certs != "" }},
	{name: "sign-list", weight: 8, takes: seatOfKey, ops: "SignCRL ImportCRL ConfirmCRL", run: (*world).signList,
		when: func(w *world, t target) bool {
			return w.crls[t.k.fingerprint] != nil && t.k.usable() && t.m.open(t.slot) && t.m.holds(t.k)
		}},
}

// onList runs a command of "keyferry keys crl" for the key of a step.
func (w *world) onList(t target, act, command string, flags ...string) error {
	if w.snapshot != nil {
		w.snapshot.listsChanged = true
	}
	_, err := w.change(t.m, act, "", append([]string{"keys", "crl", command, t.slot, t.k.fingerprint[:16]}, flags...)...)
	return err
}

// revokeCertificate has a key sign a certificate, and revokes that.
func (w *world) revokeCertificate(t target) error {
	if err := w.onList(t, "crl.set", "enable", fmt.Sprint("--automatic=", t.how == "automatic")); err != nil {
		return err
	}
	if w.crls[t.k.fingerprint] == nil {
		w.crls[t.k.fingerprint] = new(crlRecord)
	}

	record := w.crls[t.k.fingerprint]
	record.due = true
	serial, err := w.signRequest(t)
	if err != nil {
		return err
	}

	flags := []string{"--serial", serial, "--reason", "superseded"}
	together := t.how == "together" && w.program.merges
	if together {
		flags = append(flags, "--sign")
	}
	if err := w.onList(t, "certificate.revoke", "revoke", flags...); err != nil {
		return err
	}

	record.revoked = append(record.revoked, serial)
	switch {
	case together:
		return w.awaitList(t)
	case t.how == "sign":
		return w.signList(t)
	}
	return nil
}

// signRequest returns the serial number of a new certificate for a key outside the cluster.
func (w *world) signRequest(t target) (string, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{"www.example.test"}},
		ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		return "", err
	}

	file, err := w.writePEM("request", pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
	if err != nil {
		return "", err
	}

	var signed struct{ Chain string }
	if err := w.changeInto(&signed, t.m, "certificate.issue", "", "keys", "sign-request", t.slot, t.k.fingerprint[:16], file, "--purpose", "tls"); err != nil {
		return "", err
	}

	block, _ := pem.Decode([]byte(signed.Chain))
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return "", err
	}
	return c.SerialNumber.Text(16), nil
}

// signList signs a list. It gives Keyferry the last published one only when asked, and switches lists off for a key that can no longer sign them.
func (w *world) signList(t target) error {
	record := w.crls[t.k.fingerprint]
	var status struct {
		Settings    struct{ On bool }
		Unconfirmed bool
	}
	err := w.onList(t, "", "sign")
	if refused(err) {
		out, failed := w.run(t.m, "", "keys", "crl", "show", t.slot, t.k.fingerprint[:16], "-o", "json")
		if failed != nil {
			return failed
		}
		if failed := json.Unmarshal([]byte(out), &status); failed != nil {
			return failed
		}
		if status.Unconfirmed {
			if err = w.answerForList(t, record); err == nil {
				err = w.onList(t, "", "sign")
			}
		}
	}
	if refused(err) {
		record.due = status.Settings.On && w.onList(t, "crl.set", "disable") != nil
		record.givenUp = true
	}

	if err != nil {
		return err
	}
	return w.awaitList(t)
}

// awaitList requires that the node of a step serves a list with all revocations.
func (w *world) awaitList(t target) error {
	record := w.crls[t.k.fingerprint]
	record.due = false
	return w.eventually(func() error {
		if err := w.checkList(t.m, t.k); err != nil {
			return err
		}
		if record.published == nil {
			return w.broken(listWrong, "%s has signed a list, and %s serves none", t.k, t.m.name)
		}
		return w.requireEntries(t.k, record.published, record.revoked)
	})
}

// answerForList answers Keyferry's question for the last published list: it imports that list, or confirms that there was none.
func (w *world) answerForList(t target, record *crlRecord) error {
	if record.published == nil {
		return w.onList(t, "crl.confirm", "confirm")
	}
	lists := []pem.Block{{Type: "X509 CRL", Bytes: record.published.Raw}}
	if record.earlier != nil && w.program.merges {
		lists = append(lists, pem.Block{Type: "X509 CRL", Bytes: record.earlier.Raw})
	}
	file, err := w.writePEM("published-list", lists...)
	if err != nil {
		return err
	}
	return w.onList(t, "crl.import", "import", file)
}

// doubtLists records that the cluster may have lost the revocations that were in no list.
func (w *world) doubtLists() {
	for _, record := range w.crls {
		record.revoked = nil
		record.due = true
	}
}

// checkLists: each list that a node serves has all entries of those before, and a number of its own.
func (w *world) checkLists(*view) error {
	for _, k := range w.keys {
		for _, m := range w.running() {
			if w.crls[k.fingerprint] == nil {
				break
			}
			if err := w.checkList(m, k); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *world) checkList(m *machine, k *key) error {
	r, err := m.api.Get("http://keyferry/api/v1/slots/" + k.slot + "/key/" + k.fingerprint + "/crl/file")
	if err != nil {
		return err
	}
	defer r.Body.Close()

	der, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		return err
	}

	list, err := x509.ParseRevocationList(der)
	if err == nil {
		issuer := new(x509.Certificate)
		if issuer.PublicKey, err = x509.ParsePKIXPublicKey(k.public); err == nil {
			err = issuer.CheckSignature(list.SignatureAlgorithm, list.RawTBSRevocationList, list.Signature)
		}
	}
	if err != nil {
		return w.broken(listWrong, "that of %s on %s: %v", k, m.name, err)
	}

	record := w.crls[k.fingerprint]
	if before := record.published; before != nil && !bytes.Equal(before.Raw, der) {
		if list.Number.Cmp(before.Number) <= 0 {
			return w.broken(listRepeats, "%s has the number %s for %s, after %s", m.name, list.Number, k, before.Number)
		}
		if err := w.requireEntries(k, list, serialsIn(before)); err != nil {
			return err
		}
		record.earlier = before
	}

	record.published = list
	return nil
}

func (w *world) requireEntries(k *key, list *x509.RevocationList, serials []string) error {
	for _, serial := range serials {
		if !slices.Contains(serialsIn(list), serial) {
			return w.broken(listForgets, "number %s of %s lacks %s", list.Number, k, serial)
		}
	}
	return nil
}

func serialsIn(list *x509.RevocationList) (serials []string) {
	for _, e := range list.RevokedCertificateEntries {
		serials = append(serials, e.SerialNumber.Text(16))
	}
	return serials
}
