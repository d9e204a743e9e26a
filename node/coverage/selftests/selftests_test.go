package selftests

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

func TestReport(t *testing.T) {
	const line = "export and import "
	var w model.Wrapping
	Report(&w, []hsm.Ability{
		{Name: hsm.WrapForRSA},
		{Name: line + "EC P-256", Only: hsm.OnlyReceive},
		{Name: line + "EC P-521", BackupNote: "refused"},
		{Name: line + "RSA 2048", Only: hsm.OnlySend},
		{Name: line + "AES 256", OK: true},
		{Name: hsm.HoldCertificates},
	})
	if want := (model.Wrapping{NotSent: "EC", NotReceived: "EC P-521,RSA", NotBackedUp: "EC P-521", NoCertificates: true}); w != want {
		t.Fatalf("%+v", w)
	}

	for kind, want := range map[string]bool{"EC P-521": true, "EC P-256": false, "RSA 4096": true, "AES": false, "": false} {
		if Among(w.NotReceived, kind) != want {
			t.Errorf("%q: want %v", kind, want)
		}
	}
}

func TestDoubt(t *testing.T) {
	slot := model.Slot{Seats: map[string]model.Seat{
		"keeps":   {Wrapping: model.Wrapping{NotSent: "Ed25519"}},
		"refuses": {Wrapping: model.Wrapping{NotReceived: "Ed25519"}},
	}}

	for _, c := range []struct {
		holders  []string
		to, want string
	}{
		{[]string{"good"}, "refuses", "the HSM of refuses has failed its self-test for importing Ed25519 keys"},
		{[]string{"keeps"}, "good", "the HSM of keeps has failed its self-test for exporting Ed25519 keys"},
		{[]string{"keeps", "refuses"}, "good", ""},
	} {
		if got := Doubt(slot, "Ed25519", c.holders, c.to); got != c.want {
			t.Errorf("from %v to %s: %q", c.holders, c.to, got)
		}
		if got := Doubt(slot, "RSA 2048", c.holders, c.to); got != "" {
			t.Errorf("another kind: %q", got)
		}
	}
}
