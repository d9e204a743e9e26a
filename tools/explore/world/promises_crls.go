package world

import (
	"bytes"
	"crypto/x509"
	"io"
	"net/http"
	"slices"
)

var (
	listForgets = Kind{"a revocation list lacks an earlier entry", false}
	listRepeats = Kind{"the number of a revocation list repeats or goes back", false}
	ListWrong   = Kind{"a revocation list does not verify", false}
)

// A CRLRecord is what the world outside the cluster knows of a key's lists. No restore and no recovery takes it back.
type CRLRecord struct {
	Published *x509.RevocationList // the latest that a node has served
	Earlier   *x509.RevocationList // the one before
	GivenUp   bool                 // lists were switched off, because the key could not sign one
	Revoked   []string             // serial numbers that the next signed list must have
	Due       bool                 // something has happened since a person had a list signed
}

// checkLists: each list that a node serves has all entries of those before, and a number of its own.
func (w *World) checkLists(*View) error {
	for _, k := range w.Keys {
		for _, m := range w.Running() {
			if w.CRLs[k.Fingerprint] == nil {
				break
			}
			if err := w.CheckList(m, k); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *World) CheckList(m *Machine, k *Key) error {
	r, err := m.api.Get("http://keyferry/api/v1/slots/" + k.Slot + "/key/" + k.Fingerprint + "/crl/file")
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
		if issuer.PublicKey, err = x509.ParsePKIXPublicKey(k.Public); err == nil {
			err = issuer.CheckSignature(list.SignatureAlgorithm, list.RawTBSRevocationList, list.Signature)
		}
	}
	if err != nil {
		return w.Broken(ListWrong, "that of %s on %s: %v", k, m.Name, err)
	}

	record := w.CRLs[k.Fingerprint]
	if before := record.Published; before != nil && !bytes.Equal(before.Raw, der) {
		if list.Number.Cmp(before.Number) <= 0 {
			return w.Broken(listRepeats, "%s has the number %s for %s, after %s", m.Name, list.Number, k, before.Number)
		}
		if err := w.RequireEntries(k, list, serialsIn(before)); err != nil {
			return err
		}
		record.Earlier = before
	}

	record.Published = list
	return nil
}

func (w *World) RequireEntries(k *Key, list *x509.RevocationList, serials []string) error {
	for _, serial := range serials {
		if !slices.Contains(serialsIn(list), serial) {
			return w.Broken(listForgets, "number %s of %s lacks %s", list.Number, k, serial)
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
