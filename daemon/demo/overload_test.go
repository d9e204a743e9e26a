package demo

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/api"
)

func TestStepsAreRepeatedWhileBusy(t *testing.T) {
	for _, c := range []struct {
		failures []api.Code
		attempts int
	}{
		{[]api.Code{api.NoLeader, api.Uncertain, api.Refused}, 4},
		{slices.Repeat([]api.Code{api.NoLeader}, 100), maxAttempts},
		{[]api.Code{api.Refused}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			cluster := &Cluster{opts: Options{Out: io.Discard}}
			err := cluster.repeatWhileBusy(t.Context(), func(context.Context) error {
				attempts++
				if attempts > len(c.failures) {
					return nil
				}
				return fmt.Errorf("creating a slot: %w", &api.Error{Code: c.failures[attempts-1]})
			})
			if attempts != c.attempts || (err == nil) != (attempts > len(c.failures)) {
				t.Errorf("%s first: %d attempts, and then %v", c.failures[0], attempts, err)
			}
		})
	}
}

func TestSlowNodeIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		n := &Node{Name: "node1", out: &out}
		began := time.Now()
		err := n.Await(t.Context(), "it answers", func() (bool, error) { return time.Since(began) > 5*time.Minute, nil })
		if err != nil || !strings.Contains(out.String(), "Still waiting until it answers") {
			t.Errorf("%v, after the output %q", err, out.String())
		}
	})
}
