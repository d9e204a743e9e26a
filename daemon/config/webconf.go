package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/proxies"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/members/webcert"
	"golang.org/x/net/publicsuffix"
)

// WebConf configures the console's server.
type WebConf struct {
	Listen string `toml:"listen" comment:"host:port to listen on for browsers and clients, on all addresses if it has no host; default: :443, or the port of url"`
	URL    string `toml:"url" comment:"https URL that people open; default: the host name and the port of listen"`

	ClientAddress string `toml:"client_address,omitempty" comment:"host:port at which PKCS#11 clients reach listen, if url leads to a proxy that ends TLS; default: host and port of url"`

	PasskeyDomain string `toml:"passkey_domain,omitempty" comment:"common domain of all WebConf URLs in the cluster, for passkeys; default: the host of url without its first label"`

	RefuseForwarded bool `toml:"refuse_forwarded,omitempty" reload:"true" comment:"refuse pages and forms for people who are logged in on another node; default: false"`

	Certificate    string   `toml:"certificate,omitempty" reload:"true" comment:"file with a TLS certificate for WebConf and its issuers, read again when it changes; default: the node's own certificate"`
	Key            string   `toml:"key,omitempty" reload:"true" comment:"file with the unencrypted key of that certificate; default: the file of the certificate"`
	TrustedProxies []string `toml:"trusted_proxies,omitempty" reload:"true" comment:"IP addresses and networks of reverse proxies whose X-Forwarded-For is used; default: none"`
}

// Files returns the paths of the console's certificate and key.
func (c *WebConf) Files() webcert.Files { return webcert.Files{Certificate: c.Certificate, Key: c.Key} }

// Proxies returns the trusted proxies.
func (c *WebConf) Proxies() (proxies.Trusted, error) {
	t, err := proxies.Parse(c.TrustedProxies)
	if err != nil {
		return nil, fmt.Errorf("webconf.trusted_proxies: %w", err)
	}
	return t, nil
}

// parentDomain returns the domain that the host of a URL shares with its neighbours, or "" if browsers allow no passkeys for that.
func parentDomain(webURL string) string {
	host, _ := splitURL(webURL)
	if net.ParseIP(host) != nil {
		return ""
	}

	_, parent, _ := strings.Cut(host, ".")
	if _, err := publicsuffix.EffectiveTLDPlusOne(parent); err != nil { // such as "com" or "co.uk"
		return ""
	}
	return parent
}

func (c *WebConf) check() error {
	if u, err := url.Parse(c.URL); err != nil || u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return fmt.Errorf("webconf.url must be an https URL without a path, not %q", c.URL)
	}

	if c.ClientAddress != "" {
		host, port, _ := net.SplitHostPort(c.ClientAddress)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
			return fmt.Errorf("webconf.client_address must be host:port, such as node1.pki.example:8443, not %q", c.ClientAddress)
		}
	}

	if c.PasskeyDomain != "" {
		if err := people.CheckPasskeyDomain(c.PasskeyDomain, c.URL); err != nil {
			return fmt.Errorf("webconf.passkey_domain: %w", err)
		}
	}

	switch {
	case c.Certificate == "" && c.Key != "":
		return errors.New("webconf.key is set, but webconf.certificate is missing")
	case c.Certificate != "" && !filepath.IsAbs(c.Certificate):
		return errors.New("webconf.certificate must be the absolute path of a file")
	case c.Key != "" && !filepath.IsAbs(c.Key): // not quoted, because it may be the key itself
		return errors.New("webconf.key must be the absolute path of a file")
	}

	_, err := c.Proxies()
	return err
}
