package hsm_test

import (
	"bytes"
	"crypto"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

var commonKinds = []hsm.KeySpec{{Type: "EC", Curve: "P-256"}, {Type: "RSA", Bits: 2048}, {Type: "AES", Bits: 256}}

// softToken returns a SoftHSM with one token, which no process has open.
func softToken(t *testing.T, label string) hsm.Config {
	t.Helper()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	m := hsm.Start(cfg)
	defer m.Close()
	hsmtest.NewToken(t, m, label)
	return cfg
}

// openLabeled logs in to the token with a label.
func openLabeled(t *testing.T, m *hsm.Module, label string) *hsm.Token {
	t.Helper()
	info, err := m.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, token := range info.Tokens {
		if token.Label != label {
			continue
		}
		tok := m.Token(token.Serial)
		if err := tok.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
			t.Fatal(err)
		}
		return tok
	}

	t.Fatalf("no token %q in %+v", label, info)
	return nil
}

// copyKeys sends keys to a receiver, and returns them as they are listed there.
func copyKeys(t *testing.T, from *hsm.Token, to receiver, keys []hsm.Key) (copies []hsm.Key) {
	t.Helper()
	envelope, incoming := send(t, from, to, keys...)
	for i, arrived := range receive(t, to, envelope, incoming) {
		if arrived.Err != nil {
			t.Fatalf("%s: %v", incoming[i].Kind(), arrived.Err)
		}
		checkArrived(t, modules[0], to.tok, incoming[i], arrived)
	}

	for _, k := range objects(t, to.tok).Keys {
		if k.Extractable {
			copies = append(copies, k)
		}
	}
	return copies
}

func TestP11KitProxyCopiesKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	proxied := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.P11KitProxy(t, dir, hsmtest.SoftHSM(t, dir))), "proxied")
	direct := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	source := hsmtest.NewToken(t, direct, "source")
	target := hsmtest.NewToken(t, direct, "target")
	var keys []hsm.Key
	for i, spec := range commonKinds {
		keys = append(keys, generate(t, source, spec, byte(i+1)))
	}

	keys = copyKeys(t, source, newReceiver(t, proxied), keys)
	keys = append(keys, generate(t, proxied, commonKinds[0], 9))
	if copies := copyKeys(t, proxied, newReceiver(t, target), keys); len(copies) != len(commonKinds)+1 {
		t.Errorf("%d keys have arrived", len(copies))
	}
}

func TestP11KitClientSigns(t *testing.T) {
	t.Parallel()
	m := hsmtest.Start(t, hsmtest.P11KitServer(t, softToken(t, "remote")))
	tok := openLabeled(t, m, "remote")
	checkSendsNoKeys(t, tok)
	createAndSign(t, tok)
	checkNotVouched(t, m)
}

func createAndSign(t *testing.T, tok *hsm.Token) {
	t.Helper()
	for i, spec := range commonKinds[:2] {
		signer, err := tok.Signer(generate(t, tok, spec, byte(i+1)))
		if err != nil {
			t.Fatal(err)
		}
		checkSigner(t, signer)
	}
}

// checkSendsNoKeys is for proxies that forward no AES key wrap. The self-test must end, and say so.
func checkSendsNoKeys(t *testing.T, tok *hsm.Token) {
	t.Helper()
	tested, err := tok.SelfTest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if hsm.Travels(tested, hsm.OnlySend) == "" || hsm.Travels(tested, hsm.OnlyReceive) == "" {
		t.Errorf("the self-test promises copies: %+v", tested)
	}
}

// checkNotVouched ensures that the probe promises nothing that it has not tried.
func checkNotVouched(t *testing.T, m *hsm.Module) {
	t.Helper()
	p, err := m.Probe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range p.Findings {
		if f.Answer == hsm.Works {
			t.Errorf("the probe says: %+v", f)
		}
	}
}

// Only the maker's library is vouched for, whatever its file is called.
func TestProbeKnowsLibraries(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := softToken(t, "ca")
	faulty, _ := hsmtest.NewFaulty(t, dir, cfg)
	faulty.Lock = ""
	checkNotVouched(t, hsmtest.Start(t, faulty))

	library, err := os.ReadFile(cfg.Path)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Path = filepath.Join(dir, "renamed.so")
	if err := os.WriteFile(cfg.Path, library, 0o700); err != nil {
		t.Fatal(err)
	}
	p, err := hsmtest.Start(t, cfg).Probe(t.Context())
	if err != nil || slices.ContainsFunc(p.Findings, func(f hsm.Finding) bool { return f.Answer != hsm.Works }) {
		t.Errorf("a copy of SoftHSM: %+v, %v", p.Findings, err)
	}
}

func TestP11KitProxyHasProfilesByToken(t *testing.T) {
	t.Parallel()
	nss := hsmtest.NSS(t, t.TempDir())
	first := hsm.Start(nss)
	label := hsmtest.NewToken(t, first, "nss").Profile().OneToken
	first.Close()
	m := hsmtest.Start(t, hsmtest.P11KitProxy(t, t.TempDir(), softToken(t, "soft"), nss))
	soft := openLabeled(t, m, "soft")
	other := openLabeled(t, m, label)

	if p := soft.Profile(); p.Name != "SoftHSM 2" || p.Complete || p.NoSeal {
		t.Errorf("SoftHSM: %+v", p)
	}
	if p := other.Profile(); p.Name != "NSS softoken" || p.Complete || p.SoftOAEP {
		t.Errorf("NSS: %+v", p)
	}
	if !m.Mixed() || m.Maker() != nil {
		t.Errorf("the proxy counts as %q", m.Profile().Name)
	}
	checkNotVouched(t, m)

	// The worker, too, must know each token: only NSS needs an extra attribute for an EC key, and only SoftHSM cannot do RSA-OAEP.
	key := generate(t, soft, commonKinds[0], 1)
	to := newRSAReceiver(t, other)
	envelope, incoming := send(t, soft, to, key)
	arrived := receive(t, to, envelope, incoming)[0]
	if arrived.Err != nil {
		t.Fatal(arrived.Err)
	}
	checkArrived(t, modules[1], other, incoming[0], arrived)
	if objects(t, soft).Unkept.Usages || !objects(t, other).Unkept.Usages {
		t.Error("the tokens are listed with the same quirks")
	}
}

// spied returns a module with pkcs11-spy before it, and the file in which that records all calls.
func spied(t *testing.T, cfg hsm.Config) (hsm.Config, string) {
	log := filepath.Join(t.TempDir(), "calls")
	cfg.Env["PKCS11SPY"] = cfg.Path
	cfg.Env["PKCS11SPY_OUTPUT"] = log
	cfg.Path = hsmtest.Spy(t)
	return cfg, log
}

// openByRSA begins an import with a package key that is wrapped by RSA-OAEP.
func openByRSA(t *testing.T, tok *hsm.Token) error {
	t.Helper()
	transport, err := tok.Generate(t.Context(), hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("transport"), Label: "transport", Usage: hsm.UseUnwrap})
	if err != nil {
		t.Fatal(err)
	}

	carried, err := hsm.Carry(transport.Public, make([]byte, 32), nil)
	if err != nil {
		t.Fatal(err)
	}

	imp, err := tok.Import(t.Context(), hsm.Envelope{Transport: transport.Ref, PackageKey: carried.PackageKey, Scheme: hsm.SchemeRSA})
	if err == nil {
		imp.Close()
	}
	return err
}

// checkKeepsPackageKeys ensures that a SoftHSM in another process is not asked for the raw RSA that would reveal a package key.
func checkKeepsPackageKeys(t *testing.T, tok *hsm.Token, log string) {
	t.Helper()
	if err := openByRSA(t, tok); err == nil {
		t.Error("the package key was opened, although SoftHSM has no RSA-OAEP with SHA-256")
	}
	calls, err := os.ReadFile(log)
	if err != nil || !bytes.Contains(calls, []byte("C_GenerateKeyPair")) {
		t.Fatalf("the calls were not recorded: %v", err)
	}
	if bytes.Contains(calls, []byte("C_Decrypt")) {
		t.Error("the package key has crossed the connection")
	}
}

// "p11-kit remote" passes on the name of its module.
func TestP11KitClientIsNotSoftHSM(t *testing.T) {
	t.Parallel()
	behind, log := spied(t, softToken(t, "remote"))
	m := hsmtest.Start(t, hsmtest.P11KitRemote(t, behind))
	tok := openLabeled(t, m, "remote")
	if p := tok.Profile(); p.Name != "SoftHSM 2" || p.Complete || p.SoftOAEP {
		t.Errorf("%+v", p)
	}
	checkKeepsPackageKeys(t, tok, log)
	checkNotVouched(t, m)
}

// That SoftHSM is in the worker's process does not show that a token is.
func TestP11KitProxyWithLocalAndRemoteSoftHSM(t *testing.T) {
	t.Parallel()
	behind, log := spied(t, softToken(t, "remote"))
	m := hsmtest.Start(t, hsmtest.P11KitProxy(t, t.TempDir(), softToken(t, "local"), hsmtest.P11KitServer(t, behind)))
	if err := openByRSA(t, openLabeled(t, m, "local")); err != nil {
		t.Error(err)
	}
	checkKeepsPackageKeys(t, openLabeled(t, m, "remote"), log)
}

// The daemon of pkcs11-proxy crashes on pointers in attributes and parameters.
func TestPKCS11Proxy(t *testing.T) {
	t.Parallel()
	soft := softToken(t, "remote")
	foreign := hsmtest.NewForeign(t, soft, "remote", hsmtest.Code)
	foreign.GenerateGuarded([]byte("guarded"), hsmtest.Template{pkcs11.CKA_SENSITIVE: true})
	foreign.Close()
	behind, log := spied(t, soft)
	cfg, _ := hsmtest.PKCS11Proxy(t, behind)
	m := hsmtest.Start(t, cfg)
	tok := openLabeled(t, m, "remote")

	if keys := objects(t, tok).Keys; len(keys) != 1 || !keys[0].Templates {
		t.Errorf("a key with a template is listed as %+v", keys)
	}
	checkKeepsPackageKeys(t, tok, log)
	checkSendsNoKeys(t, tok)
	checkNotVouched(t, m)
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	createAndSign(t, tok)
}

func TestPKCS11ProxyGetsNoOAEPLabel(t *testing.T) {
	t.Parallel()
	device, token := hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Unknown\nmodel Unknown\noaep\n"}.Start(t, t.TempDir(), "remote")
	cfg, _ := hsmtest.PKCS11Proxy(t, device)
	tok := openLabeled(t, hsmtest.Start(t, cfg), token.Label)
	key, err := tok.Generate(t.Context(), hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("rsa"), Label: "rsa", Usage: hsm.UseDecrypt})
	if err != nil {
		t.Fatal(err)
	}
	method := hsm.Method{Mechanism: hsm.RSAOAEP, Hash: crypto.SHA1, MGFHash: crypto.SHA1, Label: []byte("label")}
	if _, err := tok.Decrypt(t.Context(), key, method, make([]byte, 256)); hsm.CodeOf(err) != hsm.Unsupported {
		t.Errorf("decrypting with a label: %v", err)
	}
	createAndSign(t, tok)
}

// checkReconnects ensures that a token opens again after its connection was lost, and that no listing lacks its key meanwhile.
func checkReconnects(t *testing.T, tok *hsm.Token, disconnect func()) {
	t.Helper()
	generate(t, tok, commonKinds[0], 1)
	disconnect()

	end := time.Now().Add(time.Minute)
	for id := byte(2); ; id++ {
		listed, err := tok.Objects(t.Context(), 0, true)
		if err == nil && len(listed.Keys)+listed.Unread == 0 {
			t.Fatalf("listed: %+v", listed)
		}
		if err == nil {
			_, err = tok.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{id}, Label: "new", Usage: hsm.UseSign})
		}
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func TestP11KitClientReconnects(t *testing.T) {
	t.Parallel()
	for _, call := range []string{"C_FindObjects", "C_GetAttributeValue"} {
		t.Run(call, func(t *testing.T) {
			behind, faulty := hsmtest.NewFaulty(t, t.TempDir(), softToken(t, "remote"))
			tok := openLabeled(t, hsmtest.Start(t, hsmtest.P11KitServer(t, behind)), "remote")
			checkReconnects(t, tok, func() { faulty.Set(t, hsmtest.Fault{Call: call, Do: hsmtest.Crash, Once: true}) })
		})
	}
}

func TestPKCS11ProxyReconnects(t *testing.T) {
	t.Parallel()
	cfg, restart := hsmtest.PKCS11Proxy(t, softToken(t, "remote"))
	checkReconnects(t, openLabeled(t, hsmtest.Start(t, cfg), "remote"), restart)
}

// All clients of the daemon share one login, so a second worker cannot test a code.
func TestPKCS11ProxyTestsCodes(t *testing.T) {
	t.Parallel()
	cfg, _ := hsmtest.PKCS11Proxy(t, softToken(t, "remote"))
	tok := openLabeled(t, hsmtest.Start(t, cfg), "remote")
	if err := tok.TryCode(t.Context(), []byte(hsmtest.Code)); err != nil {
		t.Errorf("the right code: %v", err)
	}
	if err := tok.TryCode(t.Context(), []byte("another code")); hsm.CodeOf(err) != hsm.WrongCode {
		t.Errorf("a wrong code: %v", err)
	}
	generate(t, tok, commonKinds[0], 1)
}
