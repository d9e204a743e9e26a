package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/peers"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Situation holds what this node knows at one moment. Pages, metrics and the status in the API are derived from it.
type Situation struct {
	Now     time.Time
	Node    string
	State   *state.State
	Status  cluster.Status
	Slots   []slots.View
	Limits  []modules.KeyLimit // of these slots
	Modules map[string]modules.Health
	Seen    map[string]acts.Seen // by node
	Needs   []acts.ShareNeed     // of this node

	Unfinished    map[string]string // by slot: why the self-test of its token has not ended
	FailingOrders map[string]string // by slot: why this node keeps failing to make the changes of PKCS#11 clients

	Audit audit.AuditStatus

	Twins          []peers.Twin                       // running nodes of another cluster with the same ID
	ForeignBackups map[string][]backups.ForeignBackup // by destination: the backups of such a cluster

	Removed         time.Time        // since when this node knows that it was removed; zero: it is a member
	Left            *node.LeftBehind // set if the cluster was forced to continue without this node
	Apart           *node.LeftBehind // a node that was forced to continue without this one, which also has a majority
	CatchingUp      bool             // this node has lost its state, and has not caught up yet
	WaitsFor        []string         // the other nodes that it knows while it is CatchingUp
	AdminOpen       bool
	AdminTrouble    error         // why it is not open, if that is known
	AdminRefused    error         // why the admin token rejects the stored code
	ClockLimit      time.Duration // how far clocks may be apart
	CertificateEnds time.Time     // of this node's TLS certificate
	OwnerEnds       time.Time
	OwnerKeyNode    string               // where the owner key was last seen; see node.Member.OwnerKeyNode
	IdentityEnds    map[string]time.Time // by node
	IdentityBegins  time.Time            // of this node
	NewAddress      string               // of this node, while the cluster has recorded another
	Unnamed         map[string]string    // by node: the host of its console, if its identity certificate is not valid for that
	Reloaded        node.Reloaded
	Swappable       string         // why codes in memory may be written to swap; empty if they cannot
	Console         webcert.Status // of this node

	NodeKeyUnchanged bool     // the node key is protected, but is still the one that was in a plain file
	OldCodes         []string // the slots whose generated codes an earlier node key opens

	NoTPM           bool // this node cannot use a TPM
	AllowsNoAddress bool // of a destination or recipient that people add

	AppWaits map[string]string    // application -> what it waits for on this node
	AppAgain map[string]time.Time // when a restart that failed is tried again on this node

	Undelivered map[string]string               // application -> why this node could not write a file with a code
	AppHolds    map[string]map[string]apps.Hold // application -> node -> why its restart is postponed

	Coverage []coverage.KeyCoverage
	Summary  coverage.Summary
	Waiting  []keysync.Waiting // keys that are not copied until a user decides
	Turn     uint64            // changes whenever Coverage does

	Comparing bool      // the keys, certificates and backups are from an earlier comparison, or missing; see Glance
	Compared  time.Time // when that earlier comparison began; zero if there is none

	Tasks         []issuing.Task  // certificates that expire in any slot, and those that are missing on this node
	CAs           []issuing.CA    // keys with a valid CA certificate
	UnknownExpiry []UnknownExpiry // by slot

	Catalogs map[string]issuing.Catalog // by slot of this node

	Unfetched []crlwatch.Failure // the watched CRLs that this node cannot fetch

	Failing        []model.NoticeRecipient // recipients of notifications that keep failing
	NodeRecipients []notify.NodeRecipient  // the recipients of this node

	certified certifiedKeys        // nil: see CertificatesOf
	rejected  map[string]Rejection // by the SHA-256 of a key's current certificate
	ownTasks  []issuing.Task       // of this node's slots
	backedUp  func() backedUp      // nil: see BackedUp
	localOnly bool                 // see CurrentHere
}

// CurrentHere is like Current, but skips the comparison of keys and backups, which is slow in a large cluster.
// Its result is sufficient for the problems of Local kinds.
func (s *Source) CurrentHere(m *node.Member) *Situation {
	v := s.gather(m)
	s = s.of(v.State)
	v.backedUp = s.backups.of(v.State)
	v.checkCertificates(s.certificates.of(v.State))
	return v
}

// gather returns the parts of a situation for which no key is read.
func (s *Source) gather(m *node.Member) *Situation {
	v := &Situation{
		Now: time.Now(), Node: m.Name(), State: m.State(), Status: m.Cluster.Status(), localOnly: true,
		Slots: m.Slots.Here(), Limits: m.Modules.KeyLimits(), Needs: m.Custody.Needs(), Modules: m.Node().ModuleHealth(),
		Seen: map[string]acts.Seen{}, AdminOpen: m.Identity.Open(), Swappable: m.Node().Swappable(),
		NodeKeyUnchanged: m.Node().NodeKeyUnchanged(), OldCodes: m.OldCodes(),
		NoTPM: m.Node().Sealing().NoTPM != "", AllowsNoAddress: len(m.Outbound.Allowed()) == 0,
		Removed: m.Removed(), Left: m.Left(), Apart: m.Apart(), AdminRefused: m.Identity.Refused(), AdminTrouble: m.Identity.Trouble(),
		Failing: failingRecipients(m), Audit: m.Trail.Status(), ClockLimit: m.Settings.ClockLimit(),
		AppWaits: map[string]string{}, AppAgain: map[string]time.Time{}, AppHolds: map[string]map[string]apps.Hold{},
		Undelivered: map[string]string{}, Catalogs: map[string]issuing.Catalog{}, Reloaded: m.Node().LastReload(), OwnerEnds: m.Identity.Owner().NotAfter,
		Unfinished: m.Modules.Unfinished(), FailingOrders: m.FailingOrders(), Twins: m.Peers.Twins(), ForeignBackups: m.Backups.ForeignBackups(),
	}
	s = s.of(v.State)
	v.Slots = access.Shown(v.State.Hidden(), v.Slots)
	if s.Console != nil {
		v.Console = s.Console.Status()
	}

	if r := m.Node().Reporter(); r != nil {
		v.NodeRecipients = r.NodeRecipients()
	}

	for name, a := range v.State.Apps {
		v.AppHolds[name] = m.Apps.Holds(name)
		if !a.On(v.Node) {
			continue
		}
		if why := m.Apps.Waits(name, v.Node); why != "" {
			v.AppWaits[name] = why
		}
		if err := m.Apps.FileProblem(a); err != nil {
			v.Undelivered[name] = err.Error()
		}
		if again := m.Apps.Again(name); !again.IsZero() {
			v.AppAgain[name] = again
		}
	}

	for _, slot := range v.Slots {
		v.Catalogs[slot.Label] = m.Issuing.Catalog(slot.Label)
		v.ownTasks = append(v.ownTasks, m.Issuing.Tasks(slot.Label)...)
	}

	v.Unfetched = m.CRLWatch.Failures(v.State)
	v.WaitsFor, v.CatchingUp = m.Rejoining()
	for _, name := range append(v.Names(), v.WaitsFor...) {
		v.Seen[name] = m.Peers.Seen(name)
	}

	v.IdentityEnds, v.Unnamed = s.identities.of(v.State.Nodes)
	v.NewAddress = m.Peers.NewAddress()
	v.IdentityBegins = m.Identity.Begins()
	v.OwnerKeyNode = m.OwnerKeyNode()
	if c, err := m.Identity.Certificate(); err == nil {
		v.CertificateEnds = c.Leaf.NotAfter
	}
	v.conceal()
	return v
}

// Names returns the sorted names of the cluster's nodes.
func (v *Situation) Names() []string { return slices.Sorted(maps.Keys(v.State.Nodes)) }

// Silent returns the sorted names of the nodes that are offline.
func (v *Situation) Silent() []string {
	return slices.DeleteFunc(v.Names(), func(n string) bool { return v.Seen[n].Answers })
}

// NeedsOf returns the shares that a node needs from custodians, or nil if it is offline.
func (v *Situation) NeedsOf(name string) []acts.ShareNeed {
	if name == v.Node {
		return v.Needs
	}
	if !v.Seen[name].Answers {
		return nil
	}
	return v.Seen[name].Health.Needs
}

// Votes counts the voters of the cluster, and those that can acknowledge a change.
func (v *Situation) Votes() coverage.Votes {
	return coverage.CountVotes(v.Status.Voters, func(name string) bool { return v.Seen[name].Votes() })
}

// Active counts the open slots of this node.
func (v *Situation) Active() int {
	n := 0
	for _, s := range v.Slots {
		if s.State == model.Active {
			n++
		}
	}
	return n
}

// Seats counts the open slots of any node, and all of its slots.
func (v *Situation) Seats(name string) (active, total int) {
	if name == v.Node { // the local state is newer than the replicated one
		return v.Active(), len(v.Slots)
	}
	for _, slot := range v.State.Slots {
		if seat, ok := slot.Seats[name]; ok {
			total++
			if seat.State == model.Active {
				active++
			}
		}
	}
	return active, total
}

// Forecasts returns for each node what would happen if it restarted now, this node first.
func (v *Situation) Forecasts() (list []coverage.Forecast) {
	around := coverage.Surroundings{Seen: v.Seen, Voters: v.Status.Voters, UsableOnlyOn: v.usableOnlyOn()}
	for _, name := range v.Names() {
		f := coverage.NewForecast(v.State, name, around)
		if name == v.Node {
			list = slices.Insert(list, 0, f)
		} else {
			list = append(list, f)
		}
	}
	return list
}

func (v *Situation) relative(t time.Time) string { return words.Relative(t, v.Now) }

// WhoCan returns the input for explaining who can use a key.
func (v *Situation) WhoCan() explain.Snapshot {
	return explain.Snapshot{State: v.State, Now: v.Now, Offline: v.Silent()}
}

// PageOn returns the address, within this console, of a page as the named node shows it.
func (v *Situation) PageOn(name, path string) string {
	if name == v.Node {
		return path
	}
	return paths.On(name, path)
}
