package state

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// FindManagedAccount finds an account for an act that its owner may do, and whoever manages accounts.
func (s *State) FindManagedAccount(name string, m model.Meta) (model.Account, error) {
	a, ok := s.Accounts[name]
	if !ok {
		return a, model.Refuse("no-account", name)
	}
	if IsOwnAccount(m, name) {
		return a, nil
	}
	return a, Authorize(s, m.Actor, m.Node, model.MayManageAccounts, "")
}

// OwnFactors is FindManagedAccount for the ways to log in. An owner with a temporary password is refused.
func (s *State) OwnFactors(name string, m model.Meta) (model.Account, error) {
	a, err := s.FindManagedAccount(name, m)
	if err == nil && IsOwnAccount(m, name) {
		err = a.Settled()
	}
	return a, err
}

// FindOwnAccount finds the account that the actor uses, for what stays and what nobody else can do.
func (s *State) FindOwnAccount(name string, m model.Meta) (model.Account, error) {
	a, ok := s.Accounts[name]
	if !ok {
		return a, model.Refuse("no-account", name)
	}
	if !IsOwnAccount(m, name) {
		return a, model.Refuse("not-own", name)
	}
	return a, a.Settled()
}

// PasskeyOwner is the account that has the passkey with this id; "" when none has.
func (s *State) PasskeyOwner(id []byte) string {
	for name, a := range s.Accounts {
		if slices.ContainsFunc(a.Passkeys, func(p model.Passkey) bool { return bytes.Equal(p.ID, id) }) {
			return name
		}
	}
	return ""
}

// CertificateOwner is the account that has the certificate with this fingerprint; "" when none has.
func (s *State) CertificateOwner(fingerprint string) string {
	for name, a := range s.Accounts {
		if slices.ContainsFunc(a.Certificates, func(c model.ClientCertificate) bool { return c.Fingerprint == fingerprint }) {
			return name
		}
	}
	return ""
}
