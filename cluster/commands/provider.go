package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// The kinds of the commands of the company login.
const (
	ActProviderSet    = "provider.set"
	ActProviderRemove = "provider.remove"
	ActAccountBind    = "account.bind"
	ActAccountGroups  = "account.groups"
)

// SetProvider sets the identity provider, or replaces its settings.
type SetProvider struct {
	Provider model.Provider `json:"provider"`           // Saved is ignored
	Replaces *uint64        `json:"replaces,omitempty"` // the version that its author saw
}

func (c *SetProvider) Kind() string { return ActProviderSet }

func (c *SetProvider) Describe() (string, string) {
	p := c.Provider
	detail := p.Issuer + ", client " + p.ClientID + ", groups in the claim " + p.GroupsClaim
	if p.CA != "" {
		detail += ", with its own CA certificates"
	}
	return "provider", model.ClipTo(detail, model.MaxText)
}

func (c *SetProvider) Validate() error {
	p := c.Provider
	return model.Check(
		model.About("issuer", checkIssuer(p.Issuer)),
		model.About("client_id", model.CheckLine("the client ID", p.ClientID, model.MaxClaim)),
		model.About("scopes", model.CheckText("the scopes", p.Scopes, model.MaxClaim)),
		model.About("groups_claim", model.CheckLine("the claim with the groups", p.GroupsClaim, model.MaxClaim)),
		model.About("ca_certificates", model.CheckRange("the size of the CA certificates in bytes", len(p.CA), 0, model.MaxIssuersPEM)),
		model.CheckHash("the ID of the client secret", p.Secret),
		model.CheckText("the last retired identity key", p.SecretAfter, model.MaxAddress),
	)
}

func checkIssuer(issuer string) error { return model.CheckLine("the issuer", issuer, model.MaxAddress) }

// RemoveProvider ends the company login. The accounts that are bound to it stay, and cannot log in.
type RemoveProvider struct{}

func (c *RemoveProvider) Kind() string               { return ActProviderRemove }
func (c *RemoveProvider) Describe() (string, string) { return "provider", "" }
func (c *RemoveProvider) Validate() error            { return nil }

// A Link takes the place of a temporary password for a company account. Whoever has its code can bind the account, once.
type Link struct {
	Issuer string `json:"issuer"`
	Key    []byte `json:"key"` // derived from the code
}

// checkWayIn wants either the hash of a password or a link.
func checkWayIn(name, hash string, link *Link) error {
	if link == nil {
		return checkPasswordHash(name, hash)
	}
	if hash != "" {
		return model.Errorf(model.Invalid, "the account %q cannot have both a password and the company login", model.Clip(name))
	}
	return model.Check(checkIssuer(link.Issuer), checkSigningKey(link.Key))
}

// BindAccount binds the actor's account to the person who has just logged in at the provider, and uses up its link.
type BindAccount struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Key     []byte `json:"key"` // exists only in the session that binds, and signs nothing but one new passkey

	Signature *model.Signature `json:"signature,omitempty"` // by the key of the link
}

func (c *BindAccount) Kind() string               { return ActAccountBind }
func (c *BindAccount) Describe() (string, string) { return "account/" + c.Name, "subject " + c.Subject }
func (c *BindAccount) Signed() *model.Signature   { return c.Signature }

func (c *BindAccount) WithSignature(s *model.Signature) Signable {
	signed := *c
	signed.Signature = s
	return &signed
}

func (c *BindAccount) Validate() error {
	return model.Check(model.CheckAccountName(c.Name), checkSubject(c.Subject), checkSigningKey(c.Key), c.Signature.Validate())
}

func checkSubject(subject string) error {
	return model.CheckLine("the subject", subject, model.MaxClaim)
}

// ReportGroups says that somebody has just logged in at the provider, with some of the groups that the account's roles require.
type ReportGroups struct {
	Name    string   `json:"name"`
	Issuer  string   `json:"issuer"`
	Subject string   `json:"subject"`
	Groups  []string `json:"groups,omitempty"`
}

func (c *ReportGroups) Kind() string { return ActAccountGroups }

func (c *ReportGroups) Describe() (string, string) {
	if len(c.Groups) == 0 {
		return "account/" + c.Name, "in no group that its roles require"
	}
	return "account/" + c.Name, model.ClipTo("in "+strings.Join(c.Groups, ", "), model.MaxText)
}

func (c *ReportGroups) Validate() error {
	return model.Check(
		model.CheckAccountName(c.Name),
		checkIssuer(c.Issuer),
		checkSubject(c.Subject),
		model.CheckRange("the number of groups", len(c.Groups), 0, len(model.Roles())),
		model.CheckEach(c.Groups, checkGroup),
	)
}

func checkGroup(group string) error { return model.CheckLine("the group", group, model.MaxClaim) }
