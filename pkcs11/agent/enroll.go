// This file implements "keyferry-client enroll": it redeems a one-time code at a node, and stores the new credentials. After a crash
// or a lost reply, that can be repeated with the same code.

package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"golang.org/x/sys/unix"
)

// Limits of a PIN, in bytes. libp11 accepts no longer PIN.
const (
	MinPIN = 8
	MaxPIN = 31
)

const enrollTimeout = 30 * time.Second

// An Enrollment makes this machine a client.
type Enrollment struct {
	Dir     string
	Address string // of the node, instead of the one in the code
	PIN     string // generated if empty
	Replace bool

	dial failover.Dialer // for tests
}

// Enrolled is the result of an Enrollment.
type Enrolled struct {
	p11client.Welcome
	PIN      string // if it was generated
	Replaced string // the name of the client that this machine was enrolled as before

	CertificateUntil time.Time // when a CredentialFile expires
}

// pendingEnrollment holds the credentials needed to repeat an enrollment after a crash or a lost reply.
type pendingEnrollment struct {
	Code        string      `json:"code_sha256"`
	Secret      []byte      `json:"secret"`
	Certificate *credential `json:"certificate"`
	PIN         string      `json:"pin,omitempty"` // a generated PIN, until it has been shown
}

// Check returns an error if Run would fail with any code, so that the user is not asked for one in vain.
func (o Enrollment) Check() error {
	if err := checkOptions(o.PIN, o.Address); err != nil {
		return err
	}

	err := os.MkdirAll(o.Dir, 0o700)
	if err == nil {
		err = unix.Access(o.Dir, unix.R_OK|unix.W_OK|unix.X_OK)
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("this user may not write to %s: use sudo", o.Dir)
	} else if err != nil {
		return fmt.Errorf("%s cannot be used: %w", o.Dir, err)
	}

	if _, err := os.Lstat(store(o.Dir).path(pendingFile)); err == nil {
		return nil // the code decides whether this repeats an attempt
	}
	_, err = o.replaces(nil)
	return err
}

// checkOptions checks the PIN and the address that a user has chosen, if any.
func checkOptions(pin, address string) error {
	if pin != "" && (len(pin) < MinPIN || len(pin) > MaxPIN) {
		return fmt.Errorf("the PIN has %d bytes, and needs %d to %d", len(pin), MinPIN, MaxPIN)
	}
	if _, _, err := net.SplitHostPort(address); err != nil && address != "" {
		return fmt.Errorf("%q is not an address like hsm1.example.com:443", address)
	}
	return nil
}

// replaces returns the name of the client that an enrollment with secret would replace, or an error if that is not allowed.
func (o Enrollment) replaces(secret []byte) (string, error) {
	old, err := store(o.Dir).enrollment()
	switch {
	case errors.Is(err, fs.ErrNotExist) || (err == nil && string(old.Secret) == string(secret)):
		return "", nil
	case o.Replace:
		return old.Client, nil
	case err != nil:
		return "", fmt.Errorf("%w; to enroll again, add --replace", err)
	}
	return "", fmt.Errorf("this machine is already the client %s of the cluster %s. To enroll again, add --replace. "+
		"For a further slot, choose a free --slot-id, which needs its own directory", old.Client, old.Cluster)
}

// Run enrolls with a code, and passes the result to show. Until show has succeeded, Run can be repeated with the same code. An
// earlier enrollment stays in place until the node has accepted the new one.
func (o Enrollment) Run(ctx context.Context, code p11client.EnrollmentCode, show func(Enrolled) error) error {
	if err := o.Check(); err != nil {
		return err
	}

	dir := store(o.Dir)
	unlock, err := dir.lock()
	if err != nil {
		return err
	}
	defer unlock()

	p, err := preparePending(dir, pendingFile, code, o.PIN == "")
	if err != nil {
		return err
	}

	var result Enrolled
	if result.Replaced, err = o.replaces(p.Secret); err != nil {
		return err
	}
	if err := save(dir, pendingFile, p); err != nil {
		return err
	}

	node := codeNode(code, o.Address)
	machine, _ := os.Hostname() // only for display
	result.Welcome, err = askNode(ctx, o.dial, node, p.Certificate, func(c *p11client.Conn) (p11client.Welcome, error) {
		proof := p11client.NewProof(p.Secret, []byte(cmp.Or(o.PIN, p.PIN)))
		return p11client.OpEnroll.Call(c, proof, p11client.Enroll{Secret: code.Secret[:], Machine: machine})
	})
	if err != nil {
		return err
	}

	e := enrollment{Secret: p.Secret, Certificate: p.Certificate, Addresses: map[string]string{result.Node: node.Address}}
	e.applyWelcome(result.Welcome)
	if err := save(dir, enrollmentFile, e); err != nil {
		return fmt.Errorf("%w; repeat the command with the same code", err)
	}
	if o.PIN == "" {
		result.PIN = p.PIN
	}
	if err := show(result); err != nil {
		return fmt.Errorf("%w; repeat the command with the same code", err)
	}
	return os.Remove(dir.path(pendingFile))
}

// preparePending returns the credentials of an earlier attempt with the code, or new ones.
func preparePending(dir store, name string, code p11client.EnrollmentCode, newPIN bool) (pendingEnrollment, error) {
	sum := sha256.Sum256(code.Secret[:])
	p, err := load[pendingEnrollment](dir, name)
	if err != nil || p.Code != hex.EncodeToString(sum[:]) || p.Certificate == nil {
		p = pendingEnrollment{Code: hex.EncodeToString(sum[:]), Secret: make([]byte, 32)}
		rand.Read(p.Secret)
		if p.Certificate, err = newCredential(); err != nil {
			return p, err
		}
	}
	if newPIN && p.PIN == "" {
		p.PIN = rand.Text() // 26 letters and digits, which need no quoting in a PKCS#11 URI
	}
	return p, nil
}

// codeNode returns the node that has created a code, at another address if there is one.
func codeNode(code p11client.EnrollmentCode, address string) p11client.Node {
	node := code.Node()
	node.Address = cmp.Or(address, node.Address)
	return node
}

// askNode connects to the node of a code, and makes the call that redeems it.
func askNode(ctx context.Context, dial failover.Dialer, node p11client.Node, as *credential,
	call func(*p11client.Conn) (p11client.Welcome, error)) (w p11client.Welcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, enrollTimeout)
	defer cancel()
	if dial == nil {
		dial = p11client.Dial
	}

	c, err := dial(ctx, node, as.tls())
	switch {
	case errors.Is(err, p11client.ErrOtherNode):
		return w, fmt.Errorf("%s is not the node that has created the code: name that node with --node HOST:PORT, and not a load balancer", node.Address)
	case errors.Is(err, p11client.ErrClock), errors.Is(err, p11client.ErrNoProtocol):
		return w, fmt.Errorf("%s cannot be used: %w", node.Address, err)
	case err != nil:
		return w, fmt.Errorf("%s cannot be reached: %w; if the node has another address from here, add --node HOST:PORT", node.Address, failover.NetworkCause(err))
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.SetDeadline(time.Now()) })()

	w, err = call(c)
	switch code := p11client.CodeOf(err); {
	case code.Local() || code == p11client.Incomplete:
		return w, fmt.Errorf("%s has not confirmed the enrollment: %w; repeat the command as it is, with the same code", node.Address, failover.NetworkCause(err))
	case err == nil && len(w.Nodes) == 0:
		return w, fmt.Errorf("%s has named no nodes", node.Address)
	}
	return w, err
}
