package webconf

import (
	"net/http"
	"net/netip"

	"github.com/keyferry/keyferry/internal/web/proxies"
)

// TrustProxies replaces the reverse proxies that may name the address of a client.
func (s *Server) TrustProxies(t proxies.Trusted) { s.proxies.Store(&t) }

func (s *Server) trusted() proxies.Trusted {
	if t := s.proxies.Load(); t != nil {
		return *t
	}
	return nil
}

// client returns the client's address, and whether it comes from a trusted proxy.
func (s *Server) client(r *http.Request) (_ netip.Addr, forwarded bool) {
	return s.trusted().Client(r.RemoteAddr, r.Header.Values("X-Forwarded-For"))
}

// clientAddress returns the value for RealIP. It is empty on the Unix socket.
func (s *Server) clientAddress(r *http.Request) string {
	if a, _ := s.client(r); a.IsValid() {
		return a.String()
	}
	return ""
}

// forwarded reports whether a trusted proxy has sent the request on behalf of a client.
func (c *call) forwarded() bool {
	_, forwarded := c.srv.client(c.Request())
	return forwarded
}
