package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

// TestSchemes: how keys go between nodes whose HSMs wrap them in different ways, and what is said where they cannot.
func TestSchemes(t *testing.T) {
	seat := func(sends, opens []string, statement string) model.Seat {
		return model.Seat{Wrapping: model.Wrapping{Sends: TellSchemes(sends), Opens: TellSchemes(opens), ReceiverRSA: statement}}
	}

	ecdh := []string{hsm.Scheme}
	rsa := []string{hsm.SchemeRSA}
	both := []string{hsm.Scheme, hsm.SchemeRSA}
	whole := []string{hsm.SchemeWhole}
	testing := seat(both, both, "")
	testing.Sends = Untested
	testing.Opens = Untested
	slot := model.Slot{Seats: map[string]model.Seat{
		"soft": seat(ecdh, ecdh, ""), "older": {}, "both": seat(both, both, "jws"), "young": seat(both, both, ""),
		"cloud": seat(rsa, rsa, "jws"), "card": seat(nil, nil, ""), "keeps": seat(nil, both, "jws"), "testing": testing,
		"small": seat(whole, []string{hsm.SchemeRSA, hsm.SchemeWhole}, "jws"), "smaller": seat(whole, []string{hsm.SchemeRSA, hsm.SchemeWhole}, ""),
	}}

	for _, c := range []struct{ from, to, scheme, why string }{
		{"soft", "older", hsm.Scheme, ""},
		{"older", "both", hsm.Scheme, ""},
		{"both", "young", hsm.Scheme, ""},
		{"both", "cloud", hsm.SchemeRSA, ""},
		{"cloud", "both", hsm.SchemeRSA, ""},
		{"cloud", "small", hsm.SchemeRSA, ""},
		{"small", "small", hsm.SchemeWhole, ""},
		{"small", "smaller", "", "smaller is creating the key"},
		{"small", "soft", "", "small wraps keys by CKM_RSA_AES_KEY_WRAP only"},
		{"cloud", "young", "", "young is creating the key"},
		{"soft", "cloud", "", "soft wraps keys by ECDH only, and that of cloud unwraps them by RSA-OAEP with SHA-256 only"},
		{"cloud", "older", "", "cloud wraps keys by RSA-OAEP with SHA-256 only"},
		{"keeps", "both", "", "the HSM of keeps does not wrap"},
		{"soft", "card", "", "the HSM of card does not unwrap"},
		{"testing", "soft", "", "the HSM of testing is being tested"},
		{"soft", "testing", "", "the HSM of testing is being tested"},
	} {
		if got := Scheme(slot, c.from, c.to); got != c.scheme {
			t.Errorf("%s to %s: %q", c.from, c.to, got)
		}
		if why := NoScheme(slot, c.from, c.to); !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
			t.Errorf("%s to %s: %s", c.from, c.to, why)
		}
		if got, soon := Settling(slot, c.from, c.to), strings.Contains(c.why, "is creating") || strings.Contains(c.why, "being tested"); got != soon {
			t.Errorf("%s to %s: settling %v", c.from, c.to, got)
		}
	}

	s := &state.State{Slots: map[string]model.Slot{"pki": slot}}
	for node, want := range map[string]bool{"soft": true, "older": true, "both": true, "cloud": true, "small": true, "card": false, "testing": true} {
		if got := BacksUp(s, "pki", node); got != want {
			t.Errorf("%s backs up keys: %v", node, got)
		}
	}

	for node, needs := range map[string]bool{"soft": false, "older": false, "both": true, "young": true, "cloud": true, "card": false, "small": true} {
		if got := NeedsRSA(slot, node); got != needs {
			t.Errorf("%s needs an RSA key: %v", node, got)
		}
	}
}

// TestGaps: nodes whose HSMs have no way in common are named, unless keys get there through another.
func TestGaps(t *testing.T) {
	soft := model.Wrapping{}
	cloud := model.Wrapping{Sends: hsm.SchemeRSA, Opens: hsm.SchemeRSA, ReceiverRSA: "jws"}
	both := model.Wrapping{Sends: TellSchemes(hsm.Schemes()), Opens: TellSchemes(hsm.Schemes()), ReceiverRSA: "jws"}
	none := model.Wrapping{Sends: noScheme, Opens: noScheme}
	for name, c := range map[string]struct {
		seats []model.Wrapping
		gaps  string
	}{
		"alike":          {[]model.Wrapping{soft, soft}, ""},
		"two ways":       {[]model.Wrapping{soft, soft, cloud}, "a b to c; c to a b"},
		"a third HSM":    {[]model.Wrapping{soft, cloud, both}, ""},
		"no RSA key yet": {[]model.Wrapping{cloud, {Sends: hsm.SchemeRSA, Opens: hsm.SchemeRSA}}, ""},
		"one does none":  {[]model.Wrapping{soft, none}, ""},
	} {
		slot := model.Slot{Seats: map[string]model.Seat{}}
		for i, w := range c.seats {
			slot.Seats[string(rune('a'+i))] = model.Seat{Wrapping: w}
		}

		var got []string
		for _, g := range Gaps(slot) {
			got = append(got, strings.Join(g.From, " ")+" to "+strings.Join(g.To, " "))
			if !strings.Contains(g.Why, "Allow the same mechanism") {
				t.Errorf("%s: %s", name, g.Why)
			}
		}

		if strings.Join(got, "; ") != c.gaps {
			t.Errorf("%s: %v", name, got)
		}
	}
}
