package hsm_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// TestTokenInUse asks for a new token at modules that do not call their tokens initialized, as some devices do (a stand-in
// before SoftHSM). As long as anything speaks for a token, it is left as it is, and a slot that is free is taken.
func TestTokenInUse(t *testing.T) {
	t.Parallel()
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	m := hsmtest.Start(t, cfg)
	used := hsmtest.NewToken(t, m, "payroll")
	generate(t, used, kinds[0], 1)
	ask := func() (hsm.TokenInfo, error) {
		return m.InitToken(t.Context(), "new", []byte("officer-0123456789"), []byte(hsmtest.Code))
	}

	info, err := m.Info(t.Context())
	if err != nil || len(info.Tokens) != 2 || info.Tokens[1].Initialized {
		t.Fatalf("%+v, %v", info.Tokens, err)
	}

	slot := info.Tokens[0].SlotID
	free := info.Tokens[1].SlotID
	const initialized, code = pkcs11.CKF_TOKEN_INITIALIZED, pkcs11.CKF_USER_PIN_INITIALIZED

	noFree := hsmtest.Fault{Call: "C_GetTokenInfo", Slot: free, Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT}
	cannotLook := hsmtest.Fault{Call: "C_FindObjectsInit", Slot: slot, Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR}
	for _, c := range []struct {
		disguise hsmtest.Disguise
		faults   []hsmtest.Fault
		why      string
	}{
		{hsmtest.Disguise{Hide: initialized}, nil, "it has an authentication code"},
		{hsmtest.Disguise{Hide: initialized | code}, nil, `it is called "payroll"`},
		{hsmtest.Disguise{Hide: initialized | code, Nameless: true}, nil, "it holds objects"},
		{hsmtest.Disguise{Hide: initialized | code, Nameless: true}, []hsmtest.Fault{cannotLook}, "CKR_DEVICE_ERROR"},
	} {
		faulty.Disguise(t, c.disguise)
		faulty.Set(t, append(c.faults, noFree)...)
		_, err := ask()
		if !errors.Is(err, hsm.NoFreeSlot) {
			t.Fatalf("%s: %v", c.why, err)
		}
		for _, part := range []string{fmt.Sprintf("slot %d ", slot), c.why, "--serial", "the HSM's own tool"} {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("the message does not say %q: %v", part, err)
			}
		}
	}

	faulty.Set(t)
	if made, err := ask(); err != nil || made.SlotID == slot {
		t.Errorf("with a free slot: %+v, %v", made, err)
	}

	faulty.Disguise(t, hsmtest.Disguise{})
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	works(t, "the token that was in use", used)
}

// TestTwoNewTokens makes two tokens at once. Each gets a slot of its own.
func TestTwoNewTokens(t *testing.T) {
	t.Parallel()
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	made := make(chan error)
	for _, label := range []string{"one", "two"} {
		go func() {
			_, err := m.InitToken(t.Context(), label, []byte("officer of "+label), []byte(hsmtest.Code))
			made <- err
		}()
	}

	if err := errors.Join(<-made, <-made); err != nil {
		t.Error(err)
	}
	if info, err := m.Info(t.Context()); err != nil || len(info.Tokens) != 3 {
		t.Errorf("%+v, %v", info.Tokens, err)
	}
}
