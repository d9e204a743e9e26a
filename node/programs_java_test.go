package node

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestJavaRoutine gets a certificate for a key of Java the usual way: request on node1, certificate by another authority with an
// intermediate one, then another alias. On node2 Java signs with the same alias and chain.
func TestJavaRoutine(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "java", model.Manual)
	travellers(t, members[0], "java", model.SyncPolicy{Mode: model.Automatic})
	one := newJava(t, members[0], "java")
	two := newJava(t, members[1], "java")
	defer func() {
		if t.Failed() {
			logSlot(t, members[0], "java")
		}
	}()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }

	one.keytool("-genkeypair", "-alias", "draft", "-keyalg", "EC", "-groupname", "secp256r1", "-dname", "CN=Signer")
	waitFor(t, members[0], "draft", "node2", coverage.Present)
	one.keytool("-certreq", "-alias", "draft", "-file", file("request.pem"))
	authorities(t, dir)
	one.keytool("-importcert", "-noprompt", "-alias", "draft", "-file", file("reply.pem"))
	one.keytool("-changealias", "-alias", "draft", "-destalias", "signer")

	chain := one.chain("signer")
	if n := strings.Count(chain, "BEGIN CERTIFICATE"); n != 3 {
		t.Fatalf("node1 has a chain of %d certificates:\n%s", n, chain)
	}

	nodetest.Eventually(t, "Java shows the same alias and chain on node2", func() bool { return two.chain("signer") == chain })
	if _, err := two.try("keytool", "-list", "-alias", "draft"); err == nil {
		t.Error("node2 has the alias from before, too")
	}

	two.run("jar", "--create", "--file", file("signed.jar"), "-C", dir, "request.pem")
	if _, err := two.try("jarsigner", file("signed.jar"), "signer"); err != nil {
		t.Fatal(err)
	}

	two.run("keytool", "-importcert", "-noprompt", "-alias", "root", "-file", file("root.pem"), "-keystore", file("trust.p12"), "-storepass:env", "PIN")
	out := two.run("jarsigner", "-verify", "-strict", "-verbose", "-certs", "-keystore", file("trust.p12"), "-storepass:env", "PIN", file("signed.jar"))
	if !strings.Contains(out, "CN=Signer") || !strings.Contains(out, "CN=Intermediate") {
		t.Errorf("signed by:\n%s", out)
	}
}

// TestJavaFindsCreatedKey creates a key and its certificate on node1, as people do in Keyferry. On node2 Java signs with it, as EJBCA would.
func TestJavaFindsCreatedKey(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "java", model.Manual)
	travellers(t, members[0], "java", model.SyncPolicy{Mode: model.Automatic})
	two := newJava(t, members[1], "java")

	one := members[0].Issuing
	order := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}, IssuerSlot: "java"}
	for _, label := range []string{"root", "signKey"} {
		key, err := one.Create(t.Context(), nodetest.Console, "java", issuing.NewKey{Label: label, Type: "rsa-2048"})
		if err != nil {
			t.Fatal(err)
		}
		if err := one.Issue(t.Context(), nodetest.Console, "java", key.Fingerprint, order); err != nil {
			t.Fatal(err)
		}
		order.CertificateSpec = issuing.CertificateSpec{Use: issuing.ForCode, Name: "Signer"}
		order.IssuerKey = key.Fingerprint
	}

	nodetest.Eventually(t, "Java shows the key and its chain on node2", func() bool { return strings.Count(two.chain("signKey"), "BEGIN CERTIFICATE") == 2 })
	dir := t.TempDir()
	jar := filepath.Join(dir, "signed.jar")
	if err := os.WriteFile(filepath.Join(dir, "text"), []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}

	two.run("jar", "--create", "--file", jar, "-C", dir, "text")
	if _, err := two.try("jarsigner", jar, "signKey"); err != nil {
		t.Fatal(err)
	}
	if out := two.run("jarsigner", "-verify", "-verbose", "-certs", jar); !strings.Contains(out, "jar verified") || !strings.Contains(out, "CN=Signer") {
		t.Errorf("signed by:\n%s", out)
	}
}

// authorities sign request.pem in a directory with openssl. reply.pem has the whole chain, root.pem its end.
func authorities(t testing.TB, dir string) {
	t.Helper()
	for name, text := range map[string]string{"authority.ext": "basicConstraints=critical,CA:true\nkeyUsage=critical,keyCertSign\n",
		"signer.ext": "keyUsage=critical,digitalSignature\nextendedKeyUsage=codeSigning\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for _, command := range []string{
		"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout root.key -out root.csr -subj /CN=Root",
		"x509 -req -in root.csr -signkey root.key -days 30 -extfile authority.ext -out root.pem",
		"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout intermediate.key -out intermediate.csr -subj /CN=Intermediate",
		"x509 -req -in intermediate.csr -CA root.pem -CAkey root.key -CAcreateserial -days 20 -extfile authority.ext -out intermediate.pem",
		"x509 -req -in request.pem -CA intermediate.pem -CAkey intermediate.key -CAcreateserial -days 10 -extfile signer.ext -out signer.pem",
	} {
		openssl := exec.Command(hsmtest.Tool(t, "openssl"), strings.Fields(command)...)
		openssl.Dir = dir
		if out, err := openssl.CombinedOutput(); err != nil {
			t.Fatalf("openssl %s: %v: %s", command, err, out)
		}
	}

	var reply []byte
	for _, name := range []string{"signer.pem", "intermediate.pem", "root.pem"} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		reply = append(reply, b...)
	}

	if err := os.WriteFile(filepath.Join(dir, "reply.pem"), reply, 0o600); err != nil {
		t.Fatal(err)
	}
}

// java is the tools of Java on one node, which use the token of a slot.
type java struct {
	testing.TB
	env   []string
	store []string // arguments that name the token
}

func newJava(t *testing.T, m *Member, slot string) java {
	t.Helper()
	module := m.node.cfg.Modules[0]
	j := java{TB: t, env: append(os.Environ(), "PIN="+manualCode)}
	for k, v := range module.Env {
		j.env = append(j.env, k+"="+v)
	}
	config := filepath.Join(t.TempDir(), "pkcs11.cfg")
	text := fmt.Sprintf("name = %s\nlibrary = %s\nslot = %d\nattributes(*, CKO_PRIVATE_KEY, *) = {\n  CKA_EXTRACTABLE = true\n  CKA_SENSITIVE = true\n}\n",
		m.Name(), module.Path, slotID(t, m, slot))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	j.store = []string{
		"-keystore", "NONE", "-storetype", "PKCS11", "-storepass:env", "PIN", "-providerClass", "sun.security.pkcs11.SunPKCS11", "-providerArg", config,
	}
	return j
}

// try runs a tool on the token.
func (j java) try(tool string, args ...string) (string, error) {
	j.Helper()
	if tool == "keytool" { // whose command comes first
		return j.exec(tool, append(args, j.store...)...)
	}
	return j.exec(tool, append(j.store[:len(j.store):len(j.store)], args...)...)
}

func (j java) exec(tool string, args ...string) (string, error) {
	j.Helper()
	cmd := exec.Command(hsmtest.Tool(j, tool), args...)
	var errs bytes.Buffer
	cmd.Env = j.env
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %v: %w: %s%s", tool, args, err, errs.String(), out)
	}
	return string(out), err
}

func (j java) run(tool string, args ...string) string {
	j.Helper()
	out, err := j.exec(tool, args...)
	if err != nil {
		j.Fatal(err)
	}
	return out
}

func (j java) keytool(args ...string) string {
	j.Helper()
	out, err := j.try("keytool", args...)
	if err != nil {
		j.Fatal(err)
	}
	return out
}

// chain returns keytool's listing of an entry, from the length of its chain on; empty where there is none.
func (j java) chain(alias string) string {
	j.Helper()
	out, _ := j.try("keytool", "-list", "-rfc", "-alias", alias)
	_, chain, _ := strings.Cut(out, "Certificate chain length")
	return chain
}
