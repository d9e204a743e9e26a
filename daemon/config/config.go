// Package config reads and checks the configuration file of the daemon.
package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/syncpkg"
	toml "github.com/pelletier/go-toml/v2"
)

// File is the daemon's TOML configuration file. Unknown settings are errors, so that a typo does not silently select a default.
type File struct {
	Name       string   `toml:"name" comment:"name of this node, unique in the cluster: a-z, digits and hyphens; default: the host name without its domain"`
	DataDir    string   `toml:"data_dir" comment:"directory for the data of this node; default: /var/lib/keyferry"`
	Socket     string   `toml:"socket" comment:"Unix socket for the command line; default: /run/keyferry/keyferry.sock"`
	RestartDir string   `toml:"restart_dir,omitempty" reload:"true" comment:"directory with commands that restart applications, which only root may change; an empty string allows no commands; default: /etc/keyferry/restart.d"`
	Units      []string `toml:"restart_units,omitempty" reload:"true" comment:"systemd units that Keyferry may restart, such as wildfly.service"`
	Allowed    []string `toml:"allowed_addresses,omitempty" reload:"true" comment:"hosts, networks and directories that this node may use for added destinations, recipients, watched CRLs and the identity provider; default: none"`
	CodesDir   string   `toml:"codes_dir,omitempty" comment:"directory for files with the codes and PINs of programs on this node, on a tmpfs or ramfs and for this node only; default: /run/keyferry/codes"`
	ClockLimit string   `toml:"clock_limit,omitempty" comment:"how far clocks may differ before no certificates are issued, from 1s to 5m; default: 30s"`
	LogLevel   string   `toml:"log_level,omitempty" reload:"true" comment:"debug, info, warn or error; default: info"`

	Peer struct {
		Listen  string `toml:"listen" comment:"host:port to listen on for other nodes; without a host, all IPv4 and IPv6 addresses; default: :7443, or the port of address"`
		Address string `toml:"address" comment:"host:port that other nodes connect to; default: the host name and the port of listen"`
	} `toml:"peer" comment:"connections between nodes"`
	WebConf WebConf `toml:"webconf" comment:"WebConf and its API, for browsers and programs"`
	Seal    struct {
		PassphraseFile string `toml:"passphrase_file,omitempty" comment:"file with the passphrase of the node key, such as a systemd credential; without it, somebody has to run keyferry unseal after each start"`
		TPM            string `toml:"tpm,omitempty" comment:"TPM 2.0 that can protect the node key; default: /dev/tpmrm0"`
	} `toml:"seal,omitempty" comment:"protection of the node key"`
	Audit       *Audit       `toml:"audit,omitempty" reload:"true" comment:"limits for the files in which this node keeps the audit log; without them, it keeps all entries"`
	Syslog      *Syslog      `toml:"syslog,omitempty" comment:"syslog server for entries of the audit log"`
	Metrics     *Metrics     `toml:"metrics,omitempty" reload:"true" comment:"metrics for Prometheus; off if missing"`
	Modules     []Module     `toml:"module" comment:"a PKCS#11 module of this node; at least one is required"`
	Libraries   []Library    `toml:"library,omitempty" reload:"true" comment:"a library that people may register as a module in WebConf, besides those in the usual places"`
	Cards       *Cards       `toml:"cards,omitempty" reload:"true" comment:"smart card readers on this node; off if missing"`
	Kubernetes  []Kubernetes `toml:"kubernetes,omitempty" reload:"true" comment:"a Kubernetes cluster in which applications may be restarted"`
	Webhooks    []Webhook    `toml:"webhook,omitempty" reload:"true" comment:"an address that is called to restart an application"`
	Backups     []Backup     `toml:"backup,omitempty" reload:"true" comment:"a destination for backups; without any, they are stored in the data directory"`
	Notify      []Notify     `toml:"notify,omitempty" reload:"true" comment:"recipients of notifications, by mail or webhook; default: none"`
	AdminModule string       `toml:"admin_module,omitempty" comment:"name of the module with the node's identity; default: the first one"`
}

// ErrNoModule is returned for a configuration that has not been completed yet.
var ErrNoModule = errors.New("no PKCS#11 module is chosen: run \"keyferry configure\", or add a [[module]] section")

// Read reads and checks the file at path, and fills in the defaults.
func Read(path string) (File, error) {
	text, err := readText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return File{}, fmt.Errorf("%w. To create it, run \"keyferry configure\"", err)
	}
	if err != nil {
		return File{}, err
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return File{}, fmt.Errorf("configuration %s is empty: %w", path, ErrNoModule)
	}

	c, err := decode(path, text)
	if err != nil {
		return c, err
	}
	if err := c.complete(thisMachine()); err != nil {
		return c, fmt.Errorf("configuration %s: %w", path, err)
	}
	return c, nil
}

// readText reads a file as an editor has saved it.
func readText(path string) ([]byte, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	text, err := files.Text(b)
	if err != nil {
		return nil, fmt.Errorf("configuration %s: %w", path, err)
	}
	return text, nil
}

// decode reads the settings without checking them.
func decode(path string, text []byte) (File, error) {
	c := File{RestartDir: defaultRestarts} // set here, so that "" in the file means none
	if err := toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(&c); err != nil {
		return c, explainDecodeError(path, text, err)
	}
	return c, nil
}

// complete fills in the defaults and checks the result.
func (c *File) complete(m machine) error {
	if len(c.Modules) == 0 {
		return ErrNoModule
	}
	if err := c.fillDefaults(m); err != nil {
		return err
	}

	c.WebConf.PasskeyDomain = cmp.Or(c.WebConf.PasskeyDomain, parentDomain(c.WebConf.URL))
	return c.check()
}

func (c *File) check() error {
	if err := model.CheckNodeName(c.Name); err != nil {
		return err
	}

	for _, p := range []struct{ what, path string }{{"data_dir", c.DataDir}, {"socket", c.Socket}, {"restart_dir", c.RestartDir}, {"codes_dir", c.CodesDir},
		{"seal.passphrase_file", c.Seal.PassphraseFile}, {"seal.tpm", c.Seal.TPM}} {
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
	if _, err := c.Level(); err != nil {
		return err
	}

	seen := map[string]bool{}
	for _, m := range c.Modules {
		if err := model.CheckNodeName(m.Name); err != nil {
			return fmt.Errorf("module name: %w", err)
		}
		if seen[m.Name] || !filepath.IsAbs(m.Path) {
			return fmt.Errorf("module %q needs a unique name and an absolute path", m.Name)
		}
		if m.CallBudget < 0 || m.CallBudget > maxCallBudget {
			return fmt.Errorf("call_budget of module %q must be 1 to %d calls a second; leave it out for the default", m.Name, maxCallBudget)
		}
		seen[m.Name] = true
	}

	if err := cmp.Or(c.checkRestartServers(), checkBackups(c.Backups), checkLibraries(c.Libraries), c.Cards.check(), c.Audit.check(),
		outbound.Allowed(c.Allowed).Check()); err != nil {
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

// Level returns the minimum log level.
func (c *File) Level() (l slog.Level, err error) {
	if l.UnmarshalText([]byte(cmp.Or(c.LogLevel, "info"))) != nil {
		return l, fmt.Errorf("log_level must be debug, info, warn or error, not %q", c.LogLevel)
	}
	return l, nil
}

// clockLimit returns 0 if the setting is missing. Beyond five minutes, packages are refused anyway.
func (c *File) clockLimit() (time.Duration, error) {
	if c.ClockLimit == "" {
		return 0, nil
	}
	d, err := text.ParsePeriod(c.ClockLimit)
	if err != nil || d < time.Second || d > syncpkg.MaxSkew {
		return 0, fmt.Errorf("clock_limit must be from 1s to 5m, such as 30s, not %q", c.ClockLimit)
	}
	return d, nil
}

// Node converts the configuration for package node.
func (c *File) Node(version string) node.Config {
	n := node.Config{
		Name: c.Name, Dir: c.DataDir, Version: version, PeerListen: c.Peer.Listen, PeerAddress: c.Peer.Address,
		WebURL: strings.TrimRight(c.WebConf.URL, "/"), PasskeyDomain: c.WebConf.PasskeyDomain, AdminModule: c.AdminModule,
		RestartDir: c.RestartDir, Units: c.Units, CodesDir: c.CodesDir, Allowed: c.Allowed,
		Seal: nodekey.SealConfig{PassphraseFile: c.Seal.PassphraseFile, TPM: cmp.Or(c.Seal.TPM, nodekey.MachineTPM)},
	}
	n.RefuseForwarded = c.WebConf.RefuseForwarded
	n.ClientAddress = c.WebConf.ClientAddress
	n.OwnAddress = ownAddress(c.WebConf.Listen)
	n.Cards = c.Cards.Worker()
	n.ClockLimit, _ = c.clockLimit() // checked when the file was read
	if c.Audit != nil {
		n.Audit = audit.Retention(*c.Audit)
	}

	if s := c.Syslog; s != nil {
		n.Syslog = audit.SyslogConfig{Address: s.Address, CAFile: s.CAFile, Certificate: s.Certificate, Key: s.Key, Facility: s.Facility}
	}

	for _, m := range c.Modules {
		n.Modules = append(n.Modules, node.ModuleConfig{Name: m.Name, Path: m.Path, Env: m.Env, InitArgs: m.InitArgs, CallBudget: m.CallBudget})
	}

	for _, l := range c.Libraries {
		n.Libraries = append(n.Libraries, libraries.Listed(l))
	}

	for _, k := range c.Kubernetes {
		n.Kubernetes = append(n.Kubernetes, apps.KubernetesConfig(k))
	}

	for _, w := range c.Webhooks {
		n.Webhooks = append(n.Webhooks, apps.WebhookConfig(w))
	}

	for _, b := range c.Backups {
		n.Backups = append(n.Backups, backups.DestinationConfig(b))
	}
	return n
}
