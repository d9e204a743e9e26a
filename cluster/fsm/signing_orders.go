package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A PKCS#11 client changes a slot, not one token. The commands in this file order the other nodes to repeat what the client has done on one
// node. Nodes send them within a running act, which was authorized and recorded under the client's name.
//
// An order waits in the Inventory of a node until that node reports it as done or refused. A node "judges" an order by checking that it
// changes only the certificates of keys that the client may use. A "claim" stands for a key or a name that a running act changes, and keeps
// other acts from changing it at the same time.

func applyOrderCertificate(c *commands.OrderCertificate, s *state.State, m model.Meta) error {
	act, err := s.RunningAct(c.Act, c.Slot, m, commands.ActCertificateImport, model.ActCertificateChange, commands.ActKeyRename)
	if err != nil {
		return err
	}
	if err := keepRemoved(s, c, act, m); err != nil {
		return err
	}

	order := c.Order
	order.ByClient = len(order.DER) > 0 && act.Actor.Kind == model.ByClient
	if s.Replays(earlier.ClientCertificatesUnmarked) {
		order.ByClient = false
	}
	order.Index = s.Index
	order.Client = ""
	order.Node = ""
	if !s.Replays(earlier.OrdersOmitClient) {
		if act.Actor.Kind == model.ByClient {
			order.Client = act.Actor.Name
			order.Node = m.Node
		}
	}

	for _, node := range c.Nodes {
		inv, err := s.InventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}
		inv.Orders = cow.With(inv.Orders, c.SHA256, order)
		if inv.OrderBytes() > model.MaxOrderBytes {
			return model.Refuse("orders-full", node, c.Slot)
		}
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}

	return nil
}

func applyReportOrders(c *commands.ReportOrders, s *state.State, m model.Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	if len(inv.Orders)+len(inv.Freezing)+len(inv.Attributes) == 0 {
		return nil
	}

	orders := inv.Orders
	inv = inv.WithoutFreezing(c.Done)
	inv = inv.WithoutAttributeOrders(c.Changed)
	inv.Orders = maps.Clone(inv.Orders)
	maps.DeleteFunc(inv.Orders, func(_ string, o model.CertificateOrder) bool {
		return slices.Contains(c.Done, o.Index) || c.Refusal(o) != ""
	})
	if len(inv.Orders) == 0 {
		inv.Orders = nil // as a snapshot has it
	}

	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, inv))
	for _, sha256 := range cow.SortedKeys(orders) {
		if key := c.Refusal(orders[sha256]); key != "" {
			refuseOrder(s, c.Slot, sha256, orders[sha256], key, m)
		}
	}
	return nil
}

// refuseOrder records that a node has refused an order. A new certificate is then removed from all nodes, or it would be copied to this one.
func refuseOrder(s *state.State, slot, sha256 string, o model.CertificateOrder, key string, m model.Meta) {
	detail := fmt.Sprintf("the order of client %s for the certificate with SHA-256 %s would change the certificates of the key %s, which it may not use",
		o.Client, sha256, key)
	if o.Adds {
		detail += "; the certificate is removed from all nodes"
		for node, inv := range s.Keys[slot] {
			if s.Slots[slot].Takes(node) {
				inv.Orders = cow.With(inv.Orders, sha256, model.CertificateOrder{Key: o.Key, Index: s.Index})
				s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
			}
		}
	}
	trail.Record(s, m, model.Entry{Act: model.ActOrderRefused, Object: "slot/" + slot, Result: model.Refused, Detail: detail, Alert: model.AlertDenied,
		Scope: model.NewScope(nil, key)})
}

func applyAbandonKey(c *commands.AbandonKey, s *state.State, m model.Meta) error {
	act, err := s.RunningAct(c.Act, c.Slot, m, commands.ActKeyCreate)
	if err != nil {
		return err
	}

	// The key is new if the sending node has first reported it during the act, and no other node had it earlier.
	first, has := s.Keys[c.Slot][m.Node].List().Lookup(c.Key)
	isNew := has && !first.Since.Before(act.Started) && m.Time.Sub(act.Started) < model.AbandonWithin
	d := model.Destruction{Slot: c.Slot, Key: first, Time: m.Time, By: act.Actor.String(), Reason: model.AbandonedReason, Nodes: map[string]model.Destroyed{}}
	for node, inv := range s.Keys[c.Slot] {
		if h, has := inv.List().Lookup(c.Key); has {
			d.Nodes[node] = model.Destroyed{}
			isNew = isNew && !h.Since.Before(first.Since)
		}
	}

	if !isNew {
		return model.Refuse("not-new", model.Clip(c.Key), c.Slot)
	}
	if err := s.CheckMasterUnused(c.Key); err != nil {
		return err
	}
	return orderDestruction(s, model.EndedByFailure, d)
}

// claimForAct refuses an act if another one already holds one of its claims.
func claimForAct(c *commands.BeginAct, s *state.State, m model.Meta) error {
	claims := c.AllClaims()
	if len(claims) == 0 {
		return nil
	}

	switch other, held := s.Claimant(c.Slot, claims, m.Time); {
	case !held:
		return nil
	case m.Time.Sub(other.Started) >= model.ClaimLife:
		return model.Refuse("name-reserved", other.Node, c.Slot)
	}
	return model.Refuse("claimed", c.Slot)
}
