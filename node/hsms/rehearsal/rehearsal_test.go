package rehearsal

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/yubihsm"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/tokens"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newToken(t *testing.T, cfg hsm.Config) *hsm.Token {
	return hsmtest.NewToken(t, hsmtest.Start(t, cfg), "payroll")
}

// open returns an empty token of SoftHSM, NSS or a stand-in.
func open(t *testing.T, name string) *hsm.Token {
	switch name {
	case "":
		return nil
	case "softhsm":
		return newToken(t, hsmtest.SoftHSM(t, t.TempDir()))
	case "nss":
		return newToken(t, hsmtest.NSS(t, t.TempDir()))
	}
	d := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == name })].Without("first-code")
	cfg, info := d.Start(t, t.TempDir(), "payroll")
	token := hsmtest.Start(t, cfg).Token(info.Serial)
	must(t, token.Login(t.Context(), []byte(d.Code), false))
	return token
}

// objects describes what tokens have.
func objects(t *testing.T, tokens ...*hsm.Token) (all []string) {
	t.Helper()
	for _, token := range slices.DeleteFunc(tokens, func(token *hsm.Token) bool { return token == nil }) {
		o, err := token.Objects(t.Context(), 0, true)
		must(t, err)
		public, err := token.Public(t.Context())
		must(t, err)
		all = append(all, fmt.Sprint(len(o.Certificates), len(public.Keys), o.Loose))
		for _, k := range o.Keys {
			all = append(all, k.Name())
		}
	}
	slices.Sort(all)
	return all
}

// wants compares the answers, one letter each: y, n, or - for not tried. Spaces only group them.
func (r Report) wants(t *testing.T, want string) {
	t.Helper()
	var got string
	for _, s := range r.Steps {
		t.Logf("%s: %s [%s]", s.What, s.Result(), s.Call)
		got += map[string]string{hsm.Works: "y", hsm.Fails: "n", NotTried: "-"}[s.Answer]
		if (s.Answer != hsm.Works && s.Why == "") || (s.Answer == hsm.Fails && s.Remedy == "") {
			t.Errorf("no cause or remedy: %+v", s)
		}
	}
	if got != strings.ReplaceAll(want, " ", "") {
		t.Errorf("the answers are %s, not %s", got, want)
	}
}

// rehearse checks the answers, and that the tokens are as they were.
func rehearse(t *testing.T, p Plan, want string) Report {
	t.Helper()
	before := objects(t, p.Token, p.Second)
	r, err := Run(t.Context(), p)
	must(t, err)
	r.wants(t, want)
	if after := objects(t, p.Token, p.Second); !slices.Equal(before, after) {
		t.Errorf("the tokens had %q, and have %q", before, after)
	}
	if text := fmt.Sprint(r.Steps); strings.Contains(text, p.Token.Serial) || strings.Contains(text, "payroll") {
		t.Errorf("the report names the token: %s", text)
	}
	return r
}

func TestDevices(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	for _, c := range []struct {
		first, second, officer string
		soft                   bool
		want                   string // create, copy, back up and restore, domain, clean up
	}{
		{first: "softhsm", soft: true, officer: hsmtest.OfficerCode, want: "yyy yyy yyyyy y y"},
		{first: "nss", second: "softhsm", want: "yyy yyy yyyyyy n y"},
		{first: "luna", soft: true, want: "yyy nny yny-- n y"},
		{first: "yubihsm2", second: "cloudhsm", soft: true, want: "yyy yyy yyyyyy n y"},
		{first: "cloudhsm", want: "yyy y-- n-y-- n y"},
		{first: "sc-hsm", soft: true, want: "- --- --- ----- - y"},
	} {
		t.Run(c.first, func(t *testing.T) {
			t.Parallel()
			p := Plan{Token: open(t, c.first), Second: open(t, c.second)}
			if c.soft {
				p.SoftHSM = hsmtest.SoftHSMLibrary(t)
			}
			if c.officer != "" {
				p.Officer = []byte(c.officer)
			}
			rehearse(t, p, c.want)
		})
	}
}

// A copy within one device says nothing about two, and a wrong SO PIN nothing about domains.
func TestSameTokenTwice(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	token := open(t, "softhsm")
	rehearse(t, Plan{Token: token, Second: token, Officer: []byte("a wrong one")}, "yyy --- yyyyy- - y")
}

// TestFailureAfterSelfTest: the step names the call, and overrules the self-test.
func TestFailureAfterSelfTest(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	dir := t.TempDir()

	cfg, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, dir))
	cfg.Fault = func(op string, call func() error) error {
		if op == hsm.OpUnwrap {
			faulty.Set(t, hsmtest.Fault{Call: "C_UnwrapKey", Do: hsmtest.Return, Value: 0x31}) // CKR_DEVICE_MEMORY
			defer faulty.Set(t)
		}
		return call()
	}

	r := rehearse(t, Plan{Token: newToken(t, cfg)}, "yyy n-- yyyn- - y")
	if s := r.Steps[3]; s.Call != "C_UnwrapKey" || !strings.Contains(s.Result(), s.Call) {
		t.Errorf("%+v", s)
	}

	var p hsm.Probe
	r.AddTo(&p)
	answers := map[string]string{}
	for _, f := range p.Findings {
		answers[f.What] = f.Answer
	}

	if answers[hsm.CopyToHere] != hsm.Fails || answers[hsm.CopyFromHere] != hsm.Unknown {
		t.Errorf("%+v", p.Findings)
	}
}

func TestTokenInUse(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	token := open(t, "softhsm")
	add := func(spec hsm.KeySpec) {
		_, err := token.Generate(t.Context(), spec)
		must(t, err)
	}

	refused := func(p Plan, want string) {
		t.Helper()
		if _, err := Run(t.Context(), p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in %v", want, err)
		}
	}

	add(hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte{1}, Label: "wrap key", Usage: hsm.UseWrap | hsm.UseUnwrap | hsm.UseEncrypt})
	add(hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{2}, Label: "attestation"})
	similar := named(kinds[0], "0123456789abcdef")
	add(hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{3}, Label: similar.Label, Usage: hsm.UseSign})
	add(hsm.KeySpec{Type: "EC", Curve: "P-256", ID: similar.ID, Label: "payroll", Usage: hsm.UseSign})
	refused(Plan{Token: token}, "it has 2 keys")
	rehearse(t, Plan{Token: token, NotEmpty: true}, "yyy y-- yyyyy - y")
	_, err := tokens.EnsureTransport(t.Context(), token, "probe")
	must(t, err)
	refused(Plan{Token: token, NotEmpty: true}, "keys of a Keyferry node")
}

// TestLostDevice loses the device when it has the most objects, with a trusted domain key. The next run is interrupted.
func TestLostDevice(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()

	var lost, back atomic.Bool
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	cfg.Fault = func(op string, call func() error) error {
		switch {
		case back.Load() && op == hsm.OpAdapt:
			interrupt()
		case lost.Load() && !back.Load() && op != hsm.OpOpen && op != hsm.OpLogin:
			return &hsm.Error{Code: hsm.NoToken}
		case op == hsm.OpProveDomain:
			lost.Store(true)
		}
		return call()
	}

	p := Plan{Token: newToken(t, cfg), Officer: []byte(hsmtest.OfficerCode)}
	before := objects(t, p.Token)
	r, err := Run(ctx, p)
	must(t, err)
	r.wants(t, "yyy y-- yyyyy n n")
	back.Store(true)
	r, err = Run(ctx, p)
	r.wants(t, "y yy- --- ----- - y")
	if after := objects(t, p.Token); err == nil || !slices.Equal(before, after) {
		t.Errorf("%v; the token has %q", err, after)
	}
}

func TestAbandonedDirectories(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	var killed, running softHSM
	must(t, killed.start(t.Context(), hsmtest.SoftHSMLibrary(t)))
	must(t, running.start(t.Context(), hsmtest.SoftHSMLibrary(t)))
	defer running.close()

	killed.module.Close()
	killed.dir.Close()
	foreign := filepath.Join(tmp, "keyferry-probe-reports")
	must(t, os.Mkdir(foreign, 0o700))
	removeAbandoned()
	if left, _ := filepath.Glob(tmp + "/*"); !slices.Equal(left, []string{running.dir.Name(), foreign}) {
		t.Errorf("%q are left", left)
	}
}

func TestOneRunAtATime(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	_, stop, err := Start(cfg, "1")
	must(t, err)
	defer stop()
	if _, _, err := Start(cfg, "1"); err == nil {
		t.Error("a second run could remove the keys of the first")
	}
}

func TestNothingStaysInTheCache(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	d := hsmtest.Device{Name: "unknown", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel HSM\nignores-changes\n"}
	cfg, info := d.Start(t, t.TempDir(), "test")
	m, stop, err := Start(cfg, info.Serial)
	must(t, err)
	r := &rehearsal{created: map[string]bool{}}
	s := &side{Token: m.Token(info.Serial)}
	if err = s.Login(t.Context(), []byte(d.Code), false); err == nil {
		_, err = r.create(t.Context(), s, kinds[0]) // the worker keeps its subject
	}

	kept, _ := filepath.Glob(cache + "/*/*/*")
	stop()
	if left, _ := filepath.Glob(cache + "/*"); err != nil || len(kept) == 0 || len(left) > 0 {
		t.Errorf("%q were kept, and %q are left: %v", kept, left, err)
	}
}

func TestYubiHSM(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, code string
		two        bool
		options    hsmtest.YubiHSMOptions
		want, says string
	}{
		{name: "one", code: hsmtest.YubiHSMCode, want: "yyy yyy yyyyy n y", says: "admin_module"},
		{name: "two", code: hsmtest.YubiHSMCode, two: true, want: "yyy yyy yyyyyy n y", says: hsm.SchemeWhole},
		{name: "old firmware", code: hsmtest.YubiHSMCode, options: hsmtest.YubiHSMOptions{OldFirmware: true}, want: "y yyy ynn yyyyy n y", says: "firmware"},
		{name: "old module", code: hsmtest.YubiHSMCode, options: hsmtest.YubiHSMOptions{OldModule: true}, want: "y yyn ynn yyyyy n y", says: "version 2.6"},
		{name: "limited login", code: hsmtest.YubiHSMLimitedCode, want: "y yyy ynn yyyyy n y", says: "authentication key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			device := func() *hsm.Token {
				y := hsmtest.NewYubiHSM(t, c.options)
				y.AddOwnersKeys(t, 0x10)
				before := y.Objects()
				t.Cleanup(func() {
					if after := y.Objects(); !reflect.DeepEqual(before, after) {
						t.Errorf("the device had %v, and has %v", before, after)
					}
				})
				return y.Open(t, c.code)
			}

			p := Plan{Token: device(), SoftHSM: hsmtest.SoftHSMLibrary(t), NotEmpty: c.options.OldModule} // that one shows the HMAC key
			if c.two {
				p.Second = device()
			}
			if r := rehearse(t, p, c.want); !strings.Contains(fmt.Sprint(r.Steps), c.says) {
				t.Errorf("no step says %q", c.says)
			}
		})
	}
}

// TestYubiHSMUnplugged pulls the device out when a key has arrived and has no name yet.
func TestYubiHSMUnplugged(t *testing.T) {
	t.Parallel()
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
	y.AddOwnersKeys(t, 0x10)
	before := y.Objects()

	y.Config.Fault = func(op string, call func() error) error {
		if op == hsm.OpUnwrap {
			y.After(func(c yubihsm.Command) {
				if c == yubihsm.ImportKey {
					y.Unplug()
				}
			})
		}
		return call()
	}

	token := y.Open(t, hsmtest.YubiHSMCode)
	r, err := Run(t.Context(), Plan{Token: token})
	must(t, err)
	r.wants(t, "yyy n-- n-n-- n n")
	token.Module().Close()

	y.Config.Fault = nil
	y.After(nil)
	y.Plug()
	r, err = Run(t.Context(), Plan{Token: y.Open(t, hsmtest.YubiHSMCode)})
	must(t, err)
	r.wants(t, "y yyy y-- n-y-- n y")
	if after := y.Objects(); !reflect.DeepEqual(before, after) {
		t.Errorf("the device had %v, and has %v", before, after)
	}
}
