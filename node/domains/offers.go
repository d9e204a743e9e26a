package domains

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// The nodes that were named for a new slot, or have a token in an existing one, join its first domain without the recovery code. The HSM
// that has created the key keeps it as a session object for that, until each of them has taken it once, or for OfferLife.

// OfferLife bounds the time for which a new domain key can be taken.
const OfferLife = model.DomainOffer

// Path is the route at which a node takes a new domain key.
const Path = "/node/v1/domain"

// An offer is an open ceremony that keeps a new domain key for the other nodes to take.
type offer struct {
	domain  string
	session *hsm.Ceremony
	key     *hsm.Export

	mu    sync.Mutex
	nodes []string // that have not taken it
}

// mayTake reports whether a domain may still be on offer for this node.
func (d *Domains) mayTake(domain model.Domain) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return domain.Node != d.h.Name() && !d.missed[domain.ID] && d.h.Now().Before(domain.OfferedUntil())
}

// offer takes over a ceremony, and ends it when no node needs its key any more.
func (d *Domains) offer(label, domain string, nodes []string, session *hsm.Ceremony, key *hsm.Export) {
	o := &offer{domain: domain, session: session, key: key}
	o.nodes = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == d.h.Name() })
	d.withdraw(label)
	if len(o.nodes) == 0 {
		session.Close()
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.offers[label] = o
	time.AfterFunc(OfferLife, func() { d.end(label, o) })
}

// withdraw ends the offer for a slot, if there is one.
func (d *Domains) withdraw(label string) {
	d.mu.Lock()
	o := d.offers[label]
	d.mu.Unlock()
	d.end(label, o)
}

// end closes the ceremony of an offer, unless the offer has already ended or was replaced.
func (d *Domains) end(label string, o *offer) {
	d.mu.Lock()
	current := o != nil && d.offers[label] == o
	if current {
		delete(d.offers, label)
	}
	d.mu.Unlock()
	if current {
		o.session.Close()
	}
}

// A TakeRequest asks for the key of a new domain.
type TakeRequest struct {
	Slot      string `json:"slot"`
	Transport []byte `json:"transport"` // of the node's ceremony
}

// A TakeResponse has the wrapped key, or why it is refused.
type TakeResponse struct {
	Wrapped []byte `json:"wrapped,omitempty"`
	Error   string `json:"error,omitempty"`
}

var errNoOffer = errors.New("try again with the recovery code")

// take asks the node that has created a domain for its key.
func (d *Domains) take(ctx context.Context, slot model.Slot, transport []byte) ([]byte, error) {
	d.mu.Lock()
	d.missed[slot.Domain.ID] = true // it is given once
	d.mu.Unlock()
	var a TakeResponse
	err := d.deps.Peers.Post(ctx, slot.Domain.Node, Path, TakeRequest{slot.Label, transport}, &a)
	if err == nil && a.Error != "" {
		err = errors.New(acts.Line(a.Error))
	}
	if err != nil {
		return nil, acts.Refusing(fmt.Errorf("%w: %w", errNoOffer, err))
	}
	return a.Wrapped, nil
}

// Give wraps a new domain key for the ceremony of another node.
func (d *Domains) Give(ctx context.Context, to string, q TakeRequest) ([]byte, error) {
	s := d.h.State()
	if seat, seated := s.Slots[q.Slot].Seats[to]; !seated || seat.Waits || !s.InCeremony(q.Slot, to) {
		return nil, errors.New("the cluster has not authorized its ceremony")
	}

	d.mu.Lock()
	o := d.offers[q.Slot]
	d.mu.Unlock()

	if o != nil {
		o.mu.Lock()
		defer o.mu.Unlock()
	}
	if o == nil || o.domain != s.Slots[q.Slot].Domain.ID || !slices.Contains(o.nodes, to) {
		return nil, fmt.Errorf("%s no longer has the new key for it", d.h.Name())
	}
	if o.nodes = slices.DeleteFunc(o.nodes, func(node string) bool { return node == to }); len(o.nodes) == 0 {
		defer d.end(q.Slot, o)
	}
	return domainkey.Wrap(ctx, o.key, domainkey.For(o.domain, q.Transport))
}
