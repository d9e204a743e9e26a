package main

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/coverage"
)

// startWithParent starts a process whose parent-death signal is tied to the life of this program, and
// not of the thread that happens to start it.
func startWithParent(c *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread lives as long as this goroutine
		started <- c.Start()
		select {}
	}()
	return <-started
}

// account makes the first administrator by the page that people use.
func (d *demo) account(ctx context.Context) error {
	type firstCode struct{ Code string }
	first := d.nodes[0]
	f, err := post[firstCode](ctx, first.api, "/first-code", struct{}{})
	if api, ok := errors.AsType[*api.Error](err); ok && api.Code == "refused" {
		return nil // there is one already
	}
	if err != nil {
		return err
	}
	browser, err := d.browser()
	if err != nil {
		return err
	}
	form := url.Values{"code": {f.Code}, "name": {demoUser}, "password": {d.secrets.Password}, "again": {d.secrets.Password}}
	resp, err := browser.PostForm(first.conf.WebConf.URL+"/setup", form)
	if err != nil {
		return fmt.Errorf("creating the administrator: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusSeeOther {
		return fmt.Errorf("creating the administrator: WebConf answers %s", resp.Status)
	}
	return nil
}

func (d *demo) caFile() string { return filepath.Join(d.nodes[0].conf.DataDir, "owner.pem") }

// browser is a client that trusts the cluster's owner certificate only.
func (d *demo) browser() (*http.Client, error) {
	pem, err := os.ReadFile(d.caFile())
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &http.Client{
		Timeout:       30 * time.Second,
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// The key of the story.
const (
	storyLabel = "Demo Root CA"
	storyID    = "ca01"
)

// tellStory makes a CA key on node1 with a program that knows nothing of Keyferry.
func (d *demo) tellStory(ctx context.Context) error {
	if !d.story || d.closed[seatOf{demoCA, d.nodes[0].name}] {
		return nil
	}
	tool, err := exec.LookPath("pkcs11-tool")
	if err != nil {
		fmt.Fprintln(d.out, "There is no example key yet, because pkcs11-tool is not installed (Debian package opensc).")
		return nil
	}
	first := d.nodes[0]
	list, err := get[[]coverage.KeyCoverage](ctx, first.api, "/coverage")
	if err != nil {
		return err
	}
	for _, k := range list {
		if k.Key.Label == storyLabel {
			return nil
		}
	}
	dir, err := os.MkdirTemp("", "keyferry-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p := &pkcs11Tool{ctx: ctx, path: tool, node: first, pin: d.secrets.PIN, dir: dir}
	if err := p.makeKey(); err != nil {
		return fmt.Errorf("creating a key with pkcs11-tool: %w", err)
	}
	made := time.Now()
	covered := func(enough func(coverage.KeyCoverage) bool) func() (bool, error) {
		return func() (bool, error) {
			list, err := get[[]coverage.KeyCoverage](ctx, first.api, "/coverage")
			return err == nil && slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == storyLabel && enough(k) }), nil
		}
	}
	if d.sync == cluster.Automatic && len(d.closed) == 0 {
		if err := first.await(ctx, "the new key is on every node", covered(coverage.KeyCoverage.Complete)); err != nil {
			return err
		}
		d.travelled = time.Since(made)
	}
	if err := p.makeCertificate(); err != nil {
		return fmt.Errorf("creating a certificate with pkcs11-tool: %w", err)
	}
	return first.await(ctx, "the new key is listed with its certificate", covered(func(k coverage.KeyCoverage) bool { return k.Certs > 0 }))
}

// pkcs11Tool runs OpenSC's pkcs11-tool on a node's token. As a crypto.Signer it signs with the story's key.
type pkcs11Tool struct {
	ctx    context.Context
	path   string
	node   *demoNode
	pin    string
	dir    string // with the files that it reads and writes
	public *ecdsa.PublicKey
}

func (p *pkcs11Tool) input() string { return filepath.Join(p.dir, "input") }

// run runs it with something in its input file: OpenSC 0.26 wants to seek there, which a pipe cannot.
func (p *pkcs11Tool) run(in []byte, args ...string) (string, error) {
	if err := os.WriteFile(p.input(), in, 0o600); err != nil {
		return "", err
	}
	m := p.node.conf.Modules[0]
	// The code goes by the environment of the child, where other users do not see it.
	args = append([]string{"--module", m.Path, "--token-label", demoCA, "--login", "--pin", "env:KEYFERRY_DEMO_PIN"}, args...)
	cmd := exec.CommandContext(p.ctx, p.path, args...)
	cmd.Env = append(os.Environ(), "KEYFERRY_DEMO_PIN="+p.pin, "SOFTHSM2_CONF="+m.Env["SOFTHSM2_CONF"])
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, bytes.TrimSpace(errs.Bytes()))
	}
	return string(out), nil
}

// makeKey makes a P-384 key pair.
func (p *pkcs11Tool) makeKey() error {
	_, err := p.run(nil, "--label", storyLabel, "--id", storyID, "--keypairgen", "--key-type", "EC:secp384r1", "--usage-sign", "--extractable")
	return err
}

// makeCertificate makes a self-signed certificate for the key.
func (p *pkcs11Tool) makeCertificate() error {
	// Not --read-object: OpenSC 0.23 cannot read EC public keys with OpenSSL 3.
	list, err := p.run(nil, "--list-objects", "--type", "pubkey")
	if err != nil {
		return err
	}
	if p.public, err = listedKey(list, storyLabel, elliptic.P384()); err != nil {
		return err
	}
	now := time.Now()
	t := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: storyLabel, Organization: []string{"Demo"}},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	der, err := x509.CreateCertificate(rand.Reader, t, t, p.public, p)
	if err != nil {
		return err
	}
	_, err = p.run(der, "--label", storyLabel, "--id", storyID, "--write-object", p.input(), "--type", "cert")
	return err
}

// listedKey finds a public key by its label in a listing of pkcs11-tool. Each version has its own words and line breaks
// there, so this looks for the value: an OCTET STRING with the uncompressed point.
func listedKey(list, label string, curve elliptic.Curve) (*ecdsa.PublicKey, error) {
	size := 1 + 2*((curve.Params().BitSize+7)/8)
	point := regexp.MustCompile(fmt.Sprintf(":04%02x(04[0-9a-f]{%d})", size, 2*(size-1)))
	for object := range strings.SplitSeq(list, "Public Key Object") {
		m := point.FindStringSubmatch(strings.Join(strings.Fields(object), ""))
		if m == nil || !strings.Contains(object, " "+label+"\n") {
			continue
		}
		raw, err := hex.DecodeString(m[1])
		if err != nil {
			return nil, err
		}
		return ecdsa.ParseUncompressedPublicKey(curve, raw)
	}
	return nil, fmt.Errorf("no public key %q on %s in this listing:\n%s", label, curve.Params().Name, list)
}

func (p *pkcs11Tool) Public() crypto.PublicKey { return p.public }

// Sign implements crypto.Signer with the token's key.
func (p *pkcs11Tool) Sign(_ io.Reader, digest []byte, _ crypto.SignerOpts) ([]byte, error) {
	out := filepath.Join(p.dir, "signature")
	if _, err := p.run(digest, "--id", storyID, "--sign", "--mechanism", "ECDSA", "--input-file", p.input(), "--output-file", out, "--signature-format", "rs"); err != nil {
		return nil, err
	}
	raw, err := os.ReadFile(out)
	if err != nil {
		return nil, err
	}
	if len(raw) != 96 {
		return nil, fmt.Errorf("a signature of %d bytes: %s", len(raw), hex.EncodeToString(raw))
	}
	return asn1.Marshal(struct{ R, S *big.Int }{new(big.Int).SetBytes(raw[:48]), new(big.Int).SetBytes(raw[48:])})
}

// readyFile is the demo's contract with other programs.
type readyFile struct {
	Nodes  []readyNode `json:"nodes"`
	CAFile string      `json:"ca_file"`
	Admin  readyAdmin  `json:"admin"`
	Slots  []readySlot `json:"slots"`
}

type readyNode struct {
	Name    string            `json:"name"`
	WebConf string            `json:"webconf"`
	Socket  string            `json:"socket"`
	Module  string            `json:"module"`
	Env     map[string]string `json:"env"`
	PID     int               `json:"pid"`
}

type readyAdmin struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

type readySlot struct {
	Label string `json:"label"`
	Mode  string `json:"mode"`
	PIN   string `json:"pin,omitempty"`
}

// writeReady writes the ready file, whole or not at all. It holds the secrets of the demo.
func (d *demo) writeReady() error {
	if d.ready == "" {
		return nil
	}
	r := readyFile{CAFile: d.caFile(), Admin: readyAdmin{demoUser, d.secrets.Password},
		Slots: []readySlot{{demoCA, "manual", d.secrets.PIN}, {Label: demoAuto, Mode: "generated"}}}
	for _, n := range d.nodes {
		m := n.conf.Modules[0]
		r.Nodes = append(r.Nodes, readyNode{n.name, n.conf.WebConf.URL, n.conf.Socket, m.Path, m.Env, n.daemon.Process.Pid})
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	tmp := d.ready + ".new"
	if err := os.WriteFile(tmp, append(b, '\n'), 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, d.ready)
}

// welcome says where to go.
func (d *demo) welcome() {
	n, m := d.nodes, d.nodes[0].conf.Modules[0]
	fmt.Fprintf(d.out, `
Three nodes with SoftHSM2 are running. Open WebConf on node1 in a browser:

    %s          (node2: %s, node3: %s)
    user      %s
    password  %s

The browser does not know the certificate. Import %s
as an authority, or compare the fingerprint in the browser with the one that "keyferry status" prints.
`, n[0].conf.WebConf.URL, n[1].conf.WebConf.URL, n[2].conf.WebConf.URL, demoUser, d.secrets.Password, d.caFile())
	switch {
	case d.travelled > 0:
		fmt.Fprintf(d.out, `
Another program has created the key %q on node1. Keyferry copied it to node2 and node3 in %.1f s, and
verified each copy with a test signature. See "Key coverage", and the receipts under "Key synchronization".
`, storyLabel, d.travelled.Seconds())
	case d.story && d.sync != cluster.Automatic:
		fmt.Fprintf(d.out, `
Another program has created the key %q on node1. "Key coverage" shows that node2 and node3 lack it.
Create a package under "Key synchronization" and download it. Then open WebConf on node2, upload the
package, check the preview, and import it.
`, storyLabel)
	}
	fmt.Fprintf(d.out, `
Create another key on node1, in the slot %[1]q with the code %[2]s:

    SOFTHSM2_CONF=%[3]s \
    pkcs11-tool --module %[4]s --token-label %[1]s --login --pin %[2]s \
        --keypairgen --key-type EC:prime256v1 --extractable --label my-key --id 02

Use the command line on node1:

    export KEYFERRY_SOCKET=%[5]s
    bin/keyferry coverage

Press Ctrl-C to stop the demo. Run the same command to continue.
`, demoCA, d.secrets.PIN, m.Env["SOFTHSM2_CONF"], m.Path, n[0].conf.Socket)
}
