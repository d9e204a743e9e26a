package explore

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"slices"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// A root outside the cluster revokes the certificate of a key. The promise: once a slot has taken that list, each node calls the
// certificate revoked, and neither an older list nor the end of watching takes that back.

var revocationMissed = world.Kind{Name: "a certificate that a watched list has revoked counts as valid"}

func watchActions() []action {
	return []action{
		{name: "watch-list", weight: 2, takes: seatOfKey, ops: "WatchCRL UnwatchCRL", run: watchList,
			when: func(w *world.World, t world.Target) bool { return isCurrent(w, t) && t.K.Use == "ca" }},
	}
}

func watchList(w *world.World, t world.Target) error {
	root, err := newOutsideRoot(w)
	if err != nil {
		return err
	}

	t.How = "chain"
	der, err := importIssuedBy(w, t, root)
	if err != nil {
		return err
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}

	if err := takeList(w, t, root, 2, certificate); err != nil {
		return err
	}
	if err := takeList(w, t, root, 1); err != nil && !world.Refused(err) {
		return err
	}
	if _, err := w.Change(t.M, "crl.unwatch", "", "keys", "crl", "watch", t.Slot, "--stop", root.certificate.Subject.String()); err != nil {
		return err
	}

	for _, m := range w.Running() {
		if err := w.Eventually(func() error { return checkRevoked(w, m, world.Digest(der)) }); err != nil {
			return err
		}
	}

	t.How = "lasting" // ends the alert
	return importCertificate(w, t)
}

// takeList gives the slot of a step a list of the root.
func takeList(w *world.World, t world.Target, root outsideRoot, number int64, revoked ...*x509.Certificate) error {
	const superseded = 4
	signed := time.Now().Add(time.Duration(number-3) * time.Hour)
	list := &x509.RevocationList{Number: big.NewInt(number), ThisUpdate: signed, NextUpdate: signed.AddDate(1, 0, 0)}
	for _, c := range revoked {
		entry := x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: signed, ReasonCode: superseded}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}

	der, err := x509.CreateRevocationList(rand.Reader, list, root.certificate, root.key)
	if err != nil {
		return err
	}
	file, err := writePEM(w, "list-of-root", pem.Block{Type: "X509 CRL", Bytes: der})
	if err != nil {
		return err
	}

	_, err = w.Change(t.M, "crl.watch", "", "keys", "crl", "watch", t.Slot, file, "--check=false") // a revoked certificate is a finding
	return err
}

func checkRevoked(w *world.World, m *world.Machine, digest string) error {
	type row struct{ SHA256, State string }
	var register struct{ Certificates []row }
	if err := m.Get("/certificates?text="+digest, &register); err != nil {
		return err
	}

	if !slices.Contains(register.Certificates, row{digest, "revoked"}) {
		return w.Broken(revocationMissed, "%s lists %+v", m.Name, register.Certificates)
	}
	return nil
}
