// This file changes the subject and the dates of a key, and takes usages from it. It does that on the node that takes the request, and
// orders the other nodes to follow.

package objects

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// unusedWithin is the age up to which nobody is assumed to have encrypted anything for a key.
const unusedWithin = 15 * time.Minute

func (o *Objects) setAttributes(ctx context.Context, caller p11client.Caller, r p11client.SetAttributes) (p11client.Changed, error) {
	// No client can give a usage back, so to revoke one is as grave as to destroy the key.
	right := p11client.RightRename
	if r.Revoke != 0 {
		right = p11client.RightDelete
	}

	client, err := o.deps.Clients.Admit(caller, right)
	if err != nil {
		return p11client.Changed{}, err
	}
	if err := r.Check(); err != nil {
		return p11client.Changed{}, err
	}

	changed, err := o.change(ctx, client, r.Request, func(c *change) (plan, error) { return c.planAttributes(r) })
	if r.Revoke != 0 && p11client.CodeOf(err) == p11client.Unsupported { // a node that lacks the operation answers with the same code
		return changed, &p11client.Error{Code: p11client.Unsupported, Message: err.Error(), KeepsUsage: true}
	}
	return changed, err
}

func (c *change) planAttributes(r p11client.SetAttributes) (plan, error) {
	k, err := c.keyToChange(r.Ref)
	if err != nil {
		return plan{}, err
	}

	// The request may repeat one that has changed only some of the nodes, so this node's token does not tell what is left to do.
	usage := c.usagesAnywhere(k)
	order := attributeOrderOf(r)
	order.Revoke &= uint16(usage)

	switch {
	case len(r.Values) == 0 && order.Revoke == 0:
		return unchanged(objectsOf(k.Key, k.fingerprint)...), nil
	case k.Class == hsm.SecretKey && len(r.Values[p11client.Subject]) > 0:
		return plan{}, p11client.Errorf(p11client.Invalid, "a secret key has no subject")
	case len(r.Values) > 0 && !c.client.May(model.RightRename):
		return plan{}, c.missingRight(p11client.RightRename)
	case k.Rules&hsm.NotModifiable != 0 || c.freezePending(c.node, k.fingerprint):
		return plan{}, p11client.Errorf(p11client.KeyUnusable, "the key %s cannot be changed, because CKA_MODIFIABLE is false", k.Name())
	case c.state.Protocol() < model.ProtocolAttributes:
		return plan{}, p11client.Errorf(p11client.Unsupported, "changing these attributes needs the current version of Keyferry on all nodes")
	}

	if err := checkPeriod(k, r); err != nil {
		return plan{}, err
	}

	var list actList
	if len(r.Values) > 0 {
		changed := strings.Join(slices.Sorted(maps.Keys(r.Values)), ", ")
		list = append(list, acts.Act{Name: "key.describe", Key: k.actKey(), Detail: fmt.Sprintf("%s gets another %s", k, changed)})
	}

	if revoked := hsm.Usage(order.Revoke); revoked != 0 {
		if err := c.checkRevocation(k, usage, revoked); err != nil {
			return plan{}, err
		}
		list = append(list, acts.Act{Name: "key.restrict", Key: k.actKey(), Detail: fmt.Sprintf("%s loses the usages %s", k, revoked)})
	}

	return plan{acts: list, claims: names{}.claims(k.fingerprint), run: func(ctx context.Context, act string) ([]p11client.Object, error) {
		return c.orderAttributes(ctx, act, k, order)
	}}, nil
}

// usagesAnywhere returns the usages that a key has on this node, or on another node that participates in the slot.
func (c *change) usagesAnywhere(k *key) hsm.Usage {
	usage := k.Usage
	for _, node := range coverage.TakesPart(c.slot) {
		usage |= coverage.UsagesOf(c.inventories()[node].List().Get(k.fingerprint))
	}
	return usage
}

// checkPeriod refuses a change after which the end date would be before the start date. No package or backup would take such a key.
func checkPeriod(k *key, r p11client.SetAttributes) error {
	objects := objectsOf(k.Key, k.fingerprint)
	i := slices.IndexFunc(objects, func(o p11client.Object) bool { return o.Class == r.Class })
	if i < 0 {
		return p11client.Errorf(p11client.Invalid, "the key %s has no object of class %d", k.Name(), r.Class)
	}

	dates := map[string][]byte{p11client.StartDate: []byte(objects[i].Details.Start), p11client.EndDate: []byte(objects[i].Details.End)}
	maps.Copy(dates, r.Values)
	start := string(dates[p11client.StartDate])
	end := string(dates[p11client.EndDate])
	if end != "" && end < start {
		return p11client.Errorf(p11client.Invalid, "the end date %s would be before the start date %s", end, start)
	}
	return nil
}

func attributeOrderOf(r p11client.SetAttributes) model.AttributeOrder {
	var revoke hsm.Usage
	for theirs, ours := range usages {
		if r.Revoke&ours != 0 {
			revoke |= theirs
		}
	}
	if revoke&hsm.UseSign != 0 { // clients do not see this flag, with which the key would still sign
		revoke |= hsm.UseSignRecover
	}

	if r.Class == p11client.PublicKey {
		return model.AttributeOrder{Public: r.Values}
	}
	return model.AttributeOrder{Key: r.Values, Revoke: uint16(revoke)}
}

// checkRevocation refuses to revoke a usage because of which nodes limit what clients do with the key. Its loss would lift that limit.
func (c *change) checkRevocation(k *key, usage, revoked hsm.Usage) error {
	if k.Class == hsm.SecretKey {
		slot := c.client.Slot
		if coverage.ProtectsKeys(c.state, slot, k.fingerprint) && !coverage.OnlyWraps(c.state, slot, k.fingerprint) {
			return p11client.Errorf(p11client.KeyUnusable, "the key %s keeps its usages, because clients could otherwise use it to read "+
				"the keys that it has wrapped or derived", k.Name())
		}
		return nil
	}

	stillSigns := usage&^revoked&hsm.UseSign != 0
	if k.Type != pubkey.RSA || !stillSigns || revoked&(hsm.UseDecrypt|hsm.UseUnwrap) == 0 {
		return nil
	}

	// An RSA key that only signs will sign data of any length, by which a client can decrypt.
	if usage&hsm.UseDecrypt == 0 || !c.client.May(model.RightDecrypt) || !c.isUnused(k.fingerprint) {
		return p11client.Errorf(p11client.KeyUnusable, "clients that sign with the key %s could then decrypt earlier messages. An RSA key that "+
			"goes on signing can stop decrypting only in its first %.0f minutes, and only for a client that may decrypt with it",
			k.Name(), unusedWithin.Minutes())
	}
	return nil
}

// isUnused reports whether no node has had a key for longer than unusedWithin.
func (c *change) isUnused(fingerprint string) bool {
	for _, inv := range c.inventories() {
		if h, has := inv.List().Lookup(fingerprint); has && c.o.h.Now().Sub(h.Since) > unusedWithin {
			return false
		}
	}
	return true
}

// orderAttributes returns once enough tokens have the change. The other nodes follow when they can.
func (c *change) orderAttributes(ctx context.Context, act string, k *key, order model.AttributeOrder) ([]p11client.Object, error) {
	// This node goes first, so that a change that its HSM refuses is not ordered.
	changed, err := c.o.setOnToken(ctx, c.client.Slot, c.token, []hsm.AttributeChange{attributeChangeOf(k.Key, order)})
	if err == nil && changed[0].Err != nil {
		err = changed[0].Err
	}
	if err != nil {
		return nil, refusalIfUnwritten(err)
	}

	nodes := c.participants(func(node string) bool { return c.acceptsChanges(node, c.node) })
	command := &commands.OrderAttributes{Act: act, Slot: c.client.Slot, Nodes: nodes, Key: k.fingerprint, Order: order}
	if _, err := c.o.h.Cluster.Apply(ctx, command, c.o.h.Self()); err != nil {
		return nil, fmt.Errorf("the key %s was changed on %s, but the other nodes were not told: %w. Repeat the call", k.Name(), c.node, err)
	}
	if err := c.awaitAttributes(ctx, k, nodes, order); err != nil {
		return nil, err
	}

	after, err := c.currentView()
	if err != nil {
		return nil, err
	}
	now := after.keys[k.fingerprint]
	if now == nil {
		return nil, fmt.Errorf("the HSM of %s no longer shows the key %s", c.node, k.Name())
	}
	return objectsOf(now.Key, k.fingerprint), nil
}

// awaitAttributes waits until nodes have carried out an order. A revoked usage must be gone on each node that can use the key now,
// including one that has not got the order.
func (c *change) awaitAttributes(ctx context.Context, k *key, ordered []string, order model.AttributeOrder) error {
	waits := func(v *clientView, node string) bool {
		return !slices.Contains(ordered, node) || v.attributesPending(node, k.fingerprint)
	}
	usable := c.participants(func(node string) bool { return c.nodeHasKey(node, k.fingerprint) && c.unavailableReason(node) == "" })

	need := c.countTokens(usable)
	if order.Revoke == 0 {
		usable = slices.DeleteFunc(usable, func(node string) bool { return !slices.Contains(ordered, node) })
		need = min(c.requiredCopies(), c.countTokens(usable))
	}

	last, ok := c.await(ctx, need, c.o.CopyLimit, func(v *clientView, node string) bool { return slices.Contains(usable, node) && !waits(v, node) })
	if ok {
		return nil
	}

	late := slices.DeleteFunc(usable, func(node string) bool { return !waits(last, node) })
	return fmt.Errorf("the key %s was changed on %s, but not on %s within %s: see the audit log. Each node that trusts %s follows if its HSM allows it",
		k.Name(), c.node, coverage.ListOf(late), c.o.CopyLimit, c.node)
}

// attributesPending reports whether a node has yet to change attributes of a key.
func (v *clientView) attributesPending(node, fingerprint string) bool {
	return v.inventories()[node].Attributes[fingerprint].Index != 0
}

func attributeChangeOf(k hsm.Key, order model.AttributeOrder) hsm.AttributeChange {
	return hsm.AttributeChange{Key: k, Values: order.Key, Public: order.Public, Revoke: hsm.Usage(order.Revoke)}
}

// setOnToken changes keys on this node.
func (o *Objects) setOnToken(ctx context.Context, slot string, token *hsm.Token, changes []hsm.AttributeChange) ([]hsm.Changed, error) {
	defer o.deps.Keys.Pause(slot)()
	return token.SetAttributes(ctx, changes)
}
