package config

import (
	"fmt"
	"net"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/sys/files"
)

// Metrics is where a Prometheus may ask. The answers name nodes and slots, so they leave this machine only by TLS
// and for somebody with the token.
type Metrics struct {
	Listen    string `toml:"listen" comment:"host:port to listen on for Prometheus; other addresses than 127.0.0.1 use TLS and need token_file"`
	TokenFile string `toml:"token_file,omitempty" comment:"file with the bearer token, of at least 20 characters"`
}

// minToken is how long a token must be, since nothing slows down who guesses.
const minToken = 20

func (c *Metrics) check() error {
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		return fmt.Errorf("metrics.listen must be host:port, such as 127.0.0.1:9464, not %q", c.Listen)
	}
	if !c.Local() && c.TokenFile == "" {
		return fmt.Errorf("metrics.listen is %s, which other machines can reach: set metrics.token_file, or listen on 127.0.0.1", c.Listen)
	}
	if c.TokenFile != "" && !filepath.IsAbs(c.TokenFile) {
		return fmt.Errorf("metrics.token_file must be an absolute path, not %q", c.TokenFile)
	}
	return nil
}

// Local reports whether only this machine can ask. A name may lead anywhere.
func (c *Metrics) Local() bool {
	host, _, _ := net.SplitHostPort(c.Listen)
	return net.ParseIP(host).IsLoopback()
}

// Token is read at each request, so that it can be replaced without a restart, and a wrong one keeps no node from starting.
func (c *Metrics) Token() (string, error) {
	token, err := files.ReadSecretLine(c.TokenFile, files.AllowPublic)
	if err != nil {
		return "", fmt.Errorf("metrics.token_file: %w", err)
	}
	if len(token) < minToken {
		return "", fmt.Errorf("metrics.token_file: the token in %s has %d characters; it needs at least %d", c.TokenFile, len(token), minToken)
	}
	return token, nil
}
