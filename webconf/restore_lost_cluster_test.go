package webconf

import (
	"crypto"
	"crypto/ecdh"
	"crypto/sha256"
	"encoding/pem"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// smartCards are tokens of SoftHSM, each with a key that can agree on secrets, as "keyferry card prepare" creates it.
func smartCards(t *testing.T, holders ...string) (cards []ecdh.KeyExchanger) {
	t.Helper()
	desk := hsmtest.Start(t, hsmtest.SoftHSM(t, filepath.Join(t.TempDir(), "cards")))
	var tokens []*hsm.Token
	for _, holder := range holders {
		tokens = append(tokens, hsmtest.NewToken(t, desk, holder))
	}

	for _, token := range tokens { // a new token restarts the module, which forgets where keys are
		key, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-384", ID: []byte("card"), Label: "backup", Usage: hsm.UseDerive})
		if err != nil {
			t.Fatal(err)
		}
		card, err := token.Agreement(key)
		if err != nil {
			t.Fatal(err)
		}
		cards = append(cards, card)
	}

	return cards
}

// TestLostClusterSignsAgain: all nodes and tokens of a cluster are lost. A backup file, the recovery code on paper and two of three
// smart cards bring it back on a new node with a new HSM, and its CA key signs again. People use forms only, without JavaScript.
func TestLostClusterSignsAgain(t *testing.T) {
	t.Parallel()
	lost := newCluster(t, 2)
	a := lost[0]
	a.administrator(t)
	b := a.loggedIn(t)
	b.follow(b.post("/new-slot", "label", "CA", "mode", "manual", "code", testCode, "again", testCode)).wants(t, http.StatusOK, "Slot CA is ready")
	ca := a.application(t, "CA")
	generate(t, ca, ecKey("ca-2026"))
	public := caKey(t, ca).Public

	code := shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", code)).wants(t, http.StatusOK, "The recovery code is correct")
	holders := []string{"Anna", "Bob", "Carla"}

	cards := smartCards(t, holders...)
	choice := []string{"need", "2", "known", "yes"}
	for i, holder := range holders {
		begun := b.post("/backups/cards/request", "holder", holder)
		b.follow(b.post(begun.location(), "answer", answers(t, b.follow(begun), cards[i]))).wants(t, http.StatusOK, "is registered")
		choice = append(choice, "card", model.CardCheck(cards[i].PublicKey().Bytes()))
	}

	b.follow(b.post("/backups/cards/request", "holder", "ANNA")).wants(t, http.StatusOK, "This is a further card of Anna")
	b.follow(b.post("/backups/cards", choice...)).wants(t, http.StatusOK, "the cards of 2 of 3 people")
	succeeds(t, a.Slots.Create(t.Context(), root, slots.NewSlot{Label: "Bank", Mode: model.Generated, Domain: true}))
	file := []byte(b.post("/backups/file").body)
	for _, a := range lost {
		a.Node().Close()
		if err := os.RemoveAll(filepath.Dir(a.soft.Env["SOFTHSM2_CONF"])); err != nil {
			t.Fatal(err)
		}
	}

	fresh, empty := newAppliance(t, "node9")
	b = withCode(t, fresh, empty)
	b.follow(b.upload("/restore/file", "package", "pki.tar", string(file))).wants(t, http.StatusOK, "The file is intact")
	b.follow(b.post("/restore/code", "code", code)).wants(t, http.StatusOK, "This is a new HSM", "2 of Anna, Bob and Carla",
		"They answer 1 request on this node", "to join the key domain of slot Bank")
	b.post("/restore", "name1", testAccount, "password1", testPassword).wants(t, http.StatusSeeOther)
	b.arrives()
	var err error
	if fresh.Member, err = empty.Member(); err != nil {
		t.Fatal(err)
	}

	b = fresh.loggedIn(t)
	b.get("/slots").wants(t, http.StatusOK, "on any node since the restore", "Create again : slot CA")
	b.get("/slots/CA").wants(t, http.StatusOK, "No node has a token in this slot")
	b.post(base.RestoreFlowPath).wants(t, http.StatusSeeOther)
	fresh.rests(t, 0)
	b.get(base.RestoreFlowPath).wants(t, http.StatusOK, "The smart cards are asked once all new tokens have their codes")
	b.post(base.RestoreFlowPath, "new-code-4341", testCode, "again-new-code-4341", "other").wants(t, http.StatusUnprocessableEntity, "differ")
	b.post(base.RestoreFlowPath, "new-code-4341", testCode, "again-new-code-4341", testCode).wants(t, http.StatusSeeOther)

	fresh.rests(t, 0)
	asked := b.get(base.RestoreFlowPath)
	asked.wants(t, http.StatusOK, "2 cards still needed", "This request is for", "the key domain of slot Bank", "the keys in the backup")
	for _, card := range []ecdh.KeyExchanger{cards[2], cards[0]} {
		asked = b.follow(b.post(base.RestoreFlowPath+"/card", "answer", answers(t, asked, card)))
	}

	fresh.rests(t, 2)
	fresh.sees(t, 1)

	ca = fresh.application(t, "CA")
	signer, err := ca.Signer(caKey(t, ca))
	if err != nil {
		t.Fatal(err)
	}
	text := []byte("a certificate of the day after")
	digest := sha256.Sum256(text)
	signature, err := signer.Sign(nil, digest[:], crypto.SHA256)
	if err != nil {
		t.Fatal(err)
	}
	verifies(t, public, text, signature)
}

// caKey is the private key of the CA on a token.
func caKey(t *testing.T, token *hsm.Token) hsm.Key {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return k.Label == "ca-2026" && k.Class == hsm.PrivateKey })
	if i < 0 {
		t.Fatalf("the token has no CA key but %v", o.Keys)
	}
	return o.Keys[i]
}

// verifies has openssl verify a signature.
func verifies(t *testing.T, public, text, signature []byte) {
	t.Helper()
	dir := t.TempDir()
	for name, b := range map[string][]byte{"ca.pem": pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), "text": text, "signature": signature} {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "openssl"), "dgst", "-sha256", "-verify", "ca.pem", "-signature", "signature", "text")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "Verified OK") {
		t.Errorf("openssl: %v\n%s", err, out)
	}
}
