package webconf

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
)

type keysView struct {
	Node, Cluster string
	Owner         node.Certificate
	Next          *node.Certificate // while the owner is replaced
	Awaited       []string
	Done          []string // that have a certificate of the next owner
	Holders       []string // nodes with the owner key
	Changing      []string // nodes that change over to a new identity key
	Here          node.NodeIdentity
	Requested     string // SHA-256 of the next identity key of this node, just made
	Waits         bool   // this node is one of Awaited, and nobody certifies it by itself
	Again         bool   // the change of the owner can begin again here
}

// Steps is how many nodes there are to be certified by the next owner.
func (v keysView) Steps() int { return len(v.Awaited) + len(v.Done) }

// keysPage replaces identity and owner keys.
func keysPage(c *call) error { return showKeys(c, newForm("node", nil)) }

func showKeys(c *call, f *form) error {
	return showRequested(c, f, "")
}

func showRequested(c *call, f *form, key string) error {
	v := newKeysView(c.m.Name(), c.m.Identities())
	v.Requested = key
	p := page{Name: "keys-replace", Title: "Replace keys", Nav: "/identity", Form: f, Data: v}
	v.Again = v.Next != nil && (c.QueryParam("again") != "" || c.Request().Method == http.MethodPost)
	p.Data = v
	if v.Next != nil && !v.Waits && !v.Again { // nobody is filling in a form
		p.Refresh = 3
	}
	return c.show(p)
}

func newKeysView(here string, ids node.Identities) keysView {
	v := keysView{Node: here, Cluster: ids.Cluster, Owner: ids.Owner, Next: ids.Next, Awaited: ids.Awaited}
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
	v.Waits = v.Next != nil && awaited[here] && len(v.Holders) == 0
	return v
}

// requestNewKey makes the next identity key of this node. The page then shows what people compare before it is
// certified, beside the button that gives the request.
func requestNewKey(c *call) error {
	f := c.readForm("node")
	r, err := c.m.NewKeyRequest(c.Request().Context(), c.actor)
	if err != nil {
		return httperr.Expose(err)
	}
	if f.Value("take") == "file" {
		return c.request(r.Subject.SerialNumber+"-new-key", r)
	}
	return showRequested(c, f, keyPrint(r))
}

// brought are the certificates that a form brings: none where they are to be made in the cluster.
func brought(f *form) certificates {
	if f.text("by") != "elsewhere" {
		f.Values.Del("certificate")
		return nil
	}
	return f.pasted("paste the certificate")
}

// pasted reads the certificates in a form. What cannot be read does not stand on the page again: it may be a private key.
func (f *form) pasted(missing string) certificates {
	all, err := broughtCertificates(f.text("certificate"))
	if err == nil && all == nil && f.text("by") == "elsewhere" {
		err = errors.New(missing)
	}
	if err != nil {
		f.fail("certificate", "%s", words.Sentence(err.Error()))
		f.Values.Del("certificate")
	}
	return all
}

// replaceIdentityKey wants the name of the node typed: the present key is destroyed at the end.
func replaceIdentityKey(c *call) error {
	f := c.readForm("node")
	pic := brought(f).first()
	if f.text("name") != c.m.Name() {
		f.fail("name", "To replace the identity key, type the name of the node: %s.", c.m.Name())
	}
	if f.ok() {
		if err := c.m.ReplaceIdentityKey(c.Request().Context(), c.actor, pic); err != nil {
			if err := f.blame("certificate", err); err != nil {
				return err
			}
		}
	}
	if !f.ok() {
		return showKeys(c, f)
	}
	return c.done("/identity/keys", fmt.Sprintf("%s has a new identity key. Signatures of the old key stay valid. The old key is destroyed.", c.m.Name()))
}

// replaceOwner wants the name of the cluster typed: all nodes are certified anew.
func replaceOwner(c *call) error {
	f := c.readForm("owner")
	poc := brought(f).last()
	if name := c.m.Identity.ClusterName(); f.text("name") != name {
		f.fail("name", "To replace the owner, type the name of the cluster: %s.", name)
	}
	if f.ok() {
		if err := c.m.ReplaceOwner(c.Request().Context(), c.actor, poc); err != nil {
			if err := f.blame("certificate", err); err != nil {
				return err
			}
		}
	}
	if !f.ok() {
		return showKeys(c, f)
	}
	return c.done("/identity/keys", "The owner is being replaced. This page shows the progress.")
}

// certificates are those that somebody brings: of a node, an owner, or both in this order.
type certificates []*x509.Certificate

func (c certificates) first() *x509.Certificate {
	if len(c) == 0 {
		return nil
	}
	return c[0]
}

func (c certificates) last() *x509.Certificate {
	if len(c) == 0 {
		return nil
	}
	return c[len(c)-1]
}

// broughtCertificates are those in a text; none where there is no text.
func broughtCertificates(text string) (certificates, error) {
	if text == "" {
		return nil, nil
	}
	return identity.DecodeChain([]byte(text))
}
