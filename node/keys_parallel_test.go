package node

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/issuing"
)

func TestRemovalOnAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	r, labels := newRetiring(t, 3), []string{"a", "b", "c"}
	for i, fp := range r.make(labels...) {
		var wg sync.WaitGroup
		errs := make([]error, len(r.members))
		for n, m := range r.members {
			wg.Go(func() { errs[n] = m.Keys.RemoveHere(t.Context(), console, "zones", fp, labels[i], false) })
		}
		wg.Wait()
		keeper := slices.IndexFunc(errs, func(err error) bool { return acts.IsRefusal(err) || errors.Is(err, cluster.Conflict) })
		if keeper < 0 || !slices.Contains(errs, nil) {
			t.Fatalf("key %s: %v, want a removal and a refusal", labels[i], errs)
		}
		if o, err := r.members[keeper].Sync.Here(t.Context(), "zones"); err != nil || len(keysNamed(o, labels[i])) != 1 {
			t.Errorf("key %s is gone from the node that has refused: %v", labels[i], err)
		}
	}
}

// Each node asks again while another has the claim, so one of them asks just after that has ended.
func TestCreationOnAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "web", cluster.Generated)
	for _, label := range []string{"a", "b", "c", "d"} {
		var wg sync.WaitGroup
		errs := make([]error, len(members))
		for n, m := range members {
			wg.Go(func() {
				for range 20 {
					if _, errs[n] = m.Issuing.Create(t.Context(), console, "web", issuing.NewKey{Label: label}); errs[n] == nil {
						return
					}
				}
			})
		}
		wg.Wait()
		if failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(failed) != len(members)-1 {
			t.Errorf("key %s was created %d times: %v", label, len(members)-len(failed), failed)
		}
	}
}
