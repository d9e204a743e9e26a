package cluster

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
)

// Link is the connection between the nodes of a cluster, over which they also forward commands to the leader.
type Link struct{ *link.Link }

// NewLink makes a link. It can dial at once, and accepts connections with Serve.
func NewLink(cfg LinkConfig) (*Link, error) {
	if err := cmp.Or(model.CheckClusterID(cfg.Cluster), model.CheckNodeName(cfg.Node)); err != nil {
		return nil, err
	}
	if cfg.Owners == nil || cfg.Certificate == nil || cfg.Address == nil || cfg.Admit == nil {
		return nil, model.Errorf(model.Invalid, "a link needs owner certificates, a certificate, addresses and a decision whom to admit")
	}
	return &Link{link.New(cfg)}, nil
}

// Names of package link that this package had in d1c7674.
type (
	DialError  = link.DialError
	LinkConfig = link.Config
	Transport  = link.Transport
)

// ErrApart is link.ErrApart.
var ErrApart = link.ErrApart

// PeerOf is link.PeerOf.
func PeerOf(r *http.Request) string { return link.PeerOf(r) }

// NodeURI is link.NodeURI.
func NodeURI(cluster, node string) *url.URL { return link.NodeURI(cluster, node) }

// NodeHostURI is link.NodeHostURI.
func NodeHostURI(cluster, node string) *url.URL { return link.NodeHostURI(cluster, node) }
