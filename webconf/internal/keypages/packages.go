package keypages

import (
	"context"
	"encoding/json"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A PackageView is the data of a package's page.
type PackageView struct {
	Node       string
	Row        coverage.PackageView
	KeyID      string // of the signature
	FileName   string
	Inspection *keysync.Inspection
	Preview    *keysync.Preview
	Problem    string // why there is no preview
	SlotClosed bool   // which is why
	Receipts   []VerifiedReceipt
	Expired    bool
	Untold     string // path of the receipt of this node, where the cluster does not know it
}

// A VerifiedReceipt is a receipt with what this node makes of its signature.
type VerifiedReceipt struct {
	coverage.PackageOn
	Verified bool
	Problem  string
	Proved   int // keys whose proof the receipt carries
	Total    int
}

// Complete tells whether the receipt is of a whole import, and believed.
func (r VerifiedReceipt) Complete() bool { return r.Verified && r.Failed+r.Conflicts == 0 }

// Done counts the receivers with a verified receipt of a whole import.
func (v PackageView) Done() int {
	n := 0
	for _, r := range v.Receipts {
		if r.Complete() {
			n++
		}
	}
	return n
}

// CanImport tells whether the button makes sense.
func (v PackageView) CanImport() bool {
	return v.Preview != nil && v.Preview.Problem == "" && v.Preview.New+v.Preview.Certificates+v.Preview.Updated > 0
}

func packagePage(c *base.Call) error { return showPackage(c, nil) }

func showPackage(c *base.Call, f *base.Form) error {
	v, err := newPackageView(c)
	if err != nil {
		return err
	}
	err = c.Show(base.Page{Name: "package", Title: "Package " + v.Row.ID[:min(8, len(v.Row.ID))] + " of slot " + v.Row.Slot, Nav: "/sync",
		Live: v.Inspection == nil && v.Preview == nil, // those read the whole file
		Form: f, Data: v})
	if err == nil && c.Via != nil && c.QueryParams().Has(previewParam) {
		c.Answer.JSON, err = json.Marshal(c.Collected.Data.(PackageView).OfReceiver()) // without what the user may not see
	}
	return err
}

func newPackageView(c *base.Call) (PackageView, error) {
	digest := c.Param("digest")
	s := c.Glance()
	v := PackageView{Node: s.Node}
	staged, err := c.Member.Sync.Get(digest)
	if err == nil {
		v.Row = coverage.ViewPackage(s.State, s.State.Packages[staged.Header.ID], &staged, s.Node, s.Now)
	} else if v.Row, err = recorded(s, digest, err); err != nil {
		return v, err
	}
	v.Expired = !s.Now.Before(v.Row.Expires)
	v.Receipts = verifyReceipts(c, v.Row)
	if c.Member.Sync.Untold(v.Row.ID) {
		v.Untold = paths.Receipt(v.Row.ID, s.Node)
	}
	if !v.Row.Here {
		return v, nil
	}
	v.KeyID, v.FileName = staged.KeyID, staged.Name()
	if f, err := c.Member.Sync.File(staged); err == nil {
		defer f.Close()
		if i, err := c.Member.Sync.Inspect(f); err == nil {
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
func (v *PackageView) preview(c *base.Call, staged coverage.Staged) {
	p, err := c.Member.Sync.Preview(c.Request().Context(), c.Actor, staged.SHA256)
	if err != nil {
		v.Problem = words.Sentence(c.Explain(err).Message)
		return
	}
	v.Preview = &p
	if p.Problem != "" {
		slot, err := c.Member.Slots.One(staged.Header.Slot)
		v.SlotClosed = err == nil && slot.State != model.Active
	}
}

// verifyReceipts checks the receipts of a package by what this node knows of the others.
func verifyReceipts(c *base.Call, p coverage.PackageView) []VerifiedReceipt {
	ctx, cancel := context.WithTimeout(c.Request().Context(), peerTime)
	defer cancel()
	var list []VerifiedReceipt
	for _, r := range p.On {
		v := VerifiedReceipt{PackageOn: r}
		if r.Known {
			receipt, _, err := c.Member.Sync.Receipt(ctx, p.ID, r.Node)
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
func importPackage(c *base.Call) error {
	f := c.ReadForm("import")
	digest := c.Param("digest")
	job, err := c.Member.Sync.Import(c.Request().Context(), c.Caller(), digest)
	if err == nil && c.Answer != nil && f.Text("wait") != "" {
		return awaitImport(c, job)
	}
	if err == nil {
		return c.SeeOther(paths.Job(job.ID))
	}
	return c.ShowAgain(f, "", err, showPackage)
}
