package cluster

import (
	"slices"
	"time"
)

// Who can log in to an account besides its owner: anyone who has chosen its password, and anyone who has added a certificate to it.
// That must not make one person an approver of their own requests.

// Given is the last password of an account that somebody else has chosen, and so knows.
type Given struct {
	By       string    `json:"by"`
	Time     time.Time `json:"time"`
	Replaced time.Time `json:"replaced,omitzero"` // when another one was chosen by somebody logged in with it; zero: not yet
}

// open reports whether the password is still in use.
func (g Given) open() bool { return g.By != "" && g.Replaced.IsZero() }

// given is the password that the actor just chooses for another's account.
func (s *State) given(m Meta) Given {
	if s.Protocol() < protocolGuards {
		return Given{}
	}
	return Given{By: m.Actor.String(), Time: m.Time}
}

// knownTo reports whether a person knows the password of the account, because they have chosen it.
func (a Account) knownTo(who Actor) bool {
	return who.Kind == ByAccount && a.Given.open() && a.Given.By == who.String()
}

// Foreign are the certificates that somebody else has added to the account.
func (a Account) Foreign() []ClientCertificate {
	return slices.DeleteFunc(slices.Clone(a.Certificates), func(c ClientCertificate) bool {
		return c.By == "" || c.By == Actor{Kind: ByAccount, Name: a.Name}.String()
	})
}

// approves reports whether some policy has the holders of a role approve.
func (s *State) approves(role string) bool {
	for _, p := range s.Policies {
		if p.Role == role {
			return true
		}
	}
	return false
}

// joinsApprovers reports whether a change of an account makes its owner one of those who approve.
func (s *State) joinsApprovers(c *PutAccount, actor Actor) bool {
	for _, p := range s.Policies {
		if s.makesApprover(c, actor, p.Role) {
			return true
		}
	}
	return false
}

// cleanLogins leaves those who have a role, and begin to approve, with their own ways to log in.
func (s *State) cleanLogins(role string, m Meta) {
	for _, name := range sorted(s.Accounts) {
		if a := s.Accounts[name]; a.Has(role) && len(a.Foreign()) > 0 {
			s.Accounts = with(s.Accounts, name, s.withOwnLogins(a, m))
		}
	}
}

// withOwnLogins is an account without the certificates that others have added. Anyone who is logged in with one is logged out.
func (s *State) withOwnLogins(a Account, m Meta) Account {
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
