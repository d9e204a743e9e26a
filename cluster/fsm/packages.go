package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyRecordPackage(c *commands.RecordPackage, s *state.State, m model.Meta) error {
	p := c.Package
	if _, ok := s.Packages[p.ID]; ok {
		return model.Refuse("package-exists", p.ID)
	}
	if _, _, err := s.FindSeat(p.Slot, m.Node); err != nil {
		return err
	}
	for _, name := range p.Receivers {
		if _, err := s.FindNode(name); err != nil {
			return err
		}
	}
	for _, name := range append([]string{m.Node}, p.Receivers...) {
		if s.Slots[p.Slot].Seats[name].Waits {
			return model.Refuse("outside", name, p.Slot)
		}
	}
	if s.Slots[p.Slot].Sync.Mode == model.ByDevice && p.Backup == nil {
		return model.Refuse("copied-by-device", p.Slot)
	}
	if slices.Contains(p.Receivers, m.Node) && p.Backup == nil {
		return model.Refuse("package-for-itself", p.ID, m.Node)
	}
	if p.Backup != nil {
		if err := admitRestoredKeys(s, &p, m); err != nil {
			return err
		}
	}
	if err := s.KeepsLevel(&p, m.Node); err != nil {
		return err
	}
	if !m.Time.Before(p.Expires) {
		return model.Refuse("package-late", p.ID)
	}
	if p.Auto {
		if err := s.CheckTransfer(&p, m); err != nil {
			return err
		}
	}
	p.Source, p.Created, p.By, p.Receipts, p.Refusals = m.Node, m.Time, m.Actor.String(), nil, nil
	if len(s.Packages) >= model.MaxPackages {
		forgetPackage(s, m.Time)
	}
	s.Packages = cow.With(s.Packages, p.ID, p)
	return nil
}

// forgetPackage drops the oldest record: first of those that travelled by themselves and have arrived, which are
// many, and then of all.
func forgetPackage(s *state.State, now time.Time) {
	arrived := func(id string) bool {
		p := s.Packages[id]
		return p.Auto && !slices.ContainsFunc(p.Receivers, func(node string) bool {
			live, _, _ := p.TransferStatus(node, s.Keys[p.Slot][node], now)
			return live
		})
	}
	oldest := slices.MinFunc(cow.SortedKeys(s.Packages), func(a, b string) int {
		if x, y := arrived(a), arrived(b); x != y {
			return map[bool]int{true: -1, false: 1}[x]
		}
		return s.Packages[a].Created.Compare(s.Packages[b].Created)
	})
	s.Packages = cow.Without(s.Packages, oldest)
}

func applyRecordReceipt(c *commands.RecordReceipt, s *state.State, m model.Meta) error {
	p, err := s.PackageFor(c.Package, m.Node)
	if err != nil {
		return err
	}
	r := c.Receipt
	r.Node, r.Time, r.Brought, r.At = m.Node, m.Time, "", ""
	orders := s.RevivedBy(p)
	p.Receipts = cow.With(p.Receipts, m.Node, r)
	s.Packages = cow.With(s.Packages, p.ID, p)
	endOrders(s, orders, c.Back.Items(), m.Node)
	return nil
}

func applyBringReceipt(c *commands.BringReceipt, s *state.State, m model.Meta) error {
	if _, err := s.FindNode(c.Receipt.Node); err != nil {
		return err
	}
	p, err := s.PackageFor(c.Package, c.Receipt.Node)
	if err != nil {
		return err
	}
	if p.Slot != c.Slot {
		return model.Refuse("package-of-another-slot", p.ID, p.Slot, c.Slot)
	}
	if have, ok := p.Receipts[c.Receipt.Node]; ok && have.Brought == "" {
		return model.Refuse("receipt-known", c.Receipt.Node, p.ID)
	}
	r := c.Receipt
	r.Time, r.Brought, r.At, r.Unkept = m.Time, m.Actor.String(), "", "" // which only the node itself can tell
	if r.Statement == "" {                                               // too long to be carried here
		r.At = m.Node
	}
	p.Receipts = cow.With(p.Receipts, r.Node, r)
	p.Refusals = cow.Without(p.Refusals, r.Node)
	s.Packages = cow.With(s.Packages, p.ID, p)
	return nil
}
