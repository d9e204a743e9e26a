package webconf

import (
	"context"
	"crypto/tls"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/internal/rawsock"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// servePKCS11 lets the agents of PKCS#11 clients use the console's port. They name their protocol in the handshake, and always get
// the node's own certificate.
func (s *Server) servePKCS11(server *http.Server) {
	console := server.TLSConfig.GetConfigForClient
	server.TLSConfig.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, p11client.Protocol) {
			if m, err := s.console.Node.Member(); err == nil {
				if g, ok := hello.Conn.(*guest); ok {
					g.stream = rawsock.Wrap(g.Conn)
				}
				return p11client.ServerTLS(m.Identity.Certificate), nil
			}
		}
		return console(hello)
	}

	ctx, stop := context.WithCancel(context.Background())
	server.RegisterOnShutdown(stop)
	server.Protocols = new(http.Protocols) // TLSNextProto alone would turn off HTTP/2
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)

	server.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		p11client.Protocol: func(_ *http.Server, conn *tls.Conn, _ http.Handler) {
			m, err := s.console.Node.Member()
			if err == nil {
				err = m.Remote.Serve(ctx, conn, conn.ConnectionState().PeerCertificates[0].Raw)
			}
			s.console.Log.Debug("a connection of a PKCS#11 client ended", "from", conn.RemoteAddr(), "reason", err)
		},
	}
}
