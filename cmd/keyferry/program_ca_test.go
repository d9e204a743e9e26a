package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

const opensslCA = `[ca]
default_ca = issuing
[issuing]
database = index.txt
new_certs_dir = .
rand_serial = yes
default_md = sha384
default_days = 90
policy = any
x509_extensions = tls
[any]
commonName = supplied
[tls]
basicConstraints = critical, CA:false
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always
subjectAltName = DNS:www.example.org
[req]
distinguished_name = any
`

// caProgram has the CA of OpenSSL issue a certificate on node2, with a key that was created and certified on node1.
func caProgram(t *testing.T, d *testDemo) {
	if found, err := filepath.Glob(pkcs11Engine); err != nil || len(found) == 0 {
		hsmtest.Missing(t, "OpenSSL's PKCS#11 engine (Debian package libengine-pkcs11-openssl)")
	}

	slot := d.Slots[0]
	d.must(t, 0, "", "keys", "create", slot.Label, "--label", "openssl-ca", "--type", "ec-p384")
	d.must(t, 0, "", "keys", "certify", slot.Label, "openssl-ca", "--name", "OpenSSL CA")
	d.carry(t, 0, slot.Label, 1)

	dir := t.TempDir()
	for file, text := range map[string]string{"ca.cnf": opensslCA, "index.txt": "", "code": slot.PIN,
		"ca.pem": d.must(t, 1, "", "keys", "certificate", slot.Label, "openssl-ca", "--save", "pem")} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	openssl := func(args ...string) {
		t.Helper()
		cmd := foreign{d, 1}.command(t, "openssl", args...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "PKCS11_MODULE_PATH="+d.Nodes[1].Module)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("openssl %v: %v\n%s", args, err, out)
		}
	}

	openssl("req", "-config", "ca.cnf", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=www.example.org", "-keyout", "tls.key", "-out", "tls.csr")
	openssl("ca", "-config", "ca.cnf", "-batch", "-engine", "pkcs11", "-keyform", "engine",
		"-keyfile", "pkcs11:token="+slot.Label+";object=openssl-ca;type=private?pin-source=file:code", "-cert", "ca.pem", "-in", "tls.csr", "-out", "tls.pem")
	openssl("verify", "-x509_strict", "-CAfile", "ca.pem", "tls.pem")
}
