package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A node gets another identity key while the cluster runs. The order lets no connection fail, and an interruption
// leaves nothing half done, since each step is found from what the ones before have left:
//
//  1. the new key is made on the admin token, beside the present one;
//  2. the owner certifies it;
//  3. the cluster registers it (node.identity), and admits both from then on;
//  4. the old key vouches for the new one; the node signs with the new one, and uses it to create a new TLS certificate;
//  5. the node publishes its keys for receiving again, and requests on old connections end;
//  6. the node says that it has changed over (node.retire), and only the new key is admitted;
//  7. the old key is destroyed.

const rekeyAct = "identity.rekey" // as the audit trail has it

// drainTime is how long requests that a node made with its old identity may take to end, before those that are left
// lose their connection.
const drainTime = 30 * time.Second

// ReplaceIdentityKey gives this node another identity key, certified as RenewIdentity says: pic is for the key of
// NewKeyRequest. What the old key has signed stays good; the key itself is destroyed.
func (m *Member) ReplaceIdentityKey(ctx context.Context, caller callers.Caller, pic *x509.Certificate) error {
	return m.renewal.do(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: rekeyAct, Object: "node/" + m.Name(),
		Detail: certifiedHow(pic)}, func() error {
		key, err := m.Identity.nextKey(ctx)
		if err != nil {
			return err
		}
		if pic == nil {
			if pic, err = m.renewal.recertified(ctx, key); err != nil {
				return err
			}
		}
		if err := m.renewal.checkRenewed(pic, key.Public()); err != nil {
			return acts.Refuse("%w", err)
		}
		m.node.cfg.Fault("rekey: certified")
		if _, err := m.Cluster.Apply(ctx, &commands.ReplaceIdentity{Identity: pic.Raw, Key: model.KeyHash(pic)}, caller); err != nil {
			return err
		}
		m.node.cfg.Fault("rekey: registered")
		return m.renewal.takeOver(ctx)
	})
}

// NewKeyRequest makes the identity key that is to replace the present one, unless it is there, and asks for a
// certificate for it.
func (m *Member) NewKeyRequest(ctx context.Context, caller callers.Caller) (r *x509.CertificateRequest, err error) {
	err = m.renewal.do(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "identity.request", Object: "node/" + m.Name(),
		Detail: "a new identity key"}, func() error {
		key, err := m.Identity.nextKey(ctx)
		if err == nil {
			r, err = m.renewal.request(key)
		}
		return err
	})
	return r, err
}

// nextKey is the identity key that is to replace the present one. It is made once. The caller holds renewing.
func (id *Identity) nextKey(ctx context.Context) (*identity.Key, error) {
	id.mu.Lock()
	admin := id.admin
	id.mu.Unlock()
	if admin == nil {
		return nil, errAdminClosed
	}
	rec, err := id.change(func(rec *identityRecord) {
		if rec.NextKey == "" {
			rec.NextKey = identity.Next(rec.identityID())
		}
	})
	if err != nil {
		return nil, err
	}
	return identity.EnsureKey(ctx, admin, rec.NextKey, "P-521", hsm.UseSign)
}

// change stores a change of the record.
func (id *Identity) change(f func(*identityRecord)) (identityRecord, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	rec := id.rec
	f(&rec)
	err := id.node.saveIdentity(&rec)
	if err == nil {
		id.rec = rec
	}
	return rec, err
}

// takeOver goes through the steps that are left once the cluster has registered another identity for this node. The
// caller holds renewing.
func (rn *renewal) takeOver(ctx context.Context) error {
	n, ok := rn.m.State().Nodes[rn.m.Name()]
	if !ok || !rn.m.Identity.Open() {
		return nil
	}
	if err := rn.useRegistered(ctx, n); err != nil {
		return err
	}
	if !n.Changing {
		return rn.m.Identity.settle(ctx)
	}
	if uses, err := x509.ParseCertificate(rn.m.Identity.NodeCertificate()); err != nil || model.KeyHash(uses) != n.Key {
		return errors.Join(err, errors.New("the cluster has registered an identity key that this node does not use"))
	}
	rn.m.node.cfg.Fault("rekey: in use")
	rn.m.link.Renew()
	rn.m.Slots.Restate(ctx)
	rn.drain(ctx, n.Key)
	if _, err := rn.m.Cluster.Apply(ctx, &commands.RetireIdentity{Key: n.Key}, rn.m.self()); err != nil {
		return fmt.Errorf("the new identity key is in use, but the old one is still accepted: %w", err)
	}
	rn.m.node.cfg.Fault("rekey: retired")
	return rn.m.Identity.settle(ctx)
}

// useRegistered uses the certificate that the cluster has of this node: a later one for the present key, or one for
// the key that was made to replace it. Only one that holds is used.
func (rn *renewal) useRegistered(ctx context.Context, n model.Node) error {
	pic, err := x509.ParseCertificate(n.Identity)
	if err != nil {
		return err
	}
	pik, err := rn.m.Identity.Signer()
	if err != nil {
		return err
	}
	rn.m.Identity.mu.Lock()
	present, next := rn.m.Identity.pic, rn.m.Identity.rec.NextKey
	rn.m.Identity.mu.Unlock()
	if identity.SameKey(pik.Public(), pic.PublicKey) {
		if pic.Equal(present) || pic.NotBefore.Before(present.NotBefore) { // as in a state from before, after a start
			return nil
		}
		if err := rn.checkRenewed(pic, pik.Public()); err != nil {
			return err
		}
		return rn.m.Identity.adopt(ctx, pic)
	}
	if next == "" { // a state from before
		return nil
	}
	key, err := rn.m.Identity.nextKey(ctx)
	if err != nil || !identity.SameKey(key.Public(), pic.PublicKey) {
		return err
	}
	if err := rn.checkRenewed(pic, key.Public()); err != nil {
		return err
	}
	rn.awaitOthers(ctx)
	return rn.m.Identity.changeKey(key, pic, rn.vouch(pik, pic), rn.m.node.cfg.Now())
}

// awaitOthers waits until the nodes that answer know what this one knows now. One that does not know of a new key yet
// would refuse it.
func (rn *renewal) awaitOthers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	index := rn.m.State().Index
	for name := range rn.m.State().Nodes {
		for name != rn.m.Name() && rn.m.Peers.Seen(name).Answers && ctx.Err() == nil {
			if h, err := rn.m.Peers.health(ctx, name); err != nil || h.Index >= index {
				break
			}
			retry.Sleep(ctx, 10*time.Millisecond)
		}
	}
}

// changeKey uses another identity key, with a TLS certificate that it has made. vouched is the lineage that ends with that key.
func (id *Identity) changeKey(key *identity.Key, pic *x509.Certificate, vouched []byte, now time.Time) error {
	id.mu.Lock()
	rec := id.rec
	id.mu.Unlock()
	rec.Lineage = vouched
	leaf, err := id.makeLeaf(rec, pic, key, now)
	if err != nil {
		return err
	}
	id.mu.Lock()
	defer id.mu.Unlock()
	rec = id.rec
	rec.Identity, rec.Leaf, rec.LeafUnder, rec.IdentityKey, rec.NextKey, rec.Unsettled = pic.Raw, leaf, pic.Raw, rec.NextKey, "", true
	rec.Lineage = vouched
	if err := id.node.saveIdentity(&rec); err != nil {
		return err
	}
	id.rec, id.pic, id.pik = rec, pic, key
	return id.useLeaf(leaf)
}

// drain waits until no request of this node's is under way on a connection that it made with another identity key.
func (rn *renewal) drain(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for rn.m.link.Outdated(key) > 0 {
		select {
		case <-tick.C:
		case <-ctx.Done():
			rn.m.log.Warn("some requests to other nodes are still under way with the old identity key")
			return
		}
	}
}

// settle removes from the admin token what was replaced, for good.
func (id *Identity) settle(ctx context.Context) error {
	id.mu.Lock()
	admin, rec, poc, pic := id.admin, id.rec, id.poc, id.pic
	id.mu.Unlock()
	if !rec.Unsettled || admin == nil {
		return nil
	}
	id.node.cfg.Fault("rekey: settling")
	if err := identity.Settle(ctx, admin, rec.ownerID(), poc, rec.identityID(), pic); err != nil {
		return err
	}
	_, err := id.change(func(rec *identityRecord) { rec.Unsettled = false })
	return err
}

// changeOver does what is left of a change of keys that was interrupted, or that others have approved meanwhile.
func (rn *renewal) changeOver(ctx context.Context) {
	rn.m.Identity.renewing.Lock()
	defer rn.m.Identity.renewing.Unlock()
	err := rn.m.Identity.followOwner(ctx, rn.m.State().Cluster)
	for _, step := range []func(context.Context) error{rn.takeOver, rn.succeed} {
		if err == nil {
			err = step(ctx)
		}
	}
	if err != nil && !errors.Is(err, errAdminClosed) && ctx.Err() == nil {
		rn.m.log.Error("a change of identity or owner key is not finished; it is tried again", "error", err)
	}
}

// retryKeys is the pause before a change that is not finished is tried again.
const retryKeys = 2 * time.Second

// keysSeen is what this node's part in a change of keys depends on.
type keysSeen struct {
	owner, next, identity, renewed string
	changing                       bool
}

// followKeys does this node's part when keys are replaced, as soon as the state says so.
func (rn *renewal) followKeys(ctx context.Context) {
	var seen keysSeen
	known := map[string]admitted{}
	for {
		s, changed := rn.m.Cluster.Watch()
		n := s.Nodes[rn.m.Name()]
		now := keysSeen{string(s.Cluster.Owner), string(s.Cluster.Next), string(n.Identity), string(n.Renewed), n.Changing}
		other, gone := otherKeys(known, s.Nodes)
		if other {
			rn.m.link.Renew() // what is asked from now on is asked of the new identity
		}
		if gone {
			rn.m.link.Recheck() // it may have been stolen
		}
		var retry <-chan time.Time
		if pending := n.Changing || s.Cluster.Next != nil && n.Renewed == nil; pending || now != seen {
			rn.changeOver(ctx)
			rn.m.keepLeaf()
			if seen = now; pending {
				retry = time.After(retryKeys)
			}
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// admitted is which identity keys of a node are accepted: the registered one, and while it changes the one before.
type admitted struct {
	key      string
	changing bool
}

// otherKeys reports whether other keys of a node are admitted than was known, and whether a node is no longer a member. It
// updates known. The end of a change counts, too: connections that were made during it may be to the old key.
func otherKeys(known map[string]admitted, nodes map[string]model.Node) (other, gone bool) {
	for name, n := range nodes {
		was, ok := known[name]
		known[name] = admitted{n.Key, n.Changing}
		other = other || ok && was != known[name]
	}
	for name := range known {
		if _, member := nodes[name]; !member {
			gone = true
			delete(known, name)
		}
	}
	return other, gone
}
