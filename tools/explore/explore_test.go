package explore

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

func TestMain(m *testing.M) {
	p11child.ServeCalls()
	os.Exit(m.Run())
}

// setting returns the value of the variable KEYFERRY_name, or else the default.
func setting[T any](t *testing.T, name, otherwise string, parse func(string) (T, error)) T {
	t.Helper()
	v, err := parse(cmp.Or(os.Getenv("KEYFERRY_"+name), otherwise))
	if err != nil {
		t.Fatalf("KEYFERRY_%s: %v", name, err)
	}
	return v
}

func given(t *testing.T) world.Conditions {
	t.Helper()
	testenv.Extended(t)
	if os.Getenv("KEYFERRY_PROGRAM") == "" {
		t.Skip("KEYFERRY_PROGRAM names no program: use make test-explore")
	}
	return world.Conditions{Program: setting(t, "PROGRAM", "", world.LoadProgram), Patience: setting(t, "PATIENCE", "1m", time.ParseDuration)}
}

func keeping() bool { return os.Getenv("KEYFERRY_KEEP") != "" }

func readHistory(path string) ([]world.Step, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parseHistory(string(text))
}

// TestFixedHistories requires that each step in testdata is carried out, and that all promises hold.
func TestFixedHistories(t *testing.T) { replayAll(t, given(t), "testdata") }

func replayAll(t *testing.T, c world.Conditions, dir string) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.history"))
	if len(paths) == 0 {
		t.Fatalf("%s has no histories", dir)
	}

	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".history"), func(t *testing.T) {
			t.Parallel()
			testenv.Large(t)
			steps, err := readHistory(path)
			if err != nil {
				t.Fatal(err)
			}

			o := replay(c, keeping(), steps)
			if o.err != nil { // as when a busy machine causes an election during a command
				t.Logf("the history is repeated, because it has no verdict: %v", o.err)
				o = replay(c, keeping(), steps)
			}
			if len(o.done) < len(steps) {
				t.Errorf("skipped: %v\nrefused: %q\n%s", o.skipped, o.refusals, o)
			}
		})
	}
}

// TestExplore is make explore.
func TestExplore(t *testing.T) {
	c := given(t)
	history := os.Getenv("KEYFERRY_HISTORY")
	if info, err := os.Stat(history); err == nil && info.IsDir() {
		replayAll(t, c, history)
		return
	}

	if history != "" {
		o := replay(c, keeping(), setting(t, "HISTORY", "", readHistory))
		t.Logf("skipped: %v\nrefused: %q\n%s", o.skipped, o.refusals, o)
		if o.violation != nil || o.err != nil {
			t.Fail()
		}
		return
	}

	if os.Getenv("KEYFERRY_TIME") == "" {
		t.Skip("KEYFERRY_TIME is not set: use make explore")
	}

	c.Defaults = os.Getenv("KEYFERRY_DEFAULTS") != ""
	e := &exploration{Conditions: c, keep: keeping(), log: func(format string, args ...any) { fmt.Printf(format+"\n", args...) },
		seed:       setting(t, "SEED", fmt.Sprint(rand.Uint32()), func(s string) (uint64, error) { return strconv.ParseUint(s, 10, 64) }),
		length:     setting(t, "DEPTH", "30", strconv.Atoi),
		parallel:   setting(t, "PARALLEL", "3", strconv.Atoi),
		duration:   setting(t, "TIME", "", time.ParseDuration),
		shortening: setting(t, "SHORTEN", "5m", time.ParseDuration)}
	e.run()
	fmt.Print(e.summary())
	for _, fault := range e.faults() {
		t.Error(fault)
	}

	if e.unjudged*4 > e.histories {
		t.Errorf("%d of %d histories have no verdict", e.unjudged, e.histories)
	}
}
