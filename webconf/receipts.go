package webconf

import (
	"net/http"

	"github.com/go-jose/go-jose/v4"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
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

// signedBy is the thumbprint of the key that a JWS names, empty where it names none.
func signedBy(jws string) string {
	signed, err := jose.ParseSignedCompact(jws, []jose.SignatureAlgorithm{jose.ES512})
	if err != nil || len(signed.Signatures) != 1 {
		return ""
	}
	return signed.Signatures[0].Protected.KeyID
}

func receiptPage(c *call) error {
	r, jws, err := httpserve.Receipt(c.Request().Context(), c.m, c.Param("package"), c.Param("node"))
	if err != nil {
		return err
	}
	v := newReceiptView(r, jws)
	told := c.m.State().Packages[r.Package].Receipts[r.Node]
	v.Serial, v.Brought, v.Unkept = c.m.State().Nodes[r.Node].Serial, told.Brought, told.Unkept
	return c.show(page{Name: "receipt", Title: "Receipt of " + r.Node, Nav: "/sync",
		Crumbs: []crumb{{"Package " + r.Package[:8], paths.Package(r.Package)}}, Data: v})
}

func newReceiptView(r syncpkg.Receipt, jws string) receiptView {
	v := receiptView{Receipt: r, JWS: jws, Path: paths.Receipt(r.Package, r.Node), Package: paths.Package(r.Package), FileName: httpserve.ReceiptFileName(r), KeyPath: paths.IdentityKey(r.Node, signedBy(jws))}
	for _, k := range r.Keys {
		if k.Proof != nil {
			v.Proved++
		}
	}
	return v
}

// identityKey is a node's public identity key as a JWK (RFC 7517), with which its receipts and packages verify: the
// present one, or the one whose thumbprint (RFC 7638) stands in a signature as kid.
func identityKey(c *call) error {
	name := c.Param("node")
	key, err := c.m.IdentityKey(name, c.QueryParam("kid"))
	if err != nil {
		return err
	}
	jwk, err := (&jose.JSONWebKey{Key: key, Use: "sig", Algorithm: string(jose.ES512)}).MarshalJSON()
	if err != nil {
		return err
	}
	httpserve.Attach(c, name+".jwk")
	return c.Blob(http.StatusOK, "application/jwk+json", jwk)
}
