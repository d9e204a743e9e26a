package base

import (
	"net/http"
	"net/netip"

	"github.com/keyferry/keyferry/api/proxies"
)

// TrustProxies replaces the reverse proxies that may name the address of a client.
func (s *Console) TrustProxies(t proxies.Trusted) { s.proxies.Store(&t) }

func (s *Console) trusted() proxies.Trusted {
	if t := s.proxies.Load(); t != nil {
		return *t
	}
	return nil
}

// Client returns the client's address, and whether it comes from a trusted proxy.
func (s *Console) Client(r *http.Request) (_ netip.Addr, forwarded bool) {
	return s.trusted().Client(r.RemoteAddr, r.Header.Values("X-Forwarded-For"))
}

// clientAddress returns the value for RealIP. It is empty on the Unix socket.
func (s *Console) clientAddress(r *http.Request) string {
	if a, _ := s.Client(r); a.IsValid() {
		return a.String()
	}
	return ""
}

// BehindProxy reports whether a trusted proxy has sent the request on behalf of a client.
func (c *Call) BehindProxy() bool {
	_, forwarded := c.Console.Client(c.Request())
	return forwarded
}
