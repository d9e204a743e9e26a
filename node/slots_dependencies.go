package node

import (
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
)

// This file connects the packages below node to each other: each function fills in the dependencies that one of them declares. Closures and
// small adapters reach the components that are created later.

func slotsDeps(m *Member) slots.Deps {
	return slots.Deps{
		CatchUp: m.replica.CatchUp, Module: m.node.module, Sealer: m.node.sealer, Identity: m.Identity, Keys: slotKeys{m}, Domains: slotDomains{m},
		CheckModule: m.checkModuleForSlot,
		Wrapping: func(ctx context.Context, module, serial string) model.Wrapping {
			w := m.Modules.Wrapping(ctx, module, serial)
			w.Relay = m.Backups.Relay(w)
			return w
		},
		CompareCode: func(ctx context.Context, node, slot string, code []byte) (bool, error) {
			return m.Custody.CompareCode(ctx, node, slot, code)
		},
		NoDomain:    func(ctx context.Context, mod *hsm.Module) string { return m.Modules.DomainObstacle(ctx, mod) },
		Seen:        func(node string) acts.Seen { return m.Peers.Seen(node) },
		Changed:     func() { m.Keys.Nudge(); m.Sync.Nudge(); m.Apps.Nudge() },
		CodeChanged: func(ctx context.Context, slot string) { m.Apps.CodeChanged(ctx, slot) }}
}

// slotKeys adapts the key inventory for package slots.
type slotKeys struct{ m *Member }

func (k slotKeys) Look(ctx context.Context, slot string) error { return k.m.Keys.Look(ctx, slot) }

// DropImports ends the interrupted imports and the import keys of a token that leaves its slot.
func (k slotKeys) DropImports(ctx context.Context, slot string) {
	k.m.Sync.DropImports(ctx, slot)
	k.m.ImportKeys.Leave(ctx, slot)
}

// slotDomains defers to the node's domains, which are created after its slots.
type slotDomains struct{ m *Member }

func (d slotDomains) NewOfficer(ctx context.Context, slot string, limit int) ([]byte, model.Officer, error) {
	return d.m.Domains.NewOfficer(ctx, slot, limit)
}

func (d slotDomains) Enter(ctx context.Context, caller callers.Caller, slot string, officer []byte, nodes []string) error {
	return d.m.Domains.Enter(ctx, caller, slot, officer, nodes)
}

func syncDeps(m *Member) keysync.Deps {
	dir := m.node.cfg.Dir
	return keysync.Deps{Dir: dir, Full: func() bool { return full(dir) }, Slots: m.slots, Keys: m.Keys, Peers: m.Peers,
		CatchUp: m.CatchUp, Unreported: func(slot string) bool { return !m.Slots.InRecordedMode(slot) },
		Identity: m.Identity, Settings: m.Settings, Apps: m.Apps, MemberKeys: m.Trust.memberKeys, KeyNamed: m.Trust.keyNamed}
}

func modulesDeps(m *Member) modules.Deps {
	n := m.node
	deps := modules.Deps{All: n.runningModules, Module: n.module, Health: n.ModuleHealth, Version: n.cfg.Version, Slots: m.Slots, Identity: m.Identity,
		Registry: n.registry, Changed: func() { m.HSMs.Changed() }, SelfTest: n.cfg.SelfTest}
	for _, c := range n.cfg.Modules {
		deps.Configured = append(deps.Configured, modules.Entry{Name: c.Name, Library: c.Path, CallBudget: c.CallBudget})
	}
	return deps
}

func backupsDeps(m *Member) backups.Deps {
	cfg := m.node.cfg
	id := m.Identity
	return backups.Deps{Dir: cfg.Dir, Version: cfg.Version, Destinations: m.node.currentConfig().Backups, Quiet: cfg.BackupQuiet, Slots: m.Slots,
		Signer: id.Signer, Certificates: id.certificates, Admin: id.adminToken, AdminSecrets: id.secrets, Reattest: m.Slots.Reattest, Audit: m.Archive,
		Added: m.node.outbound.Destinations(), Ledger: m.Ledger, CatchUp: m.CatchUp, StateIn: restore.StateIn}
}

func restoreDeps(m *Member) restore.Deps {
	return restore.Deps{Slots: m.slots, Sync: m.Sync, Peers: m.Peers, Identity: m.Identity, Admin: m.Identity.adminToken, AdminModule: m.Identity.module,
		PackageLife: m.Settings.PackageLife, MemberKeys: m.Trust.memberKeys, Dir: m.node.cfg.Dir, Modules: m.node.modulesUp, Learn: m.Backups.Learn,
		TakeCode: m.restoreCode, Deactivate: m.Slots.Deactivate, HasKeysToSeal: m.Sync.HasKeysToSeal, RestoreCertificate: m.Issuing.RestoreCertificate,
		ReadLost: m.Backups.ReadLost}
}

// modulesUp names the PKCS#11 modules that respond or are still starting, since a call waits for those.
func (n *Node) modulesUp() (names []string) {
	for name, m := range n.ModuleHealth() {
		if m.Up || m.Err == nil {
			names = append(names, name)
		}
	}
	return names
}

// ownSlots is the view of this node's slots that the key inventory and key sync use.
type ownSlots interface {
	Here() []slots.View
	Active() []string // labels of those that are open
	IsOpen(label string) bool
	Opened(label string) (there, open bool) // whether the node has a token in it, and that was activated
	Token(label string) (*hsm.Token, error) // of an open slot
	Module(label string) (*hsm.Module, error)
	MayRename(ctx context.Context, label string) error
	FixedKeys(label string) bool // the module lets no key be changed
	LostReceiver(label string)   // another program has removed the key that receives packages
}

// openSlots adapts the node's slots for the packages that create keys in them.
type openSlots struct{ m *Member }

func (s openSlots) Token(label string) (*hsm.Token, error) { return s.m.Slots.Token(label) }
func (s openSlots) Intend(fingerprint, kind string)        { s.m.Keys.Intend(fingerprint, kind) }

// Look scans the token and reports its keys to the cluster. It is called after a change by this node, so it need not compare all names.
func (s openSlots) Look(ctx context.Context, label string) error { return s.m.Keys.Report(ctx, label) }
