package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/cluster"
)

// Module is a PKCS#11 module of the node.
type Module struct {
	Name     string            `toml:"name" comment:"name that the console shows: a-z, digits and hyphens"`
	Path     string            `toml:"path" comment:"absolute path of the PKCS#11 library"`
	Env      map[string]string `toml:"env,omitempty" comment:"environment variables for the library"`
	InitArgs string            `toml:"init_args,omitempty" comment:"text for C_Initialize, which NSS needs"`
}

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
	Name     string            `toml:"name" comment:"name that the console shows"`
	Path     string            `toml:"path" comment:"absolute path of the PKCS#11 library, which only root may change"`
	Env      map[string]string `toml:"env,omitempty" comment:"environment variables for the library"`
	InitArgs string            `toml:"init_args,omitempty" comment:"text for C_Initialize, which NSS needs"`
	Ask      []string          `toml:"ask,omitempty" comment:"environment variables that people enter when they register a module, such as credentials"`
}

func checkLibraries(list []Library) error {
	seen := map[string]bool{}
	for _, l := range list {
		if err := cluster.CheckNodeName(l.Name); err != nil {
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
