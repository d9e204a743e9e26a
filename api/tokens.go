package api

import (
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/model"
)

// GetCaller returns the identity and roles of the caller. It works with any valid API token.
var GetCaller = declare[Caller](Spec{
	Name: "GetCaller", Summary: "Show the caller",
	Method: get, Path: "/whoami", May: model.MayRevokeTokens, Reach: Network,
}, None{})

// A Caller is the response of GetCaller.
type Caller struct {
	Kind  string       `json:"kind"`           // "account" with an API token, "console" on the Unix socket.
	Name  string       `json:"name"`           // The account, or the user on the node.
	Node  string       `json:"node"`           // The name of this node.
	Token *authn.Token `json:"token,omitzero"` // The API token, with its effective roles and expiry.
}

// ListTokens returns API tokens without their secrets, by account and then oldest first. A caller
// who manages accounts gets all of them. Any other token gets only itself.
var ListTokens = declare[[]authn.Token](Spec{
	Name: "ListTokens", Summary: "List API tokens",
	Method: get, Path: "/tokens", May: model.MayRevokeTokens, Reach: Network,
}, Page{})

// CreateToken logs in to an account and creates an API token for it. The secret is returned once.
// Under a policy, it works only after approval.
var CreateToken = declare[CreateTokenResponse](Spec{
	Name: "CreateToken", Summary: "Create an API token",
	Method: post, Path: "/tokens", May: model.MayKeepAccount,
}, CreateTokenRequest{Credentials: exampleCredentials, TokenRequest: authn.TokenRequest{
	Name: "ansible", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"payments"}}}, Days: 30,
}})

// Credentials log in to an account for one request.
type Credentials struct {
	Account         string `json:"account"`                    // The name of the account.
	Password        string `json:"password"`                   // Its current password.
	OneTimePassword string `json:"one_time_password,omitzero"` // Required if the account has an authenticator app.
}

var exampleCredentials = Credentials{Account: "alice", Password: "correct horse battery staple"}

// CreateTokenRequest is the request of CreateToken.
type CreateTokenRequest struct {
	Credentials
	authn.TokenRequest
}

// CreateTokenResponse is the response of CreateToken.
type CreateTokenResponse struct {
	authn.Token
	Secret string `json:"secret,omitempty"` // The bearer token for a program to send. It is not stored.
	Pending
}

// RevokeToken revokes an API token on all nodes, and returns it. A token can revoke those that
// ListTokens returns for it, including itself.
var RevokeToken = declare[RevokeTokenResponse](Spec{
	Name: "RevokeToken", Summary: "Revoke an API token",
	Method: post, Path: "/tokens/revoke", May: model.MayRevokeTokens, Reach: Network,
}, RevokeTokenRequest{ID: "ansible.p73fda7q"})

// RevokeTokenRequest is the request of RevokeToken. The ID is not in the path, where a secret that
// is sent by mistake would be logged.
type RevokeTokenRequest struct {
	ID string `json:"id"` // The ID of the token.
}

// RevokeTokenResponse is the response of RevokeToken.
type RevokeTokenResponse struct {
	authn.Token
	// Nodes that have not confirmed it within a few seconds. If they are running, they accept the token until they reach the cluster again.
	Offline []string `json:"offline_nodes,omitempty"`
}

// ChangePassword logs in to an account and replaces its password, also a temporary one. The
// account's sessions end, and its API tokens stay valid.
var ChangePassword = declare[None](Spec{
	Name: "ChangePassword", Summary: "Change the password of an account",
	Method: post, Path: "/account/password", May: model.MayKeepAccount,
}, ChangePasswordRequest{Credentials: exampleCredentials, NewPassword: "another long sentence"})

// ChangePasswordRequest is the request of ChangePassword.
type ChangePasswordRequest struct {
	Credentials
	NewPassword string `json:"new_password"` // At least 12 characters.
}
