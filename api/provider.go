package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/outbound"
)

// GetProvider returns the identity provider of the company login, without its client secret, and the
// redirect addresses that it must allow.
var GetProvider = declare[outbound.ProviderStatus](Spec{
	Name: "GetProvider", Summary: "Show the identity provider",
	Method: get, Path: "/provider", May: model.MayView, Reach: Network,
}, None{})

// PutProvider tests an OpenID Connect provider from this node, and sets it for all nodes. Each node uses it
// only if allowed_addresses in its configuration has its servers. Accounts that are bound to another
// issuer cannot log in until they get new links.
var PutProvider = declare[outbound.ProviderStatus](Spec{
	Name: "PutProvider", Summary: "Set the identity provider",
	Method: put, Path: "/provider", May: model.MayManageAccounts,
	Risky: []string{"people provider set"},
}, outbound.ProviderSettings{Issuer: "https://login.example.com/realms/staff", ClientID: "keyferry", ClientSecret: "..."})

// RemoveProvider ends the company login. Company accounts stay, but cannot log in, and their sessions
// and API tokens end.
var RemoveProvider = declare[None](Spec{
	Name: "RemoveProvider", Summary: "Remove the identity provider",
	Method: del, Path: "/provider", May: model.MayManageAccounts,
	Risky: []string{"people provider remove"},
}, None{})

// LinkPerson returns a one-time link with which a person binds the account to their company login. Its
// password, passkeys, certificates, earlier binding, sessions and API tokens end at once.
var LinkPerson = declare[PersonLink](Spec{
	Name: "LinkPerson", Summary: "Create a link for the company login",
	Method: post, Path: "/people/:name/link", May: model.MayManageAccounts,
	Risky: []string{"people link"},
}, examplePerson)

// AddLinkedPerson creates an account that logs in through the identity provider, and returns its one-time link.
var AddLinkedPerson = declare[PersonLink](Spec{
	Name: "AddLinkedPerson", Summary: "Create an account for the company login",
	Method: post, Path: "/provider/people", May: model.MayManageAccounts,
	Risky: []string{"people create"},
}, AddPersonRequest{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Group: "pki-team"}}})

// A PersonLink is a company account with its new link. While the action needs approval, only the name of
// the account is set.
type PersonLink struct {
	people.Person
	Link    string `json:"link"`              // It is shown only once, and works once within 7 days.
	Warning string `json:"warning,omitempty"` // Why the person could not add a passkey on the node of the link.
	Pending
}
