package peoplepages

import (
	"cmp"
	"encoding/hex"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A MeansView is how an account logs in and where it is logged in: on its owner's page, and on that for
// whoever manages accounts.
type MeansView struct {
	Name           string
	Own            bool   // it is the account in use
	Base           string // path below which its forms go
	Node           string
	TOTP           model.TOTP
	Passkeys       []factorRow
	Certificates   []factorRow
	PasskeyProblem string        // why there can be none here
	NeedsKey       bool          // the cluster requires a passkey or certificate
	Binding        model.Binding // of a company account
	Locks          []lockRow
	Sessions       []SessionRow
	Tokens         []TokenRow
	Silent         []string // nodes that did not say their sessions
}

// HasTOTP tells whether one-time passwords are needed.
func (v MeansView) HasTOTP() bool { return len(v.TOTP.Sealed) > 0 }

// CanEndAll tells whether there may be a session to end, besides the one in use.
func (v MeansView) CanEndAll() bool {
	others := len(v.Sessions)
	if v.Own {
		others--
	}
	return others > 0 || len(v.Silent) > 0
}

// A factorRow is a passkey or a certificate.
type factorRow struct {
	Name, Detail, Remove string
	Created, Ends        time.Time
	Over                 bool
}

type lockRow struct {
	model.Lock
	Over bool
}

// A SessionRow is one line of the list of an account's sessions.
type SessionRow struct {
	people.Session
	Here bool // the one in which the page is looked at
}

// NewMeansView returns the ways in which an account logs in.
func NewMeansView(account model.Account, now time.Time) MeansView {
	v := MeansView{Name: account.Name, TOTP: account.TOTP, Binding: account.Binding}
	for _, p := range account.Passkeys {
		row := factorRow{Name: p.Name, Detail: "on one device", Created: p.Created, Remove: factorPath(model.FactorPasskey, hex.EncodeToString(p.ID))}
		if p.Synced {
			row.Detail = "may be synced between the owner’s devices"
		}
		v.Passkeys = append(v.Passkeys, row)
	}
	for _, k := range account.Certificates {
		v.Certificates = append(v.Certificates, factorRow{k.Name, k.Subject, factorPath(model.FactorCertificate, k.Fingerprint), k.Created,
			k.NotAfter, !now.Before(k.NotAfter)})
	}
	for _, l := range account.Locks {
		if now.Before(l.Until) {
			v.Locks = append(v.Locks, lockRow{Lock: l})
		}
	}
	return v
}

// factorPath names a factor in the address of the page that removes it. One-time passwords need no id.
func factorPath(factor, id string) string {
	return "/remove/" + factor + "/" + cmp.Or(id, "-")
}

// meansOf gathers the view of an account, with the sessions that all nodes say it has.
func meansOf(c *base.Call, account model.Account, path string) MeansView {
	v := NewMeansView(account, time.Now())
	v.Own, v.Base, v.Node = account.Name == c.Actor.Name, path, c.Member.Name()
	v.NeedsKey = c.Member.State().Settings.RequirePasskey
	if err := c.Member.Passkeys.Offered(); err != nil {
		v.PasskeyProblem = words.Sentence(err.Error())
	}
	list, silent := c.Member.Accounts.Sessions(c.Request().Context(), account.Name)
	v.Silent, v.Tokens = silent, tokensOf(c, account.Name)
	for _, s := range list {
		v.Sessions = append(v.Sessions, SessionRow{s, s.Node == c.Member.Name() && c.Session != nil && authn.ShortID(c.Session.ID()) == s.ID})
	}
	return v
}

// A doomed factor is one that a request is about.
type doomed struct {
	account          model.Account
	factor, id, what string
	path             string // path of the page where the account's factors are
}

// doomedFactor finds the factor in the path.
func doomedFactor(c *base.Call, account model.Account, path string) (doomed, error) {
	d := doomed{account: account, factor: c.Param("factor"), id: c.Param("id"), path: path}
	switch d.factor {
	case model.FactorTOTP:
		d.id = ""
		if len(account.TOTP.Sealed) > 0 {
			d.what = "authenticator codes"
		}
	case model.FactorPasskey:
		for _, p := range account.Passkeys {
			if hex.EncodeToString(p.ID) == d.id {
				d.what = "passkey " + p.Name
			}
		}
	case model.FactorCertificate:
		for _, k := range account.Certificates {
			if k.Fingerprint == d.id {
				d.what = "certificate " + k.Name
			}
		}
	}
	if d.what == "" {
		return d, &model.Error{Code: model.NotFound, Message: "the account no longer has this login method"}
	}
	return d, nil
}

// showRemove asks once more before a factor goes.
func showRemove(c *base.Call, d doomed, f *base.Form) error {
	ask := base.Dialog{Title: "Remove " + d.what, Nav: "/account", Back: d.path, Action: d.path + factorPath(d.factor, d.id),
		Button: "Remove login method", Danger: true,
		Text: []string{"It can no longer be used to log in on any node. The password still works."}, Fields: []base.Input{ownPassword}}
	switch required := c.Member.State().Settings.RequirePasskey; {
	case d.account.IsCompany():
		ask.Text = []string{"It can no longer confirm a login or sign an approval. If no passkey is left, adding one needs a new link from a security officer."}
	case required && d.factor != model.FactorTOTP:
		ask.Text = []string{"It can no longer be used to log in on any node. If no passkey or certificate is left, the password can be used to add one."}
	case required:
		ask.Text = []string{"After this, the password needs no authenticator code."}
	case d.factor == model.FactorTOTP:
		ask.Text = []string{"After this, the password alone is enough to log in."}
	}
	if name := d.account.Name; name != c.Actor.Name {
		ask.Nav, ask.Crumbs, ask.Fields = "/people", []base.Crumb{{Text: name, Path: d.path}}, []base.Input{base.ConfirmNameInput(name)}
	}
	return showConfirming(c, ask, f)
}

func ownDoomed(c *base.Call) (doomed, error) {
	return doomedFactor(c, c.Member.State().Accounts[c.Actor.Name], "/account")
}

func removeOwnPage(c *base.Call) error {
	d, err := ownDoomed(c)
	if err != nil {
		return err
	}
	return showRemove(c, d, base.NewForm("remove", nil))
}

func removeOwnFactor(c *base.Call) error {
	f := c.ReadForm("remove", "password")
	d, err := ownDoomed(c)
	if err != nil {
		return err
	}
	if err := confirmPerson(c, f); err != nil {
		return c.ShowAgain(f, "password", err, func(c *base.Call, f *base.Form) error { return showRemove(c, d, f) })
	}
	if err := c.Member.Accounts.RemoveFactor(c.Request().Context(), c.Caller(), c.Actor.Name, d.factor, d.id); err != nil {
		return err
	}
	if err := renewSession(c); err != nil { // all others have ended, those of a lost device among them
		return err
	}
	return c.Done("/account", "Removed the "+d.what+" of your account.")
}

// asOwner returns the caller for what a company login may do without a passkey although it is about the account: ending its sessions,
// which gives nothing, and adding a passkey, for which the cluster checks a signature.
func asOwner(c *base.Call) callers.Caller { return c.Caller().As(c.Actor.Owner()) }

// endOwnSession ends one session of the account in use, on any node.
func endOwnSession(c *base.Call) error {
	f := c.ReadForm("session")
	if err := c.Member.Accounts.EndSession(c.Request().Context(), asOwner(c), c.Actor.Name, f.Text("node"), f.Text("id")); err != nil {
		return err
	}
	return c.Done("/account#sessions", "The session has ended.")
}

// endOtherSessions ends all sessions of the account in use but this one, which goes on under a new token.
func endOtherSessions(c *base.Call) error {
	c.ReadForm("sessions")
	if err := c.Member.Accounts.EndAllSessions(c.Request().Context(), asOwner(c), c.Actor.Name); err != nil {
		return err
	}
	if err := renewSession(c); err != nil {
		return err
	}
	return c.Done("/account#sessions", "All your other sessions have ended. On offline nodes they end when the nodes are back.")
}
