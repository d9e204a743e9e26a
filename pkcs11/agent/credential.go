// Replicas share one enrollment, in a file. This file creates and replaces that, for "keyferry-client credential".

package agent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"golang.org/x/sys/unix"
)

// A CredentialFile is the enrollment of a client for replicas. People create and replace it, and agents only read it.
type CredentialFile struct {
	Path    string
	Address string // of the node, instead of the one in the code
	PIN     string // for Create; generated if empty
	End     bool   // go on even if that ends a credential which running replicas may use

	dial failover.Dialer // for tests
}

// readCredential follows links and accepts any mode, because Kubernetes links the files of a secret and lets everyone read them.
func readCredential(path string) (enrollment, error) {
	content, err := files.ReadSmall(path)
	return parseCredential(path, content, err)
}

// readPipedCredential reads a credential that can be read only once, such as the output of a secret store's command.
func readPipedCredential(path string) (enrollment, error) {
	content, err := files.Read(path, 1<<20, "a credential")
	return parseCredential(path, content, err)
}

// parseCredential returns the credential in the content of a file, or explains the error of reading it.
func parseCredential(path string, content []byte, err error) (enrollment, error) {
	var e enrollment
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = cause.Err
	}

	if err == nil {
		content, err = files.Text(content)
	}

	switch {
	case errors.Is(err, fs.ErrPermission):
		return e, fmt.Errorf("this user (uid %d) may not read the credential %s: change its mode or group, in Kubernetes with fsGroup", os.Geteuid(), path)
	case err != nil:
		return e, fmt.Errorf(`the credential %s cannot be read (%w): name the file that "keyferry-client credential create" has written`, path, err)
	case json.Unmarshal(content, &e) != nil || !e.complete(): // the error could quote a secret
		return e, fmt.Errorf(`%s is not a whole credential: use the file as "keyferry-client credential create" has written it, not encoded in Base64`, path)
	case !e.Replicas && !e.OnNode:
		return e, fmt.Errorf("%s is the enrollment of one machine, which cannot be shared: have a crypto officer add a client for replicas", path)
	}

	return e, nil
}

func (f CredentialFile) dir() store      { return store(filepath.Dir(f.Path)) }
func (f CredentialFile) name() string    { return filepath.Base(f.Path) }
func (f CredentialFile) pending() string { return f.name() + ".pending" }

// checkPath refuses a pipe, because the new key is stored beside the file before a node gets it.
func (f CredentialFile) checkPath() error {
	if files.IsStream(f.Path) {
		return fmt.Errorf("%s is not a regular file, which is needed so that an interrupted command can be repeated: name one", f.Path)
	}
	return nil
}

func (f CredentialFile) check() error {
	if err := checkOptions(f.PIN, f.Address); err != nil {
		return err
	}
	if err := unix.Access(string(f.dir()), unix.R_OK|unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("%s cannot be written (%w): use a file in a directory of your own", f.Path, err)
	}
	return nil
}

// CheckCreate returns an error if Create would fail with any code.
func (f CredentialFile) CheckCreate() error {
	if err := f.checkPath(); err != nil {
		return err
	}
	if _, err := os.Lstat(f.Path); err == nil {
		if _, err := os.Lstat(f.dir().path(f.pending())); err != nil { // otherwise the code decides whether this repeats an attempt
			return f.exists()
		}
	}
	return f.check()
}

func (f CredentialFile) exists() error {
	return fmt.Errorf(`%s exists: name another file, or run "keyferry-client credential replace" for the credential in it`, f.Path)
}

// CheckReplace returns an error if Replace would fail with any code.
func (f CredentialFile) CheckReplace() error {
	_, err := readCredential(f.Path)
	return cmp.Or(f.checkPath(), err, f.check())
}

// Create writes a credential with a new PIN, and passes the result to show. Until show has succeeded, it can be repeated with the
// same code.
func (f CredentialFile) Create(ctx context.Context, code p11client.EnrollmentCode, show func(Enrolled) error) error {
	if err := f.CheckCreate(); err != nil {
		return err
	}

	return f.write(code, f.PIN == "", show, func(p pendingEnrollment) (e enrollment, err error) {
		// The file may exist only if an earlier attempt with this code has written it.
		if old, err := readCredential(f.Path); !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(old.Secret, p.Secret) {
			return e, f.exists()
		}
		machine, _ := os.Hostname() // only for display
		w, err := askNode(ctx, f.dial, codeNode(code, f.Address), p.Certificate, func(c *p11client.Conn) (p11client.Welcome, error) {
			return p11client.OpCreateCredential.Call(c, p11client.NewProof(p.Secret, []byte(cmp.Or(f.PIN, p.PIN))),
				p11client.CreateCredential{Enroll: p11client.Enroll{Secret: code.Secret[:], Machine: machine}, EndCurrent: f.End})
		})
		e = enrollment{Replicas: true, Secret: p.Secret, Certificate: p.Certificate}
		e.applyWelcome(w)
		return e, err
	})
}

// Replace gives the file a new key and the current nodes. The PIN stays, and the credential that was in the file keeps working.
func (f CredentialFile) Replace(ctx context.Context, code p11client.EnrollmentCode, show func(Enrolled) error) error {
	if err := f.CheckReplace(); err != nil {
		return err
	}

	return f.write(code, false, show, func(p pendingEnrollment) (enrollment, error) {
		e, err := readCredential(f.Path)
		if err != nil || e.Certificate.Leaf.Equal(p.Certificate.Leaf) { // an earlier attempt has written it
			return e, err
		}

		replace := func(from *credential) (p11client.Welcome, error) {
			return askNode(ctx, f.dial, codeNode(code, f.Address), from, func(c *p11client.Conn) (p11client.Welcome, error) {
				return p11client.OpReplaceCredential.Call(c, nil,
					p11client.ReplaceCredential{Secret: code.Secret[:], Certificate: p.Certificate.Leaf.Raw, EndOther: f.End})
			})
		}

		from := e.Certificate
		w, err := replace(from)
		if p11client.CodeOf(err) == p11client.UnknownClient && e.Previous != nil { // as after a restore
			from = e.Previous
			w, err = replace(from)
		}
		if code := p11client.CodeOf(err); code == p11client.UnknownClient || code == p11client.Expired {
			err = fmt.Errorf(`%s cannot be replaced: %w; use the newest file, or start again with "keyferry-client credential create"`, f.Path, err)
		}

		e.Certificate = p.Certificate
		e.Previous = from
		e.applyWelcome(w)
		return e, err
	})
}

// write stores the new key before register sends it to a node, so that neither a crash nor a lost reply wastes the code.
func (f CredentialFile) write(code p11client.EnrollmentCode, newPIN bool, show func(Enrolled) error,
	register func(pendingEnrollment) (enrollment, error)) error {
	dir := f.dir()
	unlock, err := dir.lock()
	if err != nil {
		return err
	}
	defer unlock()

	_, err = os.Lstat(dir.path(f.pending()))
	first := err != nil
	p, err := preparePending(dir, f.pending(), code, newPIN)
	if err == nil {
		err = save(dir, f.pending(), p)
	}
	if err != nil {
		return err
	}

	e, err := register(p)
	if code := p11client.CodeOf(err); err != nil && first && !code.Local() && code != p11client.Incomplete {
		os.Remove(dir.path(f.pending())) // the node has refused the only attempt
	}
	if err != nil {
		return err
	}

	result := Enrolled{Welcome: e.welcome(), CertificateUntil: e.Certificate.Leaf.NotAfter}
	if newPIN {
		result.PIN = p.PIN
	}
	if err = f.save(e); err == nil {
		err = show(result)
	}
	if err != nil {
		return fmt.Errorf("%w; repeat the command with the same code", err)
	}
	return os.Remove(dir.path(f.pending()))
}

// save writes the file. If root creates it, it belongs to the owner of its directory.
func (f CredentialFile) save(e enrollment) error {
	content, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return err
	}

	out := files.Output{Path: f.Path, Mode: 0o600}
	var dir unix.Stat_t
	if os.Geteuid() == 0 && unix.Stat(string(f.dir()), &dir) == nil && dir.Uid != 0 {
		out.Owner = &files.Owner{UID: int(dir.Uid), GID: int(dir.Gid)}
	}

	if err := files.SaveBytes(out, append(content, '\n')); err != nil {
		return fmt.Errorf("%s cannot be written: %w", f.Path, err)
	}
	return nil
}
