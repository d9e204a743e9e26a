// This file finds nodes of another cluster with the same ID. There is one if a cluster was restored, and its old nodes run again.
//
// The restored side asks at the addresses of the lost nodes. The old side finds a stranger at the address of one of its members. An
// answer is not verified, because the two sides have different owners. So it raises an alert, and decides nothing.

package peers

import (
	"cmp"
	"context"
	"crypto/x509"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

const (
	often  = 5 * time.Second
	seldom = 10 * time.Minute

	// aftermath is how long after a restore the old machines are likely to come back.
	aftermath = 30 * 24 * time.Hour
)

// A Twin is a running node of another cluster with the same ID.
type Twin struct {
	Node    string // as it calls itself
	Address string
	Member  string // the member of this cluster that has the address; empty at the address of a lost node
}

// A TwinProbe reports whether a node of another generation of the cluster answers at an address. See link.Link.Twin.
type TwinProbe func(ctx context.Context, address string) (node string, identity *x509.Certificate, found bool)

// TwinAddresses returns the sorted addresses of the members.
func TwinAddresses(s *state.State) (list []string) {
	for _, n := range s.Nodes {
		list = append(list, n.PeerAddress)
	}
	slices.Sort(list)
	return list
}

// FindTwins asks at the addresses of the members in apart, whose health checks have met another generation, and at the addresses in lost
// that no member has. A rehearsal asks nobody: the real cluster is expected to run.
func FindTwins(ctx context.Context, s *state.State, apart, lost []string, probe TwinProbe) []Twin {
	if s.IsRehearsal() {
		return nil
	}

	var places []Twin
	for _, name := range apart {
		places = append(places, Twin{Address: s.Nodes[name].PeerAddress, Member: name})
	}

	taken := TwinAddresses(s)
	for _, address := range lost {
		if !slices.Contains(taken, address) {
			places = append(places, Twin{Address: address})
		}
	}

	var asked sync.WaitGroup
	for i, place := range places {
		asked.Go(func() {
			node, identity, found := probe(ctx, place.Address)
			// A member with its own key was forced to continue or was left behind, and can say so itself.
			if found && !wasMemberSinceRestore(s, place.Member, model.KeyHash(identity)) {
				places[i].Node = node
			}
		})
	}
	asked.Wait()

	places = slices.DeleteFunc(places, func(t Twin) bool { return t.Node == "" })
	slices.SortFunc(places, func(a, b Twin) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Address, b.Address)) })
	return places
}

// wasMemberSinceRestore reports whether an identity key is that of a member, or of a node that a forced recovery has left behind since
// the last restore.
func wasMemberSinceRestore(s *state.State, member, key string) bool {
	f, left := s.LeftBehind(key)
	return s.Nodes[member].Had(key) || (left && s.Backup.After != nil && f.Time.After(s.Backup.After.Time))
}

// TwinPause returns how long to wait until the lost nodes are sought again. Their addresses may belong to other machines one day, which
// should not get a connection every few seconds.
func TwinPause(s *state.State, found []Twin, now time.Time) time.Duration {
	if after := s.Backup.After; len(found) > 0 || after == nil || s.Unfinished() || now.Sub(after.Time) < aftermath {
		return often
	}
	return seldom
}
