package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/libraries"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/syncpkg"
	toml "github.com/pelletier/go-toml/v2"
)

// config is the daemon's configuration file (TOML). Unknown settings are errors, so that a mistyped one
// is not taken for its default.
type config struct {
	Name       string   `toml:"name" comment:"unique in the cluster: a-z, digits and hyphens"`
	DataDir    string   `toml:"data_dir" comment:"directory for the data of this node"`
	Socket     string   `toml:"socket" comment:"Unix socket for the command line"`
	RestartDir string   `toml:"restart_dir,omitempty" comment:"commands that restart applications; only root may be able to write here"`
	Units      []string `toml:"restart_units,omitempty" comment:"systemd units that Keyferry may restart, such as wildfly.service"`
	CodesDir   string   `toml:"codes_dir,omitempty" comment:"files with codes for applications; on a tmpfs or ramfs, used by this node only"`
	ClockLimit string   `toml:"clock_limit,omitempty" comment:"how far clocks may differ before no certificates are issued, from 1s to 5m; default 30s"`
	LogLevel   string   `toml:"log_level,omitempty" comment:"debug, info, warn or error"`

	Peer struct {
		Listen  string `toml:"listen" comment:"host:port to listen on for other nodes"`
		Address string `toml:"address" comment:"host:port that other nodes connect to"`
	} `toml:"peer"`
	WebConf struct {
		Listen string `toml:"listen" comment:"host:port to listen on for browsers"`
		URL    string `toml:"url" comment:"https URL that people open"`

		PasskeyDomain string `toml:"passkey_domain,omitempty" comment:"common domain of all WebConf URLs in the cluster, for passkeys"`
	} `toml:"webconf"`
	Seal struct {
		PassphraseFile string `toml:"passphrase_file,omitempty" comment:"file with the passphrase of the node key, such as a systemd credential; without it, somebody has to run keyferry unseal after each start"`
		TPM            string `toml:"tpm,omitempty" comment:"TPM 2.0 that can protect the node key, usually /dev/tpmrm0"`
	} `toml:"seal,omitempty"`
	Syslog      *syslogConfig      `toml:"syslog,omitempty" comment:"syslog server for entries of the audit log"`
	Metrics     *metricsConfig     `toml:"metrics,omitempty" comment:"metrics for Prometheus; off if missing"`
	Modules     []moduleConfig     `toml:"module"`
	Libraries   []libraryConfig    `toml:"library,omitempty"`
	Kubernetes  []kubernetesConfig `toml:"kubernetes,omitempty"`
	Webhooks    []webhookConfig    `toml:"webhook,omitempty"`
	Backups     []backupConfig     `toml:"backup,omitempty"`
	AdminModule string             `toml:"admin_module,omitempty" comment:"name of the module with the node's identity; default: the first one"`
}

type moduleConfig struct {
	Name     string            `toml:"name"`
	Path     string            `toml:"path"`
	Env      map[string]string `toml:"env,omitempty"`
	InitArgs string            `toml:"init_args,omitempty"`
}

// libraryConfig is a library of which people may register modules in the console, besides those in the usual places.
type libraryConfig struct {
	Name     string            `toml:"name" comment:"name that the console shows"`
	Path     string            `toml:"path" comment:"PKCS#11 library; only root may be able to write there"`
	Env      map[string]string `toml:"env,omitempty"`
	InitArgs string            `toml:"init_args,omitempty"`
	Ask      []string          `toml:"ask,omitempty" comment:"environment variables that people enter when they register a module, such as credentials"`
}

func checkLibraries(list []libraryConfig) error {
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

// variableName is what variables of the environment are called.
var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// kubernetesConfig is a Kubernetes whose workloads may be restarted.
type kubernetesConfig struct {
	Name      string `toml:"name" comment:"name that applications use"`
	Server    string `toml:"server" comment:"https URL of the API"`
	CAFile    string `toml:"ca_file,omitempty" comment:"certificates of its issuers; default: those of the system"`
	TokenFile string `toml:"token_file" comment:"bearer token"`
}

// webhookConfig is an address that is told when an application is to be restarted.
type webhookConfig struct {
	Name   string `toml:"name" comment:"name that applications use"`
	URL    string `toml:"url" comment:"https"`
	CAFile string `toml:"ca_file,omitempty" comment:"certificates of its issuers; default: those of the system"`
}

// backupConfig is a destination for the backups of this node.
type backupConfig struct {
	Name         string `toml:"name" comment:"name that pages show"`
	Directory    string `toml:"directory,omitempty" comment:"existing directory, best on another machine; Keyferry removes old backups of this node there"`
	OtherMachine bool   `toml:"other_machine,omitempty" comment:"it is on another machine, although it is a directory that is not on NFS, SMB or CephFS, or a server with a loopback address"`

	S3              string `toml:"s3,omitempty" comment:"instead of directory: an S3-compatible store, as https://host/bucket/prefix"`
	Region          string `toml:"region,omitempty" comment:"of the S3 store; default: us-east-1"`
	CredentialsFile string `toml:"credentials_file,omitempty" comment:"file with aws_access_key_id and aws_secret_access_key, readable for the daemon only"`
	Profile         string `toml:"profile,omitempty" comment:"profile in credentials_file; default: the one named default, or the only one"`
	CAFile          string `toml:"ca_file,omitempty" comment:"PEM file with the issuer of the store's certificate, if this machine does not trust it"`

	SFTP    string `toml:"sftp,omitempty" comment:"instead of directory: an SFTP server, as sftp://user@host/directory"`
	KeyFile string `toml:"key_file,omitempty" comment:"file with the private SSH key, readable for the daemon only"`
	HostKey string `toml:"host_key,omitempty" comment:"public key of the SFTP server, as ssh-keyscan shows it"`
}

func checkBackups(targets []backupConfig) error {
	seen := map[string]bool{}
	for _, b := range targets {
		if err := cluster.CheckNodeName(b.Name); err != nil {
			return fmt.Errorf("name of [[backup]]: %w", err)
		}
		where := b.Directory + b.S3 + b.SFTP
		if seen[b.Name] || seen[where] {
			return fmt.Errorf("[[backup]] %q: there is another one with the same name or address", b.Name)
		}
		seen[b.Name], seen[where] = true, true
		if err := backups.Target(b).Check(); err != nil {
			return fmt.Errorf("[[backup]] %q: %w", b.Name, err)
		}
	}
	return nil
}

// syslogConfig is a sink that takes RFC 5424 messages over TLS (RFC 5425). Its files are read at each
// connection, so that a wrong one keeps no node from starting; the console and the log tell of it.
type syslogConfig struct {
	Address     string `toml:"address" comment:"host:port of the syslog server; its certificate must name the host"`
	CAFile      string `toml:"ca_file" comment:"PEM file with the issuer of the server's certificate"`
	Certificate string `toml:"certificate,omitempty" comment:"PEM file with a client certificate, if the server requires one"`
	Key         string `toml:"key,omitempty" comment:"PEM file with its key"`
	Facility    string `toml:"facility,omitempty" comment:"default: authpriv"`
}

func (c *syslogConfig) check() error {
	if host, port, err := net.SplitHostPort(c.Address); err != nil || host == "" || port == "" {
		return fmt.Errorf("syslog.address must be host:port, not %q", c.Address)
	}
	if (c.Certificate == "") != (c.Key == "") {
		return errors.New("syslog.certificate and syslog.key must be set together")
	}
	for _, p := range []struct{ what, path string }{{"ca_file", c.CAFile}, {"certificate", c.Certificate}, {"key", c.Key}} {
		if p.path != "" && !filepath.IsAbs(p.path) || p.path == "" && p.what == "ca_file" {
			return fmt.Errorf("syslog.%s must be an absolute path, not %q", p.what, p.path)
		}
	}
	c.Facility = cmp.Or(c.Facility, audit.DefaultFacility)
	if _, ok := audit.SyslogFacilities[c.Facility]; !ok {
		return fmt.Errorf("syslog.facility %q does not exist; use one of %s", c.Facility, strings.Join(slices.Sorted(maps.Keys(audit.SyslogFacilities)), ", "))
	}
	return nil
}

func readConfig(path string) (config, error) {
	var c config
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
		if strict, ok := errors.AsType[*toml.StrictMissingError](err); ok {
			return c, fmt.Errorf("configuration %s has settings that do not exist:\n%s", path, strict.String())
		}
		if at, ok := errors.AsType[*toml.DecodeError](err); ok {
			return c, fmt.Errorf("configuration %s:\n%s%s", path, at.String(), savedWrong(text))
		}
		return c, fmt.Errorf("configuration %s: %w", path, err)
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

func (c *config) check() error {
	if err := cluster.CheckNodeName(c.Name); err != nil {
		return err
	}
	c.Socket = cmp.Or(c.Socket, defaultSocket)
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
	if u, err := url.Parse(c.WebConf.URL); err != nil || u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" {
		return fmt.Errorf("webconf.url must be an https URL without a path, not %q", c.WebConf.URL)
	}
	if c.WebConf.PasskeyDomain != "" {
		if err := people.CheckPasskeyDomain(c.WebConf.PasskeyDomain, c.WebConf.URL); err != nil {
			return fmt.Errorf("webconf.passkey_domain: %w", err)
		}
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
func (c *config) clockLimit() (time.Duration, error) {
	if c.ClockLimit == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(c.ClockLimit)
	if err != nil || d < time.Second || d > syncpkg.MaxSkew {
		return 0, fmt.Errorf("clock_limit must be from 1s to 5m, such as 30s, not %q", c.ClockLimit)
	}
	return d, nil
}

// checkOutward checks what the daemon calls to have applications restarted.
func (c *config) checkOutward() error {
	seen := map[string]bool{}
	named := func(kind, name, address string, files ...string) error {
		if err := cluster.CheckNodeName(name); err != nil {
			return fmt.Errorf("name of %s: %w", kind, err)
		}
		if seen[kind+name] {
			return fmt.Errorf("%s %q exists twice", kind, name)
		}
		seen[kind+name] = true
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil {
			return fmt.Errorf("%s %q needs an https URL without a password, not %q", kind, name, address)
		}
		for _, f := range files {
			if f != "" && !filepath.IsAbs(f) {
				return fmt.Errorf("%s %q: file names must be absolute paths, not %q", kind, name, f)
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

// defaultCodes is where codes for applications are. /run is in memory on every system with systemd.
const defaultCodes = "/run/keyferry/codes"

// node is the configuration as package node takes it.
func (c *config) node() node.Config {
	n := node.Config{
		Name: c.Name, Dir: c.DataDir, Version: version(), PeerListen: c.Peer.Listen, PeerAddress: c.Peer.Address,
		WebURL: strings.TrimRight(c.WebConf.URL, "/"), PasskeyDomain: c.WebConf.PasskeyDomain, AdminModule: c.AdminModule, RestartDir: c.RestartDir, Units: c.Units, CodesDir: c.CodesDir,
		Seal: nodekey.SealConfig{PassphraseFile: c.Seal.PassphraseFile, TPM: c.Seal.TPM},
	}
	n.ClockLimit, _ = c.clockLimit() // checked when the file was read
	if s := c.Syslog; s != nil {
		n.Syslog = audit.SyslogConfig{Address: s.Address, CAFile: s.CAFile, Certificate: s.Certificate, Key: s.Key, Facility: s.Facility}
	}
	for _, m := range c.Modules {
		n.Modules = append(n.Modules, node.ModuleConfig{Name: m.Name, Path: m.Path, Env: m.Env, InitArgs: m.InitArgs})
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
		n.Backups = append(n.Backups, backups.Target(b))
	}
	return n
}

func envOr(name, other string) string { return cmp.Or(os.Getenv(name), other) }
