package fsm

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// This file is the check for losses on the node that proposes a command. It covers what apply cannot decide:
//
//   - An act that removes a key or a token names the keys that it loses, and its node writes that list. Only the node can check that a
//     person has seen them.
//   - A node gives up its history outside the log.
//   - Under nodeLossesUnchecked, apply lets a node be removed whatever is lost.

// Acts in which a node gives up its replicated state. The Keys of such an act are the copies in escrow that go with it.
const (
	ActRejoin = "cluster.rejoin"
	ActLeave  = "cluster.leave"
)

// NoLoss is the ID of the empty loss. A request with it says that a person has seen the consequences, and that no lost key was among them.
var NoLoss = lossID(summarizeLosses(nil))

// JoinLosses returns the ID for a request that runs on several nodes in turn, from the ID of the loss on each. It is "" if none has one.
func JoinLosses(ids ...string) string {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == "" })
	slices.Sort(ids)
	return strings.Join(slices.Compact(ids), lossSeparator)
}

// AcceptsLoss reports whether a given ID accepts all that a needed one names. Both may be from JoinLosses.
func AcceptsLoss(given, needed string) bool {
	ids := strings.Split(given, lossSeparator)
	for one := range strings.SplitSeq(needed, lossSeparator) {
		if !slices.ContainsFunc(ids, func(id string) bool { return coversLoss(id, one) }) {
			return false
		}
	}
	return true
}

// WithLossID returns a refusal that keeps its code and text, and that the request can overcome with the ID of a loss.
func WithLossID(refusal error, id string) error { return &lossRefusal{refusal, id} }

type lossRefusal struct {
	error
	id string
}

func (r *lossRefusal) Unwrap() error { return r.error }

// CheckLoss refuses a command of a node unless the caller has the ID of all that it loses, including the keys that the command itself
// names. The command must be proposed by the returned caller, for whom apply accepts the same loss and no other.
func (s *State) CheckLoss(cmd Command, caller Caller, node string) (Caller, error) {
	s = s.Whole()
	for id := range strings.SplitSeq(caller.loss, lossSeparator) {
		if err := checkLossID(id); err != nil {
			return caller, err
		}
	}

	r := cmd.rules().loss
	losses := s.foresee(cmd, Meta{Node: node, Actor: caller.Actor})
	if refusal := s.refuseUnless(caller.loss, losses, r, caller.Actor); refusal != nil {
		return caller, refusal
	}
	return caller.AcceptLoss(lossID(summarizeLosses(r.unnamed(s, losses)))), nil
}

// LossesInTurn returns the ID of what each of some nodes loses when one after the other runs an act, or "" for those that lose nothing.
func (s *State) LossesInTurn(act *BeginAct, nodes []string) (ids []string) {
	for _, losses := range s.Whole().foreseeInTurn(act, nodes) {
		id := ""
		if len(losses) > 0 {
			id = lossID(summarizeLosses(losses))
		}
		ids = append(ids, id)
	}
	return ids
}

// lossToConfirm returns the refusal that a person gets for a command without a loss ID, from CheckLoss or from apply. after is the result of
// the command on the first of the nodes.
func (s *State) lossToConfirm(cmd Command, m Meta, nodes []string, after *State) *Error {
	r := cmd.rules().loss
	if !r.confirmed {
		if _, err := s.checkLosses(after, cmd, m); err != nil {
			return AsError(err)
		}
		return nil
	}

	act, begins := cmd.(*BeginAct)
	if !begins {
		return s.refuseUnless("", s.foresee(cmd, m), r, m.Actor)
	}

	refusal := s.refuseUnless("", slices.Concat(s.foreseeInTurn(act, nodes)...), r, m.Actor)
	if refusal != nil {
		refusal.Loss = JoinLosses(s.LossesInTurn(act, nodes)...)
	}
	return refusal
}

// foresee returns all that a command would lose. It returns nothing for a command that apply refuses for another reason. An act is never
// such a command, because it names its losses, so that apply would not stop it if that reason went away meanwhile.
func (s *State) foresee(cmd Command, m Meta) []loss {
	after := s.scratchCopy()
	act, begins := cmd.(*BeginAct)
	if !begins {
		if cmd.apply(after, m) != nil {
			return nil
		}
		return compareAvailability(s, after, nil)
	}

	switch act.Act {
	case seatRemove:
		after.Acts = with(s.Acts, "", Act{Act: seatRemove, Object: act.Object, Node: m.Node})
	case keyRemoveHere:
		if !after.markRemoval(act, m.Node) { // a new key on a YubiKey may overwrite what its module does not list
			return []loss{{slot: act.Slot, key: act.Detail, name: "objects that the HSM does not list"}}
		}
	default:
		after.giveUpEscrow(act)
	}
	return compareAvailability(s, after, act.Offline.Items())
}

// foreseeInTurn is foresee for each of some nodes, after the earlier ones have left the slot.
func (s *State) foreseeInTurn(act *BeginAct, nodes []string) (list [][]loss) {
	s = s.scratchCopy()
	for _, node := range nodes {
		m := Meta{Node: node}
		list = append(list, s.foresee(act, m))
		if act.Act == seatRemove {
			s.removeSeat(act.Slot, node, s.Protocol(), m)
		}
	}
	return list
}

// giveUpEscrow drops the copies in escrow that an act of giving up a history names. s must be a copy.
func (s *State) giveUpEscrow(act *BeginAct) {
	if act.Act != ActRejoin && act.Act != ActLeave {
		return
	}

	s.Escrow.Keys = maps.Clone(s.Escrow.Keys)
	for _, k := range act.Keys.Items() {
		delete(s.Escrow.Keys, k.Fingerprint)
	}
}

// GivingUp returns an act that describes how a node gives up its history after the time forked, for a review and for CheckLoss. It is
// never proposed.
func (s *State) GivingUp(act, node string, forked time.Time) *BeginAct {
	var keys []ActKey
	for _, fp := range sorted(s.Escrow.Keys) {
		if s.Escrow.Keys[fp].Time.After(forked) {
			keys = append(keys, ActKey{Fingerprint: fp})
		}
	}
	return &BeginAct{Act: act, Object: "node/" + node, Permission: MayManageNodes, Keys: ListOf(keys...)}
}

// ReviewAsFormer is Review on a node that may have applied its own removal. A review tries the command, which only a member can send.
func (s *State) ReviewAsFormer(ctx context.Context, cmd Command, caller Caller, node string) error {
	s = s.Whole()
	if _, member := s.Nodes[node]; !member {
		s = s.scratchCopy()
		s.Nodes = with(s.Nodes, node, Node{Name: node, Status: Connected, Protocol: Protocol})
	}
	return s.Review(ctx, cmd, caller)
}

// CheckRejoin checks a node that is about to give up its history after the time forked. It refuses if that would lose keys whose only
// copies were put in escrow since then, unless the caller accepts the loss. It returns a description of an accepted loss for the audit log.
func (s *State) CheckRejoin(caller Caller, forked time.Time) (accepted string, err error) {
	act := s.GivingUp(ActRejoin, "", forked)
	if _, err := s.CheckLoss(act, caller, ""); err != nil {
		return "", err
	}
	if losses := s.foresee(act, Meta{}); len(losses) > 0 {
		_, accepted = describeLosses(losses)
	}
	return accepted, nil
}
