package explore

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var crlActions = []action{
	{name: "revoke-certificate", weight: 8, takes: seatOfKey, hows: []string{"sign", "together", "later", "automatic"}, ops: "SetCRL SignCSR RevokeCertificate",
		run: revokeCertificate,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && t.K.Certs != ""
		}},
	{name: "sign-list", weight: 8, takes: seatOfKey, ops: "SignCRL ImportCRL ConfirmCRL", run: signList,
		when: func(w *world.World, t world.Target) bool {
			return w.CRLs[t.K.Fingerprint] != nil && t.K.Usable() && t.M.Open(t.Slot) && t.M.Holds(t.K)
		}},
}

// onList runs a command of "keyferry keys crl" for the key of a step.
func onList(w *world.World, t world.Target, act, command string, flags ...string) error {
	if w.Snapshot != nil {
		w.Snapshot.ListsChanged = true
	}
	_, err := w.Change(t.M, act, "", append([]string{"keys", "crl", command, t.Slot, t.K.Fingerprint[:16]}, flags...)...)
	return err
}

// revokeCertificate has a key sign a certificate, and revokes that.
func revokeCertificate(w *world.World, t world.Target) error {
	if err := onList(w, t, "crl.set", "enable", fmt.Sprint("--automatic=", t.How == "automatic")); err != nil {
		return err
	}
	if w.CRLs[t.K.Fingerprint] == nil {
		w.CRLs[t.K.Fingerprint] = new(world.CRLRecord)
	}

	record := w.CRLs[t.K.Fingerprint]
	record.Due = true
	serial, err := signRequest(w, t)
	if err != nil {
		return err
	}

	status, err := statusOfList(w, t)
	if err != nil {
		return err
	}

	// A CA that a program may have used only collects revocations until its first list.
	together := t.How == "together" && !status.Unconfirmed
	flags := []string{"--serial", "0x" + serial, "--reason", "superseded", fmt.Sprint("--sign=", together)}
	if err := onList(w, t, "certificate.revoke", "revoke", flags...); err != nil {
		return err
	}

	record.Revoked = append(record.Revoked, serial)
	switch {
	case together:
		return awaitList(w, t)
	case t.How == "sign", t.How == "together":
		return signList(w, t)
	}
	return nil
}

type listStatus struct {
	Settings    struct{ On bool }
	Unconfirmed bool
}

func statusOfList(w *world.World, t world.Target) (status listStatus, err error) {
	out, err := w.Run(t.M, "", "keys", "crl", "show", t.Slot, t.K.Fingerprint[:16], "-o", "json")
	if err != nil {
		return status, err
	}

	err = json.Unmarshal([]byte(out), &status)
	return status, err
}

// signRequest returns the serial number of a new certificate for a key outside the cluster.
func signRequest(w *world.World, t world.Target) (string, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{"www.example.test"}},
		ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		return "", err
	}

	file, err := writePEM(w, "request", pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
	if err != nil {
		return "", err
	}

	var signed struct{ Chain string }
	if err := w.ChangeInto(&signed, t.M, "certificate.issue", "", "keys", "sign-request", t.Slot, t.K.Fingerprint[:16], file, "--purpose", "tls"); err != nil {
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
func signList(w *world.World, t world.Target) error {
	record := w.CRLs[t.K.Fingerprint]
	var status listStatus
	err := onList(w, t, "", "sign")
	if world.Refused(err) {
		var failed error
		if status, failed = statusOfList(w, t); failed != nil {
			return failed
		}
		if status.Unconfirmed {
			if err = answerForList(w, t, record); err == nil {
				err = onList(w, t, "", "sign")
			}
		}
	}
	if world.Refused(err) {
		record.Due = status.Settings.On && onList(w, t, "crl.set", "disable") != nil
		record.GivenUp = true
	}

	if err != nil {
		return err
	}
	return awaitList(w, t)
}

// awaitList requires that the node of a step serves a list with all revocations.
func awaitList(w *world.World, t world.Target) error {
	record := w.CRLs[t.K.Fingerprint]
	record.Due = false
	return w.Eventually(func() error {
		if err := w.CheckList(t.M, t.K); err != nil {
			return err
		}
		if record.Published == nil {
			return w.Broken(world.ListWrong, "%s has signed a list, and %s serves none", t.K, t.M.Name)
		}
		return w.RequireEntries(t.K, record.Published, record.Revoked)
	})
}

// answerForList answers Keyferry's question for the last published list: it imports that list, or confirms that there was none.
func answerForList(w *world.World, t world.Target, record *world.CRLRecord) error {
	if record.Published == nil {
		return onList(w, t, "crl.confirm", "confirm")
	}
	lists := []pem.Block{{Type: "X509 CRL", Bytes: record.Published.Raw}}
	if record.Earlier != nil {
		lists = append(lists, pem.Block{Type: "X509 CRL", Bytes: record.Earlier.Raw})
	}
	file, err := writePEM(w, "published-list", lists...)
	if err != nil {
		return err
	}
	return onList(w, t, "crl.import", "import", file)
}

// doubtLists records that the cluster may have lost the revocations that were in no list.
func doubtLists(w *world.World) {
	for _, record := range w.CRLs {
		record.Revoked = nil
		record.Due = true
	}
}
