package hsm_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

func TestRecheckStoresNothing(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for _, c := range []struct {
		device, limit string
		want          string // for each scheme
		stored        int    // keys that a first attempt needs to find out that the module stores them
	}{
		{device: "luna", want: "receive receive"},
		{device: "cloudhsm", want: "no yes yes"},
		{device: "nshield", limit: "no-session-objects\n", want: "no no"},
		{device: "nshield", limit: "stores-session-keys\n", stored: 3},
		{device: "yubihsm2"},
	} {
		t.Run(c.device+" "+strings.TrimSpace(c.limit), func(t *testing.T) {
			t.Parallel()
			d := hsmtest.DeviceNamed(c.device)
			d.Limits += c.limit
			cfg, info, service := d.StartService(t, t.TempDir(), "payroll")
			token := hsmtest.Start(t, cfg).Token(info.Serial)
			if err := token.Login(t.Context(), []byte(d.Code), false); err != nil {
				t.Fatal(err)
			}

			checked, err := token.Recheck(t.Context())
			var got []string
			for _, a := range checked {
				if a.OK {
					got = append(got, "yes")
				} else {
					got = append(got, cmp.Or(a.Only, "no"))
				}
			}

			if err != nil || strings.Join(got, " ") != c.want {
				t.Errorf("%+v, %v", checked, err)
			}
			if stored := service.Count(t, "destroyed") + len(objects(t, token).Keys); stored > c.stored {
				t.Errorf("%d keys were stored", stored)
			}
		})
	}
}
