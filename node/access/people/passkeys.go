package people

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/webauthn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Passkeys handles WebAuthn (level 3) credentials, which log in without a password. The device is the first factor, and its
// fingerprint or PIN, which is always required, is the second.
type Passkeys struct {
	h        *acts.Host
	accounts *Accounts

	web         *webauthn.WebAuthn
	unavailable error // why passkeys are unavailable
}

// CheckPasskeyDomain checks that a console URL can use passkeys for a domain. Browsers allow only names in it, and no IP addresses.
func CheckPasskeyDomain(domain, consoleURL string) error {
	u, err := url.Parse(consoleURL)
	if err != nil {
		return err
	}
	host := u.Hostname()
	switch {
	case net.ParseIP(domain) != nil:
		return fmt.Errorf("the passkey domain %q is an IP address: browsers have passkeys for names only", domain)
	case host != domain && !strings.HasSuffix(host, "."+domain):
		return fmt.Errorf("the passkey domain %q must be the domain of WebConf, %q, or a parent of it", domain, host)
	}
	return nil
}

// NewPasskeys returns the Passkeys for a domain and a console URL.
func NewPasskeys(h *acts.Host, accounts *Accounts, domain, console string) *Passkeys {
	p := &Passkeys{h: h, accounts: accounts}
	if domain == "" {
		p.unavailable = acts.Refuse(`passkeys need a domain, which the address of this node lacks: set one with "keyferry configure --passkey-domain DOMAIN"`)
		if u, err := url.Parse(console); err == nil && net.ParseIP(u.Hostname()) != nil {
			p.unavailable = acts.Refuse("passkeys need a name: open WebConf by its host name, not by an IP address")
		}
		return p
	}
	if err := CheckPasskeyDomain(domain, console); err != nil {
		p.unavailable = acts.Refusing(err)
		return p
	}
	timeout := webauthn.TimeoutConfig{Enforce: true, Timeout: LoginTime, TimeoutUVD: LoginTime}
	var err error
	p.web, err = webauthn.New(&webauthn.Config{
		RPID: domain, RPDisplayName: "Keyferry", RPOrigins: []string{console},
		AttestationPreference: protocol.PreferNoAttestation, // the maker of a device does not matter
		AuthenticatorSelection: protocol.AuthenticatorSelection{ResidentKey: protocol.ResidentKeyRequirementRequired,
			UserVerification: protocol.VerificationRequired},
		Timeouts: webauthn.TimeoutsConfig{Login: timeout, Registration: timeout},
	})
	if err != nil {
		p.unavailable = acts.Refuse("passkeys are not possible with this configuration: %v", err)
	}
	return p
}

// Offered returns nil if this console supports passkeys, or else the reason.
func (p *Passkeys) Offered() error { return p.unavailable }

// Domain returns the relying party ID.
func (p *Passkeys) Domain() string { return p.web.Config.RPID }

// anyKeyOrder accepts the answers of authenticators that do not sort the keys of CBOR maps.
var anyKeyOrder = protocol.WithResponsePolicy(protocol.ResponsePolicy{AllowNonCanonicalKeyOrder: true})

// A Ceremony is one exchange with a browser's authenticator. Its challenge is for one answer: the caller must give it to only one
// browser, and discard it after the answer.
type Ceremony struct {
	Options string // JSON, for the browser: PublicKeyCredentialCreationOptionsJSON or ...RequestOptionsJSON

	session webauthn.SessionData
	account string // registration: the account
	name    string // registration: the name of the passkey

	key *SigningKey // registration: signs for the passkey

	unsigned *commands.AddPasskey // registration: see ErrUnsigned
}

// webauthnUser adapts an account to webauthn.User.
type webauthnUser struct {
	account model.Account
	cluster string
}

// WebAuthnID returns the user handle, which is the same on all nodes and does not reveal the account name.
func (p webauthnUser) WebAuthnID() []byte {
	sum := sha256.Sum256([]byte("keyferry passkey\x00" + p.cluster + "\x00" + p.account.Name))
	return sum[:]
}

func (p webauthnUser) WebAuthnName() string        { return p.account.Name }
func (p webauthnUser) WebAuthnDisplayName() string { return p.account.Name }

func (p webauthnUser) WebAuthnCredentials() []webauthn.Credential {
	list := make([]webauthn.Credential, len(p.account.Passkeys))
	for i, k := range p.account.Passkeys {
		list[i] = webauthn.Credential{ID: k.ID, PublicKey: k.Key, Flags: webauthn.CredentialFlags{UserPresent: true, UserVerified: true, BackupEligible: k.Synced},
			Authenticator: webauthn.Authenticator{SignCount: k.Count}}
	}
	return list
}

func (p *Passkeys) person(name string) webauthnUser {
	s := p.h.State()
	return webauthnUser{s.Accounts[name], s.Cluster.ID}
}

// BeginLogin creates a challenge for any passkey.
func (p *Passkeys) BeginLogin() (*Ceremony, error) {
	if p.unavailable != nil {
		return nil, p.unavailable
	}
	options, session, err := p.web.BeginDiscoverableLogin(webauthn.WithUserVerification(protocol.VerificationRequired))
	if err != nil {
		return nil, fmt.Errorf("passkey: %w", err)
	}
	b, err := json.Marshal(options.Response)
	return &Ceremony{Options: string(b), session: *session}, err
}

// errPasskey does not reveal which check failed.
var errPasskey = acts.Refuse("this passkey does not belong to an account here. If you removed it from your account, remove it from your device, too")

// FinishLogin verifies the authenticator's answer to a challenge.
func (p *Passkeys) FinishLogin(ctx context.Context, c *Ceremony, answer []byte, from string) (*Login, error) {
	account, err := p.verify(ctx, c, answer, from)
	if err != nil {
		return nil, err
	}
	if account.IsCompany() { // or somebody who has left the company could still log in
		return nil, acts.Refuse("the account %q uses the company login: log in with that first", account.Name)
	}

	l := newLogin(account, "passkey", from)
	return l, p.accounts.recordLogin(ctx, l)
}

// verify returns the account whose passkey has answered a challenge.
func (p *Passkeys) verify(ctx context.Context, c *Ceremony, answer []byte, from string) (none model.Account, err error) {
	if p.unavailable != nil {
		return none, p.unavailable
	}
	if c == nil || c.account != "" {
		return none, ErrTooLate
	}
	parsed, err := protocol.ParseCredentialRequestResponseBytes(answer, anyKeyOrder)
	if err != nil {
		return none, acts.Refuse("the browser sent an invalid answer: try again")
	}
	account := p.h.State().Accounts[p.h.State().PasskeyOwner(parsed.RawID)]
	if account.Name == "" || account.Disabled {
		return none, errPasskey
	}
	find := func(rawID, handle []byte) (webauthn.User, error) { return p.person(account.Name), nil }
	_, credential, err := p.web.ValidatePasskeyLogin(find, c.session, parsed)
	if err == nil {
		err = p.useCount(ctx, account, credential.ID, parsed.Response.AuthenticatorData.Counter)
	}
	if err != nil {
		p.h.Log.Warn("a passkey was refused", "account", account.Name, "error", detailOf(err))
		p.h.Acts.Note(ctx, p.h.Self().Actor, model.NoteLoginRefused, "account/"+account.Name, model.Refused, "passkey from "+from+": "+err.Error())
		if errors.Is(err, model.Denied) {
			return none, acts.Refusing(err)
		}
		return none, errPasskey
	}
	return account, nil
}

// useCount replicates the signature counter, and refuses one that has decreased.
func (p *Passkeys) useCount(ctx context.Context, account model.Account, id []byte, count uint32) error {
	for _, k := range account.Passkeys {
		if string(k.ID) != string(id) {
			continue
		}
		if err := k.CheckCount(count); err != nil {
			return err
		}
	}
	if !p.h.Cluster.Status().Quorum {
		return nil
	}
	_, err := p.h.Cluster.Apply(ctx, &commands.ReportFactor{Name: account.Name, Factor: model.FactorPasskey, ID: id, Counter: uint64(count)}, p.h.Self())
	if errors.Is(err, model.NoLeader) || errors.Is(err, model.Uncertain) || errors.Is(err, model.Behind) {
		return nil // as without a quorum
	}
	return err
}

// detailOf returns the library's details of an error, for the log.
func detailOf(err error) string {
	if p, ok := errors.AsType[*protocol.Error](err); ok {
		return p.Details + " " + p.DevInfo
	}
	return err.Error()
}

// BeginRegister creates a challenge for a new passkey of the actor. It requires the password, because a passkey outlives the session.
func (p *Passkeys) BeginRegister(ctx context.Context, actor model.Actor, password, name string) (*Ceremony, error) {
	if err := p.checkNew(name); err != nil {
		return nil, err
	}
	key, err := p.accounts.OpenKey(ctx, actor, password)
	if err != nil {
		return nil, err
	}
	return p.beginRegister(actor, key, name)
}

func (p *Passkeys) checkNew(name string) error {
	if p.unavailable != nil {
		return p.unavailable
	}
	if err := model.CheckFactorName(name); err != nil {
		return acts.Refusing(err)
	}
	return nil
}

func (p *Passkeys) beginRegister(actor model.Actor, key *SigningKey, name string) (*Ceremony, error) {
	options, session, err := p.web.BeginRegistration(p.person(actor.Name))
	if err != nil {
		return nil, fmt.Errorf("passkey: %w", err)
	}
	b, err := json.Marshal(options.Response)
	return &Ceremony{Options: string(b), session: *session, account: actor.Name, name: name, key: key}, err
}

// FinishRegister adds the new passkey to the actor's account.
func (p *Passkeys) FinishRegister(ctx context.Context, caller callers.Caller, c *Ceremony, answer []byte) error {
	if p.unavailable != nil {
		return p.unavailable
	}
	if c == nil || c.account != caller.Name || time.Now().After(c.session.Expires) {
		return acts.Refuse("adding the passkey took too long, or was started in another window: start again")
	}
	if c.unsigned != nil {
		return p.addSigned(ctx, caller, c, answer)
	}
	parsed, err := protocol.ParseCredentialCreationResponseBytes(answer, anyKeyOrder)
	if err != nil {
		return acts.Refuse("the browser sent an invalid answer: try again")
	}
	made, err := p.web.CreateCredential(p.person(caller.Name), c.session, parsed)
	if err != nil {
		p.h.Log.Warn("a new passkey was refused", "account", caller.Name, "error", detailOf(err))
		return acts.Refuse("the passkey was refused: it is not for this address, or your device did not ask for your fingerprint or PIN")
	}
	key := model.Passkey{ID: made.ID, Key: made.PublicKey, Count: made.Authenticator.SignCount, Synced: made.Flags.BackupEligible, Name: c.name}
	cmd := &commands.AddPasskey{Name: caller.Name, Passkey: key}
	if c.key == nil {
		return p.askForSignature(c, cmd)
	}
	return p.accounts.ApplySigned(ctx, cmd, caller, c.key)
}
