package nodepages

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"

	"github.com/go-jose/go-jose/v4"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A KeysView is the data of the page that replaces the identity key or the owner.
type KeysView struct {
	Node, Cluster string
	Owner         node.Certificate
	Next          *node.Certificate // while the owner is replaced
	Awaited       []string
	Done          []string // that have a certificate of the next owner
	Holders       []string // nodes with the owner key
	Changing      []string // nodes that change over to a new identity key
	Here          node.NodeIdentity
	Requested     string // SHA-256 of the next identity key of this node, just made
	Waits         bool   // no node certifies those of Awaited
	Again         bool   // the change of the owner can begin again here
}

// Steps is how many nodes there are to be certified by the next owner.
func (v KeysView) Steps() int { return len(v.Awaited) + len(v.Done) }

// keysPage replaces identity and owner keys.
func keysPage(c *base.Call) error { return showKeys(c, base.NewForm("node", nil)) }

func showKeys(c *base.Call, f *base.Form) error {
	return showRequested(c, f, "")
}

func showRequested(c *base.Call, f *base.Form, key string) error {
	v := NewKeysView(c.Member.Name(), c.Member.Identities())
	v.Requested = key
	p := base.Page{Name: "keys-replace", Title: "Replace keys", Nav: "/identity", Form: f, Data: v}
	v.Again = v.Next != nil && (c.QueryParam("again") != "" || c.Request().Method == http.MethodPost)
	p.Data = v
	if v.Next != nil && !v.Waits && !v.Again { // nobody is filling in a form
		p.Refresh = 3
	}
	return c.Show(p)
}

// NewKeysView returns the data of the page that replaces the identity key or the owner.
func NewKeysView(here string, ids node.Identities) KeysView {
	v := KeysView{Node: here, Cluster: ids.Cluster, Owner: ids.Owner, Next: ids.Next, Awaited: ids.Awaited}
	awaited := map[string]bool{}
	for _, name := range ids.Awaited {
		awaited[name] = true
	}
	for _, n := range ids.Nodes {
		if n.Node == here {
			v.Here = n
		}
		if n.HoldsOwner {
			v.Holders = append(v.Holders, n.Node)
		}
		if n.Changing {
			v.Changing = append(v.Changing, n.Node)
		}
		if v.Next != nil && !awaited[n.Node] {
			v.Done = append(v.Done, n.Node)
		}
	}
	v.Waits = v.Next != nil && len(v.Holders) == 0
	return v
}

// requestNewKey makes the next identity key of this node. The page then shows what people compare before it is
// certified, beside the button that gives the request.
func requestNewKey(c *base.Call) error {
	f := c.ReadForm("node")
	r, err := c.Member.NewKeyRequest(c.Request().Context(), c.Caller())
	if err != nil {
		return httperr.Expose(err)
	}
	if f.Value("take") == "file" {
		return c.SendCSR(r.Subject.SerialNumber+"-new-key", r)
	}
	return showRequested(c, f, base.RequestFingerprint(r))
}

// brought are the certificates that a form brings: none where they are to be made in the cluster. What cannot be read does
// not stand on the page again: it may be a private key.
func brought(f *base.Form) certificates {
	if f.Text("by") != "elsewhere" {
		f.Values.Del("certificate")
		return nil
	}

	all, err := broughtCertificates(f.Text("certificate"))
	if err == nil && all == nil {
		err = errors.New("paste the certificate")
	}
	if err != nil {
		f.Fail("certificate", "%s", words.Sentence(err.Error()))
		f.Values.Del("certificate")
	}
	return all
}

// replaceIdentityKey wants the name of the node typed: the present key is destroyed at the end.
func replaceIdentityKey(c *base.Call) error {
	f := c.ReadForm("node")
	pic := brought(f).first()
	if f.Text("name") != c.Member.Name() {
		f.Fail("name", "To replace the identity key, type the name of the node: %s.", c.Member.Name())
	}
	if f.OK() {
		if err := c.Member.ReplaceIdentityKey(c.Request().Context(), c.Caller(), pic); err != nil {
			if err := f.Blame("certificate", err); err != nil {
				return err
			}
		}
	}
	if !f.OK() {
		return showKeys(c, f)
	}
	return c.Done("/identity/keys", fmt.Sprintf("%s has a new identity key. Signatures of the old key stay valid. The old key is destroyed.", c.Member.Name()))
}

// replaceOwner wants the name of the cluster typed: all nodes are certified anew.
func replaceOwner(c *base.Call) error {
	f := c.ReadForm("owner")
	if name := c.Member.Identity.ClusterName(); f.Text("name") != name {
		f.Fail("name", "To replace the owner, type the name of the cluster: %s.", name)
	}
	if f.OK() {
		if err := c.Member.ReplaceOwner(c.Request().Context(), c.Caller(), nil); err != nil {
			if err := f.Blame("", err); err != nil {
				return err
			}
		}
	}
	if !f.OK() {
		return showKeys(c, f)
	}
	return c.Done("/identity/keys", "The owner is being replaced. This page shows the progress.")
}

// certificates are those that somebody brings: of a node, an owner, or both in this order.
type certificates []*x509.Certificate

func (c certificates) first() *x509.Certificate {
	if len(c) == 0 {
		return nil
	}
	return c[0]
}

// broughtCertificates are those in a text; none where there is no text.
func broughtCertificates(text string) (certificates, error) {
	if text == "" {
		return nil, nil
	}
	return identity.DecodeChain([]byte(text))
}

// identityKey is a node's public identity key as a JWK (RFC 7517), with which its receipts and packages verify: the
// present one, or the one whose thumbprint (RFC 7638) stands in a signature as kid.
func identityKey(c *base.Call) error {
	name := c.Param("node")
	key, err := c.Member.IdentityKey(name, c.QueryParam("kid"))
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
