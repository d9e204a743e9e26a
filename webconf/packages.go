package webconf

import (
	"context"
	"encoding/json"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/paths"
)

type packageView struct {
	Node       string
	Row        coverage.PackageView
	KeyID      string // of the signature
	FileName   string
	Inspection *keysync.Inspection
	Preview    *keysync.Preview
	Problem    string // why there is no preview
	SlotClosed bool   // which is why
	Receipts   []verifiedReceipt
	Expired    bool
	Untold     string // path of the receipt of this node, where the cluster does not know it
}

// A verifiedReceipt is a receipt with what this node makes of its signature.
type verifiedReceipt struct {
	coverage.PackageOn
	Verified bool
	Problem  string
	Proved   int // keys whose proof the receipt carries
	Total    int
}

// Complete tells whether the receipt is of a whole import, and believed.
func (r verifiedReceipt) Complete() bool { return r.Verified && r.Failed+r.Conflicts == 0 }

// Done counts the receivers with a verified receipt of a whole import.
func (v packageView) Done() int {
	n := 0
	for _, r := range v.Receipts {
		if r.Complete() {
			n++
		}
	}
	return n
}

// CanImport tells whether the button makes sense.
func (v packageView) CanImport() bool {
	return v.Preview != nil && v.Preview.Problem == "" && v.Preview.New+v.Preview.Certificates+v.Preview.Updated > 0
}

func packagePage(c *call) error { return showPackage(c, nil) }

func showPackage(c *call, f *form) error {
	v, err := newPackageView(c)
	if err != nil {
		return err
	}
	err = c.show(page{Name: "package", Title: "Package " + v.Row.ID[:min(8, len(v.Row.ID))] + " of slot " + v.Row.Slot, Nav: "/sync",
		Live: v.Inspection == nil && v.Preview == nil, // those read the whole file
		Form: f, Data: v})
	if err == nil && c.via != nil && c.QueryParams().Has(previewParam) {
		c.answer.JSON, err = json.Marshal(c.collected.Data.(packageView).ofReceiver()) // without what the user may not see
	}
	return err
}

func newPackageView(c *call) (packageView, error) {
	digest := c.Param("digest")
	s := c.glance()
	v := packageView{Node: s.Node}
	staged, err := c.m.Sync.Get(digest)
	if err == nil {
		v.Row = coverage.ViewPackage(s.State, s.State.Packages[staged.Header.ID], &staged, s.Node, s.Now)
	} else if v.Row, err = recorded(s, digest, err); err != nil {
		return v, err
	}
	v.Expired = !s.Now.Before(v.Row.Expires)
	v.Receipts = c.verified(v.Row)
	if c.m.Sync.Untold(v.Row.ID) {
		v.Untold = paths.Receipt(v.Row.ID, s.Node)
	}
	if !v.Row.Here {
		return v, nil
	}
	v.KeyID, v.FileName = staged.KeyID, staged.Name()
	if f, err := c.m.Sync.File(staged); err == nil {
		defer f.Close()
		if i, err := c.m.Sync.Inspect(f); err == nil {
			v.Inspection = &i
		}
	}
	if v.Row.ForMe { // also one that it made itself: with keys from a backup
		v.preview(c, staged)
	}
	return v, nil
}

// recorded finds a package that only the cluster knows, by its id or its digest; otherwise it returns the
// error that looking here ended with.
func recorded(s *situation.Situation, digest string, otherwise error) (coverage.PackageView, error) {
	for _, p := range s.State.Packages {
		if p.ID == digest || p.SHA256 == digest {
			return coverage.ViewPackage(s.State, p, nil, s.Node, s.Now), nil
		}
	}
	return coverage.PackageView{}, otherwise
}

// preview opens the package and compares it with the token.
func (v *packageView) preview(c *call, staged coverage.Staged) {
	p, err := c.m.Sync.Preview(c.Request().Context(), c.actor, staged.SHA256)
	if err != nil {
		v.Problem = words.Sentence(c.settle(err).Message)
		return
	}
	v.Preview = &p
	if p.Problem != "" {
		slot, err := c.m.Slots.One(staged.Header.Slot)
		v.SlotClosed = err == nil && slot.State != cluster.Active
	}
}

// verified checks the receipts of a package by what this node knows of the others.
func (c *call) verified(p coverage.PackageView) []verifiedReceipt {
	ctx, cancel := context.WithTimeout(c.Request().Context(), peerTime)
	defer cancel()
	var list []verifiedReceipt
	for _, r := range p.On {
		v := verifiedReceipt{PackageOn: r}
		if r.Known {
			receipt, _, err := c.m.Sync.Receipt(ctx, p.ID, r.Node)
			v.Verified, v.Total = err == nil, len(receipt.Keys)
			if err != nil {
				v.Problem = words.Sentence(err.Error())
			}
			for _, k := range receipt.Keys {
				if k.Proof != nil {
					v.Proved++
				}
			}
		}
		list = append(list, v)
	}
	return list
}

// importPackage begins the job that imports a package.
func importPackage(c *call) error {
	f := c.readForm("import")
	digest := c.Param("digest")
	job, err := c.m.Sync.Import(c.Request().Context(), c.actor, digest)
	if err == nil && c.answer != nil && f.text("wait") != "" {
		return c.awaitImport(job)
	}
	if err == nil {
		return c.redirect(paths.Job(job.ID))
	}
	return c.again(f, "", err, showPackage)
}
