package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"golang.org/x/sys/unix"
)

// Entrance is the way into a cluster by browser, for a node that belongs to none: a TLS certificate of its
// own, a one-time code that proves access to the node's console, and one attempt at a time.
type Entrance struct {
	n     *Node
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup

	making   sync.Mutex   // held while a cluster is founded or joined, so that it happens once at a time
	reserved net.Listener // for other nodes, until the member takes it over; under making
	sealed   net.Listener // see startSealedProbe; set once, when the node starts

	backup *restore.Upload // of a lost cluster
	flow   *restoreflow.Flow

	mu   sync.Mutex
	leaf *tls.Certificate
	over bool // the node is a member
	now  Entry
}

// Entry is how far an attempt to enter a cluster has come.
type Entry struct {
	Founding  bool // a new cluster; otherwise an existing one is joined
	Restoring bool // a lost cluster, from a backup
	Running   bool
	Stage     model.NodeStatus // empty before the first attempt
	Account   string           // the first administrator, of a new cluster
	Err       error            // why it ended

	Unprotected string // see Followed.WhyNot
}

const (
	startFile = "start-tls.pem" // key and certificate; 0600
	startKey  = "entrance"      // of the one-time code; the first administrator's has another
)

func newEntrance(n *Node) *Entrance {
	e := &Entrance{n: n}
	e.backup = restore.NewUpload(restore.UploadDeps{Dir: n.cfg.Dir, PeerAddress: n.cfg.PeerAddress, PasskeyDomain: n.cfg.PasskeyDomain,
		MayEnter: e.open, HasHSM: n.hasHSM, CheckSpare: n.checkSpareHSMs})
	e.flow = restoreflow.New(restoreflow.Node{Name: n.cfg.Name, Dir: n.cfg.Dir, Upload: e.backup, MayEnter: e.open, HasHSM: n.hasHSM,
		Modules: n.modulesUp, Module: n.module, Owns: n.ownsToken})
	e.ctx, e.stop = context.WithCancel(context.Background())
	return e
}

// Entrance is how this node becomes a member by browser.
func (n *Node) Entrance() *Entrance { return n.entrance }

// Certificate is what the node shows to browsers while it belongs to no cluster. It is self-signed, so a
// person compares its fingerprint with the one on the node's console.
func (e *Entrance) Certificate() (*tls.Certificate, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch now := time.Now(); {
	case e.over:
		return nil, errors.New("this node already belongs to a cluster, and shows its certificate there")
	case e.leaf != nil && now.Before(e.leaf.Leaf.NotAfter):
		return e.leaf, nil
	}
	path := filepath.Join(e.n.cfg.Dir, startFile)
	if b, err := os.ReadFile(path); err == nil {
		c, err := tls.X509KeyPair(b, b)
		if err == nil && time.Now().Before(c.Leaf.NotAfter) && sameHosts(c.Leaf, e.n.hosts()) {
			e.leaf = &c
			return e.leaf, nil
		}
	}
	b, err := startCertificate(e.n.cfg.Name, e.n.hosts(), time.Now())
	if err != nil {
		return nil, err
	}
	defer clear(b)
	if err := store.WriteFile(path, b); err != nil {
		return nil, fmt.Errorf("the certificate of the first start: %w", err)
	}
	c, err := tls.X509KeyPair(b, b)
	if err != nil {
		return nil, err
	}
	e.leaf = &c
	return e.leaf, nil
}

// startCertificate is a new key with a self-signed certificate, PEM.
func startCertificate(name string, hosts []string, now time.Time) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := identity.Start(name, hosts, key, now)
	if err != nil {
		return nil, err
	}
	plain, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	defer clear(plain)
	var b bytes.Buffer
	if err := pem.Encode(&b, &pem.Block{Type: "PRIVATE KEY", Bytes: plain}); err != nil {
		return nil, err
	}
	err = pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: der})
	return b.Bytes(), err
}

// Fingerprint is that of the certificate of the first start.
func (e *Entrance) Fingerprint() (string, error) {
	c, err := e.Certificate()
	if err != nil {
		return "", err
	}
	return cluster.Fingerprint(c.Certificate[0]), nil
}

// NewCode makes the one-time code with which a browser may make this node a member. It replaces the one
// before.
func (e *Entrance) NewCode() (string, error) {
	if err := e.open(); err != nil {
		return "", err
	}
	return e.n.codes.create(startKey)
}

// CheckCode uses the one-time code up.
func (e *Entrance) CheckCode(typed string) error {
	if err := e.open(); err != nil {
		return err
	}
	if err := e.n.codes.check(startKey, typed); err != nil {
		return acts.Refusing(err)
	}
	return e.n.store.Drop(store.Start, startKey)
}

// open tells whether the node is still to become a member.
func (e *Entrance) open() error {
	m, err := e.n.Member()
	switch {
	case err == nil:
		return m.alreadyMember()
	case errors.Is(err, ErrNotMember):
		return nil
	}
	return err
}

// Look fetches the fingerprint of the node at an address, for a person to compare.
func (e *Entrance) Look(ctx context.Context, address string) (string, error) {
	if err := e.open(); err != nil {
		return "", err
	}
	f, err := cluster.FetchFingerprint(ctx, address)
	if _, dialed := errors.AsType[*link.DialError](err); dialed {
		if errors.Is(err, link.ErrWebPort) {
			return "", acts.Refuse("%w", err)
		}
		return "", acts.Refuse("%w. Check that it runs, and that this is the address from the invitation", err)
	}
	return f, err
}

// A Founding is what a person has chosen for a new cluster.
type Founding struct {
	Name              string
	Account, Password string     // of the first administrator
	Offline           bool       // the cluster is an offline machine
	TPM               bool       // protects the node key
	Under             *Certified // by an owner whose key is elsewhere; nil for an owner key on this node
}

// Found begins to make a new cluster with its first administrator. See Now for how it goes on.
func (e *Entrance) Found(f Founding) error {
	if err := cmp.Or(model.CheckClusterName(f.Name), model.CheckAccountName(f.Account), people.CheckPassword(f.Password)); err != nil {
		return acts.Refusing(err)
	}
	return e.begin(Entry{Founding: true, Account: f.Account}, func(ctx context.Context) error { return e.found(ctx, f) })
}

func (e *Entrance) found(ctx context.Context, f Founding) (err error) {
	caller := callers.Unreviewed(acts.FirstStart())
	var founded Founded
	if f.Under != nil {
		founded, err = e.n.FoundUnder(ctx, caller, f.Name, *f.Under)
	} else {
		founded, err = e.n.Found(ctx, caller, f.Name)
	}
	if err != nil {
		return err
	}

	m, err := e.n.Member()
	if err != nil {
		return err
	}

	e.reach(model.Connecting)
	if err := m.Accounts.CreateFirst(ctx, founded.Code, f.Account, f.Password); err != nil {
		return fmt.Errorf("the cluster was created, but its first administrator was not (%w): "+
			`run "keyferry setup-code" on the node for another setup code`, err)
	}

	if f.Offline {
		if err := m.Settings.DeclareOffline(ctx, caller); err != nil {
			return err
		}
	}
	if f.TPM {
		if err := m.UseTPM(ctx, caller); err != nil {
			return acts.Refuse("the cluster was created, but the TPM does not protect the stored codes: %w", err)
		}
	}
	return nil
}

// Join begins to join the cluster of the node at an address. The fingerprint was compared by a person. Where the
// owner key is elsewhere, the node brings what that has certified.
func (e *Entrance) Join(address, fingerprint, code string, c *Certified) error {
	return e.JoinInvited(Invitation{Address: address, Fingerprint: fingerprint, Code: code}, c)
}

// JoinInvited is Join, also for a rehearsal: see Node.JoinInvited.
func (e *Entrance) JoinInvited(i Invitation, c *Certified) error {
	if _, err := model.NormalizeCode(i.Code); err != nil {
		return acts.Refusing(err)
	}
	return e.begin(Entry{}, func(ctx context.Context) error {
		m, err := e.n.JoinInvited(ctx, i, c)
		if err != nil {
			return err
		}
		e.reach(model.Connecting)
		if err := m.connected(ctx); err != nil {
			return err
		}

		followed := m.FollowProtection(ctx, callers.Unreviewed(acts.FirstStart()))
		e.mu.Lock()
		defer e.mu.Unlock()
		e.now.Unprotected = followed.WhyNot
		return nil
	})
}

// Backup is the backup of a lost cluster that somebody has brought to this node.
func (e *Entrance) Backup() *restore.Upload { return e.backup }

// RestoreFlow returns the guided restore of a lost cluster on this node.
func (n *Node) RestoreFlow() *restoreflow.Flow { return n.entrance.flow }

// Restore begins to restore the backup that was unlocked. What people have entered is checked before.
func (e *Entrance) Restore(ctx context.Context, who []restore.Credentials) error {
	return e.restore(ctx, who, e.n.Restore)
}

// Rehearse is Restore for a rehearsal.
func (e *Entrance) Rehearse(ctx context.Context, who []restore.Credentials) error {
	return e.restore(ctx, who, e.n.Rehearse)
}

func (e *Entrance) restore(ctx context.Context, who []restore.Credentials,
	do func(context.Context, model.Actor, []byte, []restore.Credentials) error) error {
	var accounts []string
	for _, person := range who {
		accounts = append(accounts, person.Name)
	}

	return e.backup.Begin(ctx, who, func(code []byte) error {
		return e.begin(Entry{Restoring: true, Account: who[0].Name}, func(ctx context.Context) error {
			return do(ctx, acts.FirstStart(accounts...), code, who)
		})
	})
}

// begin runs one attempt, unless one runs.
func (e *Entrance) begin(now Entry, f func(context.Context) error) error {
	if err := e.open(); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.now.Running {
		return acts.Refuse("this node is already creating or joining a cluster: wait until that has finished")
	}
	now.Running, now.Stage = true, model.Initializing
	e.now = now
	e.tasks.Go(func() {
		err := f(e.ctx)
		if err != nil {
			e.n.log.Error("this node has not entered a cluster", "error", err)
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		e.now.Running, e.now.Err = false, err
		if err == nil {
			e.now.Stage = model.Connected
		}
	})
	return nil
}

func (e *Entrance) reach(s model.NodeStatus) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.now.Stage = s
}

// Now is how far the last attempt has come.
func (e *Entrance) Now() Entry {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.now
}

// close ends an attempt and waits for its end.
func (e *Entrance) close() {
	e.stop()
	e.stopSealedProbe()
	e.tasks.Wait()
	e.flow.Stop()
}

// end takes away what only a new node needs. Nothing of it opens anything any more.
func (e *Entrance) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.over, e.leaf = true, nil
	if err := os.Remove(filepath.Join(e.n.cfg.Dir, startFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		e.n.log.Error("the key of the first start is not removed", "error", err)
	}
	if err := e.n.store.Drop(store.Start, startKey); err != nil {
		e.n.log.Error("the setup code of the first start is not removed", "error", err)
	}
}

// connected waits until the cluster knows that this node is a full member.
func (m *Member) connected(ctx context.Context) error {
	for {
		s, changed := m.Cluster.Watch()
		if s.Nodes[m.Name()].Status == model.Connected {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// mayEnter is asked before anything is made: one attempt at a time, of a node that belongs to no cluster, and
// the address for other nodes must be free, which otherwise shows only once the cluster has let the node in. It
// stays reserved until done. rec is what an interrupted attempt has left.
func (n *Node) mayEnter() (rec identityRecord, done func(), err error) {
	e := n.entrance
	if !e.making.TryLock() {
		return rec, nil, acts.Refuse("this node is already creating or joining a cluster: wait until that has finished")
	}
	if rec, err = n.fresh(); err != nil {
		e.making.Unlock()
		return rec, nil, err
	}
	if e.reserved, err = listen(n.cfg.PeerListen); err != nil {
		e.making.Unlock()
		return rec, nil,
			fmt.Errorf("this node cannot listen for other nodes: %w: change [peer] listen in its configuration, or stop the program that uses this address", err)
	}
	return rec, func() {
		if e.reserved != nil {
			e.reserved.Close()
		}
		e.reserved = nil
		e.making.Unlock()
	}, nil
}

// listener is what was reserved for other nodes, or a new one for a node that was a member before.
func (e *Entrance) listener(address string) (net.Listener, error) {
	e.stopSealedProbe()
	if ln := e.reserved; ln != nil {
		e.reserved = nil
		return ln, nil
	}
	return listen(address)
}

// listen tries again for a second where the address is in use: a process that is just being started can hold that of a listener which
// was closed a moment ago.
func listen(address string) (ln net.Listener, err error) {
	for end := time.Now().Add(time.Second); ; time.Sleep(20 * time.Millisecond) {
		if ln, err = net.Listen("tcp", address); !errors.Is(err, unix.EADDRINUSE) || time.Now().After(end) {
			return ln, err
		}
	}
}
