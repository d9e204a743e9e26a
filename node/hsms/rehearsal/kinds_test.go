package rehearsal

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A token that unwraps no EC keys and stores no certificates still shows that RSA keys are copied and restored.
func TestOneKindFails(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	d := hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel Example\nno-certificates\nrefuses C_UnwrapKey/3 100=3\n"}
	cfg, info := d.Start(t, t.TempDir(), "payroll")
	token := hsmtest.Start(t, cfg).Token(info.Serial)
	must(t, token.Login(t.Context(), []byte(d.Code), false))

	r := rehearse(t, Plan{Token: token, SoftHSM: hsmtest.SoftHSMLibrary(t)}, "yyy ny y ny y ny yyy n y")
	for _, s := range r.Steps {
		if strings.HasSuffix(s.What, "(EC P-256)") != (s.Call == "C_UnwrapKey") {
			t.Errorf("%+v", s)
		}
	}

	var p hsm.Probe
	r.AddTo(&p)
	for _, f := range p.Findings {
		if (f.What == hsm.CopyToHere && f.Answer != hsm.Works) || (f.What == "Store certificates" && f.Answer != hsm.Fails) {
			t.Errorf("%+v", f)
		}
	}
}
