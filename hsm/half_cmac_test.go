package hsm_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// halfCMAC returns a stand-in whose CKM_AES_CMAC gives 8 bytes, as that of wolfPKCS11 does.
func halfCMAC(t *testing.T, hasGeneral uint) *hsm.Token {
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	faulty.Set(t, hsmtest.Fault{Call: "C_SignInit", Do: hsmtest.HalfCMAC, Value: hasGeneral})
	return hsmtest.NewToken(t, hsmtest.Start(t, cfg), "half")
}

// copyAES creates an AES key that may sign, copies it, and checks that the copy has the check value of the original.
func copyAES(t *testing.T, from, to *hsm.Token, id string) {
	t.Helper()
	spec := hsm.KeySpec{Type: hsm.AES, Bits: 256, ID: []byte(id), Label: id, Usage: hsm.UseSign, Extractable: true}
	key := need(from.Generate(t.Context(), spec))(t)

	receiver := newReceiver(t, to)
	envelope, incoming := send(t, from, receiver, key)
	if err := receive(t, receiver, envelope, incoming)[0].Err; err != nil {
		t.Fatal(err)
	}

	if arrived := newest(t, to, key.ID); len(key.Check) < 16 || !bytes.Equal(arrived.Check, key.Check) {
		t.Errorf("the check value %x has become %x", key.Check, arrived.Check)
	}
}

func TestHalfCMACIsCompleted(t *testing.T) {
	t.Parallel()
	soft := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "ca")
	half := halfCMAC(t, 1)

	copyAES(t, half, soft, "out")
	copyAES(t, soft, half, "in")
}

func TestHalfCMACIsNamed(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	soft := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "ca")
	half := halfCMAC(t, 0)

	copyAES(t, half, soft, "out") // by the MAC of a stand-in key

	tested := need(half.SelfTest(t.Context()))(t)
	line := tested[slices.IndexFunc(tested, func(a hsm.Ability) bool { return strings.HasPrefix(a.Kind(), hsm.AES) })]
	if !strings.Contains(line.Cause(hsm.OnlyReceive), "no MAC of 16 bytes with CKM_AES_CMAC") {
		t.Errorf("the self-test says: %+v", line)
	}
}
