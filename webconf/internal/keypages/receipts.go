package keypages

import (
	"github.com/go-jose/go-jose/v4"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

type receiptView struct {
	Receipt  syncpkg.Receipt
	Proved   int
	JWS      string
	Path     string // of this page
	Package  string // path of the package's page
	FileName string
	Serial   string // of the admin token that signed
	Unkept   string // attributes in which the keys are not on the token as the package names them
	Brought  string // by whom it was carried here, where the node has not told it itself
	KeyPath  string // of the key that signed
}

// SignedBy is the thumbprint of the key that a JWS names, empty where it names none.
func SignedBy(jws string) string {
	signed, err := jose.ParseSignedCompact(jws, []jose.SignatureAlgorithm{jose.ES512})
	if err != nil || len(signed.Signatures) != 1 {
		return ""
	}
	return signed.Signatures[0].Protected.KeyID
}

func receiptPage(c *base.Call) error {
	r, jws, err := httpserve.Receipt(c.Request().Context(), c.Member, c.Param("package"), c.Param("node"))
	if err != nil {
		return err
	}
	v := NewReceiptView(r, jws)
	told := c.Member.State().Packages[r.Package].Receipts[r.Node]
	v.Serial, v.Brought, v.Unkept = c.Member.State().Nodes[r.Node].Serial, told.Brought, told.Unkept
	return c.Show(base.Page{Name: "receipt", Title: "Receipt of " + r.Node, Nav: "/sync",
		Crumbs: []base.Crumb{{Text: "Package " + r.Package[:8], Path: paths.Package(r.Package)}}, Data: v})
}

// NewReceiptView returns the data of a receipt's page.
func NewReceiptView(r syncpkg.Receipt, jws string) receiptView {
	v := receiptView{Receipt: r, JWS: jws, Path: paths.Receipt(r.Package, r.Node), Package: paths.Package(r.Package), FileName: httpserve.ReceiptFileName(r), KeyPath: paths.IdentityKey(r.Node, SignedBy(jws))}
	for _, k := range r.Keys {
		if k.Proof != nil {
			v.Proved++
		}
	}
	return v
}
