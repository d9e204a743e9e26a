package commands

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// RecordPackage says that the node where the actor works made a package. When there are too many
// records, the oldest is forgotten.
type RecordPackage struct {
	Package model.Package `json:"package"` // Source, Created, By, Receipts, Refusals and Level are set by apply
}

func (c *RecordPackage) Kind() string { return "package.record" }

func (c *RecordPackage) Describe() (string, string) {
	p := &c.Package
	detail := model.Plural(len(p.Keys), "key") + " of slot/" + p.Slot + " for " + FewNames(p.Receivers)
	if b := p.Backup; b != nil {
		if b.Escrow {
			detail += ", from escrow"
		} else {
			detail += ", from the backup that node/" + b.Node + " created at " + b.Made.UTC().Format(time.RFC3339)
		}
		if len(b.Destroyed) > 0 {
			detail += "; " + model.Plural(len(b.Destroyed), "key") + " of them had been destroyed everywhere: " +
				strings.Join(b.Destroyed[:min(len(b.Destroyed), 3)], " ")
		}
	}
	return "package/" + p.ID, detail
}

func (c *RecordPackage) Validate() error {
	p := &c.Package
	if len(p.Receivers) == 0 || len(p.Keys) == 0 {
		return model.Errorf(model.Invalid, "a package needs at least one receiver and one key")
	}
	if len(p.Keys) > model.MaxPackageKeys {
		return model.Errorf(model.Invalid, "a package of %d keys is too large: at most %d are allowed", len(p.Keys), model.MaxPackageKeys)
	}
	if err := model.CheckEach(p.Keys, model.CheckFingerprint); err != nil {
		return err
	}
	if p.Size < 1 {
		return model.Errorf(model.Invalid, "the size of the package is %d bytes", p.Size)
	}
	if err := model.Optional(p.Head, model.CheckHash("SHA-256 of the package's header", p.Head)); err != nil {
		return err
	}
	if b := p.Backup; b != nil {
		if err := model.Check(
			model.CheckToken("backup id", b.ID),
			model.CheckName("node", b.Node),
			model.CheckInstant("the backup", b.Made),
			model.CheckRange("security level", b.Level, 0, model.LevelHighest),
		); err != nil {
			return err
		}
		for fp, use := range b.Uses {
			if err := model.Check(model.CheckToken("key fingerprint", fp), model.CheckOneOf("use of a key", use, model.UseCA, model.UseOCSP)); err != nil {
				return err
			}
		}
		for _, fp := range b.Destroyed {
			if err := model.CheckToken("key fingerprint", fp); err != nil {
				return err
			}
		}
	}
	return model.Check(
		model.CheckToken("package id", p.ID),
		model.CheckLabel(p.Slot),
		model.CheckNames("the package", p.Receivers, model.MaxNodes),
		model.CheckHash("SHA-256 of the package", p.SHA256),
		model.CheckTime("expiry of the package", p.Expires),
	)
}

// RecordReceipt says what came of a package on the node where the actor works. A later receipt replaces
// an earlier one.
type RecordReceipt struct {
	Package string        `json:"package"` // id
	Receipt model.Receipt `json:"receipt"` // Node, Time, Brought and At are set by apply

	Back model.List[string] `json:"back,omitzero"` // fingerprints of the destroyed keys in a package from a backup that are on the token again
}

func (c *RecordReceipt) Kind() string { return "package.receipt" }

func (c *RecordReceipt) Describe() (string, string) {
	detail := c.Receipt.Summary()
	if c.Receipt.Unkept != "" {
		detail += "; " + c.Receipt.Unkept
	}
	return "package/" + c.Package, detail
}

func (c *RecordReceipt) Validate() error {
	r := &c.Receipt
	for _, n := range []int{r.Imported, r.Present, r.Failed, r.Conflicts} {
		if err := model.CheckRange("number of keys", n, 0, model.MaxPackageKeys); err != nil {
			return err
		}
	}
	if err := model.CheckRange("number of keys that are back", len(c.Back.Items()), 0, model.MaxPackageKeys); err != nil {
		return err
	}
	return model.Check(
		model.CheckToken("package id", c.Package),
		model.CheckText("reason", r.Why, model.MaxText),
		model.CheckText("what was not kept", r.Unkept, model.MaxUnkept),
		model.CheckBlob("receipt", r.Statement, model.MaxStatement),
	)
}

// BringReceipt records a receipt that a person has carried here, because the node that signed it cannot reach the
// cluster. Where it is brought, its signature was verified and the numbers were taken from it; each node verifies it
// again before it shows it as good. So a node that was taken over can claim in the name of one of its people that a
// package has arrived, and no more: which node holds which key comes from the nodes themselves.
type BringReceipt struct {
	Package string        `json:"package"` // id
	Slot    string        `json:"slot"`    // of the package
	Receipt model.Receipt `json:"receipt"` // Time, Brought and At are set by apply
}

func (c *BringReceipt) Kind() string { return "receipt.bring" }

func (c *BringReceipt) Describe() (string, string) {
	return "package/" + c.Package, "of node/" + c.Receipt.Node + ": " + c.Receipt.Summary()
}

func (c *BringReceipt) Validate() error {
	told := RecordReceipt{Package: c.Package, Receipt: c.Receipt}
	return model.Check(told.Validate(), model.CheckLabel(c.Slot), model.CheckName("node name", c.Receipt.Node))
}

// RefusePackage reports that a node rejects an automatically sent package, or cannot receive it. That frees its keys
// for another package from any node.
type RefusePackage struct {
	Package string `json:"package"` // id
	Reason  string `json:"reason"`  // for people
}

func (c *RefusePackage) Kind() string               { return "package.undelivered" }
func (c *RefusePackage) Describe() (string, string) { return "package/" + c.Package, c.Reason }

func (c *RefusePackage) Validate() error {
	return model.Check(model.CheckToken("package id", c.Package), model.CheckText("reason", c.Reason, model.MaxText))
}
