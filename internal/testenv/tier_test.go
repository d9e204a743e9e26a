package testenv

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func ownPlaces(t *testing.T, count string) *places {
	return &places{prefix: fmt.Sprint("@keyferry-", os.Getpid(), t.Name()), count: count}
}

// Each subtest stands for a process: they share only the names of the sockets.
func TestPlacesAreShared(t *testing.T) {
	var running, started atomic.Int32
	var all sync.WaitGroup
	for range 6 {
		p := ownPlaces(t, "2")
		all.Go(func() {
			t.Run("", func(t *testing.T) {
				p.take(t)
				p.take(t)
				defer running.Add(-1)
				if n := running.Add(1); n > 2 {
					t.Errorf("%d tests run in two places", n)
				}
				for started.Add(1); started.Load() < 2; { // both places are used
					time.Sleep(time.Millisecond)
				}
				time.Sleep(60 * time.Millisecond)
			})
		})
	}

	all.Wait()
}

// Tests that wait for a place must not keep the subtests of its holder from running.
func TestPlacesWithParallelSubtests(t *testing.T) {
	p := ownPlaces(t, "1")
	var ran atomic.Int32
	t.Run("all", func(t *testing.T) {
		for range 20 {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				p.take(t)
				t.Run("", func(t *testing.T) {
					t.Parallel()
					p.take(t)
					ran.Add(1)
				})
			})
		}
	})

	if ran.Load() != 20 || len(p.tests) != 0 {
		t.Errorf("%d subtests ran, and %q still have places", ran.Load(), p.tests)
	}
}

func TestFewSmokeTests(t *testing.T) {
	const root = "../.."
	calls := 0
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		switch {
		case path == root+"/bin" || path == root+"/demo":
			return fs.SkipDir
		case err != nil || !strings.HasSuffix(path, "_test.go"):
			return err
		}
		source, err := os.ReadFile(path)
		calls += bytes.Count(source, []byte("\ttestenv.Smoke("))
		return err
	})
	if err != nil || calls == 0 || calls > 12 {
		t.Errorf("%d tests call Smoke, and make test has time for 1 to 12: %v", calls, err)
	}
}
