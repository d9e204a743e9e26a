package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

// hsmEvents returns the acts and objects of a node's entries about HSMs, in alphabetical order.
func hsmEvents(m *Member) (list []string) {
	for _, e := range m.State().Audit {
		if strings.HasPrefix(e.Act, "hsm.") && e.Act != model.NoteModuleWorks { // whether that is there depends on the speed of the test
			list = append(list, e.Act+" "+e.Object)
		}
	}
	slices.Sort(list)
	return list
}

// TestHSMEventsReachTheAuditLog has several things happen to one node's HSM, some of them while its daemon is stopped.
func TestHSMEventsReachTheAuditLog(t *testing.T) {
	t.Parallel()
	const errorState = 0x01000000 // CKF_ERROR_STATE
	var faulty *hsmtest.Faulty
	var cfg Config
	m := newCluster(t, 1, func(c *Config) {
		var front hsm.Config
		front, faulty = hsmtest.NewFaulty(t, t.TempDir(), hsm.Config{Path: c.Modules[0].Path, Env: c.Modules[0].Env})
		c.Modules[0].Path = front.Path
		c.Modules[0].Env = front.Env
		cfg = *c
	})[0]

	folders := map[string]string{}
	for slot, mode := range map[string]string{"wiped": model.Generated, "stolen": model.Generated, "safe": model.Manual} {
		newSlot(t, []*Member{m}, slot, mode)
		serial := m.State().Slots[slot].Seats["node1"].Serial
		found, _ := filepath.Glob(filepath.Join(filepath.Dir(cfg.Dir), "softhsm", "tokens", "*"+serial[len(serial)-12:]))
		folders[slot] = found[0]
	}
	for _, label := range []string{"a", "b", "c"} {
		newKey(t, m, "wiped", ecKey(label))
		waitFor(t, m, label, "node1", coverage.Present)
	}

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var want []string
	await := func(events ...string) {
		t.Helper()
		want = slices.Sorted(slices.Values(append(want, events...)))
		nodetest.Eventually(t, "the log has "+strings.Join(events, ", "), func() bool { return len(hsmEvents(m)) >= len(want) })
		if got := hsmEvents(m); !slices.Equal(got, want) {
			t.Fatalf("the entries are %q, want %q", got, want)
		}
	}
	restart := func(meanwhile func()) {
		m.node.Close()
		meanwhile()
		var err error
		m, err = open(t, cfg).Member()
		must(err)
	}

	// Neither these orders nor the stop are events, and a deactivated token may be taken away.
	must(m.Reload(t.Context(), console, "softhsm"))
	must(m.Slots.Deactivate(t.Context(), console, "safe"))
	away := t.TempDir()
	restart(func() {
		must(os.Rename(folders["safe"], filepath.Join(away, "safe")))
		must(os.Rename(folders["stolen"], filepath.Join(away, "stolen")))
		objects, _ := filepath.Glob(filepath.Join(folders["wiped"], "*-*.object"))
		for _, file := range objects {
			must(os.Remove(file))
		}
	})
	await("hsm.token-erased slot/wiped", "hsm.token-gone slot/stolen")

	restart(func() {
		must(os.Rename(filepath.Join(away, "stolen"), folders["stolen"]))
		faulty.Disguise(t, hsmtest.Disguise{Show: errorState})
	})
	await("hsm.token-error node/node1", "hsm.token-error slot/stolen", "hsm.token-error slot/wiped")

	faulty.Disguise(t, hsmtest.Disguise{})
	mod, err := m.node.module("softhsm")
	must(err)
	worker := 0
	nodetest.Eventually(t, "the module runs", func() bool {
		worker = mod.PID()
		return worker != 0
	})
	must(syscall.Kill(worker, syscall.SIGKILL))
	await("hsm.module-failed module/softhsm", "hsm.token-ok node/node1", "hsm.token-ok slot/stolen", "hsm.token-ok slot/wiped")
}
