package webconf

import (
	"crypto"
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
)

// TestSecretKeysInEscrow puts secret keys in escrow when they are created, when they are imported, and from their page.
func TestSecretKeysInEscrow(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	a.slot(t, "vault", model.Generated)
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	if _, err := a.Cluster.Apply(t.Context(), &commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow},
		Accounts: model.AllAccounts}, root); err != nil {
		t.Fatal(err)
	}
	sofie.follow(sofie.post("/escrow/master-keys", "slot", "vault", "label", "first")).wants(t, http.StatusOK, "Used for new keys")

	carl.follow(carl.post("/slots/CA/new-key", "label", "tokens", "type", "hmac-256")).wants(t, http.StatusOK, "Keep in escrow")
	carl.follow(carl.post("/coverage/CA/"+a.fingerprint(t, "tokens")+"/escrow")).wants(t, http.StatusOK, "The key is in escrow.")

	importKey, err := a.ImportKeys.Create(t.Context(), root, "CA", 0, "")
	if err != nil {
		t.Fatal(err)
	}
	secret, checkValue := wraptest.NewAES(t, 32)
	files := map[string][]byte{"wrapped": wraptest.Wrap(t, []byte(importKey.PublicKey), secret, crypto.SHA1)}
	r := carl.uploadFiles("/slots/CA/import-wrapped", files, "label", "data", "check_value", checkValue, "escrow", "yes")
	if r.status != http.StatusSeeOther {
		r = carl.confirmReview(r)
	}
	carl.follow(r).wants(t, http.StatusOK, "The key data was imported on node1.")

	// The approval must cover the second attempt, in which the key gets another random ID.
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "sync.build", Needs: 1, Role: model.Auditor}, root); err != nil {
		t.Fatal(err)
	}
	create := []string{"label", "unseal", "type", "aes-256", "escrow", "yes"}
	vera.approves(carl.post("/slots/CA/new-key", create...).location())
	carl.follow(carl.post("/slots/CA/new-key", create...)).wants(t, http.StatusOK, "The key unseal was created on node1.")

	for _, label := range []string{"tokens", "data", "unseal"} {
		fp := a.fingerprint(t, label)
		eventually(t, "the copy of "+label+" is verified", func() bool {
			s := a.State()
			return s.EscrowVerdict(s.Escrow.Keys[fp]).Good()
		})
	}
}
