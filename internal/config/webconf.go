package config

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/node/people"
)

// WebConf is where and how the console is served.
type WebConf struct {
	Listen string `toml:"listen" comment:"host:port to listen on for browsers"`
	URL    string `toml:"url" comment:"https URL that people open"`

	PasskeyDomain string `toml:"passkey_domain,omitempty" comment:"common domain of all WebConf URLs in the cluster, for passkeys"`
}

func (c *WebConf) check() error {
	if u, err := url.Parse(c.URL); err != nil || u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return fmt.Errorf("webconf.url must be an https URL without a path, not %q", c.URL)
	}
	if c.PasskeyDomain != "" {
		if err := people.CheckPasskeyDomain(c.PasskeyDomain, c.URL); err != nil {
			return fmt.Errorf("webconf.passkey_domain: %w", err)
		}
	}
	return nil
}
