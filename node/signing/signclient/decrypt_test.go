package signclient

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
)

// TestDecrypter uses a stand-in that returns ciphertexts as they are. Package webconf tests it with a real node.
func TestDecrypter(t *testing.T) {
	requests := make(chan decryptRequest, 10)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q decryptRequest
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Error(err)
		}
		requests <- q
		if string(q.Ciphertext) == "bad" {
			http.Error(w, `{"error":{"code":"bad_ciphertext","message":"no"}}`, http.StatusBadRequest)
			return
		}
		json.NewEncoder(w).Encode(struct{ Plaintext []byte }{q.Ciphertext})
	}))
	defer s.Close()

	var d crypto.Decrypter = (&Client{URL: s.URL, HTTP: s.Client()}).Decrypter("mail", nil)
	good := []byte("good")
	got, err := d.Decrypt(nil, good, &rsa.OAEPOptions{Hash: crypto.SHA256, MGFHash: crypto.SHA1, Label: []byte("l")})
	if q := <-requests; err != nil || !bytes.Equal(got, good) || !reflect.DeepEqual(q, decryptRequest{"mail", "rsa-oaep", good, "sha256", "sha1", []byte("l")}) {
		t.Errorf("%+v gave %q, %v", q, got, err)
	}
	if _, err := d.Decrypt(nil, []byte("bad"), nil); err != rsa.ErrDecryption {
		t.Errorf("a bad ciphertext: %v", err)
	}

	for _, ciphertext := range []string{"bad", "too short", "exactly 16 bytes"} {
		//lint:ignore SA1019 it is what is tested
		got, err := d.Decrypt(nil, []byte(ciphertext), &rsa.PKCS1v15DecryptOptions{SessionKeyLen: 16})
		if err != nil || len(got) != 16 || (string(got) == ciphertext) != (len(ciphertext) == 16) {
			t.Errorf("the session key in %q: %q, %v", ciphertext, got, err)
		}
	}
}
