package reader_test

import (
	"crypto/ecdh"
	"crypto/elliptic"
	"testing"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// TestWhileTyping changes things between the listing of a card and its PIN, which OpenSC must not answer from its memory. It runs
// only once in a process, because pcsc-lite remembers its socket.
func TestWhileTyping(t *testing.T) {
	if ran {
		t.Skip("this process has used another pcscd")
	}

	ran = true
	const pin = "246810"
	readers := pivcard.Start(t)
	for name, value := range readers.Env {
		t.Setenv(name, value)
	}

	meant := pivcard.NewCard(t, elliptic.P256(), pin)
	other := pivcard.NewCard(t, elliptic.P256(), "135791")
	readers.Insert(t, 0, meant)
	readers.Insert(t, 1, pivcard.NewOtherCard(t))
	r, err := reader.Load(pivcard.OpenSC(t))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()

	cards, err := r.Cards()
	if err != nil || len(cards) != 1 {
		t.Fatalf("the readable cards are %+v: %v", cards, err)
	}

	use := func(what string, want reader.Code) {
		t.Helper()
		err := r.Use(cards[0], cards[0].Keys[0], []byte(pin), func(key ecdh.KeyExchanger) error {
			_, err := key.ECDH(key.PublicKey())
			return err
		})
		if reader.CodeOf(err) != want {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}

	use("the first use", "")
	use("the second use", "")
	meant.SetTries(1)
	use("after wrong PINs in another program", reader.LastTry)
	readers.Insert(t, 0, other)
	use("another card", reader.Removed)
	readers.Remove(t, 0)
	use("no card", reader.Removed)
	if meant.PINsSeen() != 2 || other.PINsSeen() != 0 {
		t.Errorf("the cards saw %d and %d PINs, want 2 and 0", meant.PINsSeen(), other.PINsSeen())
	}
	if _, err := r.Cards(); err == nil {
		t.Error("nothing says that the only card is unreadable")
	}
}

var ran bool
