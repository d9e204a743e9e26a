package main

import (
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

// TestCertutil has NSS create keys, requests and certificates through a PKCS#11 client, without any option about their attributes.
func TestCertutil(t *testing.T) {
	t.Parallel()
	d, m := startWithClient(t)
	if err := os.Mkdir(m.file("db"), 0o700); err != nil {
		t.Fatal(err)
	}
	m.write(t, "noise", strings.Repeat("certutil wants this, and the HSM does not use it. ", 3))
	m.run(t, "certutil", "-N", "-d", "db", "--empty-password")
	m.run(t, "modutil", "-dbdir", "db", "-force", "-add", "keyferry", "-libfile", m.Module)

	certutil := func(line string) string {
		t.Helper()
		return m.run(t, "certutil", append(strings.Fields(line), "-d", "db", "-h", demoCA, "-f", "pin")...)
	}

	openssl := func(line string) {
		t.Helper()
		m.run(t, "env", strings.Fields("-u OPENSSL_CONF openssl "+line)...)
	}
	openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Root -keyout root.key -out root.pem")

	for name, key := range map[string]string{"ec": " -z noise -k ec -q nistp256", "rsa": " -z noise -k rsa"} {
		ca := name + "-ca"
		host := name + "-host"
		certutil("-G" + key)
		certutil("-S -x -t ,, -n " + ca + " -s CN=" + ca + key)
		certutil("-R -o request.der -s CN=" + host + key)
		openssl("x509 -req -inform DER -in request.der -CA root.pem -CAkey root.key -outform DER -out host.der")
		certutil("-A -t ,, -i host.der -n " + host)

		for _, label := range []string{ca, host} {
			d.waitCoverage(t, 0, label, coverage.Present, "node1", "node2", "node3")
			if listed := certutil("-K"); !strings.Contains(listed, label) {
				t.Errorf("certutil lists no key %s:\n%s", label, listed)
			}
		}
	}

	if listed := m.tool(t, "--list-objects", "--type", "privkey"); strings.Count(listed, "Private Key Object") != 6 {
		t.Errorf("the slot does not have six keys:\n%s", listed)
	}
}
