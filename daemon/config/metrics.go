package config

import (
	"fmt"
	"net"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/files"
)

// Metrics configures the endpoint for Prometheus. The metrics name nodes and slots, so other machines get them only over TLS
// and with the token.
type Metrics struct {
	Listen    string `toml:"listen" comment:"host:port to listen on for Prometheus; other addresses than 127.0.0.1 use TLS and need token_file"`
	TokenFile string `toml:"token_file,omitempty" comment:"file with the metrics secret, which Prometheus sends as a bearer token, of at least 20 characters"`
}

// minToken is the minimum length of a token, since guesses are not rate limited.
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

// Local reports whether the listener is on a loopback IP address. A host name does not count, since it can resolve to anything.
func (c *Metrics) Local() bool {
	host, _, _ := net.SplitHostPort(c.Listen)
	return net.ParseIP(host).IsLoopback()
}

// Token reads the token. It is called for each request, so that the token can change without a restart, and cannot block a start.
func (c *Metrics) Token() (string, error) {
	token, err := files.ReadSecretLine(c.TokenFile, files.AllowPublic)
	if err != nil {
		return "", fmt.Errorf("metrics.token_file: %w", err)
	}
	if len(token) < minToken {
		return "", fmt.Errorf("metrics.token_file: the metrics secret in %s has %d characters; it needs at least %d", c.TokenFile, len(token), minToken)
	}
	return token, nil
}
