package people

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ConfirmLogin checks that the person of a company login has a passkey of its account. c comes from BeginLogin.
func (p *Passkeys) ConfirmLogin(ctx context.Context, actor model.Actor, c *Ceremony, answer []byte, from string) error {
	account, err := p.verify(ctx, c, answer, from)
	if err != nil {
		return err
	}
	if account.Name != actor.Name {
		return acts.Refuse("this passkey belongs to another account than %q", actor.Name)
	}
	return p.accounts.recordLogin(ctx, newLogin(account, MethodCompanyConfirmed, from))
}

// CanBind reports whether key is that of the session which has bound its account, and can still add a passkey.
func (a *Accounts) CanBind(key *SigningKey) bool {
	if key == nil {
		return false
	}
	account := a.h.State().Accounts[key.account]
	return account.IsCompany() && string(account.SigningKey) == string(key.public())
}

// BeginCompanyRegister is BeginRegister for a company account. key is that of the session, or nil.
func (p *Passkeys) BeginCompanyRegister(actor model.Actor, key *SigningKey, name string) (*Ceremony, error) {
	if err := p.checkNew(name); err != nil {
		return nil, err
	}
	if p.accounts.CanBind(key) {
		return p.beginRegister(actor, key, name)
	}
	if !p.h.State().Accounts[actor.Name].CanSignApprovals() {
		return nil, acts.Refuse("your account has no passkey that could sign for a new one: ask a security officer for a new link")
	}
	return p.beginRegister(actor, nil, name)
}

// ErrUnsigned is returned by FinishRegister if a passkey that the account has must sign for the new one. The Options of the ceremony are
// then those for that signature, and its answer goes to FinishRegister again.
var ErrUnsigned = errors.New("a passkey that the account already has must sign for the new one")

func (p *Passkeys) askForSignature(c *Ceremony, cmd *commands.AddPasskey) (err error) {
	if c.Options, err = p.SigningOptions(c.account, rules.Challenge(p.h.State(), cmd, c.account, p.h.Name())); err != nil {
		return err
	}
	c.unsigned = cmd
	return ErrUnsigned
}

func (p *Passkeys) addSigned(ctx context.Context, caller callers.Caller, c *Ceremony, answer []byte) error {
	signature, err := ReadSignature(answer)
	if err != nil {
		return err
	}
	return p.h.Apply(ctx, c.unsigned.WithSignature(signature), caller)
}
