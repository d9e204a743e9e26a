package main

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Witnesses compare the minutes with what the commands have printed.
func TestMinutesNameWhatWasSigned(t *testing.T) {
	t.Parallel()
	n := emptyNode(t, "node1")
	n.must("", "init", "--name", "pki")
	n.must("", "slots", "create", "ca")
	request := filepath.Join(t.TempDir(), "sub.csr")

	printed := n.must("", "keys", "create", "ca", "root", "--no-certificate")
	printed += n.must("", "keys", "certify", "ca", "root", "--name", "Root")
	n.must("", "keys", "create", "ca", "sub", "--no-certificate")
	n.must("", "keys", "request", "ca", "sub", "--purpose", "ca", "--name", "Sub", "--file", request)
	block, _ := pem.Decode([]byte(n.must("", "keys", "sign-request", "ca", "root", request, "--purpose", "ca", "--crl-url", "http://example.com/root.crl")))
	if block == nil {
		t.Fatal("sign-request has printed no certificate")
	}
	printed += fmt.Sprintf("SHA-256 %x\n", sha256.Sum256(block.Bytes))
	n.must("", "keys", "crl", "enable", "ca", "root")
	n.must("", "keys", "crl", "sign", "ca", "root")

	minutes := n.must("", "audit", "minutes", "--slot", "ca")
	joined := strings.Join(strings.Fields(minutes), " ")
	lines := map[string]string{"Fingerprint": "Key fingerprint", "Serial number": "Serial number", "SHA-256": "SHA-256 fingerprint of the certificate"}
	values := regexp.MustCompile(`(?m)^(Fingerprint|Serial number|SHA-256) +([0-9a-f]{16,})$`).FindAllStringSubmatch(printed, -1)
	if len(values) < 4 {
		t.Fatalf("the commands have printed too little:\n%s", printed)
	}
	for _, value := range values {
		if want := lines[value[1]] + ": " + value[2]; !strings.Contains(joined, want) {
			t.Errorf("the minutes lack %q:\n%s", want, minutes)
		}
	}

	if strings.Contains(joined, "Digest") || strings.Contains(joined, "new and random") || !strings.Contains(joined, "fingerprint of the CRL: ") {
		t.Errorf("the minutes show a plan instead of its result:\n%s", minutes)
	}
	n.refuses("has no entry 99999", "", "audit", "minutes", "--slot", "ca", "--entry", "99999")
}
