package webconf

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/signing/signclient"
)

// TestDecrypt has a Go program ask the node that does not have the slot.
func TestDecrypt(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	two.slot(t, "mail", model.Manual)
	made, err := two.Issuing.Create(t.Context(), root, "mail", issuing.NewKey{Label: "inbox", Type: "rsa-2048", Decrypt: true, Kind: model.UseOther})
	if err != nil {
		t.Fatal(err)
	}

	program := func(name string, rights ...string) *signclient.Client {
		added, err := one.Signing.Add(t.Context(), root, signing.NewClient{Name: name, Slot: "mail", AllKeys: true, Rights: rights})
		if err != nil {
			t.Fatal(err)
		}
		return &signclient.Client{URL: one.site.URL, Token: added.Token, HTTP: one.browser(t).client}
	}

	eventually(t, "node1 knows the key", func() bool { return one.State().Keys["mail"]["node2"].List().Has(made.Fingerprint) })
	signs := program("signs")
	reads := program("reads", model.RightDecrypt)
	eventually(t, "node2 knows the clients", func() bool { return len(two.State().Clients) == 2 })
	signer, err := signs.Signer(t.Context(), "inbox")
	if err != nil {
		t.Fatal(err)
	}

	public := signer.Public().(*rsa.PublicKey)
	plain := []byte("a content key")
	sha1OAEP := &rsa.OAEPOptions{Hash: crypto.SHA1}
	ciphertext, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, public, plain, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := reads.Decrypter("inbox", public).Decrypt(nil, ciphertext, sha1OAEP); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("%q, %v", got, err)
	}

	_, err = signs.Decrypter("inbox", public).Decrypt(nil, ciphertext, sha1OAEP)
	if e, ok := errors.AsType[*signclient.Error](err); !ok || e.Code != "right_denied" {
		t.Errorf("a client that may only sign: %v", err)
	}

	ciphertext[100]++
	if _, err := reads.Decrypter("inbox", public).Decrypt(nil, ciphertext, sha1OAEP); err != rsa.ErrDecryption {
		t.Errorf("a changed ciphertext: %v", err)
	}
}
