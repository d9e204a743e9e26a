package retry

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoff(t *testing.T) {
	b := Backoff{First: time.Second, Most: 5 * time.Second}
	var pauses []time.Duration
	for i := range 6 {
		if i == 5 {
			b.Reset()
		}
		pauses = append(pauses, b.Next()/time.Second)
	}
	if want := []time.Duration{1, 2, 4, 5, 5, 1}; !slices.Equal(pauses, want) {
		t.Errorf("the pauses are %v seconds, not %v", pauses, want)
	}
}

func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := Backoff{First: time.Minute, Most: time.Hour}
		began := time.Now()
		if err := b.Wait(t.Context()); err != nil || time.Since(began) != time.Minute {
			t.Errorf("waited %v: %v", time.Since(began), err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Wait(ctx); err != context.DeadlineExceeded || time.Since(began) != time.Minute+time.Second {
			t.Errorf("waited %v: %v", time.Since(began), err)
		}
	})
}

func TestRest(t *testing.T) {
	var r Rest
	for i, c := range []struct{ took, want time.Duration }{
		{5 * time.Millisecond, 100 * time.Millisecond},
		{time.Hour, longRest}, // suspended
		{5 * time.Millisecond, 100 * time.Millisecond},
		{time.Second, longRest},
		{time.Second, 20 * time.Second}, // the work is slow
		{time.Hour, 20 * time.Second},
	} {
		if got := r.After(c.took, 20); got != c.want {
			t.Errorf("run %d took %v: the pause is %v, want %v", i+1, c.took, got, c.want)
		}
	}
}
