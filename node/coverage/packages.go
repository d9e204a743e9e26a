package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// PackageState is the state of a package, overall or on one receiver.
type PackageState string

const (
	PackageWaiting   PackageState = "waiting"   // a receiver has not imported it yet, and still can
	PackageImported  PackageState = "imported"  // on each receiver
	PackageFailed    PackageState = "failed"    // a receiver could not import all of its keys
	PackageRefused   PackageState = "refused"   // a receiver has refused it
	PackageExpired   PackageState = "expired"   // before each receiver had imported it
	PackageGone      PackageState = "gone"      // the node that created it no longer stores the file
	PackageWithdrawn PackageState = "withdrawn" // its receivers have left the cluster
)

// PackageStates returns all states, in display order.
func PackageStates() []PackageState {
	return []PackageState{PackageWaiting, PackageImported, PackageFailed, PackageRefused, PackageExpired, PackageGone, PackageWithdrawn}
}

// A PackageView is a package with its state on each receiver.
type PackageView struct {
	ID        string       `json:"id"`
	Slot      string       `json:"slot"`
	Source    string       `json:"source"`    // the node that created it
	Receivers []string     `json:"receivers"` // the nodes that can import it
	Keys      int          `json:"keys"`      // the number of keys in it
	Size      int64        `json:"size"`      // the size of the file in bytes
	SHA256    string       `json:"sha256"`    // SHA-256 of the file
	Created   time.Time    `json:"created"`
	Expires   time.Time    `json:"expires"` // from then on, it cannot be imported
	By        string       `json:"by,omitempty"`
	Auto      bool         `json:"by_itself"` // the nodes create, send and import it automatically
	State     PackageState `json:"state"`
	Detail    string       `json:"detail"`        // the state, for display
	On        []PackageOn  `json:"nodes"`         // the result on each receiver; empty if the cluster has no record of the package
	Here      bool         `json:"here"`          // this node stores the file
	Mine      bool         `json:"mine"`          // this node created it
	ForMe     bool         `json:"for_this_node"` // this node is a receiver
}

// PackageOn is the state of a package on one of its receivers.
type PackageOn struct {
	Node      string       `json:"node"`
	State     PackageState `json:"state"`
	Known     bool         `json:"receipt"` // whether there is a receipt; the numbers of keys are from it
	Time      time.Time    `json:"time,omitzero"`
	Imported  int          `json:"imported"`
	Present   int          `json:"already_there"`
	Failed    int          `json:"failed"`
	Conflicts int          `json:"conflicts"`
	Unkept    string       `json:"unkept,omitempty"`  // attributes that the token has stored differently than the package says
	Reason    string       `json:"reason,omitempty"`  // why it was refused
	Brought   string       `json:"brought,omitempty"` // who uploaded the receipt, if the node has not reported it itself
}

// ImportedOn reports whether a receiver has the package's keys.
func (v PackageView) ImportedOn(node string) bool {
	return slices.ContainsFunc(v.On, func(o PackageOn) bool { return o.Node == node && o.Known })
}

// A PackageFilter selects packages. Empty fields match all.
type PackageFilter struct {
	Slot  string
	State PackageState
	Most  int // of the newest
}

// Check refuses an unknown state.
func (f PackageFilter) Check() error {
	if f.State == "" || slices.Contains(PackageStates(), f.State) {
		return nil
	}
	return acts.Refuse("%q is not a state of a package: use one of %v", f.State, PackageStates())
}

func (f PackageFilter) matches(v PackageView) bool {
	return (f.Slot == "" || f.Slot == v.Slot) && (f.State == "" || f.State == v.State)
}

// Packages returns the packages that match f, from the cluster's state and the files that node me stores.
func Packages(s *state.State, kept []Staged, me string, now time.Time, f PackageFilter) []PackageView {
	type one struct {
		created time.Time
		file    *Staged
	}
	known := make(map[string]one, len(s.Packages))
	for id, p := range s.Packages {
		known[id] = one{created: p.Created}
	}
	for _, k := range kept {
		known[k.Header.ID] = one{k.Header.Created, &k}
	}
	ids := slices.SortedFunc(maps.Keys(known), func(a, b string) int {
		return cmp.Or(known[b].created.Compare(known[a].created), strings.Compare(a, b))
	})
	views := []PackageView{}
	for _, id := range ids { // of 2,000 packages for 100 nodes, a page shows ten
		if v := ViewPackage(s, s.Packages[id], known[id].file, me, now); f.matches(v) {
			views = append(views, v)
		}
		if len(views) == f.Most && f.Most > 0 {
			break
		}
	}
	return views
}

// ViewPackage returns node me's view of one package. p is the cluster's record, which is empty if it was pruned or has
// not arrived yet. kept is the local file, or nil.
func ViewPackage(s *state.State, p model.Package, kept *Staged, me string, now time.Time) PackageView {
	v := PackageView{ID: p.ID, Slot: p.Slot, Source: p.Source, Receivers: p.Receivers, Keys: len(p.Keys), Size: p.Size, SHA256: p.SHA256,
		Created: p.Created, Expires: p.Expires, By: p.By, Auto: p.Auto}
	if kept != nil {
		h := kept.Header
		v.ID, v.Slot, v.Source, v.Receivers, v.Keys, v.Created, v.Expires = h.ID, h.Slot, h.Source, h.Receivers, h.Keys, h.Created, h.Expires
		v.Size, v.SHA256, v.Here = kept.Size, kept.SHA256, true
	}
	v.Mine, v.ForMe = v.Source == me, slices.Contains(v.Receivers, me)
	for _, name := range p.Receivers {
		v.On = append(v.On, onReceiver(s, p, name, v.Expires, now))
	}
	v.State, v.Detail = v.overallState(now)
	return v
}

// onReceiver returns the state of a package on a receiver.
func onReceiver(s *state.State, p model.Package, name string, expires, now time.Time) PackageOn {
	o := PackageOn{Node: name, State: PackageWaiting}
	r, known := p.Receipts[name]
	refusal, refused := p.Refusals[name]
	_, member := s.Nodes[name]
	if known {
		o.Known, o.Time, o.Imported, o.Present, o.Failed, o.Conflicts = true, r.Time, r.Imported, r.Present, r.Failed, r.Conflicts
		o.Brought, o.Unkept = r.Brought, r.Unkept
	}
	switch {
	case known && r.Failed+r.Conflicts == 0:
		o.State = PackageImported
	case known:
		o.State = PackageFailed
	case refused:
		o.State, o.Time, o.Reason = PackageRefused, refusal.Time, refusal.Reason
	case !member:
		o.State = PackageWithdrawn
	case !now.Before(expires):
		o.State = PackageExpired
	}
	return o
}

// overallState returns the worst state of a package on its receivers, because that one needs attention, and a summary of all.
func (v PackageView) overallState(now time.Time) (PackageState, string) {
	on := map[PackageState][]string{}
	for _, o := range v.On {
		on[o.State] = append(on[o.State], o.Node)
	}
	waits := len(on[PackageWaiting]) > 0
	switch {
	case len(v.On) == 0 && len(v.Receivers) == 0:
		return PackageWithdrawn, "all its receivers have left the cluster"
	case len(v.On) == 0 && !now.Before(v.Expires):
		return PackageExpired, "the cluster has no record of it"
	case len(v.On) == 0 && now.Sub(v.Created).Abs() < time.Minute: // the file is stored before it is recorded
		return PackageWaiting, "it was just created"
	case len(v.On) == 0:
		return PackageWaiting, "the cluster has no record of it"
	case len(on[PackageFailed]) > 0:
		return PackageFailed, v.summary(on)
	case len(on[PackageRefused]) > 0:
		return PackageRefused, v.summary(on)
	case waits && v.Mine && !v.Here:
		return PackageGone, v.summary(on) + "; the file is no longer here: create another package"
	case waits:
		return PackageWaiting, v.summary(on)
	case len(on[PackageExpired]) > 0:
		return PackageExpired, v.summary(on)
	case len(on[PackageImported]) > 0:
		return PackageImported, v.summary(on)
	}
	return PackageWithdrawn, v.summary(on)
}

func (v PackageView) summary(on map[PackageState][]string) string {
	var parts []string
	say := func(state PackageState, format string) {
		if nodes := on[state]; len(nodes) > 0 {
			parts = append(parts, fmt.Sprintf(format, someNodes(nodes)))
		}
	}
	switch n := len(on[PackageImported]); {
	case n == len(v.On) && n == 1:
		return "imported"
	case n == len(v.On) && n == 2:
		return "imported on both nodes"
	case n == len(v.On):
		return fmt.Sprintf("imported on all %d nodes", n)
	case n > 0:
		parts = append(parts, fmt.Sprintf("imported on %d of %d", n, len(v.On)))
	}
	say(PackageFailed, "not all keys on %s")
	say(PackageRefused, "refused by %s")
	say(PackageWaiting, "pending on %s")
	say(PackageExpired, "expired before %s had it")
	say(PackageWithdrawn, "%s left the cluster")
	return strings.Join(parts, "; ")
}

// Staged is a package file that this node stores: one that it has created, or one that it has received and that has passed
// every check that needs no private key.
type Staged struct {
	SHA256 string         `json:"sha256"`        // SHA-256 of the whole file
	Size   int64          `json:"size"`          // the size of the file in bytes
	Head   string         `json:"header_sha256"` // SHA-256 of the header, by which receipts refer to the package
	Header syncpkg.Header `json:"header"`
	KeyID  string         `json:"key_id"`         // identifies the key that signed it
	Kept   time.Time      `json:"kept"`           // when this node stored it
	Mine   bool           `json:"mine"`           // this node created it
	Auto   bool           `json:"auto,omitempty"` // it is copied automatically
}

// Name is a file name for the package.
func (s Staged) Name() string {
	return fmt.Sprintf("%s_%s_%s.keyferry", safeName(s.Header.Slot), s.Header.Source, s.Header.ID[:8])
}

func safeName(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '.' {
			return r
		}
		return '-'
	}, s)
}
