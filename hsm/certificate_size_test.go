package hsm_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// A certificate that the device refuses is an error that names its size, and the key keeps the certificate that it has.
func TestRefusedCertificateReplacesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, dir))
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "small")
	key := generate(t, tok, hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}, 1)
	old := certificate(t, tok, key)
	large := certificate(t, tok, key)
	if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{old}); err != nil {
		t.Fatal(err)
	}

	size := fmt.Sprintf("which has %d bytes", len(large.DER))
	for _, rv := range []uint{pkcs11.CKR_ARGUMENTS_BAD, pkcs11.CKR_DATA_LEN_RANGE} {
		faulty.Set(t, hsmtest.Fault{Call: "C_CreateObject", Do: hsmtest.Return, Value: rv})
		err := tok.StoreCertificates(t.Context(), []hsm.Certificate{large})
		if !strings.Contains(fmt.Sprint(err), size) {
			t.Errorf("adding it, with %#x: %v", rv, err)
		}

		done, err := tok.Adapt(t.Context(), []hsm.Adaptation{{Key: key, Beside: [][]byte{old.DER}, Replaced: [][]byte{old.DER},
			Like: hsm.Incoming{Key: key, Certificates: []hsm.Certificate{large}}}})
		if err != nil {
			t.Fatal(err)
		}
		if done[0].Err == nil || !strings.Contains(done[0].Err.Error(), size) {
			t.Errorf("replacing the old one, with %#x: %v", rv, done[0].Err)
		}
	}

	faulty.Set(t)
	if kept := objects(t, tok).Certificates; len(kept) != 1 || !bytes.Equal(kept[0].DER, old.DER) {
		t.Errorf("the token has the certificates %+v", kept)
	}
}
