package fsm

import "slices"

// BringReceipt records a receipt that a person has carried here, because the node that signed it cannot reach the
// cluster. Where it is brought, its signature was verified and the numbers were taken from it; each node verifies it
// again before it shows it as good. So a node that was taken over can claim in the name of one of its people that a
// package has arrived, and no more: which node holds which key comes from the nodes themselves.
type BringReceipt struct {
	Package string  `json:"package"` // id
	Slot    string  `json:"slot"`    // of the package
	Receipt Receipt `json:"receipt"` // Time, Brought and At are set by apply
}

func (c *BringReceipt) Kind() string { return "receipt.bring" }

func (c *BringReceipt) rules() rules {
	return scriptable(ofSlot(c.Slot).on(c.Receipt.Node), noEffects).notByNodes(refuse("receipt-by-node")) // nodes do not speak for one another
}

func (c *BringReceipt) describe() (string, string) {
	return "package/" + c.Package, "of node/" + c.Receipt.Node + ": " + c.Receipt.summary()
}

func (c *BringReceipt) validate() error {
	told := RecordReceipt{Package: c.Package, Receipt: c.Receipt}
	return check(told.validate(), checkLabel(c.Slot), checkName("node name", c.Receipt.Node))
}

func (c *BringReceipt) apply(s *State, m Meta) error {
	if _, err := s.node(c.Receipt.Node); err != nil {
		return err
	}
	p, err := s.packageFor(c.Package, c.Receipt.Node)
	if err != nil {
		return err
	}
	if p.Slot != c.Slot {
		return refuse("package-of-another-slot", p.ID, p.Slot, c.Slot)
	}
	if have, ok := p.Receipts[c.Receipt.Node]; ok && have.Brought == "" {
		return refuse("receipt-known", c.Receipt.Node, p.ID)
	}
	r := c.Receipt
	r.Time, r.Brought, r.At, r.Unkept = m.Time, m.Actor.String(), "", "" // which only the node itself can tell
	if r.Statement == "" {                                               // too long to be carried here
		r.At = m.Node
	}
	p.Receipts = with(p.Receipts, r.Node, r)
	p.Refusals = without(p.Refusals, r.Node)
	s.Packages = with(s.Packages, p.ID, p)
	return nil
}

// Awaits tells whether a node is a receiver of the package and has not told yet what came of it.
func (p Package) Awaits(node string) bool {
	r, known := p.Receipts[node]
	return slices.Contains(p.Receivers, node) && (!known || r.Brought != "")
}
