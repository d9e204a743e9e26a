// This file stores the enrollment, which is the client's credentials and its description of the cluster, in the agent's directory.

package agent

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"golang.org/x/sys/unix"
)

// The files in an agent's directory.
const (
	enrollmentFile = "enrollment.json"
	pendingFile    = "pending.json" // holds an unfinished enrollment
)

// An enrollment is the client's stored state. It is a single file, so that updates are atomic.
type enrollment struct {
	Client    string            `json:"client"`
	Cluster   string            `json:"cluster"`
	Slot      string            `json:"slot"`
	Token     string            `json:"token,omitempty"`
	Rights    []p11client.Right `json:"rights"`
	Until     time.Time         `json:"until,omitzero"`
	Nodes     []p11client.Node  `json:"nodes"`
	Index     uint64            `json:"index"`
	Addresses map[string]string `json:"addresses,omitempty"` // at which nodes were reached during the enrollment
	Replicas  bool              `json:"replicas,omitempty"`  // it is a CredentialFile
	OnNode    bool              `json:"on_node,omitempty"`   // it is written by the daemon of this machine: see NodeCredential
	OwnNode   string            `json:"own_node,omitempty"`  // with OnNode: the name of that daemon's node

	Secret      []byte      `json:"secret"` // also identifies the enrollment
	Certificate *credential `json:"certificate"`
	Previous    *credential `json:"previous,omitempty"` // the certificate before the last renewal, for nodes that do not know the current one
	Next        *credential `json:"next,omitempty"`     // during a renewal
}

func (e enrollment) complete() bool {
	return e.Certificate != nil && len(e.Secret) > 0 && len(e.Nodes) > 0
}

func (e enrollment) welcome() p11client.Welcome {
	return p11client.Welcome{Client: e.Client, Cluster: e.Cluster, Slot: e.Slot, Token: e.Token, Rights: e.Rights, Until: e.Until,
		Nodes: e.Nodes, Index: e.Index}
}

func (e *enrollment) applyWelcome(w p11client.Welcome) {
	e.Client = w.Client
	e.Cluster = w.Cluster
	e.Slot = w.Slot
	e.Token = w.Token
	e.Rights = w.Rights
	e.Until = w.Until
	e.Nodes = w.Nodes
	e.Index = w.Index
}

// A credential is a certificate with its key. It is stored in PEM.
type credential tls.Certificate

func newCredential() (*credential, error) {
	c, err := p11client.NewCertificate(time.Now())
	return (*credential)(c), err
}

func (c *credential) tls() *tls.Certificate { return (*tls.Certificate)(c) }

func (c *credential) MarshalText() ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]})
	return append(certificate, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), err
}

func (c *credential) UnmarshalText(text []byte) error {
	pair, err := tls.X509KeyPair(text, text)
	*c = credential(pair)
	return err
}

// A store is an agent's directory.
type store string

func (s store) path(name string) string { return filepath.Join(string(s), name) }

// lock keeps the service and the enroll command from writing at the same time.
func (s store) lock() (unlock func() error, err error) {
	dir, err := os.Open(string(s))
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		dir.Close()
		return nil, fmt.Errorf("lock %s: %w", s, err)
	}
	return dir.Close, nil
}

// load reads a file. Like save, it cannot leave the directory, because root runs it on files that another user owns.
func load[T any](s store, name string) (v T, err error) {
	root, err := os.OpenRoot(string(s))
	if err != nil {
		return v, err
	}
	defer root.Close()
	content, err := root.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(content, &v)
	}
	if err != nil {
		return v, fmt.Errorf("%s cannot be read: %w", s.path(name), err)
	}
	return v, nil
}

func (s store) enrollment() (enrollment, error) {
	e, err := load[enrollment](s, enrollmentFile)
	if err == nil && !e.complete() {
		err = fmt.Errorf("%s is incomplete", s.path(enrollmentFile))
	}
	return e, err
}

// save replaces a file atomically and durably. The file belongs to the owner of the directory. The caller holds the lock.
func save[T any](s store, name string, v T) error {
	content, err := json.MarshalIndent(v, "", "  ")
	if err == nil {
		err = s.write(name, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("%s cannot be written: %w", s.path(name), err)
	}
	return nil
}

func (s store) write(name string, content []byte) error {
	root, err := os.OpenRoot(string(s))
	if err != nil {
		return err
	}
	defer root.Close()

	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()

	info, err := dir.Stat()
	if err != nil {
		return err
	}

	temporary := name + ".new"
	if err := root.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer root.Remove(temporary)

	if owner := info.Sys().(*syscall.Stat_t); os.Geteuid() == 0 && owner.Uid != 0 {
		err = f.Chown(int(owner.Uid), int(owner.Gid))
	}
	if err == nil {
		_, err = f.Write(content)
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := root.Rename(temporary, name); err != nil {
		return err
	}
	return dir.Sync()
}

// update stores a later state of an enrollment, unless the machine has been enrolled again.
func (s store) update(e enrollment) error {
	unlock, err := s.lock()
	if err != nil {
		return err
	}
	defer unlock()
	stored, err := s.enrollment()
	if err != nil {
		return err
	}
	if !bytes.Equal(stored.Secret, e.Secret) {
		return errors.New("this machine has been enrolled again")
	}
	return save(s, enrollmentFile, e)
}
