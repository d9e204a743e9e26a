// This file checks that a cluster may be restored here: none of its nodes still runs, unless this is a rehearsal, and the people in the
// backup could log in and approve.

package restore

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/peers"
)

var errFromRehearsal = acts.Refuse("this backup is from a rehearsal, so no cluster is restored from it: use the backups of the real cluster")

// obstacle returns why a cluster cannot be restored on this node, regardless of who restores it.
func (u *Upload) obstacle(ctx context.Context, s *state.State, rehearsal bool) (err error) {
	switch {
	case s.IsRehearsal():
		err = errFromRehearsal
	case rehearsal:
		err = u.deps.CheckSpare(ctx, rehearse.RealOf(s))
	default:
		err = checkClusterLost(ctx, s, u.deps.PeerAddress)
	}
	if err != nil {
		return err
	}

	if !slices.ContainsFunc(fsm.Restorers(s, nil).Needed, func(name string) bool { return s.Accounts[name].Has(model.SecurityOfficer) }) {
		return acts.Refuse("a restore needs the password of a security officer, and none had chosen one when this backup was created. " +
			`Use a later backup, or create a new cluster with the same slots, and restore the keys with "keyferry backup restore --other-cluster"`)
	}
	return checkPasskeyDomain(s, u.deps.PasskeyDomain)
}

// probeTimeout bounds the probe of a node.
const probeTimeout = 5 * time.Second

const orRehearse = `To practice beside the running cluster, choose a rehearsal ("keyferry cluster restore --rehearsal")`

// checkClusterLost refuses to restore a cluster while one of its nodes answers, sealed or not: there would be two clusters.
func checkClusterLost(ctx context.Context, s *state.State, here string) error {
	asking, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var mu sync.Mutex
	var open, sealed []string

	found := func(list *[]string, n model.Node) {
		mu.Lock()
		defer mu.Unlock()
		*list = append(*list, n.Name+" ("+n.PeerAddress+")")
		slices.Sort(*list)
	}

	var asked sync.WaitGroup
	for _, other := range s.Nodes {
		if other.PeerAddress == here {
			continue // this machine has taken over the address
		}
		asked.Go(func() {
			if peers.SealedAt(asking, other.PeerAddress, s.Cluster.ID) {
				found(&sealed, other)
			}
		})
		asked.Go(func() {
			if _, err := cluster.FetchFingerprint(asking, other.PeerAddress); err == nil {
				found(&open, other)
			}
		})
	}
	asked.Wait()

	switch {
	case len(open) > 0:
		return acts.Refuse("the cluster is not lost: a node answers at the address of %s. "+
			"Let this machine join that node instead, or force one to continue if they have no majority. "+orRehearse, strings.Join(open, " and "))
	case len(sealed) > 0:
		return acts.Refuse("the cluster is not lost: a sealed node runs at the address of %s. "+
			"Run \"keyferry unseal\" there and let this machine join, or stop their daemons first if none can be unsealed. "+orRehearse,
			strings.Join(sealed, " and "))
	}

	return ctx.Err() // after a cancellation, the probes prove nothing
}

// checkPasskeyDomain refuses to restore a cluster whose approvals need passkeys, unless this node's passkey domain covers the WebConf
// address of a lost node.
func checkPasskeyDomain(s *state.State, domain string) error {
	for _, act := range slices.Sorted(maps.Keys(s.Policies)) {
		if !s.Policies[act].Signed {
			continue
		}

		var consoles []string
		for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
			console := s.Nodes[name].WebURL
			if domain != "" && people.CheckPasskeyDomain(domain, console) == nil {
				return nil
			}
			consoles = append(consoles, console)
		}

		return acts.Refuse("the policy on %s needs approvals with passkeys, and those of the cluster would not work here: "+
			"set passkey_domain in the configuration of this node as it was on the lost nodes (%s), and restart it",
			act, strings.Join(consoles, ", "))
	}

	return nil
}
