package hsmtest

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

//go:embed testdata/faulty.c
var faultySource []byte

var faultyLibrary = sync.OnceValues(func() ([]byte, error) { return compile(faultySource, "-ldl") })

// Faulty is a real PKCS#11 library that stands before another one and misbehaves when it is told to, in whatever process
// has loaded it.
type Faulty struct{ dir string }

// A Fault is what a Faulty does instead of a call, or with it.
type Fault struct {
	Call  string // "C_Sign"; "*" for all
	Slot  uint   // only there; 0: in all
	Every int    // at each second call, each third, and so on; 0: at each
	Do    string
	Value uint // what to return, milliseconds, or a length
	Once  bool // one call of one process; then nothing is wrong any more
}

// What a Fault does.
const (
	Crash   = "crash"
	Exit    = "exit" // the module calls exit with the status Value
	Null    = "null" // the function list has NULL for it, in processes that load the module later
	Hang    = "hang"
	Slow    = "slow"
	Return  = "return"  // Value, without making the call
	Lose    = "lose"    // Return, and all sessions and log-ins of the slot are gone, as when a device is pulled out
	Garbage = "garbage" // the call is made, and Value stands where a length belongs

	// These are for C_FindObjects, which still reports success.
	Newest = "newest" // a search ends after the Value highest handles
	Oldest = "oldest" // a search ends after the Value lowest handles
	Omit   = "omit"   // no search finds the handle Value

	// HalfCMAC is for C_SignInit: CKM_AES_CMAC gives 8 bytes. If Value is 1, CKM_AES_CMAC_GENERAL gives 16.
	HalfCMAC = "half-cmac"
)

// NewFaulty puts such a library before a module, in dir.
func NewFaulty(t testing.TB, dir string, behind hsm.Config) (hsm.Config, *Faulty) {
	t.Helper()
	cfg := behind
	cfg.Path = filepath.Join(dir, "faulty.so")
	Tool(t, "gcc")
	library, err := faultyLibrary()
	if err = errors.Join(err, os.WriteFile(cfg.Path, library, 0o700)); err != nil {
		t.Fatal(err)
	}
	cfg.Env = maps.Clone(behind.Env)
	if cfg.Env == nil {
		cfg.Env = map[string]string{}
	}
	cfg.Env["FAULTY_MODULE"], cfg.Env["FAULTY_DIR"] = behind.Path, dir
	return cfg, &Faulty{dir}
}

// Set says what is wrong from now on; nothing, where it names no fault.
func (f *Faulty) Set(t testing.TB, faults ...Fault) {
	t.Helper()
	var rules strings.Builder
	for _, r := range faults {
		once := ""
		if r.Once {
			once = "once"
		}
		fmt.Fprintln(&rules, r.Call, r.Slot, max(r.Every, 1), r.Do, r.Value, once)
	}
	f.put(t, "rules", rules.String())
}

// A Disguise is what all tokens say of themselves instead of what is so, as some devices do.
type Disguise struct {
	Hide     uint   // flags that are never set, such as CKF_TOKEN_INITIALIZED
	Show     uint   // flags that are always set, such as CKF_USER_PIN_FINAL_TRY
	Nameless bool   // no label
	Serial   string // of all tokens; NoSerial: they have none; empty: each has its own

	Lengths          bool // the next two replace ulMinPinLen and ulMaxPinLen
	MinCode, MaxCode uint
}

// NoSerial is the serial number of tokens that have none.
const NoSerial = "-"

// Disguise has all tokens say something else of themselves from now on, also free slots.
func (f *Faulty) Disguise(t testing.TB, d Disguise) {
	t.Helper()
	labelled := 1
	if d.Nameless {
		labelled = 0
	}
	line := fmt.Sprintln(d.Hide, labelled, cmp.Or(d.Serial, "+"), d.Show)
	if d.Lengths {
		line += fmt.Sprintln(d.MinCode, d.MaxCode)
	}
	f.put(t, "disguise", line)
}

// put replaces a file that the library reads.
func (f *Faulty) put(t testing.TB, name, text string) {
	t.Helper()
	path := filepath.Join(f.dir, name)
	if err := errors.Join(os.WriteFile(path+".next", []byte(text), 0o600), os.Rename(path+".next", path)); err != nil {
		t.Fatal(err)
	}
}

// Happened tells whether a fault that happens once has.
func (f *Faulty) Happened() bool {
	_, err := os.Stat(filepath.Join(f.dir, "rules"))
	return errors.Is(err, os.ErrNotExist)
}

// Logins counts how often a user's code was given to the module, for all slots or those named.
func (f *Faulty) Logins(t testing.TB, in ...uint) int {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(f.dir, "logins"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	n := 0
	for _, slot := range strings.Fields(string(b)) {
		if len(in) == 0 || slices.ContainsFunc(in, func(one uint) bool { return slot == fmt.Sprint(one) }) {
			n++
		}
	}
	return n
}
