package fsm

import (
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// oddHeld is a key with any names, lengths and numbers that a token can show.
func oddHeld(r *rand.Rand) model.Held {
	text := func(most int) string {
		letters := []rune("ab <&\"\\\x00\n\u00a0\u200b\u2028é漢🔑…")
		b := strings.Builder{}
		for n := []int{0, 1, 20, most - 1, most, most + 1, 3 * most}[r.IntN(7)]; b.Len() < n; {
			b.WriteRune(letters[r.IntN(len(letters))])
			if r.IntN(40) == 0 {
				b.WriteByte(byte(r.Uint32())) // no UTF-8
			}
		}
		return b.String()
	}

	h := model.Held{
		Fingerprint:  fmt.Sprintf("%064x", r.Uint64()),
		Class:        []string{model.PrivateKey, model.SecretKey}[r.IntN(2)],
		Type:         text(model.MaxKeyType),
		ID:           hex.EncodeToString([]byte(text(model.MaxKeyID / 2))),
		Label:        text(model.MaxKeyLabel),
		Extractable:  r.IntN(2) == 0,
		Certificates: []int{0, 1, 17, model.MaxBeside, model.MaxBeside + 1, 1 << 20}[r.IntN(6)],
		Traits:       text(model.MaxTraits),
	}
	if r.IntN(2) == 0 {
		h.Obstacle = text(model.MaxText)
	}

	var digests []string
	for i := range min(h.Certificates, 30) {
		digests = append(digests, fmt.Sprintf("%064x", 1000*r.Uint64()+uint64(i)))
	}
	h.Certs = model.NewCerts(digests)
	return h
}

// Whatever objects a token has, what its node reports is valid, small enough, and taken.
func TestReportAnything(t *testing.T) {
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("1")}})...)

		found := map[string]model.Held{}
		for range r.IntN(1200) {
			h := oddHeld(r)
			found[h.Fingerprint] = h
		}

		loose := r.IntN(1 << 30)
		for again := range 2 {
			list, unlisted := s.Report("payments", "node1", maps.Values(found), nil, loose)
			if again > 0 != (len(list) == 0) || unlisted != 0 {
				t.Fatalf("seed %d: look %d makes %d reports, and leaves %d keys out", seed, again, len(list), unlisted)
			}

			for _, c := range list {
				if err := c.Validate(); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				if _, err := commands.EncodeLogEntry(c, model.Meta{}); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
				s = play(t, s, step{"node1", daemon1, c})
			}
		}

		if got := s.Keys["payments"]["node1"]; got.List().Len() != len(found) || got.Reported.IsZero() {
			t.Fatalf("seed %d: %d of %d keys are listed", seed, got.List().Len(), len(found))
		}
	}
}

// What is cut is told apart from all else.
func TestCutNames(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}}}
	fit := func(h model.Held) model.Held { s.FitToLimits(&h); return h }
	long := strings.Repeat("6b", 300)
	a := fit(model.Held{ID: long, Label: "ca", Type: "EC P-384", Extractable: true})
	b := fit(model.Held{ID: long + "6b", Label: "ca", Type: "EC P-384"})
	if a.ID == b.ID || !strings.HasPrefix(a.ID, "6b6b") || a.Obstacle != "" {
		t.Errorf("two long IDs are listed as %q and %q: %s", a.ID, b.ID, a.Obstacle)
	}

	label := fit(model.Held{Label: strings.Repeat("ü", 300)})
	if twin := fit(model.Held{Label: label.Label}); twin.Label == label.Label {
		t.Errorf("a label that another program has made to look like %q is taken for it", label.Label)
	}
	if h := (model.Held{ID: "01", Label: "CA 2026", Type: "RSA 4096", Extractable: true, Traits: "u1"}); fit(h) != h {
		t.Errorf("a usual key becomes %+v", fit(h))
	}

	crowd := model.Held{Certificates: model.MaxBeside + 1, Extractable: true}
	if h := fit(crowd); h.Certificates != model.MaxBeside || h.Obstacle != "certificates: 1001" {
		t.Errorf("a key with too many certificates: %+v", h)
	}

	crowd.Extractable = false
	crowd.Obstacle = "not extractable"
	if h := fit(crowd); h.Obstacle != "not extractable" {
		t.Errorf("what fewer certificates would not change is hidden by %q", h.Obstacle)
	}
}

// Of more keys than can be listed, those that are listed stay, and others follow when there is room.
func TestMoreKeysThanListed(t *testing.T) {
	s := play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("1")}})...)
	found := map[string]model.Held{}
	add := func(prefix string, n int) {
		for i := range n {
			h := testHeld(fmt.Sprintf("%s%05d", prefix, i))
			found[h.Fingerprint] = h
		}
	}

	report := func(gone ...string) (reports, unlisted int) {
		t.Helper()
		for _, fp := range gone {
			delete(found, fp)
		}
		list, unlisted := s.Report("payments", "node1", maps.Values(found), gone, 0)
		for _, c := range list {
			s = play(t, s, step{"node1", daemon1, c})
		}
		return len(list), unlisted
	}

	add("m", model.MaxKeys)
	if _, unlisted := report(); unlisted != 0 {
		t.Fatalf("%d of %d keys are left out", unlisted, model.MaxKeys)
	}

	add("a", 3) // before all others in order
	if reports, unlisted := report(); reports != 0 || unlisted != 3 {
		t.Fatalf("three keys too many: %d reports, %d keys left out", reports, unlisted)
	}
	if _, unlisted := report("m00007", "m00008"); unlisted != 1 {
		t.Fatalf("after two were removed, %d keys are left out", unlisted)
	}

	held := s.Keys["payments"]["node1"].List().Map()
	if got := slices.Sorted(maps.Keys(held))[:3]; len(held) != model.MaxKeys || !slices.Equal(got, []string{"a00000", "a00001", "m00000"}) {
		t.Errorf("%d keys are listed, the first ones %q", len(held), got)
	}
}
