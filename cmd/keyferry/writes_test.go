package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node"
)

// writers are two nodes. What the second writes meets faults, the first is well.
type writers struct {
	t         *testing.T
	well      *loneNode
	victim    *loneNode
	dir       string             // of the victim
	disk      hsmtest.Disk       // with its data
	modules   []hsm.Config       // of each node
	makers    []*hsmtest.Foreign // on each node
	keyIDs    []string           // that were made
	made      int                // applications
	slots     int                // slots
	confirmed map[string]int     // acts that the victim has confirmed, as the trail names them
	unseen    map[string]int     // those since the last check
}

const makersCode = "code of the maker"

func newWriters(t *testing.T) *writers {
	t.Helper()
	dirs := []string{t.TempDir(), t.TempDir()}
	data, codes := filepath.Join(dirs[1], "data"), filepath.Join(dirs[1], "codes")
	disk := hsmtest.NewDisk(t, data, 64)
	hsmtest.NewDisk(t, codes, 1)
	if err := os.Chmod(codes, 0o711); err != nil {
		t.Fatal(err)
	}
	modules := []hsm.Config{hsmtest.SoftHSM(t, filepath.Join(dirs[0], "softhsm")), hsmtest.SoftHSM(t, filepath.Join(dirs[1], "softhsm"))}
	w := &writers{t: t, dir: dirs[1], disk: disk, modules: modules, confirmed: map[string]int{}, unseen: map[string]int{}}
	w.well = configured(t, dirs[0], "node1", modules[0], func(*config.File, int) {})
	w.victim = configured(t, dirs[1], "node2", modules[1], func(c *config.File, base int) {
		c.CodesDir = codes
		c.Syslog = &config.Syslog{Address: fmt.Sprintf("127.0.0.1:%d", base+3), CAFile: filepath.Join(dirs[1], "absent.pem")} // so the queue keeps all
	})
	w.well.start()
	w.victim.start()
	w.well.must("", "init")
	var in node.Invitation
	if err := json.Unmarshal([]byte(w.well.must("", "nodes", "invite", "node2", "-o", "json")), &in); err != nil {
		t.Fatal(err)
	}
	w.victim.must(in.Code+"\n", "join", "--address", in.Address, "--fingerprint", in.Fingerprint)
	w.well.must(makersCode+"\n", "slots", "create", "by-hand", "--mode", model.Manual)
	w.victim.must("", "slots", "create", "own", "--node", "node2")
	w.victim.must("", "apps", "add", "reader", "--slot", "own", "--node", "node2", "--codes", "file")
	for _, m := range modules {
		w.makers = append(w.makers, hsmtest.NewForeign(t, m, "by-hand", makersCode))
	}
	return w
}

// do has the victim do something, which the trail calls so.
func (w *writers) do(entry, in string, args ...string) error {
	_, err := w.victim.keyferry(in, args...)
	if err == nil {
		w.confirmed[entry]++
		w.unseen[entry]++
	}
	return err
}

func (w *writers) command() error {
	w.made++
	name := fmt.Sprintf("app%d", w.made)
	return w.do("app.put app/"+name, "", "apps", "add", name, "--slot", "own")
}

func (w *writers) rotate() error {
	return w.do("slot.rotate slot/own", "", "slots", "rotate-code", "own")
}

// work is command for what happens some time after it: who asked may have got an answer by then, or not.
func (w *writers) work() error {
	w.command()
	return nil
}

// makeSlot makes one, unless the last try has made it after all.
func (w *writers) makeSlot() error {
	label := fmt.Sprintf("slot %d", w.slots)
	if w.victim.slot(label).Label != "" {
		w.slots++
		return nil
	}
	err := w.do("slot.create slot/"+label, "", "slots", "create", label, "--node", "node2")
	if err == nil {
		w.slots++
	}
	return err
}

func (w *writers) openSlot() error {
	return w.do("slot.activate slot/by-hand", makersCode+"\n", "slots", "activate", "by-hand")
}

// leader is who leads, as the other node sees it.
func (w *writers) leader(n *loneNode) string {
	var s api.Status
	out, err := n.keyferry("", "status", "-o", "json")
	if err != nil || json.Unmarshal([]byte(out), &s) != nil || !s.Quorum {
		return ""
	}
	return s.Leader
}

func (w *writers) lead()   { w.haveLead("node2", w.victim, w.well) }
func (w *writers) follow() { w.haveLead("node1", w.well, w.victim) }

// haveLead has a node lead: the other one ends, hands over, and begins again. Where that takes long, it may lead again.
func (w *writers) haveLead(name string, n, other *loneNode) {
	w.t.Helper()
	for {
		leader := ""
		w.victim.wait("somebody leads", func() bool { leader = w.leader(n); return leader != "" })
		if leader == name {
			return
		}
		other.daemon.stop()
		other.start()
		w.open(other)
	}
}

// open opens the slot that nodes do not open by themselves.
func (w *writers) open(n *loneNode) {
	w.t.Helper()
	w.victim.wait("the slot is open", func() bool {
		if n.slot("by-hand").State == model.Active {
			return true
		}
		n.keyferry(makersCode+"\n", "slots", "activate", "by-hand")
		return false
	})
}

func (w *writers) loseLeader() error { w.well.daemon.stop(); return nil }
func (w *writers) startLeader()      { w.well.start(); w.open(w.well) }

// beAlone leaves the victim without a majority.
func (w *writers) beAlone() {
	w.t.Helper()
	w.victim.wait("the slot is closed", func() bool {
		_, err := w.victim.keyferry("", "slots", "deactivate", "by-hand", "--backup=false")
		return err == nil
	})
	w.well.daemon.cmd.Process.Signal(syscall.SIGSTOP)
	w.victim.wait("the victim is alone", func() bool { return w.leader(w.victim) == "" })
}

func (w *writers) beTogether() { w.well.daemon.cmd.Process.Signal(syscall.SIGCONT) }

// deliver has the application get another code. Who asked for it may have an answer by then, or not.
func (w *writers) deliver() error {
	w.rotate()
	return nil
}

// deliverFirst does so after the file system in memory has been lost, as by a reboot.
func (w *writers) deliverFirst() error {
	found, err := filepath.Glob(filepath.Join(w.dir, "codes", "*"))
	for _, path := range found {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return errors.Join(err, w.deliver())
}

func (w *writers) keyComes() error { return w.makeKey(0) }
func (w *writers) keyGoes() error  { return w.makeKey(1) }

func (w *writers) makeKey(node int) error {
	id := fmt.Sprintf("key %d", len(w.keyIDs))
	err := w.makers[node].TryMake([]byte(id), id)
	if err == nil {
		w.keyIDs = append(w.keyIDs, id)
	}
	return err
}

// mostWrites bounds how many writes of one act to one place are tried: what nodes do by themselves never ends.
const mostWrites = 6

// TestWrites has a node meet faults at every place where it writes, and looks after each whether all is as it was or as
// it was to be. Each run tries one fault at each place, chosen by the seed. KEYFERRY_WRITES=all tries all, at each write of an act,
// as "make crash" does; another value does so at places with such a name.
func TestWrites(t *testing.T) {
	t.Parallel()
	w := newWriters(t)
	which := os.Getenv("KEYFERRY_WRITES")
	chance := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for _, p := range places {
		chosen, most := p.faults(), mostWrites
		switch {
		case which == "":
			chosen, most = chosen[chance.IntN(len(chosen)):][:1], 1
		case which != "all" && !strings.Contains(p.name, which):
			continue
		}
		for _, fault := range chosen {
			for nth := 1; nth <= most && w.meet(p, fault, nth); nth++ {
			}
		}
	}
	w.startOnFullDisk()
	w.checkPlaces()
	w.well.must("", "audit", "export", "--file", filepath.Join(t.TempDir(), "trail")) // which verifies it
	w.checkStopped()
}

// meet lets the victim meet a fault at the nth write of an act to a place, and compares what becomes of it with the table.
// It returns false where there are fewer writes.
func (w *writers) meet(p place, fault string, nth int) bool {
	w.t.Helper()
	what := fmt.Sprintf("%s, write %d, %s", p.title(), nth, fault)
	for try := 1; ; try++ {
		began := time.Now()
		met, told := w.meetOnce(p, fault, nth, what)
		if !met {
			return false
		}
		if nth > 1 || (told != nil) == (p.ends[fault] == again) {
			w.t.Logf("%s: %s, checked after %v", what, p.ends[fault], time.Since(began).Round(time.Millisecond))
			return true
		}
		excuse := w.excuse(told)
		if excuse == "" || try == 3 {
			w.t.Fatalf("%s: who asked is told %v, but the table says: %s", what, told, p.ends[fault])
		}
		w.t.Logf("%s: once more, since %s", what, excuse)
	}
}

// excuse is why an answer may differ from the table, so that the fault is tried once more. Without one it is wrong, also if the next
// would be right.
func (w *writers) excuse(told error) string {
	if told == nil {
		by, err := os.ReadFile(w.victim.conf + ".met")
		if err != nil {
			w.t.Fatal(err)
		}
		if !bytes.Contains(by, []byte("/keyferry/webconf.")) {
			return "the request did not meet the fault itself"
		}
	} else if e, ok := errors.AsType[*api.Error](told); ok && slices.Contains([]api.Code{api.NoLeader, api.Uncertain, api.Behind}, e.Code) {
		return "there was no leader in time"
	}
	return ""
}

// meetOnce holds the victim to what must be so after a fault, and returns what it has told who asked for the act.
func (w *writers) meetOnce(p place, fault string, nth int, what string) (met bool, told error) {
	w.t.Helper()
	if p.before != nil {
		p.before(w)
	}
	if err := setFault(w.victim.conf, p.name, fault, nth); err != nil {
		w.t.Fatal(err)
	}
	told = p.act(w)
	met = w.met(what, nth, p.after != nil)
	if met && strings.HasPrefix(fault, "killed") {
		if state := w.victim.daemon.wait(); !strings.Contains(state, "killed") {
			w.t.Fatalf("%s: the daemon ended so: %s", what, state)
		}
		w.victim.start()
	}
	if told != nil {
		w.victim.wait(what+": it can be done again", func() bool { return p.act(w) == nil })
	}
	if p.after != nil {
		p.after(w)
	}
	w.check(what)
	return met, told
}

// met waits until the victim has met its fault. Only the first write of an act is sure to come; for others, all that
// there is to do may be done without them.
func (w *writers) met(what string, nth int, alone bool) bool {
	w.t.Helper()
	met, busy := false, time.Now()
	w.victim.wait(what+": it is met", func() bool {
		if met = faultMet(w.victim.conf); met || nth == 1 {
			return met
		}
		if !alone && (w.keys() != "" || w.trail() != "") {
			busy = time.Now()
		}
		return time.Since(busy) > time.Second
	})
	if !met {
		os.Remove(w.victim.conf + ".fault")
	}
	return met
}

// startOnFullDisk has the victim start while there is no room for a byte. People can see it then, and open its slots.
func (w *writers) startOnFullDisk() {
	w.t.Helper()
	w.victim.daemon.cmd.Process.Kill()
	w.victim.daemon.wait()
	w.disk.Fill(w.t)
	w.victim.start()
	w.disk.Free(w.t)
	w.check("started on a full disk")
}
