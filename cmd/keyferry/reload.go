package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/config"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/spf13/cobra"
)

func (a *app) reloadCommand() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "reload",
		Short: "Apply changes of the configuration file, without closing a slot",
		Long: `Have the daemon read its configuration file again. It applies backup destinations, notifications,
metrics, the ways to restart applications, the console's certificate and the log level, and names
the settings that need a restart. A wrong file changes nothing.

"systemctl reload keyferry" and SIGHUP do the same, and write the result to the daemon's log.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			r, err := post[node.Reloaded](c.Context(), a.client(), "/reload", nil)
			if e, ok := errors.AsType[*apiError](err); ok && e.Code == "not_found" {
				return errors.New(`the running daemon is an older version, which cannot reload: restart it instead. "keyferry forecast" shows what that closes`)
			}
			return a.show(r, err, func(row func(...any)) { row(reloadWords(r)) })
		},
	})
}

// reloadWords is the result of a reload in one line.
func reloadWords(r node.Reloaded) string {
	var said []string
	if len(r.Applied) > 0 {
		said = append(said, "Applied: "+strings.Join(r.Applied, ", ")+".")
	}
	if len(r.Restart) > 0 {
		said = append(said, "Not applied until the daemon restarts: "+strings.Join(r.Restart, ", ")+`. "keyferry forecast" shows what a restart would close.`)
	}
	return cmp.Or(strings.Join(said, " "), "No setting has changed.")
}

// A part of the daemon takes settings in two steps, so that a wrong file changes nothing: it first does all that can fail, and commit
// cannot fail. A reload is refused if any part returns an error. A start is not: it runs each commit that is not nil.
type part func(config.File) (commit func(), err error)

// parts are those with settings that a reload applies. The listener for metrics is not among them: see Reload.
func (d *daemon) parts() []part {
	return []part{
		d.prepareLog,
		d.prepareNode,
		d.prepareRecipients,
		d.prepareCertificate,
		d.prepareProxies,
	}
}

func (d *daemon) prepareLog(cfg config.File) (func(), error) {
	level, err := cfg.Level()
	return func() { d.level.Set(level) }, err
}

func (d *daemon) prepareNode(cfg config.File) (func(), error) {
	return func() { d.node.Reconfigure(cfg.Node(version())) }, nil
}

func (d *daemon) prepareCertificate(cfg config.File) (func(), error) {
	return d.webCert.Prepare(cfg.WebConf.Files())
}

func (d *daemon) prepareProxies(cfg config.File) (func(), error) {
	trusted, err := cfg.WebConf.Proxies()
	return func() { d.web.TrustProxies(trusted) }, err
}

// prepareRecipients refuses a reload for a secret that cannot be read. At a start the recipient stays, and its deliveries fail.
func (d *daemon) prepareRecipients(cfg config.File) (func(), error) {
	recipients, err := cfg.Recipients()
	if err != nil {
		return nil, err
	}
	if err = cfg.CheckRecipientFiles(); len(recipients) > cluster.MaxRecipients {
		err = fmt.Errorf("there are %d [[notify]] sections, and a cluster serves %d at most", len(recipients), cluster.MaxRecipients)
	}
	return func() { d.node.Reporter().SetRecipients(recipients) }, err
}

// configure gives the parts their settings at the start.
func (d *daemon) configure() {
	for _, prepare := range d.parts() {
		commit, err := prepare(d.cfg)
		if err != nil {
			d.log.Error("a setting cannot be used", "error", err)
		}
		if commit != nil {
			commit()
		}
	}
}

// Reload implements webconf.Reloader.
func (d *daemon) Reload(ctx context.Context, actor cluster.Actor) (node.Reloaded, error) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.systemd.reloading()
	defer d.ready()
	changes, err := d.reload(ctx, actor)
	r := node.Reloaded{Time: time.Now(), Applied: append([]string{}, changes.Applied...), Restart: append([]string{}, changes.Restart...)}
	if err != nil {
		r.Applied, r.Restart, r.Error = nil, d.node.LastReload().Restart, err.Error()
		d.node.SetLastReload(r)
		d.log.Error("the configuration was not reloaded, and nothing has changed", "error", err)
		return r, acts.Refuse("nothing was changed: %w", err)
	}
	d.node.SetLastReload(r)
	d.log.Info("the configuration was reloaded", "applied", strings.Join(r.Applied, ", "))
	if len(r.Restart) > 0 {
		d.log.Warn("some settings are not applied until the daemon restarts", "settings", strings.Join(r.Restart, ", "))
	}
	return r, nil
}

func (d *daemon) reload(ctx context.Context, actor cluster.Actor) (config.Changes, error) {
	file, err := config.Read(d.path)
	if err != nil {
		return config.Changes{}, err
	}
	next, changes := d.cfg.Reloaded(file)
	var commits []func()
	for _, prepare := range d.parts() {
		commit, err := prepare(next)
		if err != nil {
			return changes, err
		}
		commits = append(commits, commit)
	}
	return changes, d.node.ChangeSettings(ctx, actor, changes.Applied, func() error {
		if err := d.metrics.set(next.Metrics); err != nil { // first, because only listening shows whether a port is free
			return err
		}
		for _, commit := range commits {
			commit()
		}
		d.cfg = next
		return nil
	})
}
