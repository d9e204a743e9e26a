package backup

import (
	"archive/tar"
	"bytes"
	"crypto"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/syncpkg"
)

// A Writer creates a backup. Its parts go to a file of the caller first, since the manifest has their digests and comes
// before them.
type Writer struct {
	ID string // of the backup

	staged io.ReadWriteSeeker
	public hpke.PublicKey
	domain string
	parts  []Part
}

// NewWriter begins a backup that the recovery code with this public key opens. staged is an empty temporary file.
func NewWriter(staged io.ReadWriteSeeker, public []byte) (*Writer, error) {
	key, err := hpke.MLKEM1024P384().NewPublicKey(public)
	if err != nil {
		return nil, fmt.Errorf("the public key for backups cannot be used: %w", err)
	}
	id := make([]byte, 16)
	rand.Read(id)
	return &Writer{ID: hex.EncodeToString(id), staged: staged, public: key, domain: Digest(public)}, nil
}

// Add writes one part. The caller sets Name and Kind of p, and for keys also Slot and Keys. The output of content is sealed,
// except for keys, which come in a package that is already sealed.
func (w *Writer) Add(p Part, content func(io.Writer) error) error {
	digest := sha256.New()
	counted := new(counter)
	out := io.MultiWriter(w.staged, digest, counted)
	err := error(nil)
	if p.sealed() {
		var s *sealer
		if s, err = newSealer(out, w.public, w.ID, p.Name); err == nil {
			if err = content(s); err == nil {
				err = s.Close()
			}
			clear(s.buf[:cap(s.buf)])
		}
	} else {
		err = content(out)
	}
	if err != nil {
		return fmt.Errorf("part %s of the backup: %w", p.Name, err)
	}

	p.Size = int64(*counted)
	p.SHA256 = hex.EncodeToString(digest.Sum(nil))
	w.parts = append(w.parts, p)
	return nil
}

type counter int64

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// Finish signs the manifest with the node's identity key and writes the backup. The caller sets the cluster, node,
// certificates and keys in m; Finish fills in the rest.
func (w *Writer) Finish(out io.Writer, m Manifest, signer crypto.Signer) (Manifest, error) {
	m.Format = Format
	m.ID = w.ID
	m.Domain = w.domain
	m.Created = m.Created.UTC().Truncate(time.Second)
	m.Parts = w.parts
	text := readme(m)
	m.Parts = slices.Insert(slices.Clone(w.parts), 0, Part{Name: readmeName, Kind: KindReadme, Size: int64(len(text)), SHA256: Digest(text)})
	manifest, err := m.encode()
	if err != nil {
		return m, err
	}
	if _, err := decodeManifest(manifest); err != nil { // so that a bug shows now, not during a restore
		return m, err
	}

	signature, err := syncpkg.SignBackup(manifest, signer)
	if err != nil {
		return m, err
	}
	if _, err := w.staged.Seek(0, io.SeekStart); err != nil {
		return m, err
	}

	t := tar.NewWriter(out)
	put := func(name string, size int64, from io.Reader) error {
		err := t.WriteHeader(header(name, size, m.Created))
		if err == nil {
			_, err = io.CopyN(t, from, size)
		}
		return err
	}

	for _, f := range []struct {
		name string
		text []byte
	}{{readmeName, text}, {manifestName, manifest}, {signatureName, []byte(signature)}, {sumsName, m.sums()}} {
		if err := put(f.name, int64(len(f.text)), bytes.NewReader(f.text)); err != nil {
			return m, err
		}
	}

	for _, p := range m.Parts[1:] {
		if err := put(p.Name, p.Size, w.staged); err != nil {
			return m, err
		}
	}
	return m, t.Close()
}

const (
	manifestName  = "manifest.json"
	signatureName = "manifest.jws"
	sumsName      = "SHA256SUMS"
)

func header(name string, size int64, created time.Time) *tar.Header {
	return &tar.Header{Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o400, ModTime: created, Format: tar.FormatUSTAR}
}

const readmeName = "README.txt"

// readme explains the file and how to open it to anyone who finds it, perhaps in ten years and without Keyferry.
func readme(m Manifest) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "Backup of the Keyferry cluster %s\n\n", m.Cluster.Name)
	fmt.Fprintf(&b, "Created:  %s by node %s\n", m.Created.Format("2006-01-02 15:04 UTC"), m.Node)
	fmt.Fprintf(&b, "Program:  Keyferry %s (github.com/keyferry/keyferry)\n", m.Program)
	b.WriteString("\nWhat it takes to restore it\n")
	b.WriteString("- the recovery code of this cluster: eight groups of four characters, on paper\n")
	if m.Level == LevelCards {
		b.WriteString("- for the keys: the smart cards for backups of this cluster\n")
	}
	if slices.ContainsFunc(m.Parts, func(p Part) bool { return p.Under != "" }) {
		b.WriteString("- for some keys: an HSM of the same kind with your wrapping key (wrap key or DKEK), or its shares\n")
	}

	b.WriteString("- a new machine with an HSM and this version of Keyferry, or a later one\n")
	b.WriteString("- for an account of a security officer: its password\n")
	b.WriteString("\nHow to check it, without the recovery code\n")
	b.WriteString("    keyferry backup verify FILE --owner owner.pem\n")
	b.WriteString("or, without Keyferry:\n")
	b.WriteString("    tar -xf FILE && sha256sum -c SHA256SUMS\n")
	b.WriteString("\nHow to restore the cluster, on a machine where Keyferry was just installed\n")
	b.WriteString("    keyferry cluster restore DIRECTORY-WITH-ALL-BACKUPS\n")

	if m.Level == LevelNone {
		b.WriteString("\nThis backup contains no keys of HSMs.\n")
	} else {
		b.WriteString("\nHow to restore keys, on a node whose slots exist and are active\n")
		b.WriteString("    keyferry backup restore FILE --all-slots\n")
	}
	return []byte(b.String())
}
