package identity

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/files"
)

// maxFile bounds a file with certificates or a request: a chain of two has 3 KiB.
const maxFile = 64 << 10

// A Store is the certificate store of one installation: a directory with the certificate of its owner, and for
// each device a certificate and, while it waits, a request. All are PEM and none is secret. Files are written
// whole or not at all.
type Store struct{ dir string }

const ownerFile = "owner.crt"

// OpenStore opens a certificate store, and makes the directory where there is none.
func OpenStore(dir string) (*Store, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("certificate store: %w", err)
	}
	return &Store{dir}, nil
}

// Path is where the file of a device is. Serial numbers come from others too: what is not plain in them is escaped,
// so that none leads out of the directory.
func (s *Store) path(serial, ending string) string {
	var b strings.Builder
	for _, c := range []byte(serial) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	name := b.String()
	if name+ending == ownerFile {
		name = "%" + fmt.Sprintf("%02X", name[0]) + name[1:]
	}
	return filepath.Join(s.dir, name+ending)
}

// OwnerPath, CertificatePath and RequestPath are where the store keeps what they name.
func (s *Store) OwnerPath() string                    { return filepath.Join(s.dir, ownerFile) }
func (s *Store) CertificatePath(serial string) string { return s.path(serial, ".crt") }
func (s *Store) RequestPath(serial string) string     { return s.path(serial, ".csr") }

// Owner is the owner's certificate, nil when the store has none yet.
func (s *Store) Owner() (*x509.Certificate, error) { return s.certificate(s.OwnerPath()) }

// Certificate is the certificate of a device, nil when the store has none.
func (s *Store) Certificate(serial string) (*x509.Certificate, error) {
	return s.certificate(s.CertificatePath(serial))
}

func (s *Store) certificate(path string) (*x509.Certificate, error) {
	c, err := ReadCertificate(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return c, err
}

// CheckOwner refuses a second owner, nil for one that is still to be made: whoever uses the store takes each device
// in it for one of the owner's.
func (s *Store) CheckOwner(poc *x509.Certificate) error {
	have, err := s.Owner()
	if err != nil || have == nil || poc != nil && have.Equal(poc) {
		return err
	}
	return fmt.Errorf("the certificate store %s belongs to another owner, %q (SHA-256 %s): use another directory with --store", s.dir, have.Subject, Fingerprint(have))
}

// PutOwner keeps the owner's certificate in place of the one that is there.
func (s *Store) PutOwner(poc *x509.Certificate) error {
	return WriteCertificates(s.OwnerPath(), poc)
}

// PutCertificate keeps the certificate of a device. The request that it answers is no longer waited for.
func (s *Store) PutCertificate(serial string, pic *x509.Certificate) error {
	if err := WriteCertificates(s.CertificatePath(serial), pic); err != nil {
		return err
	}
	r, err := s.Request(serial)
	if err != nil || r == nil || !SameKey(r.PublicKey, pic.PublicKey) {
		return nil // what cannot be read is not this certificate's request
	}
	return os.Remove(s.RequestPath(serial))
}

// Request is the certificate request of a device, nil when the store has none.
func (s *Store) Request(serial string) (*x509.CertificateRequest, error) {
	r, err := ReadRequest(s.RequestPath(serial))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return r, err
}

// PutRequest keeps a request, under the serial number that it names.
func (s *Store) PutRequest(r *x509.CertificateRequest) error {
	return files.Write(s.RequestPath(r.Subject.SerialNumber), EncodeRequest(r), 0o644)
}

// EncodeRequest is a request in PEM.
func EncodeRequest(r *x509.CertificateRequest) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: r.Raw})
}

// A Kept is what the store has of one device.
type Kept struct {
	Serial    string    `json:"serial"`
	Name      string    `json:"name"`
	Requested bool      `json:"requested"` // a request waits to be signed
	PIC       Certified `json:"pic"`
	Problem   string    `json:"problem,omitempty"`
}

// List is what the store has of devices, by serial number. A file that cannot be read is a problem in its row.
func (s *Store) List(now time.Time) ([]Kept, error) {
	files, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	owner, err := s.Owner()
	if err != nil {
		return nil, err
	}
	rows := map[string]*Kept{}
	row := func(serial string) *Kept {
		if rows[serial] == nil {
			rows[serial] = &Kept{Serial: serial, PIC: Certified{State: None}}
		}
		return rows[serial]
	}
	for _, f := range files {
		path := filepath.Join(s.dir, f.Name())
		switch filepath.Ext(f.Name()) {
		case ".crt":
			if f.Name() == ownerFile {
				continue
			}
			c, err := ReadCertificate(path)
			if err != nil {
				row(f.Name()).Problem = err.Error()
				continue
			}
			k := row(c.Subject.SerialNumber)
			k.Name, k.PIC = c.Subject.CommonName, Show(c, stateUnder(c, owner, now))
		case ".csr":
			r, err := ReadRequest(path)
			if err != nil {
				row(f.Name()).Problem = err.Error()
				continue
			}
			k := row(r.Subject.SerialNumber)
			k.Name, k.Requested = r.Subject.CommonName, true
		}
	}
	var all []Kept
	for _, k := range rows {
		all = append(all, *k)
	}
	slices.SortFunc(all, func(a, b Kept) int { return strings.Compare(a.Serial, b.Serial) })
	return all, nil
}

// stateUnder is the state of a PIC under an owner; a self-signed one has none.
func stateUnder(pic, owner *x509.Certificate, now time.Time) State {
	h := holdings{poc: owner, pic: pic}
	return h.identityState(now)
}

// EncodeCertificates is certificates in PEM.
func EncodeCertificates(chain ...*x509.Certificate) []byte {
	var b []byte
	for _, c := range chain {
		b = append(b, pem.EncodeToMemory(&pem.Block{Type: typeCertificate, Bytes: c.Raw})...)
	}
	return b
}

// WriteCertificates writes a PEM file, whole or not at all.
func WriteCertificates(path string, chain ...*x509.Certificate) error {
	return files.Write(path, EncodeCertificates(chain...), 0o644)
}
