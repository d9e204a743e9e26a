package spares

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

func point() []byte {
	k, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	return k.PublicKey().Bytes()
}

func holder(card []byte) hsm.Holder {
	return hsm.Holder{Point: card, Ephemeral: point(), Wrapped: make([]byte, wrappedSize)}
}

func lockOf(cards ...[]byte) hsm.Lock {
	lock := hsm.Lock{Public: point(), Need: len(cards)}
	for _, card := range cards {
		lock.Shares = append(lock.Shares, hsm.Share{Holders: []hsm.Holder{holder(card)}})
	}
	return lock
}

func encoded(t *testing.T, lock hsm.Lock, shares ...Share) []byte {
	t.Helper()
	text, err := Encode(lock, shares)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestExtendTakesOnlyWhatFits(t *testing.T) {
	bob := point()
	lock := lockOf(point(), bob)
	spare := NewShare(lock.Public, 0, holder(point()))
	extended := Extend(lock, []Share{
		NewShare(point(), 0, holder(point())),     // of another backup key
		NewShare(lock.Public, 2, holder(point())), // of no share
		NewShare(lock.Public, -1, holder(point())),
		NewShare(lock.Public, 0, holder(bob)), // for a card of the lock
		NewShare(lock.Public, 0, hsm.Holder{Point: point()}),
		spare, spare,
	})

	want := []hsm.Share{{Holders: []hsm.Holder{lock.Shares[0].Holders[0], spare.Holder}}, lock.Shares[1]}
	if !reflect.DeepEqual(extended.Shares, want) || len(lock.Shares[0].Holders) != 1 {
		t.Errorf("the extended lock has %+v, and the original %+v", extended.Shares, lock.Shares)
	}
}

func TestOneFileCrowdsNobodyOut(t *testing.T) {
	lock := lockOf(point())
	var flood []Share
	for range 2 * hsm.MaxBatch {
		flood = append(flood, NewShare(lock.Public, 0, holder(point())))
	}

	spare := NewShare(lock.Public, 0, holder(point()))
	if _, held := Held(Extend(lock, append(In(encoded(t, lock, flood...)), spare)), spare.Point); !held {
		t.Error("the real spare is missing")
	}
	if n := len(Extend(lock, flood).Shares[0].Holders); n != hsm.MaxBatch {
		t.Errorf("a share has %d holders, and an HSM takes %d", n, hsm.MaxBatch)
	}
}

func TestEncodedLockStaysReadable(t *testing.T) {
	lock := lockOf(point())
	if plain, _ := json.Marshal(lock); !bytes.Equal(encoded(t, lock), plain) {
		t.Error("a lock without spares is encoded differently")
	}

	var shares []Share
	for range 300 {
		shares = append(shares, NewShare(point(), 0, holder(point())))
	}

	text := encoded(t, lock, shares...)
	var read hsm.Lock
	if err := json.Unmarshal(text, &read); err != nil || !reflect.DeepEqual(read, lock) {
		t.Errorf("an earlier release reads %+v, %v", read, err)
	}
	if kept := In(text); len(text) > maxLock || len(kept) == 0 || !reflect.DeepEqual(kept, shares[:len(kept)]) {
		t.Errorf("%d bytes with %d shares, which must be the first ones", len(text), len(kept))
	}
}

func TestRemovedSpareIsNotUsed(t *testing.T) {
	share := NewShare(point(), 0, holder(point()))
	registered := model.BackupCard{Point: share.Point}
	chosen := model.BackupCard{Point: share.Point, Share: 1}
	lost := model.BackupCard{Point: share.Point, Share: 1, Lost: true}
	before := []model.EarlierKey{{Cards: []model.BackupCard{chosen}}}
	for _, c := range []struct {
		name    string
		known   []model.BackupCard
		earlier []model.EarlierKey
		usable  bool
	}{
		{"the state is older than the spare", nil, nil, true},
		{"the state is older than the copy", []model.BackupCard{registered}, nil, true},
		{"in use", []model.BackupCard{chosen}, before, true},
		{"lost", []model.BackupCard{lost}, nil, false},
		{"no longer chosen", []model.BackupCard{registered}, before, false},
		{"removed", nil, before, false},
	} {
		b := model.Backup{Cards: model.BackupCards{Known: c.known}, Earlier: c.earlier}
		refused := File{Shares: []Share{share}}.Check(b)
		if usable := len(Usable(b, []Share{share})) == 1; usable != c.usable || (refused == nil) != c.usable {
			t.Errorf("%s: usable is %t, and its file: %v", c.name, usable, refused)
		}
	}
}

func TestParse(t *testing.T) {
	share := NewShare(point(), 0, holder(point()))
	file := func(shares ...Share) string {
		text, err := File{Format: format, Shares: shares}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	mailed := "\ufeff" + strings.ReplaceAll(file(share), "\n", "\r\n")
	if f, err := Parse([]byte(mailed)); err != nil || !reflect.DeepEqual(f.Shares, []Share{share}) {
		t.Errorf("a file that an editor has saved: %+v, %v", f, err)
	}

	for text, why := range map[string]string{
		"{}":               "not the file",
		file():             "damaged",
		file(share)[:100]:  "damaged",
		file(share, share): "damaged",
		file(Share{}):      "damaged",
		file(share, NewShare(point(), 0, holder(point()))):  "damaged",
		strings.Replace(file(share), "card-1", "card-2", 1): "upgrade",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %q", text, err, why)
		}
	}
}

func TestKeptUntilForgotten(t *testing.T) {
	dir := t.TempDir()
	later := []Share{NewShare(point(), 0, holder(point()))}
	own := []Share{NewShare(point(), 1, holder(point()))}
	for _, err := range []error{Keep(dir, FromLater, later), Keep(dir, FromCard, own), Keep(dir, FromLater, later)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := Kept(dir); err != nil || !reflect.DeepEqual(kept, slices.Concat(own, later)) {
		t.Errorf("kept: %+v, %v", kept, err)
	}

	if err := Forget(dir); err != nil {
		t.Fatal(err)
	}
	if kept, err := Kept(dir); err != nil || len(kept) > 0 {
		t.Errorf("after Forget: %+v, %v", kept, err)
	}
}
