package demo

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"io"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
)

// pkcs11Tool runs OpenSC's pkcs11-tool on a node's token. As a crypto.Signer it signs with the key RootID.
type pkcs11Tool struct {
	ctx    context.Context
	path   string
	node   *Node
	pin    string
	dir    string // with the files that it reads and writes
	public *ecdsa.PublicKey
}

func (p *pkcs11Tool) input() string { return filepath.Join(p.dir, "input") }

// run writes in to the input file and runs the tool. OpenSC 0.26 seeks in its input, so a pipe does not work.
func (p *pkcs11Tool) run(in []byte, args ...string) (string, error) {
	if err := os.WriteFile(p.input(), in, 0o600); err != nil {
		return "", err
	}

	m := p.node.Config.Modules[0]
	// The code is passed in the child's environment, where other users cannot see it.
	args = append([]string{"--module", m.Path, "--token-label", ManualSlot, "--login", "--pin", "env:KEYFERRY_DEMO_PIN"}, args...)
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

// createKey creates a P-384 key pair.
func (p *pkcs11Tool) createKey() error {
	_, err := p.run(nil, "--label", RootLabel, "--id", RootID, "--keypairgen", "--key-type", "EC:secp384r1", "--usage-sign", "--extractable")
	return err
}

// createCertificate creates a self-signed certificate for the key.
func (p *pkcs11Tool) createCertificate() error {
	// Not --read-object: OpenSC 0.23 cannot read EC public keys with OpenSSL 3.
	list, err := p.run(nil, "--list-objects", "--type", "pubkey")
	if err != nil {
		return err
	}
	if p.public, err = ParseListedKey(list, RootLabel, elliptic.P384()); err != nil {
		return err
	}

	now := time.Now()
	t := &x509.Certificate{SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: RootLabel, Organization: []string{"Demo"}},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0), IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	der, err := x509.CreateCertificate(rand.Reader, t, t, p.public, p)
	if err != nil {
		return err
	}
	_, err = p.run(der, "--label", RootLabel, "--id", RootID, "--write-object", p.input(), "--type", "cert")
	return err
}

// ParseListedKey finds a public key by its label in a listing of pkcs11-tool. The wording and line breaks differ between
// versions, so it looks for the value: an OCTET STRING with the uncompressed point.
func ParseListedKey(list, label string, curve elliptic.Curve) (*ecdsa.PublicKey, error) {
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
	if _, err := p.run(digest, "--id", RootID, "--sign", "--mechanism", "ECDSA", "--input-file", p.input(),
		"--output-file", out, "--signature-format", "rs"); err != nil {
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

// The label and the hexadecimal ID of the key that Options.Story creates.
const (
	RootLabel = "Demo Root CA"
	RootID    = "ca01"
)

// createRootCA creates a CA key on node1 with a program that is unaware of Keyferry.
func (c *Cluster) createRootCA(ctx context.Context) error {
	if !c.opts.Story || c.saved.Finished || c.closed[seat{ManualSlot, c.Nodes[0].Name}] {
		return nil
	}

	tool, err := exec.LookPath("pkcs11-tool")
	if err != nil {
		fmt.Fprintln(c.opts.Out, "pkcs11-tool is not installed (package opensc), so it creates no example key.")
		return nil
	}

	first := c.Nodes[0]
	list, err := first.api.coverage(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == RootLabel }) {
		return nil
	}

	dir, err := os.MkdirTemp("", "keyferry-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	p := &pkcs11Tool{ctx: ctx, path: tool, node: first, pin: c.saved.PIN, dir: dir}
	if err := p.createKey(); err != nil {
		return fmt.Errorf("creating a key with pkcs11-tool: %w", err)
	}
	if err := p.createCertificate(); err != nil {
		return fmt.Errorf("creating a certificate with pkcs11-tool: %w", err)
	}

	return first.Await(ctx, "the new key is listed with its certificate", func() (bool, error) {
		list, err := first.api.coverage(ctx)
		return err == nil && slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == RootLabel && k.Certs > 0 }), nil
	})
}
