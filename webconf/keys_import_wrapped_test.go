package webconf

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
)

func TestImportWrappedKey(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	b := a.loggedIn(t)
	const path = "/slots/CA/import-wrapped"

	b.get("/import-wrapped").wants(t, http.StatusOK, "Slot CA")
	page := b.follow(b.post("/slots/CA/import-keys", "period", "1h"))
	page.wants(t, http.StatusOK, "was created on node1", "SHA-1")
	download := regexp.MustCompile(`/slots/CA/import-keys/\w{64}`).FindString(page.body)
	importKey := []byte(b.get(download).body)

	key := wraptest.NewEC(t)
	private, _ := wraptest.Encode(t, key)
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "Root"}, NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	certificate, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}

	keyFile := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	r := b.uploadFiles(path, map[string][]byte{"wrapped": keyFile, "public": keyFile}, "label", "root")
	r.wants(t, http.StatusUnprocessableEntity, "This is a key file", "This file has a private key")
	if form := formTo(t, r.body, path); form.values.Has("kept_wrapped") || form.values.Has("kept_public") {
		t.Error("the page contains the key file")
	}

	// The files outlast an error in another field.
	r = b.uploadFiles(path, map[string][]byte{"wrapped": wraptest.Wrap(t, importKey, private, crypto.SHA1), "public": certificate})
	r.wants(t, http.StatusUnprocessableEntity, "Enter a label", "Your earlier file is kept")
	kept := formTo(t, r.body, path).values
	r = b.post(path, "label", "root", "kept_wrapped", kept.Get("kept_wrapped"), "kept_public", kept.Get("kept_public"))
	b.follow(r).wants(t, http.StatusOK, "The key root was imported on node1. Its certificate was imported.")

	secret, checkValue := wraptest.NewAES(t, 32)
	r = b.uploadFiles(path, map[string][]byte{"wrapped": wraptest.Wrap(t, importKey, secret, crypto.SHA1)}, "label", "data", "check_value", checkValue)
	b.follow(r).wants(t, http.StatusOK, "The key data was imported on node1.", "AES")

	b.follow(b.post("/slots/CA/end-import")).wants(t, http.StatusOK, "has no import key")
	b.get(download).wants(t, http.StatusNotFound, "was destroyed")
}

// TestWrappedKeyAwaitsApproval imports a key with escrow under a policy. The files outlast the review and the wait.
func TestWrappedKeyAwaitsApproval(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	a.slot(t, "vault", model.Generated)
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	for _, cmd := range []commands.Command{
		&commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts},
		&commands.SetPolicy{Act: "sync.build", Needs: 1, Role: model.Auditor},
	} {
		if _, err := a.Cluster.Apply(t.Context(), cmd, root); err != nil {
			t.Fatal(err)
		}
	}
	sofie.follow(sofie.post("/escrow/master-keys", "slot", "vault", "label", "first")).wants(t, http.StatusOK, "Used for new keys")

	importKey, err := a.ImportKeys.Create(t.Context(), root, "CA", 0, "")
	if err != nil {
		t.Fatal(err)
	}
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	files := map[string][]byte{"wrapped": wraptest.Wrap(t, []byte(importKey.PublicKey), private, crypto.SHA1), "public": public}

	r := carl.uploadFiles("/slots/CA/import-wrapped", files, "label", "root", "escrow", "yes")
	if r.status != http.StatusSeeOther {
		r = carl.confirmReview(r)
	}
	request := r.location()
	vera.get(request).wants(t, http.StatusOK, "Import key with escrow", "wrapped by another system")
	vera.approves(request)

	// A key that had been stored before the approval would now be refused as a duplicate.
	carl.follow(carl.submits(request, "now")).wants(t, http.StatusOK, "The key root was imported on node1.")
	if n := len(a.State().Escrow.Keys); n != 1 {
		t.Errorf("%d keys are in escrow, want 1", n)
	}
}
