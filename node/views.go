package node

import (
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

// Small facts about a node that consoles show and nothing else needs.

// WebURL is the address of the node's WebConf.
func (n *Node) WebURL() string { return n.cfg.WebURL }

// PeerAddress is where other nodes reach the node.
func (n *Node) PeerAddress() string { return n.cfg.PeerAddress }

// AdminModule is the name of the module that holds the node's admin token, or is to hold it.
func (n *Node) AdminModule() string {
	if n.cfg.AdminModule == "" {
		return n.runningModules()[0].Name()
	}
	return n.cfg.AdminModule
}

// Modules are the names of the node's PKCS#11 modules, in the order of its configuration.
func (n *Node) Modules() []string {
	list := n.runningModules()
	names := make([]string, len(list))
	for i, m := range list {
		names[i] = m.Name()
	}
	return names
}

// ClusterName is the name of the cluster, also before this node has caught up with its state.
func (id *Identity) ClusterName() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.ClusterName
}

// RestartTargets are what root has named in the node's configuration for restarts of applications.
type RestartTargets struct {
	Dir        string // of commands; empty when there is none
	Units      []string
	Codes      string // directory of the files with codes
	Kubernetes []string
	Webhooks   []string
}

// RestartTargets says by which names applications can be restarted on this node.
func (n *Node) RestartTargets() RestartTargets {
	cfg := n.currentConfig()
	t := RestartTargets{Dir: cfg.RestartDir, Units: cfg.Units, Codes: n.cfg.CodesDir}
	for _, k := range cfg.Kubernetes {
		t.Kubernetes = append(t.Kubernetes, k.Name)
	}
	for _, w := range cfg.Webhooks {
		t.Webhooks = append(t.Webhooks, w.Name)
	}
	return t
}

// CheckRestoredCode validates the code for a token that a restore creates, by the rules that are the same for all HSMs.
func CheckRestoredCode(code []byte) error { return tokens.CheckRestoredCode(code, 0, 0) }

// Overview describes the modules of this node.
func (m *Member) Overview(ctx context.Context) []modules.View { return m.Modules.Overview(ctx) }

// Reload restarts a module of this node.
func (m *Member) Reload(ctx context.Context, caller callers.Caller, module string) error {
	return m.Modules.Reload(ctx, caller, module)
}

// Withdraw makes a one-time code for a joining node worthless. The code is named by its hash.
func (m *Member) Withdraw(ctx context.Context, caller callers.Caller, hash string) error {
	return m.host.Apply(ctx, &commands.RemoveInvite{Hash: hash}, caller)
}

// SetVote says whether a node may vote.
func (m *Member) SetVote(ctx context.Context, caller callers.Caller, node string, may bool) error {
	return m.host.Apply(ctx, &commands.SetVote{Node: node, May: may}, caller)
}
