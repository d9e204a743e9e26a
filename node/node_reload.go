package node

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/apps"
)

// Reloaded is the result of reading the configuration file again.
type Reloaded struct {
	Time     time.Time `json:"time"`
	Applied  []string  `json:"applied"`            // settings that have changed
	Restart  []string  `json:"restart"`            // settings that differ in the file, and keep their values until the daemon restarts
	Unusable []string  `json:"unusable,omitempty"` // what is wrong with files that unchanged settings name
	Error    string    `json:"error,omitempty"`    // why nothing was changed
}

// reloadable holds the configuration that can change while the node runs.
type reloadable struct {
	mu   sync.Mutex
	cfg  Config
	last Reloaded
}

// Reconfigure takes the destinations of backups, the ways to restart applications, Allowed, Audit, Cards, Libraries and RefuseForwarded from cfg.
func (n *Node) Reconfigure(cfg Config) {
	n.reloadable.mu.Lock()
	libraries := n.reloadable.cfg.Libraries
	n.reloadable.cfg = cfg
	n.reloadable.mu.Unlock()
	n.applyConfig()

	if m, err := n.Member(); err == nil && !reflect.DeepEqual(libraries, cfg.Libraries) {
		m.Modules.LibrariesChanged()
	}
}

// applyConfig gives the current configuration to the parts of the node, with the destinations and recipients that people have added.
func (n *Node) applyConfig() {
	n.reloadable.mu.Lock()
	defer n.reloadable.mu.Unlock()
	cfg := n.reloadable.cfg
	n.outbound.Allow(cfg.Allowed)
	if r := n.Reporter(); r != nil {
		r.Mute(n.IsRehearsal())
		r.SetAdded(n.outbound.Recipients())
	}
	if m, err := n.Member(); err == nil {
		m.Backups.SetDestinations(cfg.Backups, n.outbound.Destinations())
		m.Archive.SetRetention(cfg.Audit)
		m.Readers.Configure(m.cardConfig(cfg))
		m.Apps.SetTargets(apps.Config{RestartDir: cfg.RestartDir, Units: cfg.Units, Kubernetes: cfg.Kubernetes, Webhooks: cfg.Webhooks})
	}
}

// currentConfig returns the configuration for the settings that Reconfigure changes.
func (n *Node) currentConfig() Config {
	n.reloadable.mu.Lock()
	defer n.reloadable.mu.Unlock()
	return n.reloadable.cfg
}

// ChangeSettings runs apply, which changes these settings, as an action in the audit log. A node that is new, sealed or removed
// cannot write to one.
func (n *Node) ChangeSettings(ctx context.Context, caller callers.Caller, settings []string, apply func() error) error {
	m, err := n.Member()
	if err != nil || m.StillMember() != nil || len(settings) == 0 {
		return apply()
	}
	return m.host.Acts.DoLocally(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "node.configure", Object: "node/" + n.Name(),
		Detail: strings.Join(settings, ", ")}, apply)
}

// LastReload returns the result of the last reload. Its Time is zero if there was none.
func (n *Node) LastReload() Reloaded {
	n.reloadable.mu.Lock()
	defer n.reloadable.mu.Unlock()
	return n.reloadable.last
}

// SetLastReload keeps the result of a reload for the status page.
func (n *Node) SetLastReload(r Reloaded) {
	n.reloadable.mu.Lock()
	defer n.reloadable.mu.Unlock()
	n.reloadable.last = r
}
