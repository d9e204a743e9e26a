package cluster

import (
	"crypto/tls"
	"net"
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/link/linktest"
	"github.com/keyferry/keyferry/cluster/model"
)

// linked makes a link for node, which presents leaf.
func linked(t *testing.T, f *linktest.Fabric, node string, leaf *tls.Certificate) *Link {
	t.Helper()
	l, err := NewLink(link.Config{Cluster: "c1", Node: node, Owners: f.Owners, Address: f.Address, Admit: f.Admit,
		Certificate: func() (*tls.Certificate, error) { return leaf, nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// served is like linked, and accepts connections.
func served(t *testing.T, f *linktest.Fabric, node string, leaf *tls.Certificate, peers, joins http.Handler) {
	l := linked(t, f, node, leaf)
	f.Serve(t, node, func(ln net.Listener) error { return l.Serve(ln, peers, joins) }, l.Close)
}

func TestNewLinkNeedsAll(t *testing.T) {
	f := linktest.NewFabric(t)
	leaf := f.Identity("node1").NewLeaf(t, "node1", nil)
	good := link.Config{Cluster: "c1", Node: "node1", Owners: f.Owners,
		Certificate: func() (*tls.Certificate, error) { return leaf, nil }, Address: f.Address, Admit: f.Admit}
	for _, spoil := range []func(*link.Config){
		func(c *link.Config) { c.Cluster = "" },
		func(c *link.Config) { c.Node = "NODE" },
		func(c *link.Config) { c.Owners = nil },
		func(c *link.Config) { c.Certificate = nil },
		func(c *link.Config) { c.Address = nil },
		func(c *link.Config) { c.Admit = nil },
	} {
		bad := good
		spoil(&bad)
		_, err := NewLink(bad)
		wantCode(t, err, model.Invalid)
	}
}
