package people

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Login is a login in progress or completed: the account, the method, and the state of the account at that moment. A session that
// begins with it ends when that state changes.
type Login struct {
	Account    string
	Method     string // for display: "password", "passkey"
	Hash       string // of the password
	ByPassword bool   // and not by a passkey or certificate
	Epoch      uint64 // how often all sessions were ended

	ProviderOnly  bool // see model.Actor
	TooManyGroups bool // see provider.Identity

	Key *SigningKey // nil unless ByPassword, or the login has bound a company account

	from   string // the client's address
	trying sync.Mutex
	secret []byte // of the one-time password that is still required
	until  time.Time
}

// NeedsCode reports whether the login still requires a one-time password, for Accounts.Code.
func (l *Login) NeedsCode() bool {
	l.trying.Lock()
	defer l.trying.Unlock()
	return l.secret != nil
}

// Actor returns the actor of a completed login.
func (l *Login) Actor() model.Actor {
	return model.Actor{Kind: model.ByAccount, Name: l.Account, ProviderOnly: l.ProviderOnly}
}

func newLogin(account model.Account, method, from string) *Login {
	return &Login{Account: account.Name, Method: method, Hash: account.Hash, Epoch: account.SessionEpoch, from: from}
}

// LoginTime bounds the time from the first step of a login to the last.
const LoginTime = 5 * time.Minute

// Login errors. They do not reveal which accounts exist.
var (
	ErrLogin   = errors.New("the account name or the password is wrong")
	ErrCode    = errors.New("the authenticator code is wrong or was already used")
	ErrTooLate = errors.New("the login took too long or was started in another window: start again")
)

// WaitError reports that an account accepts no password for a while.
type WaitError struct{ Until time.Time }

func (w *WaitError) Error() string {
	until := w.Until.UTC().Format("15:04:05 UTC")
	if time.Until(w.Until) <= longestWait { // only a lock can be lifted, so a wait is not called one
		return "too many wrong passwords: try again after " + until
	}
	return "too many wrong passwords: this account is locked until " + until
}

// Login checks a password. from is the client's address, for the audit log. The result may still need a one-time password.
func (a *Accounts) Login(ctx context.Context, name, password, from string) (*Login, error) {
	account, err := a.checkInTurn(ctx, name, password, from)
	if err != nil {
		return nil, err
	}
	return a.admit(ctx, account, password, from)
}

// WebLogin is Login for a browser, which a fake page can deceive. If the cluster requires a passkey or certificate, it refuses an account
// that has one. Only somebody who knows the password learns of that.
func (a *Accounts) WebLogin(ctx context.Context, name, password, from string) (*Login, error) {
	account, err := a.checkInTurn(ctx, name, password, from)
	if err != nil {
		return nil, err
	}

	if a.h.State().Settings.RequirePasskey && hasKey(account, time.Now()) {
		detail := "right password, but a passkey or certificate is required; from " + from
		a.h.Acts.Note(ctx, a.h.Self().Actor, model.NoteLoginRefused, "account/"+name, model.Refused, detail)
		return nil, acts.Refuse("this cluster requires your passkey or certificate. If you have lost it, a security officer can remove it from your account. " +
			`If nobody can log in, run "keyferry cluster settings require_passkey no" on a node`)
	}
	return a.admit(ctx, account, password, from)
}

// hasKey reports whether an account has a passkey, or a certificate that has not expired.
func hasKey(a model.Account, now time.Time) bool {
	return len(a.Passkeys) > 0 || slices.ContainsFunc(a.Certificates, func(c model.ClientCertificate) bool { return now.Before(c.NotAfter) })
}

// HasKey reports whether an account has a passkey or a valid certificate to log in with.
func (a *Accounts) HasKey(name string) bool { return hasKey(a.h.State().Accounts[name], time.Now()) }

// checkInTurn is checkPassword for strangers, who wait in a queue.
func (a *Accounts) checkInTurn(ctx context.Context, name, password, from string) (model.Account, error) {
	leave, err := a.queue.enter(ctx, from)
	if err != nil {
		return model.Account{}, err
	}
	defer leave()
	return a.checkPassword(ctx, name, password, from)
}

// admit continues a login after the right password.
func (a *Accounts) admit(ctx context.Context, account model.Account, password, from string) (l *Login, err error) {
	l = newLogin(account, "password", from)
	l.ByPassword = true
	if l.Key, err = a.deriveKey(ctx, account, password); err != nil {
		return nil, err
	}

	if len(account.TOTP.Sealed) == 0 {
		a.resetFailures(account.Name)
		return l, a.recordLogin(ctx, l)
	}
	// Failures stay counted: knowing the password must not give free attempts at the code.
	if l.secret, err = a.unseal(ctx, account, password); err != nil {
		return nil, err
	}
	l.until = time.Now().Add(LoginTime)
	return l, nil
}

// checkPassword checks a password, and counts a wrong one. A disabled account is treated as unknown, and so is a company account.
func (a *Accounts) checkPassword(ctx context.Context, name, password, from string) (model.Account, error) {
	none := model.Account{}
	if len(name) > 64 || len(password) > maxPassword {
		return none, ErrLogin
	}
	leave, locked, err := a.beginPassword(ctx, name)
	if err != nil {
		return none, err
	}
	defer leave()
	account, known := a.h.State().Accounts[name]
	known = known && !account.Disabled && !account.IsCompany() && !locked
	encoded := account.Hash
	if !known { // takes as long as a wrong password
		encoded = a.cost.dummyHash()
	}
	right, err := a.verify(ctx, encoded, password)
	if err != nil {
		return none, err
	}
	if !right || !known {
		a.recordFailure(name, from)
		return none, ErrLogin
	}
	return account, nil
}

// Code completes a login with a one-time password.
func (a *Accounts) Code(ctx context.Context, l *Login, code string) error {
	l.trying.Lock() // one browser may send two codes at once
	defer l.trying.Unlock()
	if l.secret == nil || time.Now().After(l.until) {
		clear(l.secret)
		return ErrTooLate
	}
	leave, err := a.beginTry(ctx, a.guesses, a.passwordOf(l.Account))
	if err != nil {
		return err
	}
	defer leave()
	account := a.h.State().Accounts[l.Account]
	if account.Disabled || account.Hash != l.Hash || account.SessionEpoch != l.Epoch {
		return ErrTooLate
	}
	step, right := findStep(l.secret, code, time.Now())
	if !right {
		a.recordFailure(l.Account, l.from)
		return ErrCode
	}
	if err := a.useStep(ctx, l.Account, step); err != nil {
		a.recordFailure(l.Account, l.from)
		return err
	}
	clear(l.secret)
	l.secret, l.Method = nil, "password and authenticator code"
	a.resetFailures(l.Account)
	return a.recordLogin(ctx, l)
}

// recordLogin records a complete login.
func (a *Accounts) recordLogin(ctx context.Context, l *Login) error {
	a.queue.remember(l.from)
	a.registerAtLogin(ctx, l.Key)
	return a.h.Acts.Note(ctx, l.Actor(), model.NoteLogin, "account/"+l.Account, model.Done, "by "+l.Method+" from "+l.from)
}

// Left records a logout.
func (a *Accounts) Left(ctx context.Context, actor model.Actor, from string) error {
	return a.h.Acts.Note(ctx, actor, model.NoteLogout, "account/"+actor.Name, model.Done, "from "+from)
}

// Confirm checks the actor's password again, before an action that would give lasting access from an unattended session.
func (a *Accounts) Confirm(ctx context.Context, actor model.Actor, password string) error {
	_, err := a.confirm(ctx, actor, password)
	return err
}

func (a *Accounts) confirm(ctx context.Context, actor model.Actor, password string) (model.Account, error) {
	if err := actor.InPerson(); err != nil {
		return model.Account{}, err
	}
	if a.h.State().Accounts[actor.Name].IsCompany() {
		return model.Account{}, model.Refuse("company-account", actor.Name)
	}
	account, err := a.checkPassword(ctx, actor.Name, password, "a session")
	if errors.Is(err, ErrLogin) {
		return account, acts.Refuse("the current password is wrong")
	}
	if err == nil {
		a.resetFailures(actor.Name)
	}
	return account, err
}

// Prove checks a password without a login, for one act at a node's console. It refuses accounts with one-time passwords unchecked.
func (a *Accounts) Prove(ctx context.Context, name, password, from string) error {
	if err := a.CheckLocal(name); err != nil {
		return err
	}
	if len(a.h.State().Accounts[name].TOTP.Sealed) > 0 {
		return acts.Refuse("the account %q also needs an authenticator code: use WebConf", name)
	}
	_, err := a.checkPassword(ctx, name, password, from)
	if err == nil {
		a.resetFailures(name)
	}
	return err
}

// factorKinds lists an account's kinds of login factor.
func factorKinds(f model.Factors) []string {
	kinds := []string{}
	if len(f.TOTP.Sealed) > 0 {
		kinds = append(kinds, model.FactorTOTP)
	}
	if len(f.Passkeys) > 0 {
		kinds = append(kinds, model.FactorPasskey)
	}
	if len(f.Certificates) > 0 {
		kinds = append(kinds, model.FactorCertificate)
	}
	return kinds
}
