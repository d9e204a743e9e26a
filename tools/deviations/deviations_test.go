package deviations

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == referenceArg {
		runReference()
		return
	}
	hsmtest.Main(m)
}

// known are the combinations that have found a fault, and whether the whole job works on them.
var known = map[string]bool{
	// Keys of unreadable types were swept. The first key of a worker was stored before its public key.
	"kill-import 400 440": true,

	// A nameless key or certificate of another program hid one that the module had left without names.
	"ignores C_UnwrapKey 102; ignores C_UnwrapKey/3 3; ignores C_CreateObject/12 3; stores-session-keys all; kill-import 250 425 800": true,

	// The journal expected no deviation for the RSA key, because the EC key had none.
	"lacks 9; unique-ids; adds-public; refuses * 10C; peer-prefers rsa-aes-key-wrap; kill-import 755": true,

	// Attributes that the module had not filled in were taken for values.
	"stops-reading": true,

	// Keyferry gave up where the reference path copies keys.
	"refuses C_UnwrapKey 40000212":            true,
	"hides */3 120":                           true,
	"first-bytes; forces C_UnwrapKey/3 103=0": true,

	// The self-test ruled out sending, because the token cannot verify a backup.
	"refuses */4 107": false,

	// The reference path receives keys there. A node could not tell its transport key from others, and says so.
	"invents-id C_GenerateKeyPair; missing C_SetAttributeValue": false,

	// The refusal of a confined package key hid that keys would arrive readable.
	"ignores-changes; forces C_UnwrapKey/3 103=0": false,

	// A wrong private key was removed before the public key that the module had added, which nothing found after a kill.
	"ignores-changes; ignores C_UnwrapKey 102; adds-public apart; kill-import 866": false,

	// The self-test said yes, and keys did not arrive, or with other names or two public keys.
	"session-handles": false,
	"invents-id C_UnwrapKey/3; swaps C_UnwrapKey/3 104 105; adds-public; first-bytes; kill-self-test 500": true,
}

func TestKnownCombinations(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	for switches, works := range known {
		name := strings.ReplaceAll(switches, "=", ":") // it becomes part of a path in SoftHSM's configuration
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := try(t, parse(switches)); len(r.faults) > 0 || r.works != works {
				t.Errorf("the job works: %v, want %v\n%s", r.works, works, r)
			}
		})
	}
}

// TestCombinations tries KEYFERRY_SOAK random combinations, or the one in KEYFERRY_SWITCHES.
func TestCombinations(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	if switches := os.Getenv("KEYFERRY_SWITCHES"); switches != "" {
		r := try(t, parse(switches))
		t.Logf("the job works: %v\n%s", r.works, r)
		if len(r.faults) > 0 {
			t.Fail()
		}
		return
	}

	n, err := strconv.Atoi(cmp.Or(os.Getenv("KEYFERRY_SOAK"), "4"))
	if err != nil || n < 1 {
		t.Fatal("KEYFERRY_SOAK must be a number of combinations")
	}

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	var working, protected, failed atomic.Int32
	t.Cleanup(func() {
		t.Logf("%d combinations: the job works on %d, a protection forbids a possible copy on %d, and %d found a fault",
			n, working.Load(), protected.Load(), failed.Load())
	})

	for i := range n {
		c := draw(random)
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			t.Log(c)
			r := try(t, c)
			if r.works {
				working.Add(1)
			}
			if r.protected {
				protected.Add(1)
			}
			if len(r.faults) == 0 {
				return
			}

			if failed.Add(1) <= maxShrunk {
				kind := r.faults[0].kind
				c = c.shrink(func(less combination) bool {
					again := try(t, less)
					same := slices.ContainsFunc(again.faults, func(f fault) bool { return f.kind == kind })
					if same {
						r = again
					}
					return same
				})
			}

			t.Errorf("make test-deviations SWITCHES='%s;'\n%s", c, r)
		})
	}
}

// maxShrunk limits the time of a run in which one fault fails hundreds of combinations.
const maxShrunk = 10

// A fault is a broken promise. Shrinking keeps its kind.
type fault struct{ kind, detail string }

type result struct {
	works     bool // the whole job
	protected bool // the reference path copies a key that Keyferry rightly refuses
	faults    []fault
	refusals  []string // failures that were predicted
}

func (r *result) fail(kind, format string, a ...any) {
	r.faults = append(r.faults, fault{kind, fmt.Sprintf(format, a...)})
}

func (r result) String() string {
	var lines []string
	for _, f := range r.faults {
		lines = append(lines, "FAULT "+f.kind+": "+f.detail)
	}
	return strings.Join(append(lines, r.refusals...), "\n")
}

var tries atomic.Int64

// try runs a combination in a subtest, which ends its processes.
func try(t *testing.T, c combination) (r result) {
	// Go would number equal names with a "#", which begins a comment in the path that SoftHSM's configuration gets.
	t.Run(fmt.Sprint("try", tries.Add(1)), func(t *testing.T) {
		j := newJob(t, c, &r)
		possible := j.device.reference()
		j.run()
		j.demand(possible)
		if when := c.value("kill-import"); when != "" {
			j.killImport(when)
		}
		if when := c.value("kill-self-test"); when != "" {
			j.killSelfTest(when)
		}
	})
	return r
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// check is for errors of the test's own files and keys.
func check(err error) {
	if err != nil {
		panic(err)
	}
}
