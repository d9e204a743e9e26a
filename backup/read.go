package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/syncpkg"
)

// A File is a backup that is complete and signed by the node that it names. Whether to believe that node, Believe tells.
type File struct {
	Manifest Manifest
	Owner    *x509.Certificate
	Identity *x509.Certificate

	from   io.ReaderAt
	starts map[string]int64 // by part
}

// ErrCutOff says that the end of a backup is missing.
var ErrCutOff = errors.New("the file ends too early: it was not copied completely")

var errNoTar = errors.New("this is not a backup of Keyferry: it is not a tar file")

// Read checks a whole backup without opening anything in it: its form, all digests, the certificates as of the time when
// it was created, and the signature. It needs no recovery code.
func Read(from io.ReaderAt, size int64) (*File, error) {
	r := &reader{from: from, size: size}
	text, at, err := r.text(readmeName, maxReadme)
	if err != nil {
		return nil, err
	}
	manifest, atToo, err := r.text(manifestName, maxManifest)
	if err != nil {
		return nil, err
	}
	f := &File{from: from, starts: map[string]int64{}}
	if f.Manifest, err = decodeManifest(manifest); err != nil {
		return nil, err
	}
	m := &f.Manifest
	r.created = m.Created
	if !at.Equal(m.Created) || !atToo.Equal(m.Created) {
		return nil, errors.New("the times in the backup differ: it was changed")
	}
	if m.Parts[0].SHA256 != Digest(text) || m.Parts[0].Size != int64(len(text)) {
		return nil, damaged(readmeName)
	}
	signature, _, err := r.text(signatureName, maxSignature)
	if err != nil {
		return nil, err
	}
	if err := f.authentic(string(signature), manifest); err != nil {
		return nil, err
	}
	if sums, _, err := r.text(sumsName, maxManifest); err != nil {
		return nil, err
	} else if !bytes.Equal(sums, m.sums()) {
		return nil, damaged(sumsName)
	}
	for _, p := range m.Parts[1:] {
		if f.starts[p.Name], err = r.part(p); err != nil {
			return nil, err
		}
	}
	return f, r.end()
}

// Peek reads what a backup says it contains, and checks nothing else.
func Peek(from io.ReaderAt, size int64) (Manifest, error) {
	r := &reader{from: from, size: size}
	if _, _, err := r.text(readmeName, maxReadme); err != nil {
		return Manifest{}, err
	}
	text, _, err := r.text(manifestName, maxManifest)
	if err != nil {
		return Manifest{}, err
	}
	return decodeManifest(text)
}

func damaged(name string) error {
	return fmt.Errorf("%s in the backup is damaged: it does not have the digest that manifest.json says", name)
}

// authentic checks who signed the manifest.
func (f *File) authentic(signature string, manifest []byte) error {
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
// used: anyone who can write to the place where backups are stored can create a backup of a cluster of their own.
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

// Open gives the content of a sealed part, after Believe. A part that changed since Read fails at its end at the latest, so use
// nothing before.
func (f *File) Open(p Part, c *Code) (io.Reader, error) {
	if err := f.Believe(c); err != nil {
		return nil, err
	}
	if !p.sealed() {
		return nil, fmt.Errorf("part %s of the backup is not sealed with the recovery code", p.Name)
	}
	key, err := c.Key()
	if err != nil {
		return nil, err
	}
	return newOpener(f.Raw(p), key, f.Manifest.ID, p.Name)
}

// Raw gives a part as it is in the file.
func (f *File) Raw(p Part) io.Reader {
	return &checked{in: io.NewSectionReader(f.from, f.starts[p.Name], p.Size), part: p, digest: sha256.New()}
}

// checked compares the digest again while a part is read: the file may have changed since.
type checked struct {
	in     io.Reader
	part   Part
	digest interface {
		io.Writer
		Sum([]byte) []byte
	}
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.digest.Write(p[:n])
	if err == io.EOF && hex.EncodeToString(c.digest.Sum(nil)) != c.part.SHA256 {
		err = damaged(c.part.Name)
	}
	return n, err
}

// reader goes through the tar. Every file in it has one possible header, so there are no links, no other names and nothing
// between the files.
type reader struct {
	from    io.ReaderAt
	size    int64
	at      int64
	created time.Time
}

const block = 512

func (r *reader) bytes(n int64) ([]byte, error) {
	if r.at+n > r.size {
		return nil, ErrCutOff
	}
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(r.from, r.at, n), b)
	r.at += n
	return b, err
}

// head reads the header of the next file, which must have this name.
func (r *reader) head(name string) (*tar.Header, error) {
	if r.size == 0 {
		return nil, errors.New("the file is empty")
	}
	if r.size < block { // a tar begins with the name of its first file
		if b, err := r.bytes(min(r.size, int64(len(name)))); err == nil && string(b) != name[:len(b)] {
			return nil, errNoTar
		}
	}
	b, err := r.bytes(block)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(b, []byte{0x1f, 0x8b}) && gzipped(b) {
		return nil, errors.New("this file is compressed: decompress it with gunzip first")
	}
	h, err := tar.NewReader(bytes.NewReader(b)).Next()
	if err != nil && r.at == block {
		return nil, errNoTar
	} else if err != nil {
		return nil, fmt.Errorf("the backup is damaged before %s", name)
	}
	if h.Name != name && name == readmeName {
		return nil, fmt.Errorf("this is not a backup of Keyferry: it begins with %.60q", h.Name)
	} else if h.Name != name {
		return nil, fmt.Errorf("the backup has %.60q where %s belongs: it was changed", h.Name, name)
	}
	var want bytes.Buffer
	if err := tar.NewWriter(&want).WriteHeader(header(name, h.Size, h.ModTime)); err != nil || !bytes.Equal(want.Bytes(), b) {
		return nil, fmt.Errorf("%s is not stored in the backup as Keyferry does it: the file was changed or packed again", name)
	}
	return h, nil
}

func gzipped(b []byte) bool {
	_, err := gzip.NewReader(bytes.NewReader(b))
	return err == nil
}

// pad skips what fills the last block of a file.
func (r *reader) pad(size int64) error {
	return r.zeros((block - size%block) % block)
}

func (r *reader) zeros(n int64) error {
	b, err := r.bytes(n)
	if err == nil && bytes.Count(b, []byte{0}) != len(b) {
		err = errors.New("the backup has something between its parts: it was changed")
	}
	return err
}

// text reads a small file.
func (r *reader) text(name string, most int64) ([]byte, time.Time, error) {
	h, err := r.head(name)
	if err != nil {
		return nil, time.Time{}, err
	}
	if h.Size > most {
		return nil, h.ModTime, fmt.Errorf("%s in the backup has %d bytes, more than the %d allowed", name, h.Size, most)
	}
	b, err := r.bytes(h.Size)
	if err == nil {
		err = r.pad(h.Size)
	}
	if err == nil && !r.created.IsZero() && !h.ModTime.Equal(r.created) {
		err = errors.New("the times in the backup differ: it was changed")
	}
	return b, h.ModTime, err
}

// part checks a part and returns where it begins.
func (r *reader) part(p Part) (start int64, err error) {
	h, err := r.head(p.Name)
	if err != nil {
		return 0, err
	}
	if h.Size != p.Size || !h.ModTime.Equal(r.created) {
		return 0, damaged(p.Name)
	}
	start = r.at
	if start+p.Size > r.size {
		return 0, ErrCutOff
	}
	digest := sha256.New()
	if _, err := io.Copy(digest, io.NewSectionReader(r.from, start, p.Size)); err != nil {
		return 0, err
	}
	if hex.EncodeToString(digest.Sum(nil)) != p.SHA256 {
		return 0, damaged(p.Name)
	}
	r.at += p.Size
	return start, r.pad(p.Size)
}

// end wants the end of the tar, and of the file.
func (r *reader) end() error {
	if err := r.zeros(2 * block); err != nil {
		return err
	}
	if r.at != r.size {
		return errors.New("the backup goes on after its end: it was changed")
	}
	return nil
}
