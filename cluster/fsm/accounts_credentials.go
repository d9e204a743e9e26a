package fsm

import (
	"slices"
	"time"
)

// Anyone who has chosen an account's password or added a certificate to it can log in to that account. This file makes sure that one
// person cannot approve their own requests in this way.

// Given records the last password of an account that another person has chosen, and therefore knows.
type Given struct {
	By       string    `json:"by"`
	Time     time.Time `json:"time"`
	Replaced time.Time `json:"replaced,omitzero"` // when a user who logged in with it chose another; zero: not yet
}

// inUse reports whether the account still has the password that another person has chosen.
func (g Given) inUse() bool { return g.By != "" && g.Replaced.IsZero() }

// givenPassword returns the record of a password that the actor sets for another account.
func (s *State) givenPassword(m Meta) Given {
	if s.replays(credentialsLackAuthor) {
		return Given{}
	}
	return Given{By: m.Actor.String(), Time: m.Time}
}

// knownTo reports whether a person knows the password of the account, because they have chosen it.
func (a Account) knownTo(who Actor) bool {
	return who.Kind == ByAccount && a.Given.inUse() && a.Given.By == who.String()
}

// Foreign returns the certificates that other users have added to the account.
func (a Account) Foreign() []ClientCertificate {
	return slices.DeleteFunc(slices.Clone(a.Certificates), func(c ClientCertificate) bool {
		return c.By == "" || c.By == Actor{Kind: ByAccount, Name: a.Name}.String()
	})
}

// isApproverRole reports whether some policy requires approval by the role.
func (s *State) isApproverRole(role string) bool {
	for _, p := range s.Policies {
		if p.Role == role {
			return true
		}
	}
	return false
}

// joinsApprovers reports whether a change of an account makes its owner an approver.
func (s *State) joinsApprovers(c *PutAccount, actor Actor) bool {
	for _, p := range s.AllPolicies() {
		if (p.Slot == "" && s.makesApprover(c.rules(), actor, p.Role)) || (p.Slot != "" && s.makesOfficer(c.rules(), actor, p.Slot)) {
			return true
		}
	}
	return false
}

// dropForeignCertificates is called when the holders of a role become approvers. It removes from their accounts the login certificates
// that others have added.
func (s *State) dropForeignCertificates(role string, m Meta) {
	for _, name := range sorted(s.Accounts) {
		if a := s.Accounts[name]; a.Has(role) && len(a.Foreign()) > 0 {
			s.Accounts = with(s.Accounts, name, s.withoutForeignCertificates(a, m))
		}
	}
}

// withoutForeignCertificates returns the account without the certificates that others have added. Anyone logged in with one is logged out.
func (s *State) withoutForeignCertificates(a Account, m Meta) Account {
	foreign := a.Foreign()
	if len(foreign) == 0 {
		return a
	}
	for _, c := range foreign {
		a.Certificates, _ = dropped(a.Certificates, func(o ClientCertificate) bool { return o.Fingerprint == c.Fingerprint })
		s.record(m, Entry{Act: "factor.remove", Object: "account/" + a.Name, Result: Done,
			Detail: clipTo("certificate "+c.Fingerprint+", which "+c.By+" had added: the account approves from now on", maxText)})
	}
	a.SessionEpoch++
	return a
}
