// This file works out which keys other nodes lack, and which of them can go into one package for which receivers.

package keysync

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// Plan returns the keys of a slot that the named nodes lack, or by default all other nodes.
func (y *Builder) Plan(slot string, to []string) (coverage.Plan, error) {
	p := coverage.Plan{Slot: slot, Receivers: []coverage.Receiver{}, Keys: []coverage.PlannedKey{}}
	return y.plan(p, to, func(_ string, _, theirs model.Held) bool { return theirs.Fingerprint == "" })
}

// PlanCertificates returns the keys of this node whose names or certificates other nodes do not have yet.
func (y *Builder) PlanCertificates(slot string, to []string) (coverage.Plan, error) {
	updates := coverage.UpdatesIn(y.h.State(), slot, y.h.Now())
	p := coverage.Plan{Slot: slot, Receivers: []coverage.Receiver{}, Keys: []coverage.PlannedKey{}, Certificates: true}
	return y.plan(p, to, func(node string, mine, theirs model.Held) bool {
		return updates.Helps(y.h.Name(), node, mine, theirs)
	})
}

// plan fills in p for the nodes in to, or for all other nodes if to is empty. lacks reports whether a node needs a key, given this
// node's copy and that node's.
func (y *Builder) plan(p coverage.Plan, to []string, lacks func(node string, mine, theirs model.Held) bool) (coverage.Plan, error) {
	slot := p.Slot
	s := y.h.State()
	me := y.h.Name()
	if _, ok := s.Slots[slot].Seats[me]; !ok {
		return coverage.Plan{}, y.h.NoSlot(slot)
	}

	names := to
	if len(names) == 0 {
		names = slices.DeleteFunc(slices.Sorted(maps.Keys(s.Nodes)), func(n string) bool { return n == me })
	}

	lacking := map[string][]string{}
	same := coverage.SameTokens(s.Slots[slot])
	if p.Certificates {
		same = s.Slots[slot].SameCertificates()
	}

	for _, name := range names {
		if _, ok := s.Nodes[name]; !ok || name == me {
			return coverage.Plan{}, acts.Refuse("%q is not another node of this cluster", name)
		}

		r := y.plannedReceiver(s, slot, name, p.Certificates)
		if same.Same(me, name) {
			r.Problem = fmt.Sprintf("it sees the same token as %s, so it already has these keys", me)
			p.Receivers = append(p.Receivers, r)
			continue
		}

		for fp, mine := range s.Keys[slot][me].List().All() {
			theirs, has := s.Keys[slot][name].List().Lookup(fp)
			if !has { // another node with the same token may have listed it first
				theirs = s.Keys[slot][same.Holder(s.Keys[slot], name, fp)].List().Get(fp)
			}
			if lacks(name, mine, theirs) {
				lacking[fp] = append(lacking[fp], name)
				r.Lacks++
			}
		}

		p.Receivers = append(p.Receivers, r)
	}

	for fp, names := range lacking {
		p.Keys = append(p.Keys, y.plannedKey(s, slot, fp, names, p.Certificates))
	}

	slices.SortFunc(p.Keys, func(a, b coverage.PlannedKey) int {
		return cmp.Or(cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.ID, b.Key.ID))
	})
	return p, nil
}

// plannedReceiver returns a node as a receiver, with the reason if it cannot get a package. certs says that it is to get only certificates.
func (y *Builder) plannedReceiver(s *state.State, slot, name string, certs bool) coverage.Receiver {
	me := y.h.Name()
	r := coverage.Receiver{Node: name}
	r.Keys, r.Problem = y.trust.receiver(s, slot, name, certs)
	if seats := s.Slots[slot]; r.Problem == "" && !certs && seats.Lowers(me, name) {
		r.Problem = seats.TooLow(me, name)
	}
	return r
}

// plannedKey returns a key that the nodes in names lack, with the reason if it cannot be sent. certs says that they lack only certificates.
func (y *Builder) plannedKey(s *state.State, slot, fp string, names []string, certs bool) coverage.PlannedKey {
	h := s.Keys[slot][y.h.Name()].List().Get(fp)
	if certs && coverage.ObstacleCode(h.Obstacle) != coverage.ObstacleFormat {
		h.Obstacle = "" // certificates are copied without their key
	}
	if _, ordered := s.Destruction(slot, fp); ordered {
		h.Obstacle = coverage.ObstacleDestroyed
	}

	problem := coverage.ObstacleWords(h.Obstacle)
	if problem == "" && !certs {
		names, problem = capableReceivers(s, slot, names, h.Type)
	}
	key := coverage.KeyName{ID: h.ID, Label: h.Label, Type: h.Type, Class: h.Class, Fingerprint: fp}
	return coverage.PlannedKey{Key: key, For: names, Problem: problem}
}

// capableReceivers returns the nodes that can receive keys of a type. If none can, it returns all nodes and the reasons.
func capableReceivers(s *state.State, slot string, nodes []string, typ string) (list []string, why string) {
	var reasons []string
	for _, node := range nodes {
		if why := coverage.CannotReceive(s, slot, node, typ); why != "" {
			reasons = append(reasons, why)
		} else {
			list = append(list, node)
		}
	}
	if len(list) == 0 {
		return nodes, strings.Join(reasons, "; ")
	}
	return list, ""
}

// choose selects the receivers and keys of a plan for one package. named says that the user has named the receivers, so that a problem
// with any of them is an error.
func choose(p coverage.Plan, named bool) (receivers []coverage.Receiver, keys []string, err error) {
	var problems []string
	for _, r := range p.Receivers {
		switch {
		case r.Problem != "":
			problems = append(problems, r.Node+": "+r.Problem)
		case r.Lacks > 0:
			receivers = append(receivers, r)
		}
	}

	if (named && len(problems) > 0) || (len(receivers) == 0 && len(problems) > 0) {
		return nil, nil, acts.Refuse("no package can be created for %s", strings.Join(problems, "; "))
	}

	if len(receivers) == 0 {
		hint := ". Names and certificates of keys that they have are sent in a certificate package (--certificates)"
		if p.Certificates {
			hint = ""
		}
		return nil, nil, acts.Refuse("the receivers already have every %s of slot %q: there is nothing to send%s", p.Noun(), p.Slot, hint)
	}

	var chosen []coverage.PlannedKey
	most := MaxPackaged
	for _, k := range p.Keys {
		wanted := slices.ContainsFunc(receivers, func(r coverage.Receiver) bool { return slices.Contains(k.For, r.Node) })
		switch {
		case !wanted:
		case k.Problem != "":
			problems = append(problems, fmt.Sprintf("key %q: %s", cmp.Or(k.Key.Label, k.Key.ID), k.Problem))
		default:
			most = min(most, PackageSize(k.Key.Type))
			chosen = append(chosen, k)
		}
	}

	if len(chosen) == 0 {
		return nil, nil, acts.Refuse("none of the missing keys of slot %q can be copied: %s", p.Slot, strings.Join(problems, "; "))
	}

	chosen = chosen[:min(len(chosen), most)]
	receivers = slices.DeleteFunc(receivers, func(r coverage.Receiver) bool { // drop the receivers for which no key is left
		return !slices.ContainsFunc(chosen, func(k coverage.PlannedKey) bool { return slices.Contains(k.For, r.Node) })
	})

	for _, k := range chosen {
		keys = append(keys, k.Key.Fingerprint)
	}
	return receivers, keys, nil
}

// checkSameTypes returns an error if one receiver cannot accept a key that is meant for another. Each receiver imports all keys of the
// package that it lacks.
func checkSameTypes(s *state.State, slot, from string, receivers []coverage.Receiver, keys []string) error {
	for _, fp := range keys {
		var can, cannot []string
		var why string
		for _, r := range receivers {
			has := s.Keys[slot][r.Node].List().Has(fp)
			if reason := coverage.CannotReceive(s, slot, r.Node, s.Keys[slot][from].List().Get(fp).Type); reason != "" && !has {
				cannot = append(cannot, r.Node)
				why = cmp.Or(why, reason)
			} else {
				can = append(can, r.Node)
			}
		}

		if why != "" {
			return acts.Refuse("%s. Or create one package for %s, and one for %s", why, coverage.ListOf(can), coverage.ListOf(cannot))
		}
	}

	return nil
}

// MaxPackaged bounds the keys of one package; what is left goes into the next.
const MaxPackaged = 5000

// PackageSize is MaxPackaged for a package that has a key of some type.
func PackageSize(typ string) int {
	if pubkey.IsMLDSA(typ) {
		return syncpkg.MaxMLDSA
	}
	return MaxPackaged
}

// A user who has just created a slot should not have to retry, so a package waits for what follows from that.
const (
	selfTestTimeout = 3 * time.Minute  // for the self-test of an active token; a distant HSM takes minutes
	settleTimeout   = 20 * time.Second // for the rest, such as a transport key
)

// awaitSelfTests waits until the wrapping scheme is known for the named nodes, or for all reachable ones. The plan refuses nodes whose
// scheme is still unknown then.
func (y *Builder) awaitSelfTests(ctx context.Context, slot string, to []string) {
	y.awaitSeats(ctx, selfTestTimeout, slot, to, func(s model.Slot, node string) bool {
		from := s.Seats[y.h.Name()]
		receiver := s.Seats[node]
		return from.State == model.Active && receiver.State == model.Active && coverage.Settling(s, y.h.Name(), node) &&
			(from.Sends == coverage.Untested || receiver.Opens == coverage.Untested)
	})
	y.awaitSeats(ctx, settleTimeout, slot, to, func(s model.Slot, node string) bool { return coverage.Settling(s, y.h.Name(), node) })
}

// awaitSeats waits until pending is false for the named nodes, or for all others of the slot. It ignores those that do not answer.
func (y *Builder) awaitSeats(ctx context.Context, limit time.Duration, slot string, to []string, pending func(s model.Slot, node string) bool) {
	acts.AwaitState(ctx, y.h.Cluster, limit, func(s *state.State) bool {
		names := to
		if len(names) == 0 {
			names = slices.Collect(maps.Keys(s.Slots[slot].Seats))
		}
		return !slices.ContainsFunc(names, func(node string) bool {
			return node != y.h.Name() && y.deps.Peers.Seen(node).Answers && pending(s.Slots[slot], node)
		})
	})
}
