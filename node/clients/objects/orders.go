// This file carries out the orders that wait for this node: to store, rename or remove a certificate, to change attributes of a
// key, or to make a key unmodifiable. It retries each order until the token shows the result, except as in attributes_refused.go.

package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Each attempt is written to the audit log, so the pause after a failure grows.
const (
	followPause    = time.Second
	maxFollowPause = 30 * time.Minute
)

// Follow carries out this node's orders for certificates and keys, until ctx ends. Slots are followed separately, so that a slow module
// delays no other.
func (o *Objects) Follow(ctx context.Context) {
	var followers sync.WaitGroup
	defer followers.Wait()
	running := map[string]bool{}
	ended := make(chan string)
	for {
		s, changed := o.h.Cluster.Watch()
		for slot, held := range s.Keys {
			if lastOrder(held[o.h.Name()]) == 0 || running[slot] {
				continue
			}
			running[slot] = true
			followers.Go(func() {
				o.followSlot(ctx, slot)
				select {
				case ended <- slot:
				case <-ctx.Done():
				}
			})
		}

		select {
		case <-changed:
		case slot := <-ended:
			delete(running, slot)
		case <-ctx.Done():
			return
		}
	}
}

// lastOrder returns the index of the latest order that waits for a node, or 0.
func lastOrder(inv model.Inventory) (index uint64) {
	for _, o := range inv.Orders {
		index = max(index, o.Index)
	}
	for _, o := range inv.Attributes {
		index = max(index, o.Index)
	}
	for _, i := range inv.Freezing {
		index = max(index, i)
	}
	return index
}

// followSlot carries out the orders of a slot until none are left.
func (o *Objects) followSlot(ctx context.Context, slot string) {
	last := func(s *state.State) uint64 { return lastOrder(s.Keys[slot][o.h.Name()]) }
	backoff := retry.Backoff{First: followPause, Most: maxFollowPause}
	defer o.failures.Delete(slot)

	for failed := false; ctx.Err() == nil; {
		s := o.h.State()
		if last(s) == 0 {
			return
		}

		token, err := o.deps.Slots.Token(slot)
		due := o.dueOrders(s, slot)
		attributes := o.dueAttributes(s, slot)
		freezes := o.dueFreezes(s, slot)
		if err != nil || len(due)+len(attributes)+len(freezes) == 0 || !o.h.Cluster.Status().Quorum {
			o.failures.Delete(slot) // it waits for something else
			acts.AwaitState(ctx, o.h.Cluster, followPause, func(now *state.State) bool { return now != s })
			continue
		}

		err = errors.Join(o.applyOrders(ctx, slot, token, due), o.applyAttributes(ctx, slot, token, attributes), o.applyFreezes(ctx, slot, token, freezes))
		if err == nil {
			o.failures.Delete(slot)
		} else if failed { // one failure may be a restart of the module
			o.failures.Store(slot, acts.Line(err.Error()))
		}

		failed = err != nil
		if failed && ctx.Err() == nil {
			o.h.Log.Warn("objects were not changed as ordered", "slot", slot, "error", err)
			acts.AwaitState(ctx, o.h.Cluster, backoff.Next(), func(now *state.State) bool { return last(now) > s.Index })
		}
	}
}

// Failures returns, by slot, why this node keeps failing to carry out its orders.
func (o *Objects) Failures() map[string]string {
	causes := map[string]string{}
	for id, cause := range o.waitingRefusals(o.h.State()) {
		causes[id.slot] = max(causes[id.slot], cause) // the same one each time
	}

	for slot, why := range o.failures.Range {
		causes[slot.(string)] = why.(string)
	}
	return causes
}

// dueOrders returns the orders to carry out now. It omits those that a node with the same token carries out first, and those for a key
// that is in transit to this node, because its package has older certificates.
func (o *Objects) dueOrders(s *state.State, slot string) map[string]model.CertificateOrder {
	due := maps.Clone(s.Keys[slot][o.h.Name()].Orders)
	maps.DeleteFunc(due, func(_ string, order model.CertificateOrder) bool {
		has := s.Keys[slot][o.h.Name()].List().Has(order.Key)
		return order.Key != "" && !has && s.Trips(slot, []string{order.Key}, o.h.Now()).To(o.h.Name(), order.Key, time.Time{}).Package != ""
	})
	for _, other := range o.nodesThatGoFirst(s, slot) {
		maps.DeleteFunc(due, func(ref string, _ model.CertificateOrder) bool { return s.Keys[slot][other].Orders[ref].Index != 0 })
	}
	return due
}

// nodesThatGoFirst returns the nodes that share this node's token, and carry out an order before this node does. The nodes take turns in the
// order of their names. Nobody waits for a node that is offline or whose slot is closed.
func (o *Objects) nodesThatGoFirst(s *state.State, slot string) []string {
	return slices.DeleteFunc(slices.Clone(coverage.Tokens(s.Slots[slot].SameCertificates()).Others(o.h.Name())), func(other string) bool {
		return other > o.h.Name() || !o.deps.Answers(other) || s.Slots[slot].Seats[other].State != model.Active
	})
}

// applyOrders changes the token, and reports the orders that a new listing shows to be done.
func (o *Objects) applyOrders(ctx context.Context, slot string, token *hsm.Token, orders map[string]model.CertificateOrder) error {
	if err := o.refuseOrders(ctx, slot, orders); err != nil || len(orders) == 0 {
		return err
	}

	refs := slices.Sorted(maps.Keys(orders))
	// Removals come last, so that no key is without a certificate.
	slices.SortStableFunc(refs, func(a, b string) int { return len(orders[b].DER) - len(orders[a].DER) })
	act := acts.Act{Caller: o.h.Self(), Permission: model.MaySynchronize, Name: "certs.obey", Object: "slot/" + slot,
		Detail: fmt.Sprintf("%s, as ordered for all nodes: SHA-256 %s", acts.Plural(len(refs), "certificate"), strings.Join(refs, " "))}

	return o.h.Acts.Do(ctx, act, func() error {
		failed := o.writeCertificates(ctx, slot, token, refs, orders)
		return o.reportDone(ctx, slot, failed, func(listed hsm.Objects) (done []uint64, left string) {
			for _, ref := range refs {
				if add, remove := o.remainingSteps(slot, listed, ref, orders[ref]); !add && len(remove) == 0 {
					done = append(done, orders[ref].Index)
				} else {
					left = "certificate " + acts.Short(ref)
				}
			}
			return done, left
		})
	})
}

// reportDone lists the token again, and tells the cluster which orders are done. check gets the listing. It returns the indexes of those
// orders, and describes in left an object whose order is not done. failed is the error of the attempt, and is part of the result.
func (o *Objects) reportDone(ctx context.Context, slot string, failed error, check func(hsm.Objects) (done []uint64, left string)) error {
	if err := o.deps.Keys.Report(ctx, slot); err != nil {
		return errors.Join(failed, err)
	}

	_, listed, err := o.openToken(slot)
	if err != nil {
		return errors.Join(failed, err)
	}

	done, left := check(listed.objects)
	if left != "" && failed == nil {
		failed = fmt.Errorf("the token does not show the change of the %s", left)
	}
	if len(done) > 0 {
		_, err = o.h.Cluster.Apply(ctx, &commands.ReportOrders{Slot: slot, Done: done}, o.h.Self())
	}
	return errors.Join(failed, err)
}

// refuseOrders reports the orders that this node must not carry out, and removes them from the map.
func (o *Objects) refuseOrders(ctx context.Context, slot string, orders map[string]model.CertificateOrder) error {
	// Only the orders of clients need a check, and only those that another node has taken.
	if !slices.ContainsFunc(slices.Collect(maps.Values(orders)), func(c model.CertificateOrder) bool { return c.Client != "" && c.Node != o.h.Name() }) {
		return nil
	}
	if err := o.deps.Keys.Look(ctx, slot); err != nil { // the slot may just have been opened
		return err
	}

	_, listed, err := o.openToken(slot)
	if err != nil {
		return err
	}

	report := &commands.ReportOrders{Slot: slot}
	for ref, order := range orders {
		if key := o.deniedKey(o.h.State(), slot, listed, ref, order); key != "" {
			report.Refused = append(report.Refused, model.RefusedOrder{Index: order.Index, Key: key})
			delete(orders, ref)
		}
	}

	if len(report.Refused) > 0 {
		_, err = o.h.Cluster.Apply(ctx, report, o.h.Self())
	}
	return err
}

// writeCertificates carries out orders on the token. It pauses the scans of the token, which would otherwise report a certificate as deleted
// while it is being renamed.
func (o *Objects) writeCertificates(ctx context.Context, slot string, token *hsm.Token, refs []string, orders map[string]model.CertificateOrder) error {
	defer o.deps.Keys.Pause(slot)()
	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	for _, ref := range refs {
		add, remove := o.remainingSteps(slot, objects, ref, orders[ref])
		for _, c := range remove {
			err = errors.Join(err, token.Destroy(ctx, c.Ref))
		}
		if add {
			err = errors.Join(err, token.StoreCertificates(ctx, []hsm.Certificate{certificateOf(orders[ref])}))
		}
		if add || len(remove) > 0 {
			o.deps.Changed(slot, "a client has changed a certificate")
		}
	}

	return err
}

// remainingSteps returns what is left to do for an order: whether to store its certificate, and which objects to remove.
func (o *Objects) remainingSteps(slot string, objects hsm.Objects, ref string, order model.CertificateOrder) (add bool, remove []hsm.Certificate) {
	add = len(order.DER) > 0
	if order.Key != "" {
		has := keyforms.ByFingerprint(objects, []string{order.Key})[order.Key].Class != ""
		// A node that lacks the key gets the certificate together with the key, by synchronization.
		if (add && !has) || o.superseded(slot, ref, order) {
			return false, nil
		}
	}

	if o.removesFalseIssuer(order) && isNeeded(objects, ref) {
		return false, nil
	}

	for _, c := range objects.Certificates {
		switch {
		case len(order.DER) == 0 && o.replaced(slot, order.Key, c):
			remove = append(remove, c)
		case keyforms.Digest(c.DER) != ref:
		case add && c.Label == string(order.Label) && bytes.Equal(c.ID, order.ID):
			add = false
		default:
			remove = append(remove, c)
		}
	}

	return add, remove
}

// replaced reports whether c is a key's own certificate, and other nodes have replaced it by a newer one. An order that removes the newer
// certificate must remove c as well, because synchronization never takes away a key's last certificate.
func (o *Objects) replaced(slot, key string, c hsm.Certificate) bool {
	if key == "" || keyforms.Certified(c) != key {
		return false
	}
	s := o.h.State()
	return entries.In(s, s.Slots[slot], o.h.Now()).Goal(o.h.Name(), key).WasReplaced(entries.Digest(c.DER))
}

// superseded reports whether a later change has made an order pointless, as can happen while a node is offline. An order to store a
// certificate is superseded if the key was destroyed or the certificate was replaced since. An order to remove one is superseded if the
// certificate was added again.
func (o *Objects) superseded(slot, ref string, order model.CertificateOrder) bool {
	s := o.h.State()
	if _, destroyed := s.Destruction(slot, order.Key); destroyed {
		return len(order.DER) > 0
	}
	latest := entries.In(s, s.Slots[slot], o.h.Now()).Goal(o.h.Name(), order.Key).Object(ref[:model.CertDigestLength])
	if len(order.DER) > 0 {
		return latest.Replaced && latest.Removed > reconcile.Version(order.Index)
	}
	return latest.Held() && latest.Added > reconcile.Version(order.Index)
}
