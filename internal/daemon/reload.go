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

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/internal/peer/memberfile"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
)

// Reload implements webconf.Reloader.
func (d *daemon) Reload(ctx context.Context, actor cluster.Actor) (node.Reloaded, error) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.systemd.reloading()
	defer d.notifyReadyLocked()
	r := node.Reloaded{Time: time.Now(), Applied: []string{}, Restart: []string{}}
	if err := d.reload(ctx, actor, &r); err != nil {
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

func (d *daemon) reload(ctx context.Context, actor cluster.Actor, r *node.Reloaded) error {
	file, err := config.Read(d.path)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf(`%w. The daemon's user must be able to read it: "keyferry serve --check" names the remedy`, err)
	} else if err != nil {
		return err
	}
	if _, err := d.node.Member(); !errors.Is(err, node.ErrNotMember) && file.DataDir == d.cfg.DataDir { // also a sealed member
		if err := memberfile.CheckName(file.DataDir, d.cfg.Name, file.Name); err != nil {
			return err
		}
	}
	next, changes := d.cfg.Reloaded(file)
	r.Applied, r.Restart = append(r.Applied, changes.Applied...), append(r.Restart, changes.Restart...)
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
	return d.node.ChangeSettings(ctx, actor, changes.Applied, func() error {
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
