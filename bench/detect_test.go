package bench

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"golang.org/x/sys/unix"
)

// detection measures how long it takes until the cluster knows what another program did to a token, and what daemon and worker
// compute while nothing happens. rest is the least pause between two changes.
func detection(b *testing.B, t *table, objects int, rest time.Duration) {
	d := newDetector(b)
	d.fill(b, objects)
	time.Sleep(15 * time.Second) // a node looks more often for a while after a change
	idle := 100 * d.idle(b, 30*time.Second)
	t.add(fmt.Sprintf("%d objects: idle single node with worker, part of one core", objects), fmt.Sprintf("%.1f %%", idle), "aim 2 %", fmt.Sprintf("%.2f", idle/2))
	var created, changed []time.Duration
	for i := range 20 {
		time.Sleep(rest + rand.N(rest))
		if took := d.change(b, i); i%5 == 0 {
			created = append(created, took)
		} else {
			changed = append(changed, took)
		}
	}
	bare, err := OpenBare(d.soft.Path, d.soft.Env["SOFTHSM2_CONF"], b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	token, err := bare.Open("detect", code)
	if err != nil {
		b.Fatal(err)
	}
	floor := fastest(b, token.ReadNames)
	t.beside(fmt.Sprintf("%d objects: a new key is detected", objects), created, "read all labels and IDs", floor)
	t.beside(fmt.Sprintf("%d objects: a new name or certificate, or a deletion, is detected", objects), changed, "read all labels and IDs", floor)
}

// A detector is a node with one slot, and another program that uses the token.
type detector struct {
	m     *node.Member
	other *hsmtest.Foreign
	soft  hsm.Config
	made  int
}

func newDetector(b *testing.B) *detector {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	address := free(b)
	n, err := node.Open(b.Context(), node.Config{
		Name: "node1", Dir: filepath.Join(dir, "data"), Version: "bench", PeerListen: address, PeerAddress: address, WebURL: "https://" + free(b),
		Modules: []node.ModuleConfig{{Name: "softhsm", Path: soft.Path, Env: soft.Env}},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(n.Close)
	c := &benchCluster{}
	c.join(b, n)
	d := &detector{m: c.nodes[0], soft: hsm.Config{Path: soft.Path, Env: soft.Env}}
	if err := d.m.Slots.Create(b.Context(), console, node.NewSlot{Label: "detect", Mode: cluster.Manual, Code: []byte(code)}); err != nil {
		b.Fatal(err)
	}
	d.other = hsmtest.NewForeign(b, d.soft, "detect", code)
	return d
}

// fill brings the token to so many objects: two for each key.
func (d *detector) fill(b *testing.B, objects int) {
	d.other.Make(fmt.Appendf(nil, "filled to %d", objects), "filler", objects/2)
	d.await(b, func(held map[string]cluster.Held) bool { return len(held) >= objects/2 })
}

// await waits until the cluster knows something of the token, and tells how long that took.
func (d *detector) await(b *testing.B, f func(map[string]cluster.Held) bool) time.Duration {
	began := time.Now()
	for !f(d.m.State().Keys["detect"][d.m.Name()].Keys) {
		if time.Since(began) > 5*time.Minute {
			b.Fatal("the cluster does not learn of it")
		}
		time.Sleep(2 * time.Millisecond)
	}
	return time.Since(began)
}

// change makes a key, gives it another label, then another ID, then a certificate, and deletes it, one at a call.
func (d *detector) change(b *testing.B, step int) time.Duration {
	if step%5 == 0 {
		d.made++
	}
	before, id := fmt.Appendf(nil, "new %d", d.made), fmt.Appendf(nil, "renamed %d", d.made)
	key := func(id []byte, f func(cluster.Held) bool) func(map[string]cluster.Held) bool {
		return func(held map[string]cluster.Held) bool {
			for _, h := range held {
				if h.ID == hex.EncodeToString(id) && h.Obstacle == "" {
					return f(h)
				}
			}
			return false
		}
	}
	switch step % 5 {
	case 0:
		d.other.Make(before, "new", 1)
		return d.await(b, key(before, func(cluster.Held) bool { return true }))
	case 1:
		d.other.Relabel(before, "renamed")
		return d.await(b, key(before, func(h cluster.Held) bool { return h.Label == "renamed" }))
	case 2:
		d.other.SetID(before, id)
		return d.await(b, key(id, func(cluster.Held) bool { return true }))
	case 3:
		d.other.Certify(id, []byte{0x30, 0})
		return d.await(b, key(id, func(h cluster.Held) bool { return h.Certificates == 1 }))
	}
	d.other.Delete(id)
	return d.await(b, func(held map[string]cluster.Held) bool {
		for _, h := range held {
			if h.ID == hex.EncodeToString(id) {
				return false
			}
		}
		return true
	})
}

// idle is the part of one core that this process and its worker take for a while.
func (d *detector) idle(b *testing.B, while time.Duration) float64 {
	before := computed(b)
	time.Sleep(while)
	return (computed(b) - before).Seconds() / while.Seconds()
}

// computed is what this process and the workers that it has started have computed.
func computed(b *testing.B) time.Duration {
	var self unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &self); err != nil {
		b.Fatal(err)
	}
	sum := time.Duration(self.Utime.Nano() + self.Stime.Nano())
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		b.Fatal(err)
	}
	for _, path := range stats {
		line, err := os.ReadFile(path)
		if err != nil {
			continue // it has ended
		}
		command, err := os.ReadFile(filepath.Join(filepath.Dir(path), "cmdline"))
		fields := strings.Fields(string(line[bytes.LastIndexByte(line, ')')+1:])) // from the third on, proc(5)
		if err != nil || !bytes.Contains(command, []byte("\x00hsm-worker")) || fields[1] != strconv.Itoa(os.Getpid()) {
			continue
		}
		for _, ticks := range fields[11:13] { // utime, stime, in hundredths of a second
			n, err := strconv.Atoi(ticks)
			if err != nil {
				b.Fatal(err)
			}
			sum += time.Duration(n) * 10 * time.Millisecond
		}
	}
	return sum
}
