package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestEachSignatureIsRecorded has osslsigncode sign 200 files while nodes are killed, half of them without a majority. The last node is
// killed with those records on its disk. Each signature that is extracted from the files must be in the verified export.
func TestEachSignatureIsRecorded(t *testing.T) {
	t.Parallel()
	hsmtest.Tool(t, "osslsigncode")
	d, m := startWithClient(t)
	m.tool(t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", "release", "--id", "10")
	for i := range d.Nodes {
		d.waitCoverage(t, i, "release", coverage.Present, "node1", "node2", "node3")
	}

	key := "pkcs11:object=release;type=private?pin-source=file:" + m.file("pin")
	m.run(t, "openssl", "req", "-x509", "-engine", "pkcs11", "-keyform", "engine", "-key", key, "-subj", "/CN=Releases", "-out", "release.pem")
	d.must(t, 0, "", "clients", "change", "server", "--record")
	for i := range d.Nodes {
		await.Until(t, 30*time.Second, "the node knows of the record", func() bool {
			return strings.Contains(d.must(t, i, "", "clients", "show", "server"), "each use")
		})
	}

	const files = 200
	kills := map[int]int{40: 0, 100: 1} // by file
	for n := range files {
		if i, kill := kills[n]; kill {
			pid := d.Nodes[i].PID
			time.AfterFunc(20*time.Millisecond, func() { syscall.Kill(pid, syscall.SIGKILL) }) // during the next signatures
		}
		m.signExecutable(t, key, n)
	}

	if out, err := d.keyferry(2, "", "audit", "list", "--signature", m.file("199.p7"), "--check"); err == nil {
		t.Errorf("the last signature has reached the audit log without a majority:\n%s", out)
	}

	syscall.Kill(d.Nodes[2].PID, syscall.SIGKILL)
	for _, n := range d.Nodes {
		waitGone(t, n.PID)
	}
	for i := range d.Nodes {
		d.daemon(t, i)
	}

	d.awaitRecords(t, files)
	export := m.file("audit.jsonl")
	d.must(t, 0, "", "audit", "export", "--file", export)
	verify := func(signature string) (string, error) {
		return d.keyferry(0, "", "audit", "verify", export, "--owner", filepath.Join(d.dir, "node1", "data", "owner.pem"), "--signature", m.file(signature))
	}
	for n := range files {
		if out, err := verify(fmt.Sprint(n, ".p7")); err != nil || strings.Count(out, "client server on node") != 1 {
			t.Errorf("file %d: %v\n%s", n, err, out)
		}
	}

	if out, err := verify("release.pem"); err == nil || !strings.Contains(out, "only counted, of server.") {
		t.Errorf("the certificate from before the record: %v\n%s", err, out)
	}
	d.must(t, 1, "", "audit", "list", "--signature", m.file("0.p7"), "--check")
}

// awaitRecords waits until all nodes have delivered what they have stored, and node1 has at least so many records.
func (d *testDemo) awaitRecords(t *testing.T, records int) {
	t.Helper()
	read := func(i int, result any, args ...string) bool {
		out, err := d.keyferry(i, "", append(args, "-o", "json")...)
		return err == nil && json.Unmarshal([]byte(out), result) == nil
	}

	await.Until(t, 2*time.Minute, "the nodes deliver their records", func() bool {
		var status audit.AuditStatus
		var uses, counts []model.Entry
		return read(0, &status, "audit", "status") && len(status.Undelivered) == 0 &&
			read(0, &uses, "audit", "list", "--client", "server", "--action", model.ActUse, "--limit", "5000") && len(uses) >= records &&
			read(0, &counts, "audit", "list", "--client", "server", "--action", model.ActCounts) && len(counts) > 0
	})
}

// signExecutable signs a new Windows executable, and extracts its signature to N.p7.
func (m *machine) signExecutable(t *testing.T, key string, n int) {
	t.Helper()
	engines, _ := filepath.Glob("/usr/lib/*/engines-3/pkcs11.so")
	if len(engines) == 0 {
		hsmtest.Missing(t, "the PKCS#11 engine of OpenSSL")
	}

	m.write(t, "app.exe", emptyExecutable(n))
	os.Remove(m.file("signed.exe"))
	m.run(t, "env", "-u", "OPENSSL_CONF", "osslsigncode", "sign", "-pkcs11engine", engines[0], "-pkcs11module", m.Module,
		"-certs", "release.pem", "-key", key, "-in", "app.exe", "-out", "signed.exe")
	m.run(t, "env", "-u", "OPENSSL_CONF", "osslsigncode", "extract-signature", "-in", "signed.exe", "-out", fmt.Sprint(n, ".p7"))
}

// emptyExecutable returns a PE file without sections, whose content depends on n.
func emptyExecutable(n int) string {
	file := make([]byte, 1024)
	copy(file, "MZ")
	file[60] = 128                         // the offset of the PE header
	copy(file[128:], "PE\x00\x00\x4c\x01") // for x86
	file[128+20] = 224                     // the size of the optional header
	copy(file[128+24:], "\x0b\x01")        // PE32
	file[128+116] = 16                     // data directories
	copy(file[512:], fmt.Sprint("release ", n))
	return string(file)
}
