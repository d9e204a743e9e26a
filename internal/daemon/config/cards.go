package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/internal/cards/cardworker"
)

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
