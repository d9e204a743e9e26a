package keypages

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// syncView is where packages are downloaded and uploaded.
type syncView struct {
	Offers   []situation.SlotCopies // the first slots for which a package can be created
	Updates  []situation.SlotCopies // likewise, for a package of names and certificates
	Missing  bool                   // a node is known to lack a key
	Settled  bool                   // all participating nodes are known to have all keys
	Targets  []uploadTarget
	Arrived  []coverage.PackageView // uploaded here and not imported yet
	Slots    listing.List[situation.SlotCopies]
	Packages listing.List[coverage.PackageView]
	Waiting  int  // keys that wait for a person
	Largest  int  // bytes of a file that can be a package
	Single   bool // the cluster has no other node
}

// An uploadTarget is a node to which a package can be uploaded.
type uploadTarget struct {
	Node  string
	Needs bool // it lacks keys, or a package waits for it
}

func syncPage(c *base.Call) error {
	if slot := c.QueryParam("slot"); slot != "" {
		return showNewPackage(c, slot, strings.TrimSpace(c.QueryParam("text")), nil)
	}
	return showSync(c, nil)
}

func showSync(c *base.Call, f *base.Form) error {
	r, err := c.Listing("/sync")
	if err != nil {
		return err
	}
	kept, err := c.Member.Sync.List()
	if err != nil {
		return err
	}
	return c.Show(SyncPageOf(NewSyncView(c.LoadSituation(), base.Shown(c, kept), r, c.Via != nil), f))
}

// SyncPageOf returns the page of synchronization.
func SyncPageOf(v syncView, f *base.Form) base.Page {
	return base.Page{Name: "sync", Title: "Key synchronization", Nav: "/sync", Live: true, Script: base.UploadScript, Form: f, Data: v}
}

// NewSyncView returns the data of the page of synchronization.
func NewSyncView(s *situation.Situation, kept []coverage.Staged, r listing.Request, relayed bool) syncView {
	v := syncView{Largest: syncpkg.MaxHead + syncpkg.MaxBody, Single: len(s.State.Nodes) == 1, Settled: true}
	slots, needs := s.Copies(), map[string]bool{}
	for _, slot := range slots {
		v.Settled = v.Settled && slot.Missing+slot.Incomplete+slot.Unknown+slot.Accepted == 0
		v.Missing = v.Missing || slot.Missing > 0
		v.Waiting += s.WaitingNow(slot.Slot)
		if slot.Offer.Keys > 0 && len(v.Offers) < mostOffers {
			v.Offers = append(v.Offers, slot)
		}
		if slot.Update.Keys > 0 && len(v.Updates) < mostOffers {
			v.Updates = append(v.Updates, slot)
		}
		for _, name := range slices.Concat(slot.Offer.To, slot.Update.To) {
			needs[name] = true
		}
	}
	type column = listing.Column[situation.SlotCopies]
	v.Slots = listing.New(r, slots, syncSlotRows,
		column{Title: "Slot", Key: "slot", Compare: func(a, b situation.SlotCopies) int { return listing.CompareNames(a.Slot, b.Slot) }},
		column{Title: "State", Key: "missing", Compare: func(a, b situation.SlotCopies) int { return b.Missing - a.Missing }},
		column{Title: "Synchronization", Key: "mode", Compare: func(a, b situation.SlotCopies) int { return cmp.Compare(a.Policy.Mode, b.Policy.Mode) }},
		column{Title: "Keys", Class: "num extra", Key: "keys", Compare: func(a, b situation.SlotCopies) int { return a.Keys - b.Keys }})

	v.Packages = PackageList(listing.Request{}, coverage.Packages(s.State, kept, s.Node, s.Now, coverage.PackageFilter{Most: mostPackages}))
	for i := range v.Packages.Headings { // the order in the address is that of the slots
		v.Packages.Headings[i].Link = ""
	}
	for _, p := range v.Packages.Rows {
		for _, on := range p.On {
			needs[on.Node] = needs[on.Node] || !p.Auto && on.State == coverage.PackageWaiting
		}
	}
	for _, k := range kept {
		if k.Auto || !s.Now.Before(k.Header.Expires) {
			continue
		}
		if p := coverage.ViewPackage(s.State, s.State.Packages[k.Header.ID], &k, s.Node, s.Now); p.ForMe && !p.Auto && !p.ImportedOn(s.Node) {
			v.Arrived = append(v.Arrived, p)
		}
	}
	v.Targets = uploadTargets(s, needs, relayed)
	return v
}

// uploadTargets returns this node and those that it can reach. Of many, it leaves out those that need nothing.
func uploadTargets(s *situation.Situation, needs map[string]bool, relayed bool) (list []uploadTarget) {
	for _, name := range s.Names() {
		if name == s.Node || !relayed && base.Reaches(s, name) && (needs[name] || len(s.State.Nodes) <= MostColumns) {
			list = append(list, uploadTarget{name, needs[name]})
		}
	}
	slices.SortStableFunc(list, func(a, b uploadTarget) int { return base.FalseFirst(b.Needs, a.Needs) })
	return list
}
