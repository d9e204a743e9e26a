package config

import (
	"fmt"
	"net/url"
	"path/filepath"

	"github.com/keyferry/keyferry/cluster/model"
)

// Kubernetes is a Kubernetes cluster whose workloads may be restarted.
type Kubernetes struct {
	Name      string `toml:"name" comment:"name that applications use"`
	Server    string `toml:"server" comment:"https URL of the API"`
	CAFile    string `toml:"ca_file,omitempty" comment:"file with the issuer of the server's certificate; default: the issuers that the system trusts"`
	TokenFile string `toml:"token_file" comment:"file with a bearer token for the API"`
}

// Webhook is an address that is called to restart an application.
type Webhook struct {
	Name   string `toml:"name" comment:"name that applications use"`
	URL    string `toml:"url" comment:"https URL that is called"`
	CAFile string `toml:"ca_file,omitempty" comment:"file with the issuer of the server's certificate; default: the issuers that the system trusts"`
}

// checkRestartServers checks the servers that the daemon calls to restart applications.
func (c *File) checkRestartServers() error {
	seen := map[string]bool{}
	named := func(kind, name, address string, files ...string) error {
		if err := model.CheckNodeName(name); err != nil {
			return fmt.Errorf("name of %s: %w", kind, err)
		}
		if seen[kind+name] {
			return fmt.Errorf("%s %q exists twice", kind, name)
		}

		seen[kind+name] = true
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil {
			return fmt.Errorf("%s %q needs an https URL without a password", kind, name) // the URL can be a secret
		}

		for _, f := range files {
			if f != "" && !filepath.IsAbs(f) {
				return fmt.Errorf("%s %q: file names must be absolute paths", kind, name)
			}
		}
		return nil
	}

	for _, k := range c.Kubernetes {
		if err := named("[[kubernetes]]", k.Name, k.Server, k.CAFile, k.TokenFile); err != nil {
			return err
		}
		if k.TokenFile == "" {
			return fmt.Errorf("[[kubernetes]] %q needs a token_file", k.Name)
		}
	}

	for _, w := range c.Webhooks {
		if err := named("[[webhook]]", w.Name, w.URL, w.CAFile); err != nil {
			return err
		}
	}
	return nil
}
