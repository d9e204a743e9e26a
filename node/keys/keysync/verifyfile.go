package keysync

import (
	"bufio"
	"bytes"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/syncpkg"
)

// A FileVerdict is the result of verifying a package, a receipt or the result of a drill offline, against two certificates.
type FileVerdict struct {
	Kind     string           `json:"kind"` // "package", "receipt" or "drill"
	Header   *syncpkg.Header  `json:"header,omitempty"`
	Receipt  *syncpkg.Receipt `json:"receipt,omitempty"`
	Drill    *syncpkg.Drill   `json:"drill,omitempty"`
	Node     string           `json:"node"`                 // the signer
	KeyID    string           `json:"key_id"`               // thumbprint of the key in the certificate
	Owner    string           `json:"owner"`                // SHA-256 of the certificate
	Identity string           `json:"identity"`             // SHA-256 of the certificate
	Findings []string         `json:"findings"`             // what is wrong
	Unjudged []string         `json:"not_judged,omitempty"` // what only a node of the cluster can check
}

// Good reports whether there are no findings.
func (v *FileVerdict) Good() bool { return len(v.Findings) == 0 }

func (v *FileVerdict) addFinding(err error) {
	if err != nil {
		v.Findings = append(v.Findings, err.Error())
	}
}

// VerifyFile verifies a package, a receipt or the result of a drill against the owner certificate and the signer's identity
// certificate. It needs no daemon, trusts nothing in the file, and lists what it cannot check. An error means that the file is
// unreadable or is none of these.
func VerifyFile(r io.Reader, owner, pic *x509.Certificate, now time.Time) (*FileVerdict, error) {
	v := &FileVerdict{Kind: "package", Owner: identity.Fingerprint(owner), Identity: identity.Fingerprint(pic), Findings: []string{}}
	key, ok := pic.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return nil, errors.New("the identity certificate is not for an EC key, so it does not belong to a node")
	}
	var err error
	if v.KeyID, err = syncpkg.Thumbprint(key); err != nil {
		return nil, fmt.Errorf("the identity certificate: %w", err)
	}
	trust := func(_, node, kid string) (*ecdsa.PublicKey, error) { return key, v.checkSigner(pic, node, kid) }
	in := bufio.NewReader(r)
	switch {
	case IsDrill(in):
		err = v.verifyDrill(in, trust)
	case IsReceipt(in):
		err = v.verifyReceipt(in, trust)
	default:
		err = v.verifyPackage(in, now, trust)
	}
	if err != nil {
		return nil, err
	}
	at := now
	switch { // a receipt or a result does not expire: the certificates had to be valid when it was signed
	case v.Receipt != nil:
		at = v.Receipt.Time
	case v.Drill != nil:
		at = v.Drill.Time
	}
	v.addFinding(identity.CheckOwner(owner, at))
	_, err = identity.CheckIdentity(pic, owner, at)
	v.addFinding(err)
	return v, nil
}

// checkSigner checks that the certificate matches the node and key that a signature names.
func (v *FileVerdict) checkSigner(pic *x509.Certificate, node, kid string) error {
	v.Node = node
	switch {
	case pic.Subject.CommonName != node:
		return fmt.Errorf("the identity certificate is that of %q", pic.Subject.CommonName)
	case kid != v.KeyID:
		return fmt.Errorf("it is signed with another key of node %s than the one in the identity certificate: the node has replaced its key (key %s)", node, kid)
	}
	return nil
}

func (v *FileVerdict) verifyReceipt(r io.Reader, trust syncpkg.Trust) error {
	v.Kind = "receipt"
	v.Unjudged = []string{"whether the node is a member now", "whether the cluster knows the package, and this very file of it",
		"the proofs of the keys: those take their public keys"}
	jws, err := readReceipt(r)
	if err != nil {
		return err
	}
	receipt, err := syncpkg.VerifyReceipt(jws, trust)
	v.addFinding(err)
	if err == nil {
		v.Receipt = &receipt
	}
	return nil
}

// IsDrill reports whether r starts like the result of a drill. It consumes no input.
func IsDrill(r *bufio.Reader) bool {
	const longerThanHeader = 256
	first, _ := r.Peek(longerThanHeader)
	return syncpkg.IsDrill(string(first))
}

func (v *FileVerdict) verifyDrill(r io.Reader, trust syncpkg.Trust) error {
	v.Kind = "drill"
	v.Unjudged = []string{"whether the node is a member now", "whether the drill covered all slots, and the backup is still stored",
		"the proofs of the keys: those take their public keys"}
	jws, err := readStatement(r, syncpkg.MaxDrill)
	if err != nil {
		return err
	}
	drill, err := syncpkg.VerifyDrill(jws, trust)
	v.addFinding(err)
	if err == nil {
		v.Drill = &drill
	}
	return nil
}

// verifyPackage verifies a package, reading it to the end.
func (v *FileVerdict) verifyPackage(in *bufio.Reader, now time.Time, trust syncpkg.Trust) error {
	v.Unjudged = []string{"whether the node is a member now, and which nodes trust it", "whether the receivers can open it, and what is in it"}
	first, _ := in.Peek(sniffLen)
	first = bytes.Clone(first)
	head, err := syncpkg.ReadHead(in)
	if err != nil {
		return explainWrongFile(first, err)
	}
	h := head.Header
	v.Header = &h
	key, err := trust(h.Cluster, h.Source, head.KeyID)
	if err == nil {
		err = head.Verify(key)
	}
	v.addFinding(err)
	v.addFinding(head.CheckBody(in))
	switch clock := now.UTC().Format(time.RFC3339); {
	case !now.Before(h.Expires):
		v.addFinding(fmt.Errorf("it expired at %s (the clock of this machine says %s)", h.Expires.UTC().Format(time.RFC3339), clock))
	case now.Add(syncpkg.MaxSkew).Before(h.Created):
		v.addFinding(fmt.Errorf("it is from the future: created at %s (the clock of this machine says %s)", h.Created.UTC().Format(time.RFC3339), clock))
	}
	return nil
}

func readReceipt(r io.Reader) (string, error) { return readStatement(r, syncpkg.MaxReceipt) }

// readStatement reads a JWS of at most limit bytes, and trims the line ending that editors and shells add.
func readStatement(r io.Reader, limit int64) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+3))
	return strings.TrimRight(string(b), "\r\n"), err
}
