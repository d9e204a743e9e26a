package api

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
)

// PersonRef names an account.
type PersonRef struct {
	Name string `path:"name" json:"-"` // The name of the account.
}

// AccountName returns the name of the account.
func (r PersonRef) AccountName() string { return r.Name }

var examplePerson = PersonRef{Name: "anna"}

// ListPeople returns all accounts with their roles, ordered by name.
var ListPeople = declare[[]people.Person](Spec{
	Name: "ListPeople", Summary: "List people",
	Method: get, Path: "/people", May: model.MayView, Reach: Network,
}, Page{})

// AddPerson creates an account with a temporary password. With an API token, this always needs approval, and the response has no
// password: the owner of the token sets one in WebConf.
var AddPerson = declare[TemporaryPassword](Spec{
	Name: "AddPerson", Summary: "Create an account",
	Method: post, Path: "/people", May: model.MayManageAccounts, Reach: Network,
	Risky: []string{"people create"},
}, AddPersonRequest{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"payments"}}}})

// AddPersonRequest is the request of AddPerson.
type AddPersonRequest struct {
	Name     string `json:"name"`               // The name of the account, for logging in.
	FullName string `json:"full_name,omitzero"` // The name of the person.
	// Any of security-officer, crypto-officer, crypto-user, auditor and backup-operator. The roles
	// crypto-officer and crypto-user can be limited to slots. A role of a company account can require a group.
	Roles []model.RoleGrant `json:"roles,omitzero"`
}

// A TemporaryPassword is an account with its new password. While the action needs approval, only the
// name of the account is set.
type TemporaryPassword struct {
	people.Person
	Password string `json:"temporary_password"` // It is shown only once, and must be changed at the first login.
	Pending
}

// ChangePerson changes the fields of an account that the request has, and leaves the others.
var ChangePerson = declare[people.Person](Spec{
	Name: "ChangePerson", Summary: "Change an account",
	Method: put, Path: "/people/:name", May: model.MayManageAccounts, Reach: Network,
	Risky: []string{"people roles", "people enable", "people disable"},
}, ChangePersonRequest{PersonRef: examplePerson, Disabled: new(true)})

// ChangePersonRequest is the request of ChangePerson.
type ChangePersonRequest struct {
	PersonRef
	FullName *string            `json:"full_name,omitzero"` // The name of the person.
	Roles    *[]model.RoleGrant `json:"roles,omitzero"`     // All roles of the account. An empty list removes them.
	Disabled *bool              `json:"disabled,omitzero"`  // Disabling an account ends its sessions and API tokens.

	// The roles that are to require no group any more. Any other role that stays keeps its group, unless it names another one.
	WithoutGroup []string `json:"without_group,omitzero"`
}

// ResetPassword gives an account a temporary password. Its current password, authenticator app,
// sessions and API tokens end. A company account becomes a local one.
var ResetPassword = declare[TemporaryPassword](Spec{
	Name: "ResetPassword", Summary: "Set a temporary password",
	Method: post, Path: "/people/:name/password", May: model.MayManageAccounts,
	Risky: []string{"people reset-password"},
}, examplePerson)

// RemovePerson removes an account. Its name stays in the audit log.
var RemovePerson = declare[None](Spec{
	Name: "RemovePerson", Summary: "Remove an account",
	Method: del, Path: "/people/:name", May: model.MayManageAccounts, Reach: Network,
	Risky: []string{"people remove"},
}, examplePerson)

// UnlockPerson lets another user log in again after too many wrong passwords, on all nodes.
var UnlockPerson = declare[None](Spec{
	Name: "UnlockPerson", Summary: "Unlock an account",
	Method: post, Path: "/people/:name/unlock", May: model.MayManageAccounts, Reach: Network,
}, examplePerson)

// ListSessions returns the browser sessions of another user on all nodes that are online.
var ListSessions = declare[ListSessionsResponse](Spec{
	Name: "ListSessions", Summary: "List the sessions of a person",
	Method: get, Path: "/people/:name/sessions", May: model.MayManageAccounts, Reach: Network,
}, examplePerson)

// ListSessionsResponse is the response of ListSessions.
type ListSessionsResponse struct {
	Sessions []people.Session `json:"sessions"` // The newest first.
	Silent   []string         `json:"silent"`   // The nodes that did not answer. Their sessions are not listed.
}

// EndSessions ends one session of another user, or all of them if the request names none. An offline
// node ends all of them as soon as it is back.
var EndSessions = declare[None](Spec{
	Name: "EndSessions", Summary: "End sessions of a person",
	Method: post, Path: "/people/:name/sessions/end", May: model.MayManageAccounts, Reach: Network,
}, EndSessionsRequest{PersonRef: examplePerson})

// EndSessionsRequest is the request of EndSessions. It has both node and id, or neither.
type EndSessionsRequest struct {
	PersonRef
	Node string `json:"node,omitzero"` // The node of the session.
	ID   string `json:"id,omitzero"`   // The ID of the session.
}

// ListFactors returns the login methods of another user, in addition to the password.
var ListFactors = declare[ListFactorsResponse](Spec{
	Name: "ListFactors", Summary: "List the login methods of a person",
	Method: get, Path: "/people/:name/factors", May: model.MayManageAccounts, Reach: Network,
}, examplePerson)

// ListFactorsResponse is the response of ListFactors.
type ListFactorsResponse struct {
	Account string       `json:"account"` // The name of the account.
	Factors []Factor     `json:"factors"`
	Locks   []model.Lock `json:"locks"` // The nodes that currently refuse its passwords, after too many wrong ones.
}

// A Factor is a way to log in, without its secret.
type Factor struct {
	Factor  string    `json:"factor"`            // One of totp, passkey and certificate.
	ID      string    `json:"id,omitempty"`      // The ID of a passkey, or the fingerprint of a certificate.
	Name    string    `json:"name,omitempty"`    // The name of a passkey or certificate.
	Subject string    `json:"subject,omitempty"` // The subject of a certificate.
	Created time.Time `json:"created"`           // When it was added to the account.
	Ends    time.Time `json:"ends,omitzero"`     // When a certificate expires.
}

// AddLoginCertificate lets another user log in with a TLS client certificate. Only this exact
// certificate is accepted, no matter who issued it.
var AddLoginCertificate = declare[None](Spec{
	Name: "AddLoginCertificate", Summary: "Let a person log in with a certificate",
	Method: post, Path: "/people/:name/factors/certificate", May: model.MayManageAccounts,
}, AddLoginCertificateRequest{PersonRef: examplePerson, Label: "Smart card", Certificate: []byte("-----BEGIN CERTIFICATE-----\n...")})

// AddLoginCertificateRequest is the request of AddLoginCertificate.
type AddLoginCertificateRequest struct {
	PersonRef
	Label       string `json:"name,omitzero"` // The name of the certificate in lists. The default is its subject.
	Certificate []byte `json:"certificate"`   // A file in PEM, DER or PKCS #7, without the private key.
}

// RemoveFactor removes a login method of another user, for example after the loss of a device.
var RemoveFactor = declare[None](Spec{
	Name: "RemoveFactor", Summary: "Remove a login method of a person",
	Method: post, Path: "/people/:name/factors/remove", May: model.MayManageAccounts,
}, RemoveFactorRequest{PersonRef: examplePerson, Factor: model.FactorTOTP})

// RemoveFactorRequest is the request of RemoveFactor.
type RemoveFactorRequest struct {
	PersonRef
	Factor string `json:"factor"`      // One of totp, passkey and certificate.
	ID     string `json:"id,omitzero"` // The ID from ListFactors. Required if the account has several of this kind.
}
