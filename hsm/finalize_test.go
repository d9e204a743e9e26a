package hsm_test

import (
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// A module that overwrites its token in C_Finalize is finalized only by the child that uses the token. All children finalize other modules.
func TestWhoFinalizes(t *testing.T) {
	t.Parallel()
	for maker, everyChild := range map[string]bool{"wolfpkcs11": false, "Another maker": true} {
		t.Run(maker, func(t *testing.T) {
			cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.MadeBy(t, maker, hsmtest.SoftHSM(t, t.TempDir())))
			check := func(what string, want bool, do func()) {
				t.Helper()
				faulty.Set(t, hsmtest.Fault{Call: "C_Finalize", Do: hsmtest.Slow, Once: true})
				do()
				if got := faulty.Happened(); got != want {
					t.Errorf("%s: finalized is %v, want %v", what, got, want)
				}
			}

			check("the probe of a module that is not in use", everyChild, func() {
				idle := hsmtest.Start(t, cfg)
				need(idle.Info(t.Context()))(t)
				need(idle.Probe(t.Context()))(t)
				idle.Close()
			})

			m := hsmtest.Start(t, cfg)
			token := hsmtest.NewToken(t, m, "ca")
			check("a probe", everyChild, func() { need(m.Probe(t.Context()))(t) })
			check("the test of a code", everyChild, func() {
				if err := token.TryCode(t.Context(), []byte(hsmtest.Code)); err != nil {
					t.Fatal(err)
				}
			})
			check("the child that uses the token", true, m.Close)
		})
	}
}
