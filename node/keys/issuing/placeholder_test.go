package issuing

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestJavaFindsKeysWithPlaceholders(t *testing.T) {
	t.Parallel()
	keytool := hsmtest.Tool(t, "keytool")
	config := hsmtest.SoftHSM(t, t.TempDir())
	token := hsmtest.NewToken(t, hsmtest.Start(t, config), "CA")
	i := New(nodetest.Host(t), oneSlot{token})

	specs := []hsm.KeySpec{
		{Label: "signs", ID: []byte("one"), Type: "EC", Curve: "P-384", Usage: hsm.UseSign},
		{Label: "derives", ID: []byte("two"), Type: "EC", Curve: "P-256", Usage: hsm.UseDerive},
		{Label: "decrypts", ID: []byte("three"), Type: "RSA", Bits: 2048, Usage: hsm.UseDecrypt},
	}
	for _, spec := range specs {
		key, err := token.Generate(t.Context(), spec)
		if err != nil {
			t.Fatal(err)
		}
		i.certified(t, keyforms.Fingerprint(key), CertifyRequest{Placeholder: true})
	}
	i.made(t, NewKey{Label: "hidden"})

	provider := filepath.Join(t.TempDir(), "provider.cfg")
	if err := os.WriteFile(provider, []byte("name = Test\nlibrary = "+config.Path+"\nslotListIndex = 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	list := exec.CommandContext(t.Context(), keytool, "-J-Duser.language=en", "-list", "-v", "-keystore", "NONE", "-storetype", "PKCS11",
		"-storepass:env", "PIN", "-addprovider", "SunPKCS11", "-providerarg", provider)
	list.Env = append(os.Environ(), "SOFTHSM2_CONF="+config.Env["SOFTHSM2_CONF"], "PIN="+hsmtest.Code)
	out, err := list.CombinedOutput()
	if err != nil || strings.Count(string(out), "PrivateKeyEntry") != len(specs) {
		t.Fatalf("%v: %s", err, out)
	}

	for _, spec := range specs {
		if !strings.Contains(string(out), "Alias name: "+spec.Label) {
			t.Errorf("Java lacks the key %s: %s", spec.Label, out)
		}
	}
}

func TestPlaceholderIsNoRealCertificate(t *testing.T) {
	t.Parallel()
	m := newImporter(t)
	ctx := t.Context()
	request, err := m.Request(ctx, nodetest.Console, "CA", m.key, CertificateSpec{Use: ForCA, Name: "Issuing"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Certify(ctx, nodetest.Console, "CA", m.key,
		CertifyRequest{Placeholder: true, CertificateSpec: CertificateSpec{Days: 1}}); !errors.Is(err, model.Invalid) {
		t.Errorf("with a validity: %v", err)
	}

	m.certified(t, m.key, CertifyRequest{Placeholder: true})
	s := m.status(t, m.key)
	if !s.HasPlaceholder() || s.Chain[0].CA || s.Problem != "" || s.Missing != "" || s.Waits || s.Request == nil || s.Next.Unit != "" {
		t.Errorf("%+v", s)
	}
	if _, err := m.Certify(ctx, nodetest.Console, "CA", m.key, CertifyRequest{Placeholder: true}); !errors.Is(err, model.Changed) {
		t.Errorf("a second one: %v", err)
	}
	_, err = m.SignRequest(ctx, nodetest.Console, "CA", m.key, Signing{Request: request, Use: ForCA})
	if err == nil || !strings.Contains(err.Error(), "no CA certificate") {
		t.Errorf("signing a request: %v", err)
	}

	plan, _ := m.certified(t, m.key, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	s = m.status(t, m.key)
	if plan.Renews || len(plan.Warnings) > 0 || !s.HasRealCertificate() || len(s.Earlier) != 1 {
		t.Errorf("the real certificate: %+v, %+v", plan, s)
	}

	plan, _ = m.certified(t, m.key, CertifyRequest{Placeholder: true, Replaces: s.Chain[0].SHA256})
	if s = m.status(t, m.key); len(plan.Warnings) == 0 || !s.HasPlaceholder() || !strings.Contains(s.Earlier[0].Subject, "Root") {
		t.Errorf("in place of a real certificate: %+v, %+v", plan, s)
	}
}
