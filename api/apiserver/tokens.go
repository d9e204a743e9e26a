package apiserver

import (
	"errors"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/access/people"
)

func tokenRoutes() []route {
	logins := socketLogins{failures: guess.New[struct{}](guess.Rule{Burst: authn.TryBurst, Interval: authn.TryInterval}, 0)}
	return []route{
		handle(api.GetCaller, getCaller),
		handle(api.ListTokens, listTokens),
		handle(api.CreateToken, logins.createToken),
		handle(api.RevokeToken, revokeToken),
		handle(api.ChangePassword, logins.changePassword),
	}
}

func (c *call) visibleTokens() []authn.Token {
	return authn.ListTokens(c.m.State(), c.actor, c.m.Name(), time.Now())
}

func getCaller(c *call, _ api.None) (api.Caller, error) {
	caller := api.Caller{Kind: c.actor.Kind, Name: c.actor.Name, Node: c.m.Name()}
	for _, t := range c.visibleTokens() {
		if t.ID == c.actor.Token {
			caller.Token = &t
		}
	}
	return caller, nil
}

func listTokens(c *call, p api.Page) ([]authn.Token, error) {
	return paginate(c, p, c.visibleTokens(), func(t authn.Token) string { return t.ID })
}

func revokeToken(c *call, q api.RevokeTokenRequest) (api.RevokeTokenResponse, error) {
	token, err := authn.RevokeToken(c.ctx, c.m.Cluster, c.caller(), c.m.Name(), q.ID, time.Now())
	if err != nil {
		return api.RevokeTokenResponse{}, err
	}
	return api.RevokeTokenResponse{Token: token, Offline: c.m.NodesBehind(c.ctx, c.m.State().Index)}, nil
}

// socketLogins serves the operations for which a person logs in on the Unix socket.
type socketLogins struct {
	// failures has one allowance for the whole socket. Successful logins are not counted, so that
	// a script can set up many accounts.
	failures *guess.Limit[struct{}]
}

var errOneTimePassword = httperr.New(http.StatusUnauthorized, api.NeedsOneTimePassword, "this account also needs an authenticator code")

// logIn checks all factors of a password login. It is recorded, and can lock the account, as in WebConf.
func (l socketLogins) logIn(c *call, q api.Credentials) (model.Actor, error) {
	leave, err := l.failures.Turn(c.ctx, struct{}{})
	if err != nil {
		return model.Actor{}, err
	}
	defer leave()

	if now := time.Now(); now.Before(l.failures.Record(struct{}{}, now).Until) {
		return model.Actor{}, httperr.TooManyAttempts(authn.TryInterval)
	}

	if err := c.m.Accounts.CheckLocal(q.Account); err != nil {
		return model.Actor{}, err
	}

	login, err := c.m.Accounts.Login(c.ctx, q.Account, q.Password, "the node's command line, user "+c.actor.Name)
	if err == nil && login.NeedsCode() {
		if q.OneTimePassword == "" {
			return model.Actor{}, errOneTimePassword
		}
		err = c.m.Accounts.Code(c.ctx, login, q.OneTimePassword)
	}
	if errors.Is(err, people.ErrLogin) || errors.Is(err, people.ErrCode) {
		l.failures.Allow(struct{}{}, time.Now())
	}
	if err != nil {
		return model.Actor{}, err
	}

	httpserve.Identify(c.http, c.m, login.Actor())
	return login.Actor(), nil
}

func (l socketLogins) createToken(c *call, q api.CreateTokenRequest) (api.CreateTokenResponse, error) {
	var r api.CreateTokenResponse
	person, err := l.logIn(c, q.Credentials)
	if err != nil {
		return r, err
	}
	if c.m.State().Accounts[person.Name].MustChange {
		return r, httperr.New(http.StatusForbidden, api.Denied,
			`the password of %s is temporary: change it first, in WebConf or with "keyferry people change-password %[1]s"`, person.Name)
	}
	r.Token, r.Secret, err = authn.CreateToken(c.ctx, c.m.Cluster, c.asked.As(person), q.TokenRequest, time.Now())
	r.Pending, err = pending(err)
	return r, err
}

func (l socketLogins) changePassword(c *call, q api.ChangePasswordRequest) (api.None, error) {
	if err := people.CheckPassword(q.NewPassword); err != nil { // before an authenticator code is used up
		return api.None{}, httperr.Invalid("%w", err)
	}
	person, err := l.logIn(c, q.Credentials)
	if err != nil {
		return api.None{}, err
	}
	_, err = c.m.Accounts.ChangePassword(c.ctx, c.asked.As(person), q.Password, q.NewPassword)
	return api.None{}, err
}
