package backup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/syncpkg"
)

// A File is a backup that is complete and signed by the node that it names. Believe checks whether to trust that node.
type File struct {
	Manifest Manifest
	Owner    *x509.Certificate
	Identity *x509.Certificate

	members map[string]member // by name
}

// ErrCutOff means that the end of a backup is missing.
var ErrCutOff = errors.New("the file ends too early: it was not copied completely")

var errNoTar = errors.New("this is not a backup of Keyferry: it is not a tar or zip file")

// Read checks a whole backup without opening anything in it: all digests, the certificates as of the time when it was created, and
// the signature. It needs no recovery code. The backup may have been packed again or compressed, as FORMAT.md describes.
func Read(from io.ReaderAt, size int64) (*File, error) {
	u := newUnpacker(size)
	a, err := u.unpack(io.NewSectionReader(from, 0, size))
	if err != nil {
		return nil, err
	}

	f := &File{members: a.members}
	switch err := f.verify(); {
	case err != nil && a.formatErr != nil: // which is the cause
		return nil, fmt.Errorf("%w: use another copy of the backup", a.formatErr)
	case err != nil:
		return nil, err
	case a.formatErr != nil:
		return nil, fmt.Errorf("%w, but the signed contents are intact: %s", a.formatErr, packAgain)
	}

	u.release()
	return f, nil
}

func (f *File) verify() error {
	manifest, err := readText(f.members, manifestName, maxManifest)
	if err != nil {
		return err
	}
	if f.Manifest, err = decodeManifest(manifest); err != nil {
		return err
	}

	signature, err := readText(f.members, signatureName, maxSignature)
	if err != nil {
		return err
	}
	if err := f.verifySignature(string(signature), manifest); err != nil {
		return err
	}

	if sums, err := readText(f.members, sumsName, maxManifest); err != nil {
		return err
	} else if !bytes.Equal(sums, f.Manifest.sums()) {
		return damaged(sumsName)
	}

	parts := slices.Clone(f.Manifest.Parts) // in the order of the archive, so that a compressed one is read once
	slices.SortFunc(parts, func(a, b Part) int { return f.members[a.Name].order - f.members[b.Name].order })
	for _, p := range parts {
		if _, err := io.Copy(io.Discard, f.Raw(p)); err != nil {
			return err
		}
	}
	return nil
}

// Peek returns the manifest of a backup, without verifying the backup.
func Peek(from io.ReaderAt, size int64) (Manifest, error) {
	a, err := newUnpacker(size).unpack(io.NewSectionReader(from, 0, size))
	if err != nil {
		return Manifest{}, err
	}
	text, err := readText(a.members, manifestName, maxManifest)
	if err != nil {
		return Manifest{}, cmp.Or(a.formatErr, err)
	}
	return decodeManifest(text)
}

func readText(members map[string]member, name string, most int64) ([]byte, error) {
	m, ok := members[name]
	switch {
	case !ok:
		return nil, missing(name)
	case m.size > most:
		return nil, fmt.Errorf("%s in the backup has %d bytes, more than the %d allowed", name, m.size, most)
	}
	return io.ReadAll(m.open())
}

func missing(name string) error {
	return fmt.Errorf("%s is missing from the backup: pack all of its files, or use another copy", name)
}

func damaged(name string) error {
	return fmt.Errorf("%s in the backup is damaged: it does not have the digest that manifest.json says, so use another copy of the backup", name)
}

// verifySignature verifies the signature of the manifest, and its signer.
func (f *File) verifySignature(signature string, manifest []byte) error {
	m := f.Manifest
	var err error
	if f.Owner, err = x509.ParseCertificate(m.Owner); err != nil {
		return fmt.Errorf("the owner certificate in the backup cannot be read: %w", err)
	}
	if f.Identity, err = x509.ParseCertificate(m.Identity); err != nil {
		return fmt.Errorf("the identity certificate in the backup cannot be read: %w", err)
	}
	if err := identity.CheckOwner(f.Owner, m.Created); err != nil {
		return fmt.Errorf("the owner certificate in the backup: %w", err)
	}

	key, err := identity.CheckIdentity(f.Identity, f.Owner, m.Created)
	if err != nil {
		return err
	}
	if f.Identity.Subject.CommonName != m.Node {
		return fmt.Errorf("the backup says that it is from node %q, and was signed by %q", m.Node, f.Identity.Subject.CommonName)
	}
	if err := syncpkg.VerifyBackup(signature, manifest, key); err != nil {
		return fmt.Errorf("the signature of the backup: %w", err)
	}
	return nil
}

// Believe checks that the backup is of the cluster that the recovery code belongs to. Only after that may anything in it be
// used: anyone who can write to a destination can create a backup of a cluster of their own.
func (f *File) Believe(c *Code) error {
	public, err := c.Public()
	if err != nil {
		return err
	}
	if Digest(public) != f.Manifest.Domain {
		return ErrCode
	}

	vouch, err := c.Vouch(f.Manifest.Cluster.ID, f.Manifest.Owner)
	if err != nil {
		return err
	}
	if subtle.ConstantTimeCompare(vouch, f.Manifest.Vouch) != 1 {
		return ErrOwner
	}
	return nil
}

// Open returns the content of a sealed part. Call Believe first. If the part has changed since Read, reading fails at its
// end at the latest, so use nothing until then.
func (f *File) Open(p Part, c *Code) (io.Reader, error) {
	if err := f.Believe(c); err != nil {
		return nil, err
	}
	if !p.sealed() {
		return nil, fmt.Errorf("part %s of the backup is not encrypted with the recovery code", p.Name)
	}
	key, err := c.Key()
	if err != nil {
		return nil, err
	}
	return newOpener(f.Raw(p), key, f.Manifest.ID, p.Name)
}

// Raw returns a part as it is in the file.
func (f *File) Raw(p Part) io.Reader {
	m, ok := f.members[p.Name]
	switch {
	case !ok:
		return errorReader{missing(p.Name)}
	case m.size != p.Size:
		return errorReader{damaged(p.Name)}
	}
	return &digestReader{in: m.open(), part: p, digest: sha256.New()}
}

// digestReader compares the digest again while a part is read: the file may have changed since.
type digestReader struct {
	in     io.Reader
	part   Part
	digest interface {
		io.Writer
		Sum([]byte) []byte
	}
}

func (c *digestReader) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.digest.Write(p[:n])
	if err == io.EOF && hex.EncodeToString(c.digest.Sum(nil)) != c.part.SHA256 {
		err = damaged(c.part.Name)
	}
	return n, err
}
