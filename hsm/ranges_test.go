package hsm_test

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// A stand-in in front of SoftHSM says odd things about its token.
func TestTokenFactsAreInRange(t *testing.T) {
	t.Parallel()
	const unavailable = ^uint(0) // CK_UNAVAILABLE_INFORMATION
	dir := t.TempDir()
	cfg, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, dir))
	module := hsmtest.Start(t, cfg)
	hsmtest.NewToken(t, module, "odd")

	for _, c := range []struct {
		name             string
		serial           string
		min, max         uint
		wantMin, wantMax int
	}{
		{name: "usual", min: 4, max: 255, wantMin: 4, wantMax: 255},
		{name: "no limit", min: 8, wantMin: 8, wantMax: hsm.MaxCode},
		{name: "unavailable", min: unavailable, max: unavailable, wantMax: hsm.MaxCode},
		{name: "32 bits", min: 1<<32 - 1, max: 1<<32 - 1, wantMax: hsm.MaxCode},
		{name: "large", min: 6, max: 4096, wantMin: 6, wantMax: hsm.MaxCode},
		{name: "contradictory", min: 32, max: 4, wantMax: hsm.MaxCode},
		{name: "binary serial number", serial: "1\xff\x01\u0085\u200b2", min: 4, max: 8, wantMin: 4, wantMax: 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			faulty.Disguise(t, hsmtest.Disguise{Serial: c.serial, Lengths: true, MinCode: c.min, MaxCode: c.max})
			info, err := module.Info(t.Context())
			if err != nil {
				t.Fatal(err)
			}

			token := info.Tokens[0]
			if token.MinCode != c.wantMin || token.MaxCode != c.wantMax {
				t.Errorf("codes have %d to %d bytes, want %d to %d", token.MinCode, token.MaxCode, c.wantMin, c.wantMax)
			}
			if err := tokens.CheckRecordable("odd", "faulty", token); err != nil {
				t.Error(err)
			}
			if _, err := info.Find(token.Serial, "odd"); err != nil {
				t.Error(err)
			}
		})
	}

	if tokens.CheckRecordable("odd", "faulty", hsm.TokenInfo{Serial: "1", MinCode: 8}) == nil {
		t.Error("the check accepts lengths that the cluster refuses")
	}
}
