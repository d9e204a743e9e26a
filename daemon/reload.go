package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"golang.org/x/sys/unix"
)

// Reload implements webconf.Reloader.
func (d *daemon) Reload(ctx context.Context, caller callers.Caller) (node.Reloaded, error) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.systemd.reloading()
	defer d.notifyReadyLocked()

	r := node.Reloaded{Time: time.Now(), Applied: []string{}, Restart: []string{}}
	if err := d.reload(ctx, caller, &r); err != nil {
		r = node.Reloaded{Time: r.Time, Restart: d.node.LastReload().Restart, Error: err.Error()}
		d.node.SetLastReload(r)
		d.log.Error("the configuration was not reloaded, and nothing has changed", "error", err)
		return r, acts.Refuse("nothing was changed: %w", err)
	}

	d.node.SetLastReload(r)
	d.log.Info("the configuration was reloaded", "applied", strings.Join(r.Applied, ", "))
	if len(r.Restart) > 0 {
		d.log.Warn("some settings are not applied until the daemon restarts", "settings", strings.Join(r.Restart, ", "))
	}

	for _, text := range r.Unusable {
		d.log.Error("a setting cannot be used", "error", text)
	}
	return r, nil
}

func (d *daemon) reload(ctx context.Context, caller callers.Caller, r *node.Reloaded) error {
	file, err := config.Read(d.path)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf(`%w. The daemon's user must be able to read it: "keyferry serve --check" names the remedy`, err)
	} else if err != nil {
		return err
	}

	if _, err := d.node.Member(); !errors.Is(err, node.ErrNotMember) && file.DataDir == d.cfg.DataDir { // also a sealed member
		if err := store.CheckMemberName(file.DataDir, d.cfg.Name, file.Name); err != nil {
			return err
		}
	}

	next, changes := d.cfg.Reloaded(file)
	r.Applied = append(r.Applied, changes.Applied...)
	r.Restart = append(r.Restart, changes.Restart...)
	var commits []func()
	for _, p := range d.parts() {
		commit, err := p.prepare(next)
		if err != nil {
			if slices.ContainsFunc(p.settings, func(s string) bool { return slices.Contains(changes.Applied, s) }) {
				return err
			}
			r.Unusable = append(r.Unusable, err.Error())
		}
		if commit != nil {
			commits = append(commits, commit)
		}
	}

	return d.node.ChangeSettings(ctx, caller, changes.Applied, func() error {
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

// ReloadSummary describes the result of a successful reload in one line.
func ReloadSummary(r node.Reloaded) string {
	var sentences []string
	if len(r.Applied) > 0 {
		sentences = append(sentences, "Applied: "+strings.Join(r.Applied, ", ")+".")
	}
	if len(r.Restart) > 0 {
		sentences = append(sentences, "Not applied until the daemon restarts: "+strings.Join(r.Restart, ", ")+
			`. Before a restart, run "keyferry serve --check" and "keyferry forecast".`)
	}
	return cmp.Or(strings.Join(sentences, " "), "No setting has changed.")
}

// A part applies some settings in two steps, so that an invalid file changes nothing: prepare does all that can fail, and commit cannot
// fail.
//
// If prepare fails for a part whose settings have changed, the whole reload is refused. If they have not changed, or at startup, the
// error is only reported: the other parts are applied, and so is this part's commit unless it is nil.
type part struct {
	settings []string
	prepare  func(config.File) (commit func(), err error)
}

// parts returns the parts whose settings a reload applies. The metrics listener is not among them: see reload.
func (d *daemon) parts() []part {
	return []part{
		{[]string{"log_level"}, d.prepareLog},
		{[]string{"backup"}, d.prepareNode},
		{[]string{"metrics"}, prepareMetrics},
		{[]string{"notify"}, d.prepareRecipients},
		{[]string{"webconf.certificate", "webconf.key"}, d.prepareCertificate},
		{[]string{"webconf.trusted_proxies"}, d.prepareProxies},
	}
}

func (d *daemon) prepareLog(cfg config.File) (func(), error) {
	level, err := cfg.Level()
	return func() { d.level.Set(level) }, err
}

// prepareNode checks only new backup destinations. An existing one that fails is already reported, and its disk may hang.
func (d *daemon) prepareNode(cfg config.File) (func(), error) {
	for _, b := range cfg.Backups {
		if slices.Contains(d.cfg.Backups, b) {
			continue
		}
		if err := checkDestination(backups.DestinationConfig(b)); err != nil {
			return nil, fmt.Errorf("[[backup]] %q: %w", b.Name, err)
		}
	}
	return func() { d.node.Reconfigure(cfg.Node(d.version)) }, nil
}

// checkDestination checks a backup destination without connecting to a server.
func checkDestination(t backups.DestinationConfig) error {
	if t.Directory == "" {
		return t.CheckFiles()
	}

	result := make(chan error, 1)
	go func() { result <- unix.Access(t.Directory+"/.", unix.R_OK|unix.W_OK|unix.X_OK) }()
	select {
	case err := <-result:
		if err != nil {
			return fmt.Errorf(`the daemon cannot write to %s: %w. "keyferry serve --check" names the remedy`, t.Directory, err)
		}
		return nil
	case <-time.After(10 * time.Second):
		return fmt.Errorf("%s does not answer: check the disk or the network", t.Directory)
	}
}

func prepareMetrics(cfg config.File) (_ func(), err error) {
	if m := cfg.Metrics; m != nil && m.TokenFile != "" {
		_, err = m.Token()
	}
	return nil, err
}

func (d *daemon) prepareCertificate(cfg config.File) (func(), error) {
	return d.webCert.Prepare(cfg.WebConf.Files())
}

func (d *daemon) prepareProxies(cfg config.File) (func(), error) {
	trusted, err := cfg.WebConf.Proxies()
	return func() { d.web.TrustProxies(trusted) }, err
}

// prepareRecipients keeps a recipient whose secret cannot be read. Its deliveries fail, which is a problem on the status page.
func (d *daemon) prepareRecipients(cfg config.File) (func(), error) {
	recipients, err := cfg.Recipients()
	if err != nil {
		return nil, err
	}
	err = cfg.CheckRecipientFiles()
	if len(recipients) > model.MaxRecipients {
		err = fmt.Errorf("there are %d [[notify]] sections, and a cluster serves %d at most", len(recipients), model.MaxRecipients)
	}
	return func() { d.node.Reporter().SetRecipients(recipients) }, err
}

// configure applies the settings at startup.
func (d *daemon) configure() {
	for _, p := range d.parts() {
		commit, err := p.prepare(d.cfg)
		if err != nil {
			d.log.Error("a setting cannot be used", "error", err)
		}
		if commit != nil {
			commit()
		}
	}
}
