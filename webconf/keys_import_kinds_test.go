package webconf

import (
	"encoding/base64"
	"encoding/pem"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestImportKeyToOpenCryptoki has the browser wrap keys for an HSM without ECDH.
func TestImportKeyToOpenCryptoki(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.OpenCryptoki(t, "web")
	info, err := hsmtest.Start(t, cfg).Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	a := newCluster(t, 1, func(c *node.Config) {
		c.Modules = append(c.Modules, node.ModuleConfig{Name: "device", Path: cfg.Path, Env: cfg.Env})
	})[0]

	a.administrator(t)
	if err := a.Slots.Create(t.Context(), root, slots.NewSlot{
		Label:  "web",
		Module: "device",
		Serial: info.Tokens[0].Serial,
		Mode:   model.Manual,
		Code:   []byte(hsmtest.OpenCryptokiCode),
	}); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the token is tested", func() bool { return strings.Contains(a.State().Slots["web"].Seats["node1"].Opens, hsm.SchemeRSA) })
	site := httptest.NewUnstartedServer(nil)
	site.Config = a.web.HTTPServer()
	site.StartTLS()
	t.Cleanup(site.Close)

	p := importPage{newChromium(t), newKeyFiles(t), site.URL + "/slots/web/import-key"}
	p.do(chromedp.Navigate(p.url), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.CSS(importButton)))
	p.submit("openssl.p12", keyFilePassword, "www", "", "The key www was imported on node1. The 3 certificates of its chain were imported. Delete the file")
	p.open()
	p.submit("ed25519.pem", "", "edwards", model.UseOther, "check that it can unwrap this type") // it has its own encoding for these
}

// importsEd25519 expects a refusal from a SoftHSM that cannot unwrap such keys. On a newer one, the key gets a certificate and signs.
func importsEd25519(t *testing.T, p importPage, a *appliance) {
	p.open()
	if !hsmtest.SoftHSM27(t) {
		p.submit("ed25519.pem", "", "edwards", model.UseOther, "cannot unwrap Ed25519 keys")
		return
	}
	p.submit("ed25519.pem", "", "edwards", model.UseOther, "The key edwards was imported on node1. Delete the file")

	fp := fingerprintOf(t, a, "edwards")
	if err := a.Issuing.Issue(t.Context(), root, "web", fp,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCode, Name: "Example"}}); err != nil {
		t.Fatal(err)
	}

	client, err := a.Signing.Add(t.Context(), root, signing.NewClient{Name: "build", Slot: "web", AllKeys: true})
	if err != nil {
		t.Fatal(err)
	}

	credential := signing.Credential{Token: client.Token}
	message := []byte("a release")
	made, err := a.Signing.Sign(t.Context(), credential, signing.Request{Key: fp, Mechanism: signing.Ed25519, Message: base64.StdEncoding.EncodeToString(message)})
	if err != nil {
		t.Fatal(err)
	}

	public, err := a.Signing.Public(t.Context(), credential, fp)
	if block, _ := pem.Decode([]byte(public.Certificates)); err != nil || block == nil {
		t.Fatalf("the key has no certificate: %v", err)
	}

	p.files.write("edwards.crt", []byte(public.Certificates))
	if c := p.files.certificate("edwards"); c.CheckSignature(c.SignatureAlgorithm, message, made.Signature) != nil ||
		c.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) != nil {
		t.Error("the signature or the certificate does not verify")
	}
}
