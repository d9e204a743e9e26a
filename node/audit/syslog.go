package audit

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"golang.org/x/sys/unix"
)

// SyslogConfig says where this node sends its audit entries: RFC 5424 messages over TLS (RFC 5425).
type SyslogConfig struct {
	Address     string // host:port; empty: nowhere
	CAFile      string // PEM; the CAs for the sink's certificate
	Certificate string // PEM, with Key; empty for no client certificate
	Key         string
	Facility    string // one of SyslogFacilities
}

// SyslogStatus is the state of sending the audit log to a syslog server.
type SyslogStatus struct {
	Address   string    `json:"address"` // empty if none is configured
	Connected bool      `json:"connected"`
	Waiting   int       `json:"waiting"` // entries on disk that the server has not confirmed
	Since     time.Time `json:"since,omitzero"`
	Sent      uint64    `json:"sent"`  // entries confirmed since this node started
	Error     string    `json:"error"` // why the last attempt failed; empty: it did not
	ErrorTime time.Time `json:"error_time,omitzero"`
}

// Syslog sends the entries of this node's own acts to a sink, each at least once and in order. Nothing
// waits for it: acts are written to the trail, the trail is copied to a queue on disk, and the queue is
// sent from there.
type Syslog struct {
	h     *acts.Host
	cfg   SyslogConfig
	queue *syslogQueue

	settle       time.Duration // how long a connection must stay up after the sink's TCP has acknowledged an entry
	stallTimeout time.Duration // how long the sink's TCP may acknowledge nothing
	retry        time.Duration // pause after the first failure; it doubles up to maxRetry

	connected atomic.Bool
	sent      atomic.Uint64
	mu        sync.Mutex
	err       error
	errTime   time.Time
}

const (
	// syslogSettle: TCP acknowledges what the sink's kernel has, not what its program has read. A sink
	// that ends with unread data resets the connection, and that arrives well within this time.
	syslogSettle       = 3 * time.Second
	syslogStallTimeout = 30 * time.Second
	syslogRetry        = time.Second
	maxRetry           = time.Minute

	syslogWindow = 500                    // unconfirmed entries at once
	syslogPoll   = 100 * time.Millisecond // between checks for acknowledgments
	syslogDial   = 10 * time.Second
)

func NewSyslog(h *acts.Host, cfg SyslogConfig) (*Syslog, error) {
	y := &Syslog{h: h, cfg: cfg, settle: syslogSettle, stallTimeout: syslogStallTimeout, retry: syslogRetry}
	if cfg.Address == "" {
		return y, nil
	}
	var err error
	y.queue, err = openSyslogQueue(h.Store)
	return y, err
}

// Watch copies new entries to the queue.
func (y *Syslog) Watch(ctx context.Context) {
	if y.queue == nil {
		return
	}
	for {
		s, changed := y.h.Cluster.Watch()
		from, to, err := y.queue.copy(s, y.h.Name())
		if err != nil {
			y.h.Log.Error("audit entries cannot be queued for syslog", "error", err)
			y.failed(fmt.Errorf("the queue on disk: %w", err))
		}
		if from > 0 {
			y.h.Log.Error("audit entries were forgotten before they were queued for syslog", "from", from, "to", to)
			detail := fmt.Sprintf("%s no longer kept and not sent", EntriesAre(from, to))
			y.h.Acts.Note(ctx, y.h.Self().Actor, model.NoteSyslogGap, "node/"+y.h.Name(), model.Failed, detail)
		}
		select {
		case <-changed:
		case <-time.After(time.Minute): // room in the queue
		case <-ctx.Done():
			return
		}
	}
}

// Send sends the queued entries, and reconnects after failures.
func (y *Syslog) Send(ctx context.Context) {
	if y.queue == nil {
		return
	}
	backoff := retry.Backoff{First: y.retry, Most: maxRetry}
	for ctx.Err() == nil {
		if n, _ := y.queue.waiting(); n == 0 {
			select {
			case <-y.queue.added:
			case <-ctx.Done():
			}
			continue
		}
		before := y.sent.Load()
		err := y.stream(ctx)
		if ctx.Err() != nil {
			return
		}
		y.failed(err)
		if y.sent.Load() > before {
			backoff.Reset()
		}
		pause := backoff.Next()
		y.h.Log.Warn("the syslog sink does not take audit entries; they are kept", "address", y.cfg.Address, "error", err, "next", pause)
		_ = retry.Sleep(ctx, pause) // the loop tests ctx
	}
}

func (y *Syslog) failed(err error) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.err, y.errTime = err, time.Now()
}

// Status returns the state of the connection and the queue.
func (y *Syslog) Status() SyslogStatus {
	st := SyslogStatus{Address: y.cfg.Address, Connected: y.connected.Load(), Sent: y.sent.Load()}
	if y.queue == nil {
		return st
	}
	st.Waiting, st.Since = y.queue.waiting()
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.err != nil {
		st.Error, st.ErrorTime = y.err.Error(), y.errTime
	}
	return st
}

// countedConn counts the bytes written, so that acknowledgments can be mapped to messages.
type countedConn struct {
	*net.TCPConn
	written atomic.Int64
}

func (c *countedConn) Write(b []byte) (int, error) {
	n, err := c.TCPConn.Write(b)
	c.written.Add(int64(n))
	return n, err
}

// acknowledged returns how many of the written bytes the peer's TCP has acknowledged (SIOCOUTQ, tcp(7)).
func (c *countedConn) acknowledged() (int64, error) {
	written := c.written.Load() // before the ioctl: bytes written meanwhile count as unacknowledged
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var unsent int
	var ioErr error
	if err := raw.Control(func(fd uintptr) { unsent, ioErr = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) }); err != nil {
		return 0, err
	}
	return written - int64(unsent), ioErr
}

// tls builds the TLS configuration from the current files, so that renewed ones are used.
func (y *Syslog) tls() (*tls.Config, error) {
	host, _, err := net.SplitHostPort(y.cfg.Address)
	if err != nil {
		return nil, err
	}
	authorities, err := identity.Authorities(y.cfg.CAFile)
	if err != nil {
		return nil, err
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host, RootCAs: authorities}
	if y.cfg.Certificate != "" {
		own, err := identity.KeyPair(y.cfg.Certificate, y.cfg.Key)
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{own}
	}
	return cfg, nil
}

// stream sends over one connection until it breaks or ctx ends.
func (y *Syslog) stream(ctx context.Context) error {
	cfg, err := y.tls()
	if err != nil {
		return err
	}
	dialCtx, cancel := context.WithTimeout(ctx, syslogDial)
	defer cancel()
	plain, err := (&net.Dialer{}).DialContext(dialCtx, "tcp", y.cfg.Address)
	if err != nil {
		return err
	}
	counted := &countedConn{TCPConn: plain.(*net.TCPConn)}
	defer counted.Close()
	conn := tls.Client(counted, cfg)
	if err := conn.HandshakeContext(dialCtx); err != nil {
		return err
	}
	broken := make(chan error, 1)
	go func() { // ends when the connection does
		_, err := io.Copy(io.Discard, conn)
		if err == nil {
			err = errors.New("the sink closed the connection")
		}
		broken <- err
	}()
	stop := context.AfterFunc(ctx, func() { counted.SetWriteDeadline(time.Unix(1, 0)) }) // a write that blocks ends too
	defer stop()
	y.connected.Store(true)
	defer y.connected.Store(false)
	flight := &syslogFlight{ctx: ctx, y: y, conn: conn, counted: counted}
	for {
		if err := flight.advance(time.Now()); err != nil {
			return err
		}
		var poll <-chan time.Time
		if len(flight.unconfirmed) > 0 {
			poll = time.After(syslogPoll)
		}
		select {
		case err := <-broken:
			return err
		case <-y.queue.added:
		case <-poll:
		case <-ctx.Done():
			conn.Close() // sends close_notify; unconfirmed entries are sent again
			return ctx.Err()
		}
	}
}

// syslogFlight tracks the unconfirmed entries of one connection.
type syslogFlight struct {
	ctx         context.Context
	y           *Syslog
	conn        *tls.Conn
	counted     *countedConn
	last        uint64 // number of the last entry sent
	unconfirmed []sentEntry
	lastAck     time.Time // when something was acknowledged last
}

type sentEntry struct {
	seq   uint64
	end   int64     // of its bytes on the connection
	acked time.Time // zero: not yet
}

// advance drops confirmed entries, and fills the window.
func (f *syslogFlight) advance(now time.Time) error {
	if err := f.confirm(now); err != nil {
		return err
	}
	entries, err := f.y.queue.after(f.last, syslogWindow-len(f.unconfirmed))
	if err != nil {
		return err
	}
	id := f.y.h.State().Cluster.ID
	for _, e := range entries {
		message := syslogMessage(e, id, SyslogFacilities[f.y.cfg.Facility])
		f.conn.SetWriteDeadline(time.Now().Add(f.y.stallTimeout)) // for each entry, not for the batch
		if err := f.ctx.Err(); err != nil {                       // after the deadline, which the end of ctx changes
			return err
		}
		if _, err := f.conn.Write(syslogFrame(message)); err != nil {
			return err
		}
		if len(f.unconfirmed) == 0 {
			f.lastAck = now
		}
		f.last = e.Seq
		f.unconfirmed = append(f.unconfirmed, sentEntry{seq: e.Seq, end: f.counted.written.Load()})
	}
	return nil
}

// confirm drops the entries that the sink's TCP acknowledged long enough ago, provided that it has acknowledged all others.
func (f *syslogFlight) confirm(now time.Time) error {
	if len(f.unconfirmed) == 0 {
		return nil
	}
	acked, err := f.counted.acknowledged()
	if err != nil {
		return err
	}
	done := 0
	for i := range f.unconfirmed {
		e := &f.unconfirmed[i]
		if e.acked.IsZero() && e.end <= acked {
			e.acked, f.lastAck = now, now
		}
		if !e.acked.IsZero() && now.Sub(e.acked) >= f.y.settle {
			done = i + 1
		}
	}
	if f.unconfirmed[len(f.unconfirmed)-1].acked.IsZero() {
		if now.Sub(f.lastAck) > f.y.stallTimeout {
			return fmt.Errorf("the sink has taken nothing for %s", f.y.stallTimeout)
		}
		return nil // the sink may not be reading, so acknowledged entries may only be in its kernel
	}
	if done == 0 {
		return nil
	}
	n, err := f.y.queue.drop(f.unconfirmed[done-1].seq)
	if err != nil {
		return err
	}
	f.unconfirmed = f.unconfirmed[done:]
	f.y.sent.Add(uint64(n))
	f.y.mu.Lock()
	f.y.err = nil
	f.y.mu.Unlock()
	return nil
}
