package config

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots/cardworker"
)

// Module is a PKCS#11 module of the node.
type Module struct {
	Name     string            `toml:"name" comment:"name that WebConf shows: a-z, digits and hyphens"`
	Path     string            `toml:"path" comment:"absolute path of the PKCS#11 library"`
	Env      map[string]string `toml:"env,omitempty" comment:"environment variables for the library"`
	InitArgs string            `toml:"init_args,omitempty" comment:"text for C_Initialize, which NSS needs"`

	CallBudget int `toml:"call_budget,omitempty" comment:"PKCS#11 calls a second for background work, such as looking for new keys; default: 5 for network HSMs, and no budget for others"`
}

// maxCallBudget is more than background work can use.
const maxCallBudget = 1000

// ModuleName suggests a name for the module with this library: softhsm for libsofthsm2.so.
func ModuleName(path string) string {
	file, _, _ := strings.Cut(strings.ToLower(filepath.Base(path)), ".so")
	for _, known := range []struct{ part, name string }{
		{"softhsm", "softhsm"}, {"cryptoki2", "luna"}, {"cknfast", "nshield"}, {"primus", "primus"}, {"softokn", "nss"},
	} {
		if strings.Contains(file, known.part) {
			return known.name
		}
	}
	return cmp.Or(nameFrom(strings.ReplaceAll(strings.TrimPrefix(file, "lib"), "pkcs11", "")), "hsm")
}

// Library is a library that users may register as a module in the console, besides those in the usual places.
type Library struct {
	Name     string            `toml:"name" comment:"name that WebConf shows"`
	Path     string            `toml:"path" comment:"absolute path of the PKCS#11 library, which only root may change"`
	Env      map[string]string `toml:"env,omitempty" comment:"environment variables for the library"`
	InitArgs string            `toml:"init_args,omitempty" comment:"text for C_Initialize, which NSS needs"`
	Ask      []string          `toml:"ask,omitempty" comment:"environment variables that people enter when they register a module, such as credentials"`
}

func checkLibraries(list []Library) error {
	seen := map[string]bool{}
	for _, l := range list {
		if err := model.CheckNodeName(l.Name); err != nil {
			return fmt.Errorf("name of [[library]]: %w", err)
		}
		if seen[l.Name] || !filepath.IsAbs(l.Path) {
			return fmt.Errorf("[[library]] %q needs a unique name and an absolute path", l.Name)
		}
		for _, variable := range l.Ask {
			if strings.HasPrefix(variable, "LD_") || !variableName.MatchString(variable) {
				return fmt.Errorf("[[library]] %q: people cannot enter the environment variable %q", l.Name, variable)
			}
		}
		seen[l.Name] = true
	}

	return nil
}

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// Cards are the smart card readers of the node.
type Cards struct {
	Module  string            `toml:"module" comment:"absolute path of the PKCS#11 library for the cards, usually opensc-pkcs11.so"`
	Env     map[string]string `toml:"env,omitempty" comment:"environment variables for the library"`
	Readers []string          `toml:"readers,omitempty" comment:"readers that may be used, each by the beginning of its name. They must be named if a module of this node has its tokens on cards; default: all"`
}

func (c *Cards) check() error {
	switch {
	case c == nil:
		return nil
	case !filepath.IsAbs(c.Module):
		return fmt.Errorf("cards.module must be the absolute path of a PKCS#11 library, such as opensc-pkcs11.so, not %q", c.Module)
	case slices.Contains(c.Readers, ""):
		return errors.New("cards.readers has an empty name")
	}
	return nil
}

// Worker converts the section for package cardworker. c may be nil.
func (c *Cards) Worker() cardworker.Config {
	if c == nil {
		return cardworker.Config{}
	}
	return cardworker.Config{Module: c.Module, Env: c.Env, Readers: c.Readers}
}
