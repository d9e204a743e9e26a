package rehearsal

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

func TestDeviceThatKeepsDestroyedKeys(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	d := hsmtest.DeviceNamed("securosys").Without("keeps-private")
	cfg, info, service := d.StartService(t, t.TempDir(), "payroll")
	service.On(t, "keeps-keys")
	token := hsmtest.Start(t, cfg).Token(info.Serial)
	must(t, token.Login(t.Context(), []byte(d.Code), false))

	r, err := Run(t.Context(), Plan{Token: token, SoftHSM: hsmtest.SoftHSMLibrary(t)})
	must(t, err)
	advised := 0
	for _, s := range r.Steps {
		if strings.Contains(s.Remedy, "purge a key before you restore it") {
			advised++
		}
	}
	if advised != 2 || r.ways[hsm.OnlyReceive].Answer != hsm.Works {
		t.Errorf("copying back and restoring must name the cause, and other keys must come: %+v", r.Steps)
	}
}
