package webconf

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// HTTPServer is how the console is served, with the limits that hold before a handler runs. Its listener should be a
// Crowd.
func (s *Server) HTTPServer() *http.Server {
	server := &http.Server{
		Handler:           s.Handler(),
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return withGuest(s.ConsoleContext(ctx, c), c) },
		TLSConfig:         s.consoleTLS(),
		ReadHeaderTimeout: headTime,
		ReadTimeout:       base.UploadTime,
		WriteTimeout:      base.UploadTime,
		IdleTimeout:       quietTime,
		MaxHeaderBytes:    maxHead,
		HTTP2:             &http.HTTP2Config{MaxConcurrentStreams: maxRequests, WriteByteTimeout: stuckTime},
		ErrorLog:          slog.NewLogLogger(s.console.Log.Handler(), slog.LevelDebug), // failed handshakes of strangers
	}
	s.servePKCS11(server)
	return server
}

// A crowd is a listener with a bound on the connections that are open at once. One too many costs the address that has the
// most of them its oldest: who opens thousands shuts out nobody but themselves.
type crowd struct {
	net.Listener
	most int

	mu   sync.Mutex
	open map[netip.Prefix][]*guest // the oldest first
	all  int
}

// A guest is one connection of a crowd.
type guest struct {
	net.Conn
	stream io.ReadWriter // Conn, or another way to use it; changes only during the handshake
	crowd  *crowd
	from   netip.Prefix // under crowd.mu
}

func (g *guest) Read(p []byte) (int, error)  { return g.stream.Read(p) }
func (g *guest) Write(p []byte) (int, error) { return g.stream.Write(p) }

// Crowd bounds the connections that a listener accepts.
func Crowd(ln net.Listener) net.Listener { return newCrowd(ln, maxConnections) }

func newCrowd(ln net.Listener, most int) *crowd {
	return &crowd{Listener: ln, most: most, open: map[netip.Prefix][]*guest{}}
}

// Accept implements net.Listener.
func (c *crowd) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	g := &guest{conn, conn, c, authn.Network(host)}
	if one := c.enter(g); one != nil {
		one.Close()
	}
	return g, nil
}

// enter counts a connection, and returns the one that has to go for it.
func (c *crowd) enter(g *guest) (goes *guest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[g.from] = append(c.open[g.from], g)
	if c.all++; c.all <= c.most {
		return nil
	}
	var largest []*guest
	for _, list := range c.open {
		if len(list) > len(largest) {
			largest = list
		}
	}
	return largest[0]
}

// Close implements net.Conn.
func (g *guest) Close() error {
	g.crowd.leave(g)
	return g.Conn.Close()
}

func (c *crowd) leave(g *guest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remove(g) {
		c.all--
	}
}

// remove reports whether the connection was still open.
func (c *crowd) remove(g *guest) bool {
	list := c.open[g.from]
	i := slices.Index(list, g)
	if i < 0 {
		return false
	}
	if c.open[g.from] = slices.Delete(list, i, i+1); len(list) == 1 {
		delete(c.open, g.from)
	}
	return true
}

type guestKey struct{}

// withGuest lets requests find their connection in a crowd.
func withGuest(ctx context.Context, c net.Conn) context.Context {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return context.WithValue(ctx, guestKey{}, c)
}

// countFor counts the connection of a proxy for the client whose request it carries.
func countFor(r *http.Request, client netip.Addr) {
	if g, ok := r.Context().Value(guestKey{}).(*guest); ok {
		g.crowd.move(g, authn.Network(client.String()))
	}
}

func (c *crowd) move(g *guest, to netip.Prefix) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.from != to && c.remove(g) {
		g.from = to
		c.open[to] = append(c.open[to], g)
	}
}
