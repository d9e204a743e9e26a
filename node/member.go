package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/access/provider"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/audit/hsmevents"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/clients/objects"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/keys/export"
	"github.com/keyferry/keyferry/node/keys/importkeys"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/members/ledger"
	"github.com/keyferry/keyferry/node/members/settings"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/slots/cards"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Member is a node's part in a cluster: what it knows of the others, and what can be asked of it.
type Member struct {
	Cluster    acts.Replica
	Identity   *Identity
	Peers      *Peers
	Modules    *modules.Modules
	Slots      *slots.Slots
	Keys       *inventory.Keys
	Sync       *keysync.Sync
	Apps       *apps.Apps
	Issuing    *issuing.Issuing
	ImportKeys *importkeys.Keeper
	CRLs       issuing.CRLs
	CRLWatch   *crlwatch.Watcher
	Signing    *signing.Signing
	Escrow     *escrow.Escrow
	Exports    *export.Exports
	Ledger     *ledger.Ledger
	Accounts   *people.Accounts
	Passkeys   *people.Passkeys
	Custody    *custody.Custody
	Jobs       *acts.Jobs
	Trail      *audit.Trail
	Archive    *audit.Archive
	Approvals  *approvals.Approvals
	Trust      *Trust
	Settings   *settings.Settings
	Syslog     *audit.Syslog
	Recovery   *recovery.Recovery
	Backups    *backups.Backups
	Outbound   *outbound.Manager
	Restores   *restore.Restores
	HSMs       *hsms.HSMs
	Forward    *forward.Peer
	Readers    *cardworker.Readers
	Cards      *cards.Cards
	Remote     *p11client.Mux
	OnNodes    *onnodes.Clients
	Divergence *recovery.Divergence
	Domains    *domains.Domains

	node     *Node
	replica  *cluster.Cluster // Cluster, with the methods that its interface cannot gain
	objects  *objects.Objects
	events   *hsmevents.Watcher
	renewal  *renewal
	standing *standing
	log      *slog.Logger
	link     *cluster.Link
	host     *acts.Host
	slots    ownSlots // Slots, as keys see them

	viewer model.Actor // see For
	*lifetime
}

// A lifetime holds what a Member shares with its views.
type lifetime struct {
	ready  atomic.Bool // all parts are there
	behind atomic.Bool // see Rejoining
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	renewingSecrets sync.Mutex // held while the node key is replaced, and by renewSecrets
}

// enter makes the node a member by its record. With bootstrap it begins the log of a new cluster.
func (n *Node) enter(ctx context.Context, rec identityRecord, bootstrap bool) error {
	n.applyConfig() // a node that enters a rehearsal loses its recipients first
	id, err := n.openIdentity(ctx, rec)
	if err != nil {
		return err
	}

	m := &Member{Identity: id, node: n, log: n.log, lifetime: new(lifetime)}
	m.renewal, m.standing, m.Trust = &renewal{m: m}, &standing{m: m}, &Trust{m}
	if err := m.connect(rec, bootstrap); err != nil {
		return err
	}
	if err := m.createParts(); err != nil {
		m.link.Close()
		return err
	}

	m.serveClients()
	if rec.Complete {
		if err := id.complete(); err != nil { // not rec, which is from before the TLS certificate was made
			m.link.Close()
			return err
		}
	}

	n.recordName(rec)
	n.RestoreFlow().Enter(restoreflow.Member{Host: m.host, Slots: m.Slots, Keys: m.Keys, Domains: m.Domains,
		Backups: m.Backups, Restores: m.Restores, Approvals: m.Approvals, Ledger: m.Ledger, Peers: m.Forward})
	m.ready.Store(true)
	m.run()

	n.mu.Lock()
	n.member = m
	n.mu.Unlock()
	n.applyConfig() // of a reload since the parts were created
	n.entrance.end()
	return nil
}

// openIdentity returns the identity of a record, with a TLS certificate.
func (n *Node) openIdentity(ctx context.Context, rec identityRecord) (*Identity, error) {
	id, err := newIdentity(n, rec)
	if err != nil {
		return nil, err
	}

	// Without its HSM a node still takes part, with the TLS certificate it has.
	if err := id.openSoon(ctx); err != nil {
		if id.leaf == nil {
			return nil, err
		}
		n.log.Error("the admin token cannot be activated; this node goes on without signing", "error", err)
	}
	if err := id.renewLeaf(n.cfg.Now()); err != nil && id.leaf == nil {
		return nil, err
	}
	if err := id.writeOwners(); err != nil {
		return nil, err
	}
	return id, nil
}

// createParts creates the parts of a connected member. Each step uses the parts of those before it.
func (m *Member) createParts() error {
	if err := m.createAuditParts(); err != nil {
		return err
	}
	m.createKeyParts()
	m.createPeopleParts()
	m.createRecoveryParts()

	m.HSMs = hsms.New(m.host, m.Peers, m.ownHSMs)
	m.events = m.newWatcher()
	m.Forward = forward.New(m.host, forwardDeps(m))
	return nil
}

// createAuditParts creates the parts that sign, archive and send the audit log.
func (m *Member) createAuditParts() (err error) {
	n := m.node
	id := m.Identity
	if m.Syslog, err = audit.NewSyslog(m.host, n.syslogConfig()); err != nil {
		return fmt.Errorf("the queue for syslog: %w", err)
	}
	m.Trail = audit.NewTrail(m.host, id, m.Syslog)
	m.Archive = audit.NewArchive(m.host, id, m.Peers, filepath.Join(n.cfg.Dir, "audit"), n.currentConfig().Audit)
	return nil
}

// createKeyParts creates the parts that open slots, and list, use and copy their keys.
func (m *Member) createKeyParts() {
	n := m.node
	id := m.Identity
	m.Slots = slots.New(m.host, slotsDeps(m))
	m.Modules = modules.New(m.host, modulesDeps(m))
	m.slots = m.Slots
	m.Keys = inventory.New(m.host, m.slots, m.Peers.Seen)
	m.Keys.Carried = m.Slots.CarriedPurpose

	current := n.currentConfig()
	m.Readers = cardworker.New(m.cardConfig(current))
	m.Apps = apps.New(m.host, m.Slots, apps.Config{CodesDir: n.cfg.CodesDir, RestartDir: current.RestartDir, Units: current.Units,
		Kubernetes: current.Kubernetes, Webhooks: current.Webhooks, Signer: id.Signer, Answers: m.Peers.Answers})
	m.ImportKeys = importkeys.New(m.host, openSlots{m})
	m.Issuing = issuing.New(m.host, openSlots{m})
	m.Issuing.ImportKeys = m.ImportKeys
	m.Issuing.Tested = m.Modules.Tested
	m.CRLs = issuing.CRLs{Issuing: m.Issuing}
	m.CRLWatch = crlwatch.New(m.host, openSlots{m}, m.Issuing.Catalog, n.outbound.Fetch)
	m.Issuing.Changed, m.Keys.Changed = m.Apps.KeysChanged, m.Apps.KeysChanged
	m.Signing = signing.New(m.host, m.Slots, m.Issuing, m.Peers)
	m.Keys.Saw = func(slot string, o hsm.Objects) {
		m.Issuing.Saw(slot, o)
		m.ImportKeys.Saw(slot, o)
		m.Signing.Saw(slot, o)
		m.Domains.Saw(slot, o)
		m.objects.Observe(slot, o)
	}

	m.Sync = keysync.New(m.host, syncDeps(m))
	m.Escrow = escrow.New(m.host, escrow.Deps{Slots: openSlots{m}, Issuing: m.Issuing, Imports: m.Sync, Peers: m.Peers, Identity: id,
		Life:  m.Settings.PackageLife,
		Admin: id.adminToken})
	m.Issuing.Escrow = m.Escrow
	m.Exports = export.New(m.host, openSlots{m})
}

// createPeopleParts creates the parts for accounts, custodians and approvals.
func (m *Member) createPeopleParts() {
	n := m.node
	id := m.Identity
	m.Accounts = people.New(m.host, people.Deps{Sessions: n.keeper, Others: m.Peers, WeakHashes: n.cfg.WeakHashes,
		Provider:  func() (*provider.Client, error) { return m.Outbound.ProviderClient() },
		CheckCode: func(typed string) error { return n.codes.check(store.Single, typed) },
		NewCode:   func() (string, error) { return n.codes.create(store.Single) }})
	m.Passkeys = people.NewPasskeys(m.host, m.Accounts, n.cfg.PasskeyDomain, n.cfg.WebURL)
	m.Custody = custody.New(m.host, custody.Deps{Slots: m.Slots, Peers: m.Peers, People: m.Accounts, ClusterName: id.ClusterName,
		Sealing: id.Sealing, SealingOf: m.Trust.sealingKeyOf, Probe: m.Peers.probe, Recheck: m.Peers.Recheck})
	m.Cards = cards.New(m.host, m.Readers)
	m.Approvals = approvals.New(m.host, m.Accounts, m.Passkeys, m.Peers)
}

// createRecoveryParts creates the parts for the loss of a majority, for backups and restores, and for key domains.
func (m *Member) createRecoveryParts() {
	n := m.node
	id := m.Identity
	m.Recovery = recovery.New(m.host, recovery.Deps{Seen: m.Peers.Seen, HoldsOwner: id.HoldsOwner, Reconnect: m.reconnect, Doubt: m.Peers.doubt})
	m.Divergence = recovery.NewDivergence(m.host, m.Peers, m.replica.LastCommon)
	m.Ledger = ledger.New(m.host, m.CatchUp)
	m.Backups = backups.New(m.host, backupsDeps(m))
	m.Issuing.CheckRollback = m.Backups.CheckRollback
	m.Outbound = outbound.NewManager(n.outbound, m.host, outboundDeps(m))
	m.Trail.Archive, m.Archive.Copies = m.Archive, m.Backups.AuditCopies
	m.Restores = restore.New(m.host, restoreDeps(m))
	m.Domains = domains.New(m.host, domains.Deps{Slots: m.Slots, Peers: m.Peers, Restores: m.Restores, Admin: id.adminToken, Keys: m.Keys,
		MakeLock: m.Backups.MakeLock})
}

// newHost is what the parts of this node get of it.
func (m *Member) newHost() *acts.Host {
	cfg := m.node.cfg
	return acts.NewHost(acts.Host{Node: cfg.Name, Cluster: m.Cluster, Store: m.node.store, Log: m.log, Now: cfg.Now, Fault: cfg.Fault, Write: cfg.Write,
		Removed: m.Removed, Member: m.StillMember, Go: m.tasks.Go, Rehearses: m.node.IsRehearsal})
}

// connect opens the link and the replicated state.
func (m *Member) connect(rec identityRecord, bootstrap bool) (err error) {
	n := m.node
	replica, err := cluster.Open(cluster.Config{Dir: n.clusterDir(), Member: n.resumed, Log: n.log.With("part", "cluster"), Protocol: n.cfg.Protocol,
		Fault: n.cfg.Fault, Write: n.cfg.Write, SnapshotEvery: n.cfg.SnapshotEvery, Heartbeat: n.cfg.Heartbeat, Silence: n.cfg.Silence})
	if err != nil {
		return err
	}
	m.Cluster, m.replica = replica, replica
	m.behind.Store(replica.Rejoining() || n.resumed && n.behind)
	m.host = m.newHost()
	m.Jobs = m.host.Jobs
	m.Settings = settings.New(m.host, n.cfg.ClockLimit) // others ask for the limit as soon as they can connect
	defer func() {
		if err != nil {
			m.Cluster.Close()
		}
	}()
	m.link, err = cluster.NewLink(link.Config{
		Cluster: rec.Cluster, Node: n.cfg.Name, Owners: m.roots, Certificate: m.Identity.Certificate,
		Address: m.address, Admit: m.admits, Vouched: m.isVouchedFor, Generation: m.generation, Compare: replica.Compare, Log: n.log.With("part", "link"),
	})
	if err != nil {
		return err
	}
	ln, err := n.entrance.listener(n.cfg.PeerListen)
	if err != nil {
		m.link.Close()
		return fmt.Errorf("listening for other nodes on %s: %w", n.cfg.PeerListen, err)
	}
	m.Peers = newPeers(m)
	peers := http.NewServeMux()
	peers.Handle("/cluster/", replica.Handler())
	peers.Handle("/node/", m.Peers.handler())
	m.tasks.Go(func() {
		if err := m.link.Serve(ln, peers, (&door{m}).joins()); err != nil {
			n.log.Error("the listener for other nodes ended", "error", err)
		}
	})
	return replica.Start(cluster.Network{Node: n.cfg.Name, Transport: m.link.Transport(), Another: m.link.Transport, Forward: m.link,
		Joined: m.Identity.joined()}, bootstrap)
}

// generation is that of the cluster. A node that was left behind is of none: it must not help others that were to a
// majority.
func (m *Member) generation() string {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	if m.Identity.rec.Left != nil {
		return "left behind: " + m.Name()
	}
	if s := m.State(); s.Cluster.ID != "" {
		return s.Cluster.Generation
	}
	return m.Identity.rec.Generation
}

// known finds a node in the replicated state. While this node is joining, what it has of that may be from
// before the others were there; until then the members that it was told of count too.
func (m *Member) known(name string) (model.Node, error) {
	s := m.State()
	if n, ok := m.nodes(s)[name]; ok {
		return n, nil
	}
	if !m.Identity.connectedIn(s) {
		m.Identity.mu.Lock()
		defer m.Identity.mu.Unlock()
		for _, n := range m.Identity.rec.Members {
			if n.Name == name {
				return n, nil
			}
		}
	}
	return model.Node{}, fmt.Errorf("there is no node %q in this cluster", name)
}

func (m *Member) address(name string) (string, error) {
	n, err := m.known(name)
	if err != nil {
		return "", err
	}
	return m.Peers.book.Address(name, n.PeerAddress), nil
}

// roots are the owners whose certificates connect: those of now, and the one before. A node that was away when the
// owner changed still shows a certificate of the latter; see admits for what that is good for.
func (m *Member) roots() []*x509.Certificate {
	owners := m.Identity.Owners()
	if former := m.State().Cluster.Former; len(former) > 0 {
		if poc, err := x509.ParseCertificate(former[len(former)-1]); err == nil {
			owners = append(owners, poc)
		}
	}
	return owners
}

// State is the replicated state as this node knows it, or the view of it for a member from For.
func (m *Member) State() *state.State {
	if m.viewer.Kind != "" {
		return m.host.StateFor(m.viewer)
	}
	return m.Cluster.State()
}

// Name is the node's name.
func (m *Member) Name() string { return m.node.cfg.Name }

// Node is the appliance.
func (m *Member) Node() *Node { return m.node }

// self is the daemon acting by itself.
func (m *Member) self() callers.Caller {
	return callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: m.Name()})
}

// run starts what goes on by itself.
func (m *Member) run() {
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	start := func(ready func() bool, loops ...func(context.Context)) {
		for _, loop := range loops {
			m.tasks.Go(func() {
				if ready() {
					loop(ctx)
				}
			})
		}
	}
	repaired := sync.OnceValue(func() bool { return m.rejoin(ctx) })
	start(repaired,
		m.connectLoop,    // joining: tells the cluster how far this node has come
		m.Peers.watch,    // who answers
		m.standing.watch, // whether the cluster still knows this node
	)
	restoring := m.node.RestoreFlow()
	start(sync.OnceValue(func() bool { return repaired() && m.awaitJoin(ctx) }),
		m.recordMembers,        // for the day on which the Raft data is lost
		m.maintain,             // admin token, TLS certificate
		m.HSMs.Watch,           // what others tell about their HSMs
		m.renewal.followKeys,   // identity and owner keys that are replaced
		m.Slots.Follow,         // generated slots
		m.Slots.Tend,           // stored codes: tried, and changed by schedule
		m.followNodeKey,        // what an earlier node key still opens
		m.Custody.Tend,         // what custodians do not come for is wiped
		m.Modules.Equip,        // keys to receive packages by RSA
		m.Keys.Watch,           // which keys are there
		m.Keys.LogLosses,       // those that are gone without an order
		m.events.Watch,         // what happens to tokens and modules
		m.Domains.Watch,        // keys of other programs in a key domain
		m.Sync.Resume,          // imports that were interrupted
		m.Sync.Run,             // packages that are sent automatically
		m.Escrow.Follow,        // keys from escrow whose import has not begun
		m.Escrow.Verify,        // copies in escrow that no other node has verified
		m.CRLs.Renew,           // revocation lists that are signed automatically
		m.host.Acts.Flush,      // audit entries from a time without quorum
		m.CRLWatch.Run,         // revocation lists of issuers elsewhere
		m.Outbound.Follow,      // destinations and recipients that people have added
		m.Backups.Watch,        // by schedule
		m.Ledger.Run,           // records of exports that the cluster has lost
		m.Restores.Finish,      // the checklist after a restore
		restoring.Run,          // the slots and keys of a lost cluster
		m.Trail.Watch,          // checks and signs the audit trail
		m.Archive.Watch,        // writes it to files
		m.Syslog.Watch,         // copies audit entries to the queue for syslog
		m.Syslog.Send,          // sends what is in it
		m.Apps.Follow,          // codes for applications, and what waits for slots
		m.Apps.Restarts,        // of applications
		m.Signing.Report,       // what was signed for programs
		m.Signing.WatchPeriods, // for which they are open
		m.OnNodes.Follow,       // the clients that run on this node
		m.objects.Follow,       // certificates that clients have changed
		m.objects.Sweep,        // their session keys that have ended
		m.ImportKeys.Run,       // import keys that are new, or over
	)
}

// awaitJoin waits until a joining node has caught up, and reports whether that was before ctx ended. The states on the way are long
// past, and may have this node from an earlier membership.
func (m *Member) awaitJoin(ctx context.Context) bool {
	m.Identity.mu.Lock()
	joining := len(m.Identity.rec.Members) > 0 && m.Identity.rec.MembersAt == 0 && m.Identity.rec.Removed.IsZero()
	m.Identity.mu.Unlock()
	for joining {
		s, changed := m.Cluster.Watch()
		if m.Identity.connectedIn(s) {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// close ends the member: first its own work, then the connections, then the state.
func (m *Member) close() {
	m.Signing.ReportLast()
	m.Trail.SignLast()
	m.stop()
	m.Jobs.Close()
	m.Custody.Close()
	m.Cluster.Close() // a leader hands over while the link is still there
	m.link.Close()
	m.tasks.Wait()
	m.Jobs.Close() // the tasks may have started more, which must end before the modules and the store do
	m.Apps.StopDelivery(m.Slots.Reopening())
	m.Signing.Stop()
}

// connectLoop tells the cluster that this node runs, and that it has caught up, until the cluster knows.
func (m *Member) connectLoop(ctx context.Context) {
	for {
		s, changed := m.Cluster.Watch()
		n, here := s.Nodes[m.Name()]
		switch {
		case m.Identity.connectedIn(s):
			if m.toldSelf(ctx, n) {
				return
			}
		case here || m.joined() && m.Removed().IsZero():
			if err := m.tellEntry(ctx); err != nil {
				m.log.Info("the cluster does not know yet that this node is ready", "error", err)
			}
		}
		if retry.SleepOr(ctx, time.Second, changed) != nil {
			return
		}
	}
}

// tellEntry says that this node runs, as soon as it knows who leads, and then that it has caught up: the first
// of the two is answered once it stands in the state of this node too.
func (m *Member) tellEntry(ctx context.Context) error {
	for _, s := range []model.NodeStatus{model.Connecting, model.Connected} {
		if _, err := m.Cluster.Apply(ctx, &commands.ConnectNode{Status: s}, m.self()); err != nil {
			return err
		}
		m.node.cfg.Fault("join: " + string(s))
	}
	return nil
}

// joined tells whether others let this node in: one that founds a cluster is in no state before it has.
func (m *Member) joined() bool {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	return len(m.Identity.rec.Members) > 0
}

// toldSelf brings the cluster's record of this node up to date: addresses and version may have changed
// with the configuration or the program.
func (m *Member) toldSelf(ctx context.Context, known model.Node) bool {
	m.Identity.mu.Lock()
	want := m.node.self(m.Identity.rec, known.Key)
	m.Identity.mu.Unlock()
	want.Status, want.Joined, want.Identity = known.Status, known.Joined, known.Identity // kept by the cluster
	want.ClientAddress = m.node.cfg.ClientAddress
	if equalNodes(want, known) {
		return true
	}
	_, err := m.Cluster.Apply(ctx, &commands.SetNode{Node: want}, m.self())
	return err == nil
}

func equalNodes(a, b model.Node) bool {
	a.Identity, b.Identity = nil, nil // compared by Key
	return a.Name == b.Name && a.Serial == b.Serial && a.PeerAddress == b.PeerAddress && a.WebURL == b.WebURL &&
		a.Version == b.Version && a.Protocol == b.Protocol && a.Key == b.Key && a.Protector == b.Protector && a.ClientAddress == b.ClientAddress
}

// maintain keeps the admin token open, the TLS certificate fresh, and the modules tested.
func (m *Member) maintain(ctx context.Context) {
	tick := time.NewTicker(time.Minute)
	defer tick.Stop()
	task := m.host.Work.Begin("self-tests")
	defer task.End()
	for {
		task.Resume()
		if !m.Identity.Open() {
			if err := m.Identity.open(ctx); err != nil {
				m.log.Error("the admin token cannot be activated", "error", err)
			}
			m.Slots.Nudge() // they can receive packages now
		}
		m.renewal.changeOver(ctx)
		m.keepLeaf()
		m.Modules.Test(ctx)
		task.Pause(func() bool { return len(m.Modules.Untested) > 0 })
		select {
		case <-tick.C:
		case <-m.Modules.Untested:
		case <-ctx.Done():
			return
		}
	}
}

// keepLeaf makes another TLS certificate where one is due.
func (m *Member) keepLeaf() {
	if err := m.Identity.renewLeaf(m.node.cfg.Now()); err != nil && !errors.Is(err, errAdminClosed) {
		m.log.Error("the TLS certificate was not renewed", "error", err)
	}
}

func hostOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
