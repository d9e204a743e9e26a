package apiserver

import (
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
)

func peopleRoutes() []route {
	return []route{
		handle(api.ListPeople, listPeople),
		handle(api.AddPerson, addPerson),
		handleObject(api.ChangePerson, findPerson, changePerson),
		handleObject(api.ResetPassword, findPerson, resetPassword),
		handleObject(api.RemovePerson, findPerson, removePerson),
		handleObject(api.UnlockPerson, findOtherAccount, unlockPerson),
		handleObject(api.ListSessions, findAccount, listSessions),
		handleObject(api.EndSessions, findOtherAccount, endSessions),
		handleObject(api.ListFactors, findAccount, listFactors),
		handleObject(api.AddLoginCertificate, findOtherAccount, addLoginCertificate),
		handleObject(api.RemoveFactor, findOtherAccount, removeFactor),
	}
}

// A personRequest embeds api.PersonRef.
type personRequest interface{ AccountName() string }

func findPerson[Q personRequest](c *call, q Q) (people.Person, error) {
	return c.m.Accounts.Person(q.AccountName())
}

func findOtherAccount[Q personRequest](c *call, q Q) (model.Account, error) {
	return c.m.Accounts.Other(c.actor, q.AccountName())
}

func listPeople(c *call, p api.Page) ([]people.Person, error) {
	return paginate(c, p, c.m.Accounts.People(), func(p people.Person) string { return p.Name })
}

func addPerson(c *call, q api.AddPersonRequest) (api.TemporaryPassword, error) {
	password, err := c.m.Accounts.Add(c.ctx, c.caller(), people.NewPerson(q))
	if password == "" {
		return api.TemporaryPassword{}, err
	}

	added := people.Person{Name: q.Name, FullName: strings.TrimSpace(q.FullName), Roles: orEmpty(q.Roles), Factors: []string{},
		Created: time.Now().UTC(), By: c.actor.String()}
	return temporaryPassword(c, added, password, err)
}

// temporaryPassword returns a password even if it still needs approval, because it is shown only once. expected describes the account if
// this node is behind, and has not seen the change yet.
func temporaryPassword(c *call, expected people.Person, password string, err error) (api.TemporaryPassword, error) {
	t := api.TemporaryPassword{Person: people.Person{Name: expected.Name, Roles: []model.RoleGrant{}}, Password: password}
	if t.Pending, err = pending(err); err != nil || t.Approval != "" {
		return t, err
	}

	if t.Person, err = c.m.Accounts.Person(expected.Name); err != nil {
		t.Person = expected
	}
	t.MustChange = true
	return t, nil
}

func changePerson(c *call, p people.Person, q api.ChangePersonRequest) (people.Person, error) {
	change := people.PersonChange{FullName: p.FullName, Roles: p.Roles, Disabled: p.Disabled, Replaces: &p.Version}
	setIfGiven(&change.FullName, q.FullName)
	setIfGiven(&change.Disabled, q.Disabled)

	var err error
	if change.Roles, err = p.ChangedRoles(q.Roles, q.WithoutGroup); err != nil {
		return p, err
	}
	if err := c.m.Accounts.Change(c.ctx, c.caller(), p.Name, change); err != nil {
		return p, err
	}
	return c.m.Accounts.Person(p.Name)
}

func resetPassword(c *call, p people.Person, _ api.PersonRef) (api.TemporaryPassword, error) {
	password, err := c.m.Accounts.ResetPassword(c.ctx, c.caller(), p.Name)
	return temporaryPassword(c, p, password, err)
}

func removePerson(c *call, p people.Person, _ api.PersonRef) (api.None, error) {
	return api.None{}, c.m.Accounts.Remove(c.ctx, c.caller(), p.Name)
}

func unlockPerson(c *call, a model.Account, _ api.PersonRef) (api.None, error) {
	return api.None{}, c.m.Accounts.Unlock(c.ctx, c.caller(), a.Name)
}

func listSessions(c *call, a model.Account, _ api.PersonRef) (api.ListSessionsResponse, error) {
	list, silent := c.m.Accounts.Sessions(c.ctx, a.Name)
	return api.ListSessionsResponse{Sessions: orEmpty(list), Silent: orEmpty(silent)}, nil
}

func endSessions(c *call, a model.Account, q api.EndSessionsRequest) (api.None, error) {
	switch {
	case (q.Node == "") != (q.ID == ""):
		return api.None{}, httperr.Invalid("to end one session, give its node and its id; to end all, give neither")
	case q.ID == "":
		return api.None{}, c.m.Accounts.EndAllSessions(c.ctx, c.caller(), a.Name)
	}
	return api.None{}, c.m.Accounts.EndSession(c.ctx, c.caller(), a.Name, q.Node, q.ID)
}

func listFactors(_ *call, a model.Account, _ api.PersonRef) (api.ListFactorsResponse, error) {
	locks := slices.DeleteFunc(slices.Clone(a.Locks), func(l model.Lock) bool { return !time.Now().Before(l.Until) })
	return api.ListFactorsResponse{Account: a.Name, Factors: orEmpty(factorsOf(a)), Locks: orEmpty(locks)}, nil
}

func factorsOf(a model.Account) (list []api.Factor) {
	if len(a.TOTP.Sealed) > 0 {
		list = append(list, api.Factor{Factor: model.FactorTOTP, Created: a.TOTP.Created})
	}
	for _, p := range a.Passkeys {
		list = append(list, api.Factor{Factor: model.FactorPasskey, ID: hex.EncodeToString(p.ID), Name: p.Name, Created: p.Created})
	}
	for _, k := range a.Certificates {
		list = append(list, api.Factor{Factor: model.FactorCertificate, ID: k.Fingerprint, Name: k.Name, Subject: k.Subject, Created: k.Created, Ends: k.NotAfter})
	}
	return list
}

func addLoginCertificate(c *call, a model.Account, q api.AddLoginCertificateRequest) (api.None, error) {
	cert, err := people.ReadCertificate(q.Certificate)
	if err != nil {
		return api.None{}, err
	}
	return api.None{}, c.m.Accounts.AddCertificate(c.ctx, c.caller(), nil, a.Name, q.Label, cert)
}

func removeFactor(c *call, a model.Account, q api.RemoveFactorRequest) (api.None, error) {
	sameKind := slices.DeleteFunc(factorsOf(a), func(f api.Factor) bool { return f.Factor != q.Factor })
	if q.ID == "" && len(sameKind) > 1 {
		return api.None{}, httperr.Invalid("the account has %d of these: give the id of one", len(sameKind))
	}
	if q.ID == "" && len(sameKind) == 1 {
		q.ID = sameKind[0].ID
	}
	return api.None{}, c.m.Accounts.RemoveFactor(c.ctx, c.caller(), a.Name, q.Factor, q.ID)
}

func findAccount(c *call, q api.PersonRef) (model.Account, error) {
	return c.m.Accounts.Account(q.Name)
}
