package issuing

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestCertificatesThatJavaCannotRead(t *testing.T) {
	t.Parallel()
	token := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "CA")
	i := New(nodetest.Host(t), oneSlot{token})
	aboutJava := func(text string) bool { return strings.Contains(text, "Java does not know the curve") }

	for curve, want := range map[string]bool{"brainpoolP256r1": false, "brainpoolP256t1": true} {
		key, err := token.Generate(t.Context(), hsm.KeySpec{Label: curve, ID: []byte(curve), Type: "EC", Curve: curve, Usage: hsm.UseSign})
		if err != nil {
			t.Fatal(err)
		}

		fingerprint := keyforms.Fingerprint(key)
		for what, o := range map[string]CertifyRequest{"placeholder": {Placeholder: true},
			"certificate": {CertificateSpec: CertificateSpec{Name: curve, Use: ForCA}}} {
			plan, err := i.Preview(t.Context(), nodetest.Console, "CA", fingerprint, o)
			if err != nil || slices.ContainsFunc(plan.Warnings, aboutJava) != want {
				t.Errorf("%s on %s: %q, %v", what, curve, plan.Warnings, err)
			}
		}

		if err := i.Issue(t.Context(), nodetest.Console, "CA", fingerprint, CertifyRequest{CertificateSpec: CertificateSpec{Name: curve, Use: ForCA}}); err != nil {
			t.Fatal(err)
		}
		h, err := i.find(t.Context(), "CA", fingerprint)
		if err != nil {
			t.Fatal(err)
		}
		review := h.review(h.chain, nil, Consent{})
		if slices.ContainsFunc(review, func(c local.Consequence) bool { return aboutJava(c.Text) }) != want {
			t.Errorf("import on %s: %+v", curve, review)
		}
	}
}
