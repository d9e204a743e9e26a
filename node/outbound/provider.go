package outbound

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/provider"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ProviderSettings describe the company's identity provider. While the issuer stays the same, each setting that is left out stays too.
type ProviderSettings struct {
	Issuer       string  `json:"issuer"`                   // The URL of the provider, exactly as its ID tokens have it.
	ClientID     string  `json:"client_id,omitzero"`       // The name under which the provider knows the cluster.
	ClientSecret string  `json:"client_secret,omitzero"`   // It is needed again if the client ID or the CA certificates change.
	CA           *string `json:"ca_certificates,omitzero"` // In PEM format, if the nodes do not trust the provider's certificate.
	Scopes       *string `json:"scopes,omitzero"`          // Scopes to request besides openid, separated by spaces.
	GroupsClaim  *string `json:"groups_claim,omitzero"`    // The claim of the ID token that has the groups. The default is groups.

	Version *uint64 `json:"version,omitzero"` // The version to replace, or 0 for none. The default is any.
}

// A ProviderStatus is the identity provider with what its administrator has to know.
type ProviderStatus struct {
	Provider          model.Provider `json:"provider,omitzero"`  // Missing if there is none.
	RedirectAddresses []string       `json:"redirect_addresses"` // Those of all nodes. The provider must allow each, and no other.
	SecretExposed     bool           `json:"secret_exposed"`     // A node that has left the cluster knows the client secret.
	SecretMissing     bool           `json:"secret_missing"`     // This node does not have the client secret, as after a restore.

	NotAllowedOn []string `json:"not_allowed_on,omitempty"` // The online nodes on which root has not allowed the issuer's address.
}

// ProviderStatus returns the settings of the identity provider, without its secret.
func (m *Manager) ProviderStatus(ctx context.Context) ProviderStatus {
	s := m.h.State()
	status := ProviderStatus{Provider: s.Provider, RedirectAddresses: []string{}}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if web := s.Nodes[name].WebURL; web != "" {
			status.RedirectAddresses = append(status.RedirectAddresses, provider.RedirectAddress(web))
		}
	}
	if s.Provider.Issuer == "" {
		return status
	}

	_, missing := m.vault.get(s.Provider.Secret)
	status.SecretMissing = missing != nil
	status.SecretExposed = !status.SecretMissing && SecretIsExposed(s)
	status.NotAllowedOn = m.nodesRefusing(ctx, s, s.Provider.Issuer)
	return status
}

// Warnings returns what keeps nodes from using the provider, or makes that unsafe.
func (v ProviderStatus) Warnings() (list []string) {
	if v.SecretMissing {
		list = append(list, "This node does not have the client secret, so company logins fail. No backup has it: after a restore, enter it again.")
	}
	if v.SecretExposed {
		list = append(list, "A node that has left the cluster knows the client secret. At the provider, replace the secret and remove that node's "+
			"redirect address. Then enter the new secret here.")
	}
	if len(v.NotAllowedOn) > 0 {
		list = append(list, "Company logins fail on "+text.And(v.NotAllowedOn)+`. Root must allow the provider's server there, with "keyferry configure --allow ADDRESS".`)
	}
	return list
}

// SecretIsExposed reports whether a node has left the cluster since the provider's client secret was entered.
func SecretIsExposed(s *state.State) bool {
	return s.Provider.Issuer != "" && s.Provider.SecretAfter != lastRetired(s)
}

// SetProvider tests an identity provider from this node, and sets it for all nodes.
func (m *Manager) SetProvider(ctx context.Context, caller callers.Caller, q ProviderSettings) error {
	now := m.h.State()
	if err := state.Authorize(now, caller.Actor, m.node, model.MayManageAccounts, ""); err != nil { // before the test
		return err
	}

	old := now.Provider
	p, err := q.provider(old)
	if err != nil {
		return err
	}
	if err := m.checkAllowed("issuer", p.Issuer); err != nil {
		return err
	}

	s := secrets{Password: strings.TrimSpace(q.ClientSecret)}
	kept, missing := m.vault.get(old.Secret)
	sameServer := p.Issuer == old.Issuer && p.ClientID == old.ClientID && p.CA == old.CA
	switch {
	case sameServer && missing == nil && (s.Password == "" || s.Password == kept.Password):
		s = kept
		p.Secret = old.Secret
		p.SecretAfter = old.SecretAfter
	case s.Password == "":
		return invalid("client_secret", "enter the client secret")
	default:
		p.SecretAfter = lastRetired(now)
	}

	err = m.client(p, s).Test(ctx)
	if provider.IsUntrusted(err) {
		return invalid("ca_certificates", `nothing was saved, because this node does not trust the provider's certificate (unknown authority): `+
			`give the certificate of its CA, under "CA certificates" or with --issuer-file`)
	}
	if err != nil {
		return acts.Refuse("nothing was saved, because the test has failed: %v", err)
	}

	cmd := &commands.SetProvider{Provider: p, Replaces: q.Version}
	return m.save(ctx, caller, cmd, s, &cmd.Provider.Secret)
}

// provider checks each field, and takes those that are left out from old.
func (q ProviderSettings) provider(old model.Provider) (p model.Provider, err error) {
	p.Issuer = strings.TrimSpace(q.Issuer)
	if p.Issuer != old.Issuer {
		old = model.Provider{}
	}

	u, err := url.Parse(p.Issuer)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery+u.Fragment != "" {
		return p, invalid("issuer", "the issuer must be a URL that begins with https://, without a password or query")
	}
	if strings.Contains(u.Path, "/.well-known/") {
		return p, invalid("issuer", "the issuer is the part of this address before /.well-known/")
	}

	if p.ClientID = cmp.Or(strings.TrimSpace(q.ClientID), old.ClientID); p.ClientID == "" {
		return p, invalid("client_id", "enter the client ID")
	}
	if p.CA, err = issuers(given(q.CA, old.CA)); err != nil {
		return p, invalid("ca_certificates", "%v", err)
	}

	scopes := strings.Fields(strings.ReplaceAll(given(q.Scopes, old.Scopes), ",", " "))
	p.Scopes = strings.Join(slices.DeleteFunc(scopes, func(scope string) bool { return scope == "openid" }), " ")
	p.GroupsClaim = cmp.Or(strings.TrimSpace(given(q.GroupsClaim, old.GroupsClaim)), "groups")
	return p, checkSecret("client_secret", strings.TrimSpace(q.ClientSecret))
}

// RemoveProvider ends the company login on all nodes.
func (m *Manager) RemoveProvider(ctx context.Context, caller callers.Caller) error {
	return m.apply(ctx, caller, &commands.RemoveProvider{})
}

// ProviderClient returns this node's client for the cluster's identity provider.
func (m *Manager) ProviderClient() (*provider.Client, error) {
	p := m.h.State().Provider
	if p.Issuer == "" {
		return nil, model.Refuse("no-provider")
	}

	s, err := m.vault.get(p.Secret)
	if err != nil {
		return nil, fmt.Errorf("node %s does not have the client secret: a security officer must enter it again", m.node)
	}
	return m.client(p, s), nil
}

func (m *Manager) client(p model.Provider, s secrets) *provider.Client {
	var trusted *x509.CertPool // nil: those of the machine
	if p.CA != "" {
		trusted = x509.NewCertPool()
		trusted.AppendCertsFromPEM([]byte(p.CA))
	}

	return &provider.Client{
		Provider: p, ClientSecret: s.Password, Redirect: provider.RedirectAddress(m.h.State().Nodes[m.node].WebURL),
		Allow: func(address string) error { return m.Allowed().refusal(m.node, address) },
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true,
			MaxResponseHeaderBytes: 64 << 10},
	}
}
