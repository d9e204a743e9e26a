package demo

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/api"
)

func TestStepsAreRepeatedWhileBusy(t *testing.T) {
	for _, c := range []struct {
		code               api.Code
		failures, attempts int
	}{
		{api.NoLeader, 3, 4},
		{api.Uncertain, 100, maxAttempts},
		{api.Refused, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			cluster := &Cluster{opts: Options{Out: io.Discard}}
			err := cluster.repeatWhileBusy(t.Context(), func(context.Context) error {
				if attempts++; attempts > c.failures {
					return nil
				}
				return fmt.Errorf("creating a slot: %w", &api.Error{Code: c.code})
			})
			if attempts != c.attempts || (err == nil) != (attempts > c.failures) {
				t.Errorf("%s: %d attempts, and then %v", c.code, attempts, err)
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
