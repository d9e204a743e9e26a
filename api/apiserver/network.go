package apiserver

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
)

// NetworkHandler returns the API for HTTPS. It accepts no cookie, and no caller acts as the node's command line.
func (s *Server) NetworkHandler() http.Handler {
	router := s.newRouter(s.admitRemote, func(*api.Operation) bool { return true })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
		router.ServeHTTP(w, r)
	})
}

var errSocketOnly = httperr.New(http.StatusForbidden, api.NotOnNetwork,
	"an API token cannot do this: use WebConf, or the command line on the node")

func (s *Server) admitRemote(c *call, op *api.Operation) error {
	switch {
	case op.Reach == api.Public:
		return nil
	case c.m == nil:
		return c.notMember
	case op.Reach == api.SigningClients: // package signing authenticates them
		return nil
	}

	if err := s.authenticate(c); err != nil {
		return err
	}
	if op.Reach != api.Network {
		return errSocketOnly
	}
	return c.admitActor(op)
}

// admitActor hides isolated slots from a caller who is not on the socket, and authorizes the operation.
func (c *call) admitActor(op *api.Operation) error {
	c.m = httpserve.View(c.http, c.m, c.actor)
	if err := httpserve.CheckVisible(c.http, c.m); err != nil {
		return err
	}
	return c.authorizeOperation(op)
}

var errNoToken = errors.New(`this request needs an API token in the header "Authorization: Bearer TOKEN": create one on your account page in WebConf`)

// authenticate sets the actor of a call from its API token.
//
// The node catches up with the leader first, so that a token works on every node once it is
// created, and on none once it is revoked. Only failures are throttled: a token cannot be guessed,
// and one broken job must not stop the others at its address.
func (s *Server) authenticate(c *call) error {
	address := c.http.RealIP()
	secret, ok := bearerToken(c.http.Request())
	if !ok {
		return unauthenticated(c, errNoToken)
	}

	_, err := authn.Authenticate(c.m.State(), secret, time.Now())
	if err != nil && !s.failures.Allow(address) {
		return httperr.TooManyAttempts(authn.TryInterval)
	}

	if err == nil || errors.Is(err, authn.ErrTokenUnknown) {
		c.catchUp()
		if c.actor, err = authn.Authenticate(c.m.State(), secret, time.Now()); err == nil {
			return nil
		}
	}

	s.cfg.Log.Warn("API token refused", "from", address, "reason", err)
	if c.stale && errors.Is(err, authn.ErrTokenUnknown) {
		err = errors.New(err.Error() + ". If it is new, this node may not know it yet, because it cannot reach the cluster's leader")
	}
	return unauthenticated(c, err)
}

func unauthenticated(c *call, reason error) error {
	c.http.Response().Header().Set("WWW-Authenticate", `Bearer realm="Keyferry"`)
	return httperr.New(http.StatusUnauthorized, api.Unauthenticated, "%w", reason)
}

// bearerToken returns the token of a request (RFC 6750). The name of the scheme is not case-sensitive.
func bearerToken(r *http.Request) (string, bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	return token, strings.EqualFold(scheme, "Bearer") && token != ""
}
