package rehearsal

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/tools/hsmcard"
)

// openCard logs in to a card, which must have the same files at the end of the test.
func openCard(t *testing.T, m *hsm.Module, d *hsmcard.Device) *hsm.Token {
	before := d.Files()
	t.Cleanup(func() {
		if after := d.Files(); !maps.EqualFunc(before, after, bytes.Equal) {
			t.Errorf("the card had the files %x, and has %x", slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after)))
		}
	})
	token := m.Token(d.Serial)
	must(t, token.Login(t.Context(), []byte(hsmcard.PIN), false))
	return token
}

func TestSmartCardHSM(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	for _, c := range []struct {
		name, dkek, second string
		hasKey             bool
		want               string // wrapping key, create, copy, back up and restore, domain, clean up
		says, finding      string
	}{
		{name: "one", dkek: "ours", want: "y yyy y-- yyyyy n y", says: "--with", finding: hsm.Works},
		{name: "two", dkek: "ours", second: "ours", want: "y yyy yyy yyyyyy n y", says: hsm.SchemeOwner, finding: hsm.Works},
		{name: "another DKEK", dkek: "ours", second: "theirs", want: "y yyy n-- yyyyy- n y", says: "from its shares", finding: hsm.Works},
		{name: "no DKEK", want: "- --- --- ----- - y", says: "--import-dkek-share", finding: hsm.Unknown},
		{name: "in use", dkek: "ours", hasKey: true, want: "y --- --- ----- - y", says: "--not-empty", finding: hsm.Works},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			first := hsmcard.New(t, c.dkek)
			first.ImitatePico(t)
			if c.hasKey {
				first.Generate(t, "EC:prime256v1", "payroll", "01")
			}

			var second *hsmcard.Device
			if c.second != "" {
				second = first.Beside(t, c.second)
			}

			first.Config.Lock = t.TempDir() + "/lock"
			m := hsmtest.Start(t, first.Config)
			probe, err := m.Probe(t.Context())
			must(t, err)
			p := Plan{Token: openCard(t, m, first), SoftHSM: hsmtest.SoftHSMLibrary(t)}
			if second != nil {
				p.Second = openCard(t, m, second)
			}

			r := rehearse(t, p, c.want)
			if text := fmt.Sprint(r.Steps); !strings.Contains(text, c.says) || strings.Contains(text, hsm.FamilySmartCardHSM+":") {
				t.Errorf("the steps should say %q, and not name the DKEK", c.says)
			}
			r.AddTo(&probe)
			created := slices.Contains(probe.Findings, hsm.Finding{What: createKeys, Answer: hsm.Works})
			if created != strings.HasPrefix(c.want, "y yyy") || !probe.Maker.Measured {
				t.Errorf("the probe contradicts the steps or its source: %+v", probe)
			}
			if !slices.ContainsFunc(probe.Findings, func(f hsm.Finding) bool { return f.What == copyUnderWrappingKey && f.Answer == c.finding }) {
				t.Errorf("%+v", probe.Findings)
			}
		})
	}
}
