package guess

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var start = time.Unix(1e9, 0)

// The model saves up seconds, and pays an interval for each guess. The table has room for the keys in use only if it forgets
// earlier ones.
func TestRateOnModel(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		burst := 1 + r.IntN(10)
		interval := 1 + r.IntN(10)

		l := New[int](Rule{Burst: burst, Interval: time.Duration(interval) * time.Second}, 3)
		now := start
		for round := range 3 {
			var spent [3]int
			for step := range 200 {
				if r.IntN(8) == 0 {
					pause := r.IntN(4 * interval)
					now = now.Add(time.Duration(pause) * time.Second)
					for i := range spent {
						spent[i] = max(0, spent[i]-pause)
					}
				}

				i := r.IntN(3)
				key := 3*round + i
				want := spent[i]+interval <= burst*interval
				if waits := now.Before(l.Record(key, now).Until); waits == want || l.Allow(key, now) != want {
					t.Fatalf("seed %d, round %d, step %d: allowed should be %v", seed, round, step, want)
				}
				if want {
					spent[i] += interval
				}
			}

			now = now.Add(time.Hour)
		}
	}
}

// The model counts down the seconds that each key must wait.
func TestWaitsOnModel(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	l := New[int](Rule{Wait: func(count int) time.Duration { return time.Duration(count/2) * time.Second }}, 0)
	now := start
	var count, left [3]int
	for step := range 20_000 {
		switch key, action := r.IntN(3), r.IntN(20); {
		case action == 0:
			l.Reset(key)
			count[key] = 0
			left[key] = 0
		case action < 6:
			now = now.Add(time.Second)
			for i := range left {
				left[i]--
			}
		default:
			want := left[key] <= 0
			if want {
				count[key]++
				left[key] = count[key] / 2
			}
			if l.Allow(key, now) != want || l.Record(key, now).Count != count[key] {
				t.Fatalf("step %d: want %v and a count of %d", step, want, count[key])
			}
		}
	}
}

func TestFullTable(t *testing.T) {
	l := New[int](Rule{Burst: 2, Interval: time.Minute}, 10)
	allowed := 0
	for i := range 3000 {
		if l.Allow(i%1000, start) {
			allowed++
		}
	}
	if allowed != 2*(10+1) || len(l.records) != 10 {
		t.Errorf("%d guesses, %d records", allowed, len(l.records))
	}
}

func TestParallelGuesses(t *testing.T) {
	l := New[string](Rule{Burst: 5, Interval: time.Minute}, 0)
	var before, after atomic.Int32
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			if l.Allow("counted before", start) {
				before.Add(1)
			}
			leave, _ := l.Turn(t.Context(), "counted after")
			defer leave()
			if !start.Before(l.Record("counted after", start).Until) {
				after.Add(1)
				runtime.Gosched()
				l.Allow("counted after", start)
			}
		})
	}

	all.Wait()
	if before.Load() != 5 || after.Load() != 5 || len(l.turns) != 0 {
		t.Errorf("%d and %d guesses, %d turns left", before.Load(), after.Load(), len(l.turns))
	}

	ctx, cancel := context.WithCancel(t.Context())
	l.Turn(ctx, "taken")
	cancel()
	if _, err := l.Turn(ctx, "taken"); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled wait: %v", err)
	}
}
