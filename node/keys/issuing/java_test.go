package issuing

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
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
		o := CertifyRequest{CertificateSpec: CertificateSpec{Name: curve, Use: ForCA}}
		_, placeholder := i.Preview(t.Context(), nodetest.Console, "CA", fingerprint, CertifyRequest{Placeholder: true})
		_, certificate := i.certify(t, fingerprint, o)
		for _, err := range []error{placeholder, certificate} {
			if (err != nil) != want || aboutJava(fmt.Sprint(err)) != want {
				t.Errorf("on %s: %v", curve, err)
			}
		}

		o.Confirm = true
		if _, err := i.certify(t, fingerprint, o); err != nil {
			t.Fatal(err)
		}

		h, err := i.find(t.Context(), "CA", fingerprint)
		if err != nil {
			t.Fatal(err)
		}
		chain := h.chain
		h.chain = nil
		if reasons := h.rejections(chain); slices.ContainsFunc(reasons, aboutJava) != want {
			t.Errorf("import on %s: %q", curve, reasons)
		}
	}
}
