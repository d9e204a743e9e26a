package reader

import (
	"crypto/ecdh"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

const pin = "246810"

// newReader has a card in it, which is a token of SoftHSM, and a library that can misbehave.
func newReader(t *testing.T) (*Reader, *hsmtest.Faulty) {
	t.Helper()
	dir := t.TempDir()
	cfg, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, dir))
	for name, value := range cfg.Env {
		t.Setenv(name, value)
	}

	if out, err := exec.CommandContext(t.Context(), hsmtest.Tool(t, "softhsm2-util"),
		"--init-token", "--free", "--label", "anna", "--so-pin", "12345678", "--pin", pin).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	r, err := Load(cfg.Path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return r, faulty
}

func only(t *testing.T, r *Reader) Card {
	t.Helper()
	cards, err := r.Cards()
	if err != nil || len(cards) != 1 {
		t.Fatalf("%d cards: %v", len(cards), err)
	}
	return cards[0]
}

// TestCard prepares a card, uses it, and does everything to it that people do wrong. The last try of its PIN is never used.
func TestCard(t *testing.T) {
	r, faulty := newReader(t)
	card := only(t, r)
	if _, err := card.ForBackups(); err == nil || !strings.Contains(err.Error(), "card prepare") {
		t.Errorf("a card without a key: %v", err)
	}

	made, err := r.Prepare(card, []byte(pin))
	if err != nil {
		t.Fatal(err)
	}

	card = only(t, r)
	if k, err := card.ForBackups(); err != nil || k.ID != made.ID || k.Curve != "P-384" {
		t.Fatalf("the key is %+v, want %+v: %v", k, made, err)
	}

	use := func(pin string) error { return r.Use(card, made, []byte(pin), testAgreement) }
	fails := func(what, says string, tries int, f func() error) {
		t.Helper()
		before := faulty.Logins(t)
		if err := f(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, which does not say %q", what, err, says)
		}
		if got := faulty.Logins(t) - before; got != tries {
			t.Errorf("%s: the PIN was tried %d times, want %d", what, got, tries)
		}
	}

	if err := use(pin); err != nil {
		t.Fatal(err)
	}
	fails("a wrong PIN", "wrong PIN", 1, func() error { return use("135791") })
	fails("a PIN that is too short", "no PIN was tried", 0, func() error { return use("1") })

	faulty.Disguise(t, hsmtest.Disguise{Show: pkcs11.CKF_USER_PIN_FINAL_TRY})
	fails("the last try", "one more try", 0, func() error { return use(pin) })
	fails("another PIN with the last try", "one more try", 0, func() error { return r.ChangePIN(card, []byte(pin), []byte("999999")) })
	if only(t, r).State == "" {
		t.Error("the list does not say that the card has one more try")
	}
	faulty.Disguise(t, hsmtest.Disguise{Show: pkcs11.CKF_USER_PIN_LOCKED})
	fails("a locked card", "locked", 0, func() error { return use(pin) })
	faulty.Disguise(t, hsmtest.Disguise{})

	fails("a new PIN that is too short", "no PIN was tried", 0, func() error { return r.ChangePIN(card, []byte(pin), []byte("1")) })
	if err := r.ChangePIN(card, []byte(pin), []byte("777777")); err != nil {
		t.Fatal(err)
	}
	fails("the PIN of before", "wrong PIN", 1, func() error { return use(pin) })

	faulty.Set(t, hsmtest.Fault{Call: "C_DeriveKey", Do: hsmtest.Lose, Value: pkcs11.CKR_DEVICE_REMOVED, Once: true})
	fails("a card that is pulled out", "was removed", 1, func() error { return use("777777") })
	if err := use("777777"); err != nil {
		t.Errorf("inserted again: %v", err)
	}
	fails("a key that is not on the card", "0 private keys", 1, func() error {
		return r.Use(card, Key{ID: "00", Point: made.Point}, []byte("777777"), func(ecdh.KeyExchanger) error { return errors.New("used") })
	})
}
