package card

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// TestCopyToSpare copies a share to a card with another curve. The node accepts only the copy that the card has made.
func TestCopyToSpare(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	newCard := func(curve ecdh.Curve) (*ecdh.PrivateKey, []byte) {
		key, err := curve.GenerateKey(rand.Reader)
		check(err)
		return key, key.PublicKey().Bytes()
	}

	original, originalPoint := newCard(ecdh.P256())
	spare, sparePoint := newCard(ecdh.P384())
	ephemeral, ephemeralPoint := newCard(ecdh.P256())
	_, public := newCard(ecdh.P521())
	agreed, err := ephemeral.ECDH(original.PublicKey())
	check(err)

	share := bytes.Repeat([]byte{7}, 32)
	h := hsm.Holder{Point: originalPoint, Ephemeral: ephemeralPoint}
	h.Wrapped = hsm.WrapKWP(hsm.SubKey(agreed, hsm.HolderContext(public, 1, h)), share)
	ask := hsm.Ask{Public: public, Share: 1, Check: hsm.CheckOf(share), Holders: []hsm.Holder{h}}

	var desk Desk
	now := time.Now()
	sent, err := desk.Copy(Request{Until: now.Add(time.Hour), Cards: [][]byte{originalPoint}, Spare: sparePoint, Originals: []hsm.Ask{ask}}, now)
	check(err)
	asked, err := ParseRequest([]byte(sent.Text()))
	check(err)
	if _, err := asked.Answer(spare); err == nil {
		t.Error("the spare has answered for the original")
	}

	take := func(a Answer) (Taken, error) {
		text, err := a.Text()
		check(err)
		return desk.Take([]byte(text), "", now, Asked.CopiesShares)
	}

	answer, err := asked.Answer(original)
	check(err)
	changed := answer
	changed.Shares, err = asked.giveCopies(original)
	check(err)
	if _, err := take(changed); err == nil {
		t.Error("an answer with other copies was accepted")
	}

	taken, err := take(answer)
	check(err)
	ask.Holders = taken.Copies
	if got, err := openShare(spare, ask); err != nil || !bytes.Equal(got, share) {
		t.Errorf("the spare opens %x, %v", got, err)
	}
}
