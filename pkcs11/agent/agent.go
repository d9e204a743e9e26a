// This file runs the agent: it listens on its Unix sockets, hands each connection to the current service, and replaces that service
// when the enrollment changes.

package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/rawsock"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Default paths of the agent.
const (
	DefaultDir    = "/var/lib/keyferry-client"
	DefaultSocket = "/run/keyferry-client/agent.sock"
)

const (
	reloadInterval = time.Second                           // between checks for a new enrollment
	drainTimeout   = failover.RetryTimeout + 5*time.Second // for calls in flight
)

// A Handler answers one connection of the module until it ends.
type Handler func(context.Context, net.Conn) error

// Config configures an agent.
type Config struct {
	Dir, Socket string
	Credential  string // the path of a CredentialFile, instead of the enrollment in Dir
	Allowed     Allowed
	Addresses   map[string]string // by the name of a node: tried before the address that it advertises
	Log         *slog.Logger
	Token       func(p11client.Slot) Handler // returns the handler that presents a slot as a token
	Refuse      func(net.Conn)               // tells the module that it gets no token

	// Ready is called when programs can connect. If it is set, the agent is part of another command: it needs an enrollment to
	// start, and leaves systemd to that command.
	Ready func()

	onNode bool            // see NodeDir
	piped  *enrollment     // the credential, if it came from a pipe
	dial   failover.Dialer // for tests
}

type agent struct {
	Config
	conns      connCounter
	evictor    connEvictor
	background sync.WaitGroup
	refused    sync.Map // when the refusal of each user was last logged

	mu      sync.Mutex
	service *service
	file    fs.FileInfo // of the enrollment, when it was last read
	loadErr error       // the error of that read
}

// A service serves programs with one enrollment, or without any.
type service struct {
	*client
	secret    []byte // nil if not enrolled
	handler   Handler
	calls     sync.WaitGroup     // the connections that use it
	acceptCtx context.Context    // ends when no further call should start
	callCtx   context.Context    // ends when calls in flight must stop
	retire    context.CancelFunc // ends acceptCtx
	started   sync.WaitGroup     // the first announcement of a replica
}

// Run serves until ctx ends, and then finishes the calls in flight. It needs no node to start, and as a service no enrollment.
func Run(ctx context.Context, config Config) error {
	if files.IsStream(config.Credential) {
		e, err := readPipedCredential(config.Credential)
		if err != nil {
			return err
		}
		config.piped = &e
	}
	if err := config.check(); err != nil {
		return err
	}

	listeners, err := config.listen(config.Socket, statusSocket(config.Socket))
	if err != nil {
		return err
	}

	a := &agent{Config: config}
	a.reload()
	a.service.started.Wait()
	var accepting sync.WaitGroup
	accepting.Go(func() { a.accept(listeners[0], a.serveModule) })
	accepting.Go(func() { a.accept(listeners[1], a.serveStatus) })
	a.notify("READY=1")
	if a.Ready != nil {
		a.Ready()
	}

	for ctx.Err() == nil {
		select {
		case <-time.After(reloadInterval):
			a.reload()
		case <-ctx.Done():
		}
	}

	a.notify("STOPPING=1\nSTATUS=Stopping")
	for _, ln := range listeners {
		ln.Close()
	}

	accepting.Wait()
	a.service.retire()
	a.background.Wait()
	a.Log.Info("the agent has stopped")
	return nil
}

// check refuses to start without an enrollment if nobody would add one later.
func (c Config) check() error {
	if c.Credential == "" && c.Ready == nil {
		return nil
	}
	_, err := c.enrollment()
	if err != nil && c.Credential == "" {
		return fmt.Errorf("there is no enrollment to use (%w): name the file of a client for replicas with --credential, or an enrollment with --dir", err)
	}
	return err
}

func (c Config) enrollment() (enrollment, error) {
	if c.piped != nil {
		return *c.piped, nil
	}
	if c.Credential != "" {
		return readCredential(c.Credential)
	}
	return store(c.Dir).enrollment()
}

func (a *agent) reload() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reloadLocked()
}

// reloadLocked starts a new service if the enrollment was created, replaced or removed. The caller holds a.mu.
func (a *agent) reloadLocked() {
	if a.piped != nil && a.service != nil { // it cannot change
		return
	}

	file, err := os.Stat(cmp.Or(a.Credential, store(a.Dir).path(enrollmentFile)))
	// Nothing is to be done if the last read has succeeded, and the file is unchanged.
	if err == nil && a.loadErr == nil && a.file != nil && os.SameFile(file, a.file) && file.ModTime().Equal(a.file.ModTime()) {
		return
	}

	a.file = file
	e, err := a.enrollment()
	if err != nil {
		e = enrollment{}
	}
	if errors.Is(err, fs.ErrNotExist) && a.Credential == "" { // a credential may be gone for a moment while it is replaced
		err = nil
	}
	revoked := a.onNode && errors.Is(err, fs.ErrNotExist) // the agent is about to be stopped
	if err != nil && a.loadErr == nil && !revoked {
		a.Log.Error("the enrollment cannot be used", "error", err)
	}

	a.loadErr = err
	if a.service != nil {
		same := bytes.Equal(a.service.secret, e.Secret)
		if same && e.Replicas {
			a.service.useNewCredential(e)
		}
		if same && e.OnNode {
			a.service.useNewDescription(e)
		}
		if err != nil || same {
			return // the enrollment in memory still works
		}
		a.service.retire()
	}

	a.service = a.start(e)
}

// start starts the service for an enrollment, which may be empty. Once it is retired, it ends after its calls in flight.
func (a *agent) start(e enrollment) *service {
	s := &service{client: newClient(a.Config, e), secret: e.Secret}
	s.handler = a.Token(s.slot)
	life, end := context.WithCancel(context.Background())
	s.callCtx = life

	s.acceptCtx, s.retire = context.WithCancel(life)
	status := `Not enrolled: run "keyferry-client enroll".`
	if e.Secret != nil {
		status = fmt.Sprintf(`Client %s of the cluster %s. For problems, run "keyferry-client status".`, e.Client, e.Cluster)
		a.Log.Info("the agent is serving", "socket", a.Socket, "client", e.Client, "cluster", e.Cluster, "token", e.Slot)
		switch {
		case e.Replicas:
			s.started.Add(1)
			s.calls.Go(func() { s.announceLoop(s.acceptCtx, s.started.Done) }) // counts as a call, because its last announcement needs the nodes
		case !e.OnNode:
			a.background.Go(func() { s.renewLoop(s.acceptCtx) })
		}
	} else {
		a.Log.Info("the agent is waiting for an enrollment", "socket", a.Socket, "dir", a.Dir)
	}

	a.notify("STATUS=" + status)
	a.background.Go(func() {
		<-s.acceptCtx.Done()
		defer time.AfterFunc(drainTimeout, end).Stop()
		s.calls.Wait()
		end()
		s.slot.Close()
	})
	return s
}

// accept serves the connections of a listener until it is closed.
func (a *agent) accept(ln net.Listener, serve func(context.Context, *service, *net.UnixConn, caller)) {
	for {
		accepted, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			a.Log.Warn("a connection cannot be accepted", "error", err)
			time.Sleep(100 * time.Millisecond)
			continue
		}

		conn := accepted.(*net.UnixConn)
		who, err := callerOf(conn)
		if err != nil {
			conn.Close()
			continue
		}

		if !a.conns.acquire(who.user) {
			a.refuse(who, "too many connections are open")
			conn.Close()
			continue
		}

		a.mu.Lock()
		a.reloadLocked() // a program may start right after the enrollment
		s := a.service
		s.calls.Add(1)
		a.mu.Unlock()

		go func() {
			defer s.calls.Done()
			defer a.conns.release(who.user)
			defer conn.Close()
			defer a.evictor.add(who.user, conn)()
			// Requests that were already sent are still answered. The module's next write fails, so it reconnects.
			defer context.AfterFunc(s.acceptCtx, func() { conn.CloseRead() })()
			defer context.AfterFunc(s.callCtx, func() { conn.Close() })()
			serve(failover.WithUser(s.callCtx, who.user), s, conn, who)
		}()
	}
}

func (a *agent) serveModule(ctx context.Context, s *service, conn *net.UnixConn, who caller) {
	if !a.Allowed.has(who) {
		a.refuse(who, "neither --allow-user nor --allow-group names it")
		s.slot.Refused(ctx, "connect", "neither --allow-user nor --allow-group names this user")
		a.Refuse(conn)
	} else if err := s.handler(ctx, rawsock.Wrap(conn)); err != nil {
		a.Log.Debug("a connection of the module has ended", "uid", who.user, "error", err)
	}
}

// refuse logs at most one refusal a minute for each user.
func (a *agent) refuse(who caller, reason string) {
	if last, ok := a.refused.Load(who.user); !ok || time.Since(last.(time.Time)) > time.Minute {
		a.refused.Store(who.user, time.Now())
		a.Log.Warn("a user is refused", "uid", who.user, "reason", reason)
	}
}

// statusSocket returns the socket for "keyferry-client status" that belongs to the module's socket.
func statusSocket(socket string) string { return socket + ".status" }

// listen returns listeners for paths. It prefers sockets from systemd, which stay open during a restart, so that programs only
// wait. All users can connect: the agent does the access control.
func (c Config) listen(paths ...string) (listeners []net.Listener, err error) {
	var passed []net.Listener
	if c.Ready == nil {
		if passed, err = activation.Listeners(); err != nil {
			return nil, err
		}
	}

	for _, path := range paths {
		ln, err := listenAt(path, passed)
		if err != nil {
			for _, ln := range listeners {
				ln.Close()
			}
			return nil, err
		}
		listeners = append(listeners, ln)
	}

	return listeners, nil
}

func listenAt(path string, passed []net.Listener) (net.Listener, error) {
	for _, ln := range passed {
		if _, ok := ln.(*net.UnixListener); ok && ln.Addr().String() == path {
			return ln, nil
		}
	}
	ln, err := unixsock.Listen(path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o666); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

// notify sends an sd_notify(3) state to systemd, if systemd started the agent.
func (c Config) notify(state string) {
	if c.Ready != nil {
		return
	}
	if _, err := daemon.SdNotify(false, state); err != nil {
		c.Log.Warn("systemd cannot be notified", "error", err)
	}
}
