package fsm

import (
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Anyone who has chosen an account's password or added a certificate to it can log in to that account. This file makes sure that one
// person cannot approve their own requests in this way.

// dropForeignCertificates is called when the holders of a role become approvers. It removes from their accounts the login certificates
// that others have added.
func dropForeignCertificates(s *state.State, role string, m model.Meta) {
	for _, name := range cow.SortedKeys(s.Accounts) {
		if a := s.Accounts[name]; a.Has(role) && len(a.Foreign()) > 0 {
			s.Accounts = cow.With(s.Accounts, name, withoutForeignCertificates(s, a, m))
		}
	}
}

// withoutForeignCertificates returns the account without the certificates that others have added. Anyone logged in with one is logged out.
func withoutForeignCertificates(s *state.State, a model.Account, m model.Meta) model.Account {
	foreign := a.Foreign()
	if len(foreign) == 0 {
		return a
	}
	for _, c := range foreign {
		a.Certificates, _ = model.DeleteFrom(a.Certificates, func(o model.ClientCertificate) bool { return o.Fingerprint == c.Fingerprint })
		trail.Record(s, m, model.Entry{Act: "factor.remove", Object: "account/" + a.Name, Result: model.Done,
			Detail: model.ClipTo("certificate "+c.Fingerprint+", which "+c.By+" had added: the account approves from now on", model.MaxText)})
	}
	a.SessionEpoch++
	return a
}
