package node

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// The parameters of a health check, by which the caller says who and where it is.
const (
	instanceParameter = "instance"
	addressParameter  = "address"
)

// called notes the caller of a health check.
func (p *Peers) called(r *http.Request) {
	instance := r.FormValue(instanceParameter)
	address := r.FormValue(addressParameter)
	if instance != "" && model.CheckPeerAddress(address) == nil {
		p.book.Called(link.PeerOf(r), acts.Clipped(instance), address, time.Now())
	}
}

// follow uses another address for a node, if the node proves that it is there.
func (p *Peers) follow(ctx context.Context, name, address string) error {
	n, err := p.m.known(name)
	if err != nil {
		return err
	}
	if _, err := p.m.link.Probe(ctx, name, address, joinPath); err != nil {
		return err
	}
	p.m.log.Info("a node has another address", "node", name, "address", address, "recorded", n.PeerAddress)
	p.book.Found(name, n.PeerAddress, address)
	p.m.link.Renew()
	return nil
}

// Locate tells this node the new address of another. It needs no majority, because it is for nodes that have all moved.
func (p *Peers) Locate(ctx context.Context, caller callers.Caller, name, address string) error {
	n, err := p.m.known(name)
	if err != nil {
		return acts.Refusing(&model.Error{Code: model.NotFound, Message: err.Error()})
	}
	if name == p.m.Name() {
		return acts.Refuse("%s is this node. To change its own address, set peer.address in its configuration and restart its daemon", name)
	}
	if err := model.CheckPeerAddress(address); err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "node.locate", Object: "node/" + name, Detail: "at " + address}
	return p.m.host.Acts.DoLocally(ctx, act, func() error {
		if err := p.follow(ctx, name, address); err != nil {
			return acts.Refusing(fmt.Errorf("nothing was changed: %w", err))
		}
		if err := p.storeLocated(name, n.PeerAddress, address); err != nil {
			return fmt.Errorf("the address is used until the next restart, but storing it failed: %w", err)
		}
		p.poll(ctx, name)
		return nil
	})
}

// storeLocated makes a located address outlast a restart. An address that this node has followed is not stored: that node calls again.
func (p *Peers) storeLocated(name, recorded, address string) error {
	p.locating.Lock()
	defer p.locating.Unlock()
	return p.m.node.store.PutAddress(name, recorded, address)
}

// dropLocated deletes each stored address once the cluster has recorded a new one, or its node has moved again or was removed.
func (p *Peers) dropLocated() {
	p.locating.Lock()
	defer p.locating.Unlock()
	db := p.m.node.store

	// A failure is not reported: the next round tries again, and an address counts only while the cluster's record is unchanged.
	_ = db.EachAddress(func(name, recorded, found string) {
		n, err := p.m.known(name)
		if err != nil || n.PeerAddress != recorded || found == recorded || p.book.Address(name, recorded) != found {
			_ = db.DropAddress(name)
		}
	})
}

// NewAddress returns this node's configured address while the cluster has recorded another, and otherwise "".
func (p *Peers) NewAddress() string {
	if n, ok := p.m.State().Nodes[p.m.Name()]; ok && n.PeerAddress != p.m.node.cfg.PeerAddress {
		return p.m.node.cfg.PeerAddress
	}
	return ""
}
