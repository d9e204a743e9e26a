package hsm_test

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestProbe probes real modules. The report names no token, and the files of the module stay as they are.
func TestProbe(t *testing.T) {
	for _, mod := range modules {
		t.Run(mod.name, func(t *testing.T) {
			dir := t.TempDir()
			cfg := mod.start(t, dir)
			m := hsm.Start(cfg)
			hsmtest.NewToken(t, m, "of-the-company")
			info, err := m.Info(t.Context())
			m.Close()
			if err != nil {
				t.Fatal(err)
			}

			before := files(t, dir)
			p, err := hsmtest.Start(t, cfg).Probe(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if p.Maker == nil || !p.Maker.Measured || len(p.Missing) > 0 || len(p.Tokens) == 0 || len(p.Tokens[0].Mechanisms) < 20 {
				t.Errorf("%+v", p)
			}

			for _, f := range p.Findings {
				cannot := cfg.Name == "nss" && strings.Contains(f.What, "non-extractable")
				if ((f.Answer == hsm.Works) == cannot && f.What != "Create tokens") || (f.Answer == hsm.Works && !strings.Contains(f.Why, "not tried here")) {
					t.Errorf("%+v", f)
				}
			}

			text, err := json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}

			for _, secret := range []string{"of-the-company", info.Tokens[0].Number, dir} {
				if secret != "" && bytes.Contains(text, []byte(secret)) {
					t.Errorf("the report has %q", secret)
				}
			}

			after := files(t, dir)
			for name, was := range before {
				if !bytes.Equal(after[name], was) {
					t.Errorf("%s has changed", name)
				}
			}

			if len(after) != len(before) {
				t.Errorf("%d files, and there were %d", len(after), len(before))
			}
		})
	}
}

// files are the contents of all files below a directory, but for the lock file.
func files(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || path == filepath.Join(dir, "lock") {
			return err
		}
		all[path], err = os.ReadFile(path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// What a probe finds out about each device: existing tokens, new tokens, codes, names, identity, keys that leave, and keys that come.
var found = map[string]string{
	"luna":      "not known, not known, not known, not known, not known, not known, not known, not known",
	"nshield":   "not known, no, no, not known, not known, not known, not known, not known",
	"securosys": "not known, no, no, not known, not known, not known, not known, not known",
	"cloudhsm":  "not known, no, no, no, not known, not known, not known, not known",
	"yubihsm2":  "not known, no, no, no, not known, not known, not known, not known",
	"sc-hsm":    "not known, no, not known, no, not known, no, no, no, not known",
}

// TestProbeNoToken: of a card reader without a card nothing is known.
func TestProbeNoToken(t *testing.T) {
	var p hsm.Probe
	p.Try(nil)
	for _, f := range p.Findings {
		if strings.HasPrefix(f.What, "Copy keys") && (f.Answer != hsm.Unknown || f.Why != "The module shows no token.") {
			t.Errorf("%+v", f)
		}
	}
}

// TestProbeDevices probes the stand-ins for vendors' HSMs.
func TestProbeDevices(t *testing.T) {
	for _, d := range hsmtest.Devices {
		t.Run(d.Name, func(t *testing.T) {
			cfg, _ := d.Start(t, t.TempDir(), "payroll")
			p, err := hsmtest.Start(t, cfg).Probe(t.Context())
			if err != nil {
				t.Fatal(err)
			}

			var answers []string
			for _, f := range p.Findings {
				answers = append(answers, f.Answer)
				if f.Answer != hsm.Works && f.Why == "" {
					t.Errorf("%s: %s, without a reason", f.What, f.Answer)
				}
			}

			if got := strings.Join(answers, ", "); got != found[d.Name] {
				t.Errorf("%s: %+v", got, p.Findings)
			}
			if p.Maker == nil || p.Maker.Measured != (d.Name == "yubihsm2" || d.Name == "sc-hsm") {
				t.Errorf("the maker is %+v", p.Maker)
			}
		})
	}
}
