package cluster

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
)

// Link is the connection between the nodes of a cluster, over which they also forward commands to the leader.
type Link struct{ *link.Link }

// NewLink makes a link. It can dial at once, and accepts connections with Serve.
func NewLink(cfg link.Config) (*Link, error) {
	if err := cmp.Or(model.CheckClusterID(cfg.Cluster), model.CheckNodeName(cfg.Node)); err != nil {
		return nil, err
	}
	if cfg.Owners == nil || cfg.Certificate == nil || cfg.Address == nil || cfg.Admit == nil {
		return nil, model.Errorf(model.Invalid, "a link needs owner certificates, a certificate, addresses and a decision whom to admit")
	}
	return &Link{link.New(cfg)}, nil
}
