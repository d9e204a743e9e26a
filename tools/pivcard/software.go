package pivcard

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots/cardworker"
)

// Software is a SoftHSM whose tokens represent inserted cards.
type Software struct {
	Module string
	Env    map[string]string

	tokens string
}

// A SoftwareCard is a token with a key on P-256.
type SoftwareCard struct {
	Point []byte

	path string // the current path of its directory
	home string // the path while it is not inserted
}

// NewSoftware returns a Software without cards.
func NewSoftware(t testing.TB) *Software {
	t.Helper()
	dir := t.TempDir()
	cfg := hsmtest.SoftHSM(t, dir)
	return &Software{cfg.Path, cfg.Env, dir + "/tokens"}
}

// Config returns the card worker's configuration for the inserted cards.
func (s *Software) Config() cardworker.Config { return cardworker.Config{Module: s.Module, Env: s.Env} }

// Environ returns the environment for a program that uses the inserted cards.
func (s *Software) Environ() []string { return environ(s.Env) }

// NewSoftwareCard creates a card that is not inserted.
func NewSoftwareCard(t testing.TB, label, pin string) *SoftwareCard {
	t.Helper()
	s := NewSoftware(t)
	for _, cmd := range []*exec.Cmd{
		exec.Command(hsmtest.Tool(t, "softhsm2-util"), "--module", s.Module, "--init-token", "--free", "--label", label, "--so-pin", DefaultPUK, "--pin", pin),
		exec.Command(hsmtest.Tool(t, "pkcs11-tool"), "--module", s.Module, "--token-label", label, "--pin", pin,
			"--keypairgen", "--key-type", "EC:prime256v1", "--usage-derive", "--id", "01"),
	} {
		cmd.Env = s.Environ()
		run(t, cmd)
	}

	cards, err := cardworker.New(s.Config()).Cards(t.Context())
	must(t, err)
	paths, err := filepath.Glob(s.tokens + "/*")
	must(t, err)
	return &SoftwareCard{cards[0].Keys[0].Point, paths[0], paths[0]}
}

// Insert moves a card here, also from another Software.
func (s *Software) Insert(t testing.TB, c *SoftwareCard) {
	t.Helper()
	c.move(t, filepath.Join(s.tokens, filepath.Base(c.home)))
}

// Remove takes the card out, wherever it is.
func (c *SoftwareCard) Remove(t testing.TB) {
	t.Helper()
	c.move(t, c.home)
}

func (c *SoftwareCard) move(t testing.TB, to string) {
	t.Helper()
	if c.path != to {
		must(t, os.Rename(c.path, to))
		c.path = to
	}
}
