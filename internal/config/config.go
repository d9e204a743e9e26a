// Package config reads and checks the configuration file of the daemon.
package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/syncpkg"
	toml "github.com/pelletier/go-toml/v2"
)

// File is the daemon's configuration file (TOML). Unknown settings are errors, so that a mistyped one
// is not taken for its default.
type File struct {
	Name       string   `toml:"name" comment:"unique in the cluster: a-z, digits and hyphens"`
	DataDir    string   `toml:"data_dir" comment:"directory for the data of this node"`
	Socket     string   `toml:"socket" comment:"Unix socket for the command line"`
	RestartDir string   `toml:"restart_dir,omitempty" reload:"true" comment:"commands that restart applications; only root may be able to write here"`
	Units      []string `toml:"restart_units,omitempty" reload:"true" comment:"systemd units that Keyferry may restart, such as wildfly.service"`
	CodesDir   string   `toml:"codes_dir,omitempty" comment:"files with codes for applications; on a tmpfs or ramfs, used by this node only"`
	ClockLimit string   `toml:"clock_limit,omitempty" comment:"how far clocks may differ before no certificates are issued, from 1s to 5m; default 30s"`
	LogLevel   string   `toml:"log_level,omitempty" reload:"true" comment:"debug, info, warn or error"`

	Peer struct {
		Listen  string `toml:"listen" comment:"host:port to listen on for other nodes"`
		Address string `toml:"address" comment:"host:port that other nodes connect to"`
	} `toml:"peer"`
	WebConf WebConf `toml:"webconf"`
	Seal    struct {
		PassphraseFile string `toml:"passphrase_file,omitempty" comment:"file with the passphrase of the node key, such as a systemd credential; without it, somebody has to run keyferry unseal after each start"`
		TPM            string `toml:"tpm,omitempty" comment:"TPM 2.0 that can protect the node key, usually /dev/tpmrm0"`
	} `toml:"seal,omitempty"`
	Syslog      *Syslog      `toml:"syslog,omitempty" comment:"syslog server for entries of the audit log"`
	Metrics     *Metrics     `toml:"metrics,omitempty" reload:"true" comment:"metrics for Prometheus; off if missing"`
	Modules     []Module     `toml:"module"`
	Libraries   []Library    `toml:"library,omitempty"`
	Kubernetes  []Kubernetes `toml:"kubernetes,omitempty" reload:"true"`
	Webhooks    []Webhook    `toml:"webhook,omitempty" reload:"true"`
	Backups     []Backup     `toml:"backup,omitempty" reload:"true"`
	Notify      []Notify     `toml:"notify,omitempty" reload:"true" comment:"recipients of notifications, by mail or webhook; default: none"`
	AdminModule string       `toml:"admin_module,omitempty" comment:"name of the module with the node's identity; default: the first one"`
}

// Read reads and checks the file at path, and fills in the defaults.
func Read(path string) (File, error) {
	var c File
	b, err := os.ReadFile(path)
	if err != nil {
		return c, fmt.Errorf("configuration: %w", err)
	}
	text, err := identity.Text(b)
	if err != nil {
		return c, fmt.Errorf("configuration %s: %w", path, err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return c, fmt.Errorf("configuration %s is empty", path)
	}
	d := toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return c, mistakes(path, text, err)
	}
	if err := c.check(); err != nil {
		return c, fmt.Errorf("configuration %s: %w", path, err)
	}
	return c, nil
}

// savedWrong says what to do about characters that nobody sees in an editor.
func savedWrong(text []byte) string {
	switch {
	case !utf8.Valid(text):
		return "\nThe file is not in UTF-8. Save it in that encoding."
	case bytes.ContainsRune(text, '\u00a0'):
		return "\nThe file contains no-break spaces, perhaps copied from a web page. Replace them with spaces."
	}
	return ""
}

func (c *File) check() error {
	if err := cluster.CheckNodeName(c.Name); err != nil {
		return err
	}
	c.Socket = cmp.Or(c.Socket, DefaultSocket)
	c.CodesDir = cmp.Or(c.CodesDir, defaultCodes)
	for _, p := range []struct{ what, path string }{{"data_dir", c.DataDir}, {"socket", c.Socket}, {"restart_dir", c.RestartDir}, {"codes_dir", c.CodesDir},
		{"seal.passphrase_file", c.Seal.PassphraseFile}, {"seal.tpm", c.Seal.TPM}} {
		if p.path == "" && (p.what == "data_dir" || p.what == "socket") {
			return fmt.Errorf("%s is missing", p.what)
		}
		if p.path != "" && !filepath.IsAbs(p.path) {
			return fmt.Errorf("%s must be an absolute path, not %q", p.what, p.path)
		}
	}
	for _, p := range []struct{ what, address string }{{"peer.listen", c.Peer.Listen}, {"peer.address", c.Peer.Address}, {"webconf.listen", c.WebConf.Listen}} {
		if _, _, err := net.SplitHostPort(p.address); err != nil {
			return fmt.Errorf("%s must be host:port, not %q", p.what, p.address)
		}
	}
	if _, err := c.clockLimit(); err != nil {
		return err
	}
	if err := c.WebConf.check(); err != nil {
		return err
	}
	if len(c.Modules) == 0 {
		return errors.New("[[module]] is missing: at least one PKCS#11 module is needed")
	}
	seen := map[string]bool{}
	for _, m := range c.Modules {
		if err := cluster.CheckNodeName(m.Name); err != nil {
			return fmt.Errorf("module name: %w", err)
		}
		if seen[m.Name] || !filepath.IsAbs(m.Path) {
			return fmt.Errorf("module %q needs a unique name and an absolute path", m.Name)
		}
		seen[m.Name] = true
	}
	if err := cmp.Or(c.checkOutward(), checkBackups(c.Backups), checkLibraries(c.Libraries)); err != nil {
		return err
	}
	if _, err := c.Recipients(); err != nil {
		return err
	}
	if c.Syslog != nil {
		if err := c.Syslog.check(); err != nil {
			return err
		}
	}
	if c.Metrics != nil {
		if err := c.Metrics.check(); err != nil {
			return err
		}
	}
	if c.AdminModule != "" && !seen[c.AdminModule] {
		return fmt.Errorf("admin_module %q is not one of the modules", c.AdminModule)
	}
	return nil
}

// clockLimit is 0 where the file says nothing. Beyond five minutes packages are refused anyway.
func (c *File) clockLimit() (time.Duration, error) {
	if c.ClockLimit == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(c.ClockLimit)
	if err != nil || d < time.Second || d > syncpkg.MaxSkew {
		return 0, fmt.Errorf("clock_limit must be from 1s to 5m, such as 30s, not %q", c.ClockLimit)
	}
	return d, nil
}

// DefaultPath is where the daemon looks for the file.
const DefaultPath = "/etc/keyferry/keyferry.toml"

// DefaultSocket is where the command line looks for the daemon.
const DefaultSocket = "/run/keyferry/keyferry.sock"

// defaultCodes is where codes for applications are. /run is in memory on every system with systemd.
const defaultCodes = "/run/keyferry/codes"
