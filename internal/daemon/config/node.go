package config

import (
	"strings"

	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/libraries"
	"github.com/keyferry/keyferry/node/nodekey"
)

// Node converts the configuration for package node.
func (c *File) Node(version string) node.Config {
	n := node.Config{
		Name: c.Name, Dir: c.DataDir, Version: version, PeerListen: c.Peer.Listen, PeerAddress: c.Peer.Address,
		WebURL: strings.TrimRight(c.WebConf.URL, "/"), PasskeyDomain: c.WebConf.PasskeyDomain, AdminModule: c.AdminModule,
		RestartDir: c.RestartDir, Units: c.Units, CodesDir: c.CodesDir,
		Seal: nodekey.SealConfig{PassphraseFile: c.Seal.PassphraseFile, TPM: c.Seal.TPM},
	}
	n.RefuseForwarded, n.ClientAddress = c.WebConf.RefuseForwarded, c.WebConf.ClientAddress
	n.Cards = c.Cards.Worker()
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
