package webconf

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// wrappedKeyForm returns the fields for a new key as the script fills them in, and a CA certificate for it that is valid from a given time.
func wrappedKeyForm(t *testing.T, a *appliance, slot, label string, from time.Time) (fields []string, certificate string) {
	t.Helper()
	check := func(b []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(nil, err)
	public := check(x509.MarshalPKIXPublicKey(key.Public()))
	carried, err := hsm.Carry(check(a.Issuing.Receiver(t.Context(), slot)), check(x509.MarshalPKCS8PrivateKey(key)), public)
	check(nil, err)
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: label}, NotBefore: from, NotAfter: from.AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	der := check(x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key))
	text := base64.StdEncoding.EncodeToString
	return []string{
			"label", label, "ephemeral", text(carried.Ephemeral), "package_key", text(carried.PackageKey), "blob", text(carried.Blob), "public", text(public),
		},
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// TestImportKeyForm checks what the server decides once the script has filled in the form.
func TestImportKeyForm(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	a.slot(t, "vault", model.Generated)
	b := a.loggedIn(t)
	const path, advice = "/slots/CA/import-key", "Delete the file"

	apply := func(cmd commands.Command) {
		t.Helper()
		if _, err := a.Cluster.Apply(t.Context(), cmd, root); err != nil {
			t.Fatal(err)
		}
	}

	withCertificate := func(label string, from time.Time, more string) []string {
		fields, certificate := wrappedKeyForm(t, a, "CA", label, from)
		return append(fields, "certificates", more+certificate, "others", "0")
	}

	released, certificate := wrappedKeyForm(t, a, "CA", "released", time.Now())
	r := b.follow(b.post(path, append(released, "use", model.UseCA)...))
	r.wants(t, http.StatusOK, "The key released was imported on node1.")
	lacks(t, r, advice)
	b.post(path, slices.Concat([]string{"label", "again"}, released[2:])...).
		wants(t, http.StatusUnprocessableEntity, "This key is already in slot", "Choose the file")
	complete := append(released, "certificates", certificate, "others", "0")
	b.follow(b.post(path, complete...)).wants(t, http.StatusOK, "The key released is already on node1. Its certificate was imported.", advice)
	b.post(path, complete...).wants(t, http.StatusUnprocessableEntity, "already in slot")

	r = b.follow(b.post(path, withCertificate("early", time.Now().AddDate(0, 1, 0), "")...))
	r.wants(t, http.StatusOK, "The key early was imported", "The certificates in the file were not imported.", "valid only from", "Keep the file")
	lacks(t, r, advice)

	// As much as the script sends, in characters that are all escaped.
	padding := strings.Repeat("/", keypages.MaxKeyCertificates-1000) + "\n"
	b.follow(b.post(path, withCertificate("large", time.Now(), padding)...)).wants(t, http.StatusOK, "Its certificate was imported.", advice)

	apply(&commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts})
	b.follow(b.post("/escrow/master-keys", "slot", "vault", "label", "master")).wants(t, http.StatusOK, "Used for new keys")
	interrupted, certificate := wrappedKeyForm(t, a, "CA", "interrupted", time.Now())
	b.post(path, append(interrupted, "use", model.UseCA)...).wants(t, http.StatusSeeOther)
	b.follow(b.post(path, append(interrupted, "certificates", certificate, "escrow", "yes")...)).wants(t, http.StatusOK, "Its certificate was imported.")
	if len(a.State().Escrow.Keys) != 1 {
		t.Error("completing an import has not put the key into escrow")
	}

	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	apply(&commands.SetPolicy{Act: "sync.build", Needs: 1, Role: model.Auditor})
	approved := append(withCertificate("approved", time.Now(), ""), "escrow", "yes")
	request := b.post(path, approved...).location()
	b.get(request).wants(t, http.StatusOK, "Import key with escrow", "Waiting for approval")
	vera.approves(request)
	if r := b.get(request); !strings.Contains(r.body, `href="`+path+`"`) {
		t.Errorf("the approved request does not lead back to the form: %s", r.text())
	}
	b.follow(b.post(path, approved...)).wants(t, http.StatusOK, "Its certificate was imported.", advice)

	// The certificate decides, although the slot would take the key for another use.
	apply(&commands.SetSlotSettings{Slot: "CA", Uses: []string{model.UseOther}, Accounts: model.AllAccounts})
	b.post(path, withCertificate("refused", time.Now(), "")...).wants(t, http.StatusUnprocessableEntity, "CA keys")
}
