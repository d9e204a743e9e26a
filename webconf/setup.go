package webconf

import (
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
	"github.com/unrolled/secure"
)

type newKey struct{}

// ConsoleContext, as the ConnContext of the console's http.Server, remembers whether the node was new when a
// browser connected. Such a connection has shown the certificate of the first start, so it goes on with those
// pages until the browser has been told of the other certificate and leaves.
func (s *Server) ConsoleContext(ctx context.Context, _ net.Conn) context.Context {
	_, err := s.console.Node.Member()
	return context.WithValue(ctx, newKey{}, errors.Is(err, node.ErrNotMember))
}

// forNew tells whether a request gets the pages of a new node.
func (s *Server) forNew(r *http.Request) bool {
	if was, ok := r.Context().Value(newKey{}).(bool); ok {
		return was
	}
	_, err := s.console.Node.Member()
	return errors.Is(err, node.ErrNotMember)
}

// startHandler serves a new node. It does not tell browsers to insist on TLS (RFC 6797): one that did would
// let nobody past the certificate of a node that starts anew.
func (s *Server) startHandler() http.Handler {
	h := headers()
	h.STSSeconds = 0
	return secure.New(h).Handler(s.console.Router(startRoutes(), (*base.Call).FromStart, daemonpages.StartError))
}
