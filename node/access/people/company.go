package people

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/node/access/provider"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A CompanyLogin is a login through the identity provider that waits for the browser to come back.
type CompanyLogin struct {
	*provider.Attempt
	Next string // the page that the person wants

	link ed25519.PrivateKey // if the login binds an account
}

// An outage is the last failure to reach the provider.
type outage struct {
	provider model.Provider
	time     time.Time
	err      error
}

// outageMemory is how long the login page tells of a failure.
const outageMemory = time.Minute

// ProviderOutage returns why a company login has just been impossible, or nil. It asks nobody, so a provider that hangs delays no page.
func (a *Accounts) ProviderOutage() error {
	o := a.outage.Load()
	if o == nil || o.provider != a.h.State().Provider || time.Since(o.time) > outageMemory {
		return nil
	}
	return o.err
}

// BeginCompanyLogin starts a login at the provider. code is that of a one-time link, or empty.
func (a *Accounts) BeginCompanyLogin(ctx context.Context, code, next string) (*CompanyLogin, error) {
	l := &CompanyLogin{Next: next}
	if code != "" {
		if _, err := a.Linked(code); err != nil {
			return nil, err
		}
		l.link = linkKey(code)
	}

	client, err := a.deps.Provider()
	if err == nil {
		l.Attempt, err = client.Begin(ctx)
	}
	if err != nil {
		a.h.Log.Warn("the company login is not available", "error", err)
		err = acts.Refuse("the company login is not available on this node: %v", provider.ForVisitors(err))
		if ctx.Err() == nil { // otherwise the browser has given up
			a.outage.Store(&outage{a.h.State().Provider, time.Now(), err})
		}
		return nil, err
	}

	a.outage.Store(nil)
	return l, nil
}

// FinishCompanyLogin completes a login with the query that the provider has given to the browser.
func (a *Accounts) FinishCompanyLogin(ctx context.Context, begun *CompanyLogin, query url.Values, from string) (*Login, error) {
	id, err := begun.Finish(ctx, query)
	if err != nil { // strangers can cause this, so it stays out of the audit log
		a.h.Log.Warn("a company login was refused", "from", from, "error", err, "cause", causeOf(err))
		return nil, acts.Refuse("the company login has failed: %v", provider.ForVisitors(err))
	}

	var key *SigningKey
	if begun.link != nil {
		if key, err = a.bind(ctx, begun.link, id); err != nil {
			return nil, err
		}
	}

	account, err := a.admitIdentity(ctx, id, from)
	if err != nil {
		return nil, err
	}

	l := newLogin(account, MethodCompany, from)
	l.ProviderOnly = true
	l.TooManyGroups = id.TooManyGroups
	if err := a.recordLogin(ctx, l); err != nil {
		return nil, err
	}
	l.Key = key
	return l, nil
}

// Methods of the sessions of company accounts.
const (
	MethodCompany          = "company login"
	MethodCompanyConfirmed = "company login and passkey"
)

// causeOf returns the library's words for an error, for the node's log.
func causeOf(err error) string {
	if cause := errors.Unwrap(err); cause != nil {
		return acts.Clip(cause.Error(), model.MaxText)
	}
	return ""
}

// admitIdentity returns the account that is bound to a person of the provider, once the cluster knows which groups it has.
func (a *Accounts) admitIdentity(ctx context.Context, id provider.Identity, from string) (model.Account, error) {
	if err := rules.CheckIssuer(a.h.State(), id.Issuer); err != nil {
		return model.Account{}, err
	}

	account := rules.BoundAccount(a.h.State(), id.Issuer, id.Subject)
	if account.Name == "" {
		a.h.Log.Warn("a company login has no account", "from", from, "subject", id.Subject)
		a.noteRefusal(ctx, id.Subject, "provider", "company login of the subject "+id.Subject+", which is bound to no account, from "+from)
		return account, acts.Refuse("your company login is not bound to an account here: ask a security officer for a link")
	}
	if account.Disabled {
		a.noteRefusal(ctx, id.Subject, "account/"+account.Name, "company login of a disabled account, from "+from)
		return account, acts.Refuse("the account %q is disabled: a security officer can enable it", account.Name)
	}

	if err := a.reportGroups(ctx, account, id); err != nil {
		return account, err
	}

	// The session will have the groups that the cluster has recorded, so those must not be more than this login has.
	account = rules.BoundAccount(a.h.State(), id.Issuer, id.Subject)
	if account.Name == "" || slices.ContainsFunc(account.Binding.Groups, func(g string) bool { return !slices.Contains(id.Groups, g) }) {
		return account, acts.Refuse("your groups have changed, and the cluster cannot record that now: try again when a majority of its nodes is online")
	}
	return account, nil
}

// reportGroups records a login, if the cluster can.
func (a *Accounts) reportGroups(ctx context.Context, account model.Account, id provider.Identity) error {
	if !a.h.Cluster.Status().Quorum {
		return nil
	}

	report := &commands.ReportGroups{Name: account.Name, Issuer: id.Issuer, Subject: id.Subject, Groups: account.RequiredGroups(id.Groups)}
	_, err := a.h.Cluster.Apply(ctx, report, a.h.Self())
	if errors.Is(err, model.NoLeader) || errors.Is(err, model.Uncertain) || errors.Is(err, model.Behind) {
		return nil // as without a quorum
	}
	return err
}

// bind uses up a link. It returns the key with which the new session can add one passkey.
func (a *Accounts) bind(ctx context.Context, link ed25519.PrivateKey, id provider.Identity) (*SigningKey, error) {
	account, err := a.linked(link)
	if err != nil {
		return nil, err
	}
	if account.Binding.Issuer != id.Issuer {
		return nil, errLink
	}

	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}

	cmd := rules.Sign(a.h.State(), &commands.BindAccount{Name: account.Name, Subject: id.Subject, Key: public}, account.Name, a.h.Name(), link)
	owner := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: account.Name})
	return &SigningKey{account: account.Name, private: private}, a.h.Apply(ctx, cmd, owner)
}
