package change

import (
	"crypto/ecdh"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/spares"
)

func newPoint(t *testing.T) []byte {
	t.Helper()
	key, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key.PublicKey().Bytes()
}

func holderOf(k model.BackupCard) hsm.Holder {
	return hsm.Holder{Point: k.Point, Ephemeral: k.Point, Wrapped: make([]byte, 40)}
}

// lockFor returns a lock that one card opens.
func lockFor(t *testing.T, k model.BackupCard) hsm.Lock {
	t.Helper()
	return hsm.Lock{Public: newPoint(t), Need: 1,
		Shares: []hsm.Share{{Check: make([]byte, 16), Holders: []hsm.Holder{holderOf(k)}}},
		Boxes:  []hsm.Box{{Shares: []int{0}, Blob: make([]byte, 16)}}}
}

func encodeLock(t *testing.T, lock hsm.Lock, copies ...spares.Share) []byte {
	t.Helper()
	encoded, err := spares.Encode(lock, copies)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestRelockNamesTheCardsThatAreLeft(t *testing.T) {
	original := model.BackupCard{Point: newPoint(t), Holder: "Anna", Share: 1}
	spare := model.BackupCard{Point: newPoint(t), Holder: "Anna", Share: 1}
	lost := original
	lost.Lost = true

	earlier := lockFor(t, original)
	domain := model.Domain{Sealed: model.SealedDomain{Cards: true, Lock: encodeLock(t, earlier)}}
	withCopy := encodeLock(t, lockFor(t, spare), spares.NewShare(earlier.Public, 0, holderOf(spare)))

	for _, c := range []struct {
		name  string
		cards model.BackupCards
		want  string
	}{
		{"both are there", model.BackupCards{Known: []model.BackupCard{original, spare}, Lock: withCopy},
			original.Check() + " (Anna) or " + spare.Check() + " (Anna)"},
		{"the original is lost", model.BackupCards{Known: []model.BackupCard{lost, spare}, Lock: withCopy}, spare.Check() + " (Anna)"},
		{"the original was replaced", model.BackupCards{Known: []model.BackupCard{spare}, Lock: withCopy}, spare.Check() + " (Anna)"},
		{"it is lost without a spare", model.BackupCards{Known: []model.BackupCard{lost}}, original.Check() + " (Anna, lost)"},
	} {
		s := new(state.State)
		s.Backup.Cards = c.cards
		s.Backup.Earlier = []model.EarlierKey{{Cards: []model.BackupCard{original}}}

		if got := (survey{State: s}).needs(domain.Sealed); !strings.HasSuffix(got, " and 1 of the cards "+c.want) {
			t.Errorf("%s: got %q, want the cards %q", c.name, got, c.want)
		}
	}
}
