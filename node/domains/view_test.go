package domains

import (
	"maps"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// thenSealedPIN lets the backup key open the SO PIN of node2 after prepare.
func thenSealedPIN(prepare func(*world)) func(*world) {
	return func(w *world) {
		prepare(w)
		sealed := model.Officer{Serial: "node2", Lock: model.LockID(w.current().Backup.KeyLock())}
		w.editSlot(func(s *model.Slot) { s.Officers = map[string]model.Officer{"node2": sealed} })
	}
}

func TestWhichSecretsEachStepNeeds(t *testing.T) {
	var (
		pin     = Needs{Officer: true}
		code    = Needs{Code: true}
		both    = Needs{Officer: true, Code: true}
		expired = func(w *world) {
			firstDomain(w)
			w.pass(OfferLife)
		}
		keyOnToken = func(w *world) {
			confirmedDomain(w)
			w.nodes["node2"].Saw(slot, hsm.Objects{Keys: []hsm.Key{{ID: []byte(hsm.DomainKey + "/" + domainA)}}})
		}
	)

	for _, c := range []struct {
		name    string
		prepare func(*world)
		want    map[string]Needs
	}{
		{"no domain", noDomain, map[string]Needs{Create: pin}},
		{"no domain, and a sealed SO PIN", thenSealedPIN(noDomain), map[string]Needs{Create: code}},
		{"a domain on offer", firstDomain, map[string]Needs{Join: pin, Replace: both, AddSpare: code}},
		{"its offer has ended", expired, map[string]Needs{Join: both, Replace: both, AddSpare: code}},
		{"a later domain", confirmedDomain, map[string]Needs{Join: both, Replace: both, AddSpare: code}},
		{"a sealed SO PIN", thenSealedPIN(firstDomain), map[string]Needs{Join: code, Replace: code, AddSpare: code}},
		{"the token has the key already", keyOnToken, map[string]Needs{Join: {}, Replace: both, AddSpare: code}},
		{"a spare code", domainWithSpare, map[string]Needs{Join: both, Replace: both, AddSpare: code, RemoveSpare: code}},
		{"a new recovery code", thenNewCode(confirmedDomain), map[string]Needs{Relock: {Code: true, Previous: true}, Replace: both}},
		{"that, and a spare code", thenNewCode(domainWithSpare), map[string]Needs{Relock: {Code: true, Previous: true, Spare: true}, Replace: both}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 2)
			c.prepare(w)
			v, err := w.nodes["node2"].View(w.current(), slot)
			if err != nil || !maps.Equal(v.Needs, c.want) {
				t.Errorf("got %+v and %v, want %+v", v.Needs, err, c.want)
			}
		})
	}
}

func TestViewSaysWhyATokenIsNotSafe(t *testing.T) {
	w := newWorld(t, 4)
	confirmedDomain(w)
	w.editSeat("node2", func(s *model.Seat) { s.Domain = domainB })
	w.editSeat("node3", func(s *model.Seat) { s.NoDomain = "its HSM lets keys out" })
	protected := statetest.Key(slot, 0, longAgo)
	protected.Protected = true
	s := statetest.WithKey(w.current(), slot, "node1", protected)
	s = statetest.WithKey(s, slot, "node1", statetest.Key(slot, 1, longAgo))

	v := ViewOf(s, slot)
	for i, want := range []string{"1 private key not protected yet", "the key of an earlier domain", "its HSM lets keys out", "has not joined yet"} {
		if got := v.Tokens[i]; !strings.Contains(got.Words(), want) || got.Joined != (i == 0) {
			t.Errorf("%s: got %q, want %q", got.Node, got.Words(), want)
		}
	}
	if v.Domain.Sealed.Key != nil {
		t.Error("the view has the wrapped domain key")
	}
}

func TestViewNamesSOPINsThatTheSpareCodeDoesNotOpen(t *testing.T) {
	w := newWorld(t, 2)
	thenSealedPIN(domainWithSpare)(w)
	if got := ViewOf(w.current(), slot).Risk; !strings.Contains(got, "does not open the SO PIN on node2") {
		t.Errorf("got the risk %q", got)
	}

	w.editSlot(func(s *model.Slot) {
		sealed := s.Officers["node2"]
		sealed.SpareLock = model.LockID(s.Domain.Sealed.Spare.Lock)
		s.Officers = statetest.Set(s.Officers, "node2", sealed)
	})
	if got := ViewOf(w.current(), slot).Risk; got != "" {
		t.Errorf("once it does: got the risk %q", got)
	}
}
