package webconf

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

const keyFilePassword = "żółw-Süd-密码" // as in testdata/keyfiles.sh

// keyFiles is the directory in which testdata/keyfiles.sh has run.
type keyFiles struct {
	t   *testing.T
	dir string
}

func newKeyFiles(t *testing.T) keyFiles {
	t.Helper()
	for _, tool := range []string{"openssl", "keytool", "certutil", "pk12util", "certtool"} {
		hsmtest.Tool(t, tool)
	}

	script, err := filepath.Abs("testdata/keyfiles.sh")
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), "bash", script)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return keyFiles{t, cmd.Dir}
}

func (k keyFiles) read(name string) []byte {
	k.t.Helper()
	b, err := os.ReadFile(filepath.Join(k.dir, name))
	if err != nil {
		k.t.Fatal(err)
	}
	return b
}

func (k keyFiles) write(name string, content []byte) {
	k.t.Helper()
	if err := os.WriteFile(filepath.Join(k.dir, name), content, 0o600); err != nil {
		k.t.Fatal(err)
	}
}

// der is the first object in a PEM file.
func (k keyFiles) der(name string) []byte {
	block, _ := pem.Decode(k.read(name))
	return block.Bytes
}

func (k keyFiles) certificate(name string) *x509.Certificate {
	k.t.Helper()
	c, err := x509.ParseCertificate(k.der(name + ".crt"))
	if err != nil {
		k.t.Fatal(err)
	}
	return c
}

// TestImportKeyInABrowser has the page read files that other programs wrote, and the HSM open the keys that it wraps.
func TestImportKeyInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	files := newKeyFiles(t)
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "web", model.Manual)

	wire := &logBuffer{} // all that the daemon receives
	site := httptest.NewUnstartedServer(nil)
	site.Config = a.web.HTTPServer()
	console := site.Config.Handler
	site.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := httputil.DumpRequest(r, true) // fails only if the browser has left
		wire.Write(append(request, '\n'))
		console.ServeHTTP(w, r)
	})
	site.StartTLS()
	t.Cleanup(site.Close)

	p := importPage{c, files, site.URL + "/slots/web/import-key"}
	c.do(chromedp.Navigate(p.url), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.CSS(importButton)))
	readsKeyFiles(t, p)
	refusesKeyFiles(t, p)
	p.look("import-key-password")

	p.open()
	p.submit("openssl.p12", keyFilePassword,
		"www", "", "The key www was imported on node1. The 3 certificates of its chain were imported. Delete the file and its copies once the key is backed up.")
	signsAs(t, a, "www", files.certificate("www"))
	onlyWrapped(t, wire.String(), files)

	p.open()
	p.submit("mixed.pem", "", "www", "", `A key with the label "www" already exists`, "Choose the file and enter its password again")
	p.look("import-key-label")
	p.submit("mixed.pem", "", "ca", model.UseOther, "The certificate in the file is for another purpose: CA.")
	p.submit("mixed.pem", "", "ca", "", "can take this CA key")
	reviewed := visit{c, site.URL}
	reviewed.press("main", "Confirm")
	reviewed.sees("main", "The 2 certificates of its chain were imported.", "were not imported: “CN=other”.", "also contains other data", "Keep the file")
	p.look("import-key-left")
	p.open()
	p.submit("foreign.pem", "", "other", model.UseOCSP, "none in the file is for this key: “CN=www”.", "Keep the file")

	for label, want := range map[string]string{"www": model.UseOther, "ca": model.UseCA, "other": model.UseOCSP} {
		if got := a.State().KeyKind("web", fingerprintOf(t, a, label)); got != want {
			t.Errorf("the key %s is for %s, want %s", label, got, want)
		}
	}
	importsEd25519(t, p, a)
	c.quiet("import")
}

// An importPage is the page "Import key" in a browser.
type importPage struct {
	*chromium
	files keyFiles
	url   string
}

const importButton = "form[data-max-certificates] button:enabled"

func (p importPage) open() { p.do(chromedp.Navigate(p.url)) }

func (p importPage) fill(file, password, label, use string) {
	p.t.Helper()
	p.do(chromedp.WaitVisible(chromedp.CSS(importButton)), chromedp.SetUploadFiles(chromedp.ID("key-file"), []string{filepath.Join(p.files.dir, file)}))
	evaluate[chromedp.Void](p.chromium,
		fmt.Sprintf(`Object.entries({password: %q, label: %q, use: %q}).forEach(([id, value]) => { document.getElementById("key-" + id).value = value })`,
			password, label, use))
}

// submit sends the form, and expects texts on the next page. Only if one of them does may the page advise deleting the file.
func (p importPage) submit(file, password, label, use string, texts ...string) {
	p.t.Helper()
	p.fill(file, password, label, use)
	evaluate[chromedp.Void](p.chromium, `document.body.classList.add("sent")`)
	p.do(chromedp.Click(chromedp.CSS(importButton)), chromedp.WaitVisible(chromedp.CSS("body:not(.sent) main .card")))
	said := evaluate[string](p.chromium, `document.querySelector("main").innerText`)
	for _, text := range texts {
		if !strings.Contains(said, text) {
			p.t.Errorf("%s: no %q in: %s", file, text, said)
		}
	}
	if advice := "Delete the file"; strings.Contains(said, advice) && !strings.Contains(strings.Join(texts, " "), advice) {
		p.t.Errorf("%s: the page advises deleting the file: %s", file, said)
	}
}

// A reading is the script's result for a file.
type reading struct {
	Public               []byte
	Certificates, Others string
	Field, Problem       string // the input that has the focus after a refusal, and its message
}

// read lets the script fill in the form, and keeps it from being sent.
func (p importPage) read(file, password string) reading {
	p.t.Helper()
	p.fill(file, password, "label", "")
	return evaluate[reading](p.chromium, `new Promise((resolve) => {
		const form = document.querySelector("form[data-max-certificates]"), button = form.querySelector("button");
		const watch = new MutationObserver(() => {
			const problem = form.querySelector("[role=alert]:not([hidden])");
			if (problem) done({field: document.activeElement.id, problem: problem.innerText});
		});
		const done = (result) => { watch.disconnect(); button.disabled = false; resolve(result); };
		form.submit = () => done(Object.fromEntries(new FormData(form)));
		button.click();
		watch.observe(form, {subtree: true, attributes: true});
	})`)
}

// look checks the page as it is, and takes its pictures where they are wanted.
func (p importPage) look(name string) {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(390, 900))
	p.narrow(name)
	if os.Getenv("KEYFERRY_SCREENSHOTS") == "" {
		return
	}

	for _, width := range []int64{390, 1280} {
		for _, theme := range []string{"dark", "light"} {
			p.theme(theme)
			p.do(chromedp.EmulateViewport(width, 900))
			p.screenshot(fmt.Sprintf("%s-%s-%d", name, theme, width))
			p.accessible(name)
		}
	}
}

func readsKeyFiles(t *testing.T, p importPage) {
	const pw = keyFilePassword
	for _, want := range []struct {
		file, password, key string // key is the name of a certificate for it
		certificates        int
	}{
		{"openssl.p12", pw, "www", 3}, {"base64.p12", pw, "www", 3}, {"empty.p12", "", "www", 1}, {"key-only.p12", pw, "www", 0}, {"no-mac.p12", pw, "www", 1},
		{"sha1.p12", pw, "www", 1}, {"sha512.p12", pw, "www", 1}, {"windows.p12", pw, "www", 1},
		{"legacy.p12", pw, "www", 1}, {"legacy-empty.p12", "", "www", 1}, {"legacy-rare.p12", pw, "www", 1}, {"des3.pem", pw, "www", 0},
		{"keytool.p12", "changeit", "", 1}, {"pk12util.p12", pw, "www", 3}, {"certtool.p12", pw, "www", 1}, {"null.p12", "", "www", 1},
		{"aes.pem", pw, "www", 0}, {"aes-sha1.der", pw, "www", 0}, {"plain.der", "", "www", 0}, {"www.key", "needless", "www", 0}, {"pkcs1.der", "", "www", 0},
		{"sec1.pem", "", "root", 0}, {"ed25519.pem", "", "", 0}, {"ca.key", "", "ca", 0}, {"mislabelled.pem", "", "www", 0},
		{"bags.pem", pw, "www", 3}, {"bom-crlf.pem", "", "www", 3}, {"utf16.pem", pw, "www", 3}, {"quoted.pem", "", "www", 0}, {"escaped.pem", "", "www", 0},
	} {
		got := p.read(want.file, want.password)
		found := keypages.ReadKeyCertificates(got.Certificates, got.Public)
		if got.Problem != "" || got.Others != "0" || found.Unreadable > 0 || len(found.All) != want.certificates {
			t.Errorf("%s: %d certificates, %d unreadable, %q other objects, problem %q", want.file, len(found.All), found.Unreadable, got.Others, got.Problem)
		}
		if (want.certificates > 0 && found.Own == nil) || (want.key != "" && !bytes.Equal(got.Public, p.files.certificate(want.key).RawSubjectPublicKeyInfo)) {
			t.Errorf("%s: the key does not match its certificate", want.file)
		}
	}
}

func refusesKeyFiles(t *testing.T, p importPage) {
	const pw, elsewhere = keyFilePassword, ", which this page does not support. Use “keyferry keys import”"
	f := p.files
	f.write("empty", nil)
	seed, err := os.ReadFile("../testdata/mldsa/ML-DSA-44.seed.key")
	if err != nil {
		t.Fatal(err)
	}

	f.write("ml-dsa.pem", seed)
	f.write("large", make([]byte, 1<<20+1))
	f.write("letter", []byte("Dear colleague, here is the key."))
	f.write("keystore.jks", []byte("\xfe\xed\xfe\xed\x00\x00\x00\x02\x00\x00\x00\x00"))
	flipped := f.read("openssl.p12")
	flipped[len(flipped)-20] ^= 1 // in the MAC
	f.write("flipped.p12", flipped)
	flipped = f.read("openssl.p12")
	flipped[bytes.LastIndex(flipped, []byte("\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0c"))+15] ^= 1 // in the salt after the key's PBKDF2
	f.write("flipped-key.p12", flipped)

	// 2048 iterations become 8,388,607, and the salt is one byte shorter for it.
	costly := f.read("aes-sha1.der")
	at := bytes.Index(costly, []byte{2, 2, 8, 0, 0x30})
	for size := 8; size <= 16; size += 8 { // depends on the version of OpenSSL
		if bytes.HasSuffix(costly[:at-size], []byte{4, byte(size)}) {
			costly[at-size-1]--
			break
		}
	}

	copy(costly[at-1:], []byte{2, 3, 0x7f, 0xff, 0xff})
	f.write("costly.der", costly)
	crowd := f.read("www.key")
	for i, der := 0, f.der("www.crt"); i < 250; i++ {
		der[len(der)-1] = byte(i)
		crowd = append(crowd, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	f.write("crowd.pem", crowd)

	for _, want := range []struct{ file, password, field, problem string }{
		{"rc4.p12", "wrong", "file", "The key is encrypted with 128-bit RC4" + elsewhere},
		{"rc4-certificates.p12", pw, "file", "The certificates in the file are encrypted with 40-bit RC4" + elsewhere},
		{"aes192.pem", pw, "file", "AES-192" + elsewhere},
		{"scrypt.pem", pw, "file", "scrypt" + elsewhere},
		{"dek-info.pem", pw, "file", "(DEK-Info: AES-256-CBC)" + elsewhere},
		{"keystore.jks", "", "file", "(JKS)" + elsewhere},
		{"brainpool.pem", "", "file", "brainpoolP256r1"},
		{"explicit.pem", "", "file", "explicit parameters"},
		{"ed448.pem", "", "file", "Ed448. Only RSA, EC, Ed25519 and ML-DSA keys"},
		{"ml-dsa.pem", "", "file", "ML-DSA-44" + elsewhere},
		{"costly.der", pw, "file", "more than 5,000,000 iterations"},
		{"two-keys.pem", "", "file", "contains 2 private keys"},
		{"no-key.p12", pw, "file", "certificates, but no private key"},
		{"chain.crt", "", "file", "certificates, but no private key"},
		{"crowd.pem", "", "file", "250 certificates, which is too many"},
		{"empty", "", "file", "The file is empty."},
		{"large", "", "file", "larger than 1 MiB"},
		{"letter", "", "file", "not a key file"},
		{"unmarked.pem", "", "file", "UTF-16 without a byte order mark"},
		{"cut.pem", "", "file", "incomplete"},
		{"cut.p12", pw, "file", "damaged"},
		{"flipped.p12", pw, "file", "The password is correct, but the file is damaged"},
		{"flipped-key.p12", pw, "file", "The password is correct, but the file is damaged"},
		{"aes.pem", "", "password", "protected by a password"},
		{"openssl.p12", "", "password", "protected by a password"},
		{"aes.pem", "wrong", "password", "The password is wrong, or the file is damaged."},
		{"legacy.p12", "wrong", "password", "The password is wrong."},
		{"no-mac.p12", "wrong", "password", "The password is wrong."},
		{"sha512.p12", "wrong", "password", "The password is wrong, or the file is damaged."},
		{"openssl.p12", "wrong", "password", "The password is wrong."},
	} {
		if got := p.read(want.file, want.password); got.Field != "key-"+want.field || !strings.Contains(got.Problem, want.problem) {
			t.Errorf("%s: at %q the page says %q, want %q", want.file, got.Field, got.Problem, want.problem)
		}
	}
}

// signsAs has an application sign with a key, and checks the signature with a certificate.
func signsAs(t *testing.T, a *appliance, label string, certificate *x509.Certificate) {
	t.Helper()
	token := a.application(t, "web")
	objects, err := token.Objects(t.Context(), 0, false)
	at := slices.IndexFunc(objects.Keys, func(k hsm.Key) bool { return k.Label == label })
	if err != nil || at < 0 {
		t.Fatalf("the key %s is not on the token: %v", label, err)
	}

	signer, err := keyforms.Signer(token, objects.Keys[at])
	if err != nil {
		t.Fatal(err)
	}

	digest := sha256.Sum256([]byte(label))
	signature, err := signer.Sign(rand.Reader, digest[:], crypto.SHA256)
	if err == nil {
		err = certificate.CheckSignature(x509.SHA256WithRSA, []byte(label), signature)
	}
	if err != nil {
		t.Errorf("signing with %s: %v", label, err)
	}
}

// onlyWrapped searches the requests up to the import of openssl.p12 for the file, its password and its key.
func onlyWrapped(t *testing.T, wire string, files keyFiles) {
	t.Helper()
	_, request, _ := strings.Cut(wire, "POST /slots/web/import-key")
	_, body, _ := strings.Cut(request, "\r\n\r\n")
	body, _, _ = strings.Cut(body, "\n")
	form, err := url.ParseQuery(body)
	if names := strings.Join(slices.Sorted(maps.Keys(form)), " "); err != nil || names != "blob certificates ephemeral label others package_key public slot use" {
		t.Fatalf("the form has the fields %s: %v", names, err)
	}

	sent := []byte(wire)
	for name := range form {
		decoded, _ := base64.StdEncoding.DecodeString(form.Get(name)) // as far as it is base64
		sent = slices.Concat(sent, []byte(form.Get(name)), decoded)
	}

	for block, rest := pem.Decode([]byte(form.Get("certificates"))); block != nil; block, rest = pem.Decode(rest) {
		sent = append(sent, block.Bytes...)
	}

	key, err := x509.ParsePKCS1PrivateKey(files.der("www.key"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(sent, key.N.Bytes()) {
		t.Fatal("the search does not even find the public key")
	}

	for what, secret := range map[string][]byte{
		"the password": []byte(keyFilePassword), "the escaped password": []byte(url.QueryEscape(keyFilePassword)), "the file's name": []byte("openssl.p12"),
		"the file": files.read("openssl.p12")[500:532], "the private exponent": key.D.Bytes()[:16], "a prime": key.Primes[0].Bytes()[:16],
	} {
		if bytes.Contains(sent, secret) {
			t.Errorf("the daemon received %s", what)
		}
	}
}
