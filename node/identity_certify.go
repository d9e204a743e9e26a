package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A key that the owner key certifies can act as a node everywhere. So the node with the owner key requires the one-time code,
// which no node stores, and certifies no second key for a member; see recertify for the ways to replace one.

// A certifyRequest asks the node with the owner key for an identity certificate.
type certifyRequest struct {
	Code    string        `json:"code,omitempty"`
	Request []byte        `json:"request"`
	Ahead   time.Duration `json:"ahead"` // how far the clock of the new node is ahead of that of the node that asks
}

type certifyAnswer struct {
	Identity []byte `json:"identity"`
	Error    string `json:"error,omitempty"`
}

// requestCertificate returns an identity certificate for a new node, from the node that has the owner key.
func (rn *renewal) requestCertificate(ctx context.Context, q certifyRequest) ([]byte, error) {
	if rn.m.Identity.HoldsOwner() {
		return rn.certifyHere(rn.m.Name(), q)
	}

	if rn.m.OwnerKeyIsOffline() {
		return nil, errs.Mark(errs.ErrUnavailable, "no node with the owner key answers, so the new node must bring its certificate. "+
			`Run "keyferry identity gen-csr --file request.pem" on it, and "%s" on the offline machine. `+
			`Then run "keyferry join --identity answer.pem" on the new node`,
			SignCommand(rn.m.Identity.ClusterName()))
	}

	holder := rn.m.Peers.ownerHolder()
	if holder == "" {
		remedy := ownerRemedy(rn.m.State(), rn.m.OwnerKeyNode(), "the new node must bring its certificate")
		return nil, errs.Mark(errs.ErrUnavailable, "no node with the owner key answers, so no new node can be certified: %s. "+
			"A new owner needs a new invitation", remedy)
	}

	var a certifyAnswer
	if err := rn.m.Peers.Post(ctx, holder, certifyPath, q, &a); err != nil {
		return nil, err
	}
	if a.Error != "" {
		return nil, errs.Mark(errs.ErrUnavailable, "node %s cannot certify the new node: %s", holder, a.Error)
	}
	return a.Identity, nil
}

// certifyHere signs with this node's owner key, for an invitation in its own state. The validity period comes from the local
// clock, so that must agree with the new node's clock, as measured through the asking node.
func (rn *renewal) certifyHere(asking string, q certifyRequest) ([]byte, error) {
	r, err := identity.ParseRequest(q.Request)
	if err != nil {
		return nil, err
	}

	key := acts.DigestHex(r.RawSubjectPublicKeyInfo)
	name := r.Subject.CommonName
	if q.Code == "" {
		return nil, errors.New("the invitation code is missing")
	}
	invite, err := model.HashCode(q.Code)
	if err != nil {
		return nil, err
	}

	s := rn.awaitInvite(invite)
	if err := s.CheckInvite(invite, name, key, time.Now()); err != nil {
		return nil, err
	}

	if n, ok := s.Nodes[name]; ok {
		if n.Key == key {
			return n.Identity, nil // a joiner that starts over
		}
		return nil, fmt.Errorf("there is already a node %q with another identity key: choose another name, or remove that node first", name)
	}

	clock := rn.m.Peers.Seen(asking).Clock
	if err := rn.m.node.refuseClock(clock, asking, rn.m.Name()); err != nil {
		return nil, err
	}

	clock.Known = true
	clock.Ahead += q.Ahead
	if err := rn.m.node.refuseClock(clock, "the new node "+name, rn.m.Name()+", which certifies it"); err != nil {
		return nil, err
	}
	return rn.m.Identity.certify(q.Request, rn.m.node.cfg.Now())
}

// awaitInvite returns the state once it has an invitation, or after a short time: the node that asks may be ahead of this one.
func (rn *renewal) awaitInvite(hash string) *state.State {
	return acts.AwaitState(context.Background(), rn.m.Cluster, 3*time.Second, func(s *state.State) bool {
		_, known := s.Invites[hash]
		return known
	})
}
