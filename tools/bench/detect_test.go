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

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"golang.org/x/sys/unix"
)

// detection measures how long it takes until the cluster knows what another program did to a token, and what daemon and worker
// compute while nothing happens. Each key has a public key object, and a certificate if certified is set.
func detection(b *testing.B, t *table, keys int, certified bool) {
	full, objects := stock{label: largeSlot}, 2*keys
	if certified {
		full.tokens, full.serial = certifiedToken(b, keys)
		objects += keys
	} else {
		full = newStock(b, largeSlot, keys)
	}
	d := newDetector(b, full)
	d.await(b, func(held model.KeyList) bool { return held.Len() >= keys })
	time.Sleep(12*time.Second + time.Duration(objects)*time.Millisecond) // after a change a node looks more often
	idle := 100 * d.idle(b, 15*time.Second)
	t.add(fmt.Sprintf("%d objects: idle single node with worker, part of one core", objects), fmt.Sprintf("%.1f %%", idle), "aim 2 %", fmt.Sprintf("%.2f", idle/2))
	var created, changed []time.Duration
	for i := range 2 * changeSteps {
		time.Sleep(500*time.Millisecond + rand.N(2*time.Second))
		if i%2 == 0 {
			created = append(created, d.create(b, i))
		} else {
			changed = append(changed, d.change(b, i/2, keys))
		}
	}
	bare, err := OpenBare(d.soft.Path, d.soft.Env["SOFTHSM2_CONF"], b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	token, err := bare.Open(d.slot, code)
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
	slot  string
	other *hsmtest.Foreign
	soft  hsm.Config
}

func newDetector(b *testing.B, full stock) *detector {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	full.copyTo(b, filepath.Join(dir, "tokens"))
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
	d := &detector{m: c.nodes[0], slot: full.label, soft: hsm.Config{Path: soft.Path, Env: soft.Env}}
	if err := d.m.Slots.Create(b.Context(), console, full.slot()); err != nil {
		b.Fatal(err)
	}
	d.other = hsmtest.NewForeign(b, d.soft, d.slot, code)
	return d
}

// filler is the ID of the nth key of a stock.
func filler(n int) []byte { return fmt.Appendf(nil, "key %04d", n) }

// await waits until the cluster knows something of the token, and tells how long that took.
func (d *detector) await(b *testing.B, f func(model.KeyList) bool) time.Duration {
	began := time.Now()
	for seen := (*state.State)(nil); ; {
		s := d.m.State()
		if s != seen && f(s.Keys[d.slot][d.m.Name()].List()) {
			return time.Since(began)
		}
		seen = s
		if time.Since(began) > 5*time.Minute {
			b.Fatal("the cluster does not learn of it")
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// key returns what the cluster knows of the key with an ID, if it can be copied.
func key(held model.KeyList, id []byte) model.Held {
	want := hex.EncodeToString(id)
	for h := range held.Values() {
		if h.ID == want && h.Obstacle == "" {
			return h
		}
	}
	return model.Held{}
}

func (d *detector) awaitKey(b *testing.B, id []byte, f func(model.Held) bool) time.Duration {
	return d.await(b, func(held model.KeyList) bool { return f(key(held, id)) })
}

func listed(h model.Held) bool { return h.Fingerprint != "" }

func (d *detector) create(b *testing.B, n int) time.Duration {
	id := fmt.Appendf(nil, "new %d", n)
	d.other.Make(id, "new", 1)
	return d.awaitKey(b, id, listed)
}

const changeSteps = 8

// change gives an old key another label, another ID or a certificate, or deletes it. Its steps are spread over all keys.
func (d *detector) change(b *testing.B, step, keys int) time.Duration {
	id := filler(step * keys / changeSteps)
	switch step % 4 {
	case 0:
		d.other.Relabel(id, "renamed")
		return d.awaitKey(b, id, func(h model.Held) bool { return h.Label == "renamed" })
	case 1:
		to := fmt.Appendf(nil, "renamed %d", step)
		d.other.SetID(id, to)
		return d.awaitKey(b, to, listed)
	case 2:
		before := key(d.m.State().Keys[d.slot][d.m.Name()].List(), id).Certificates
		d.other.Certify(id, []byte{0x30, 0})
		return d.awaitKey(b, id, func(h model.Held) bool { return h.Certificates > before })
	}
	d.other.Delete(id)
	return d.awaitKey(b, id, func(h model.Held) bool { return !listed(h) })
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
