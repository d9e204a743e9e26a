package bench

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

// BenchmarkBackup backs up a slot with 5,000 keys, beside C_WrapKey for each key.
func BenchmarkBackup(b *testing.B) {
	const keys = 5000
	c := newCluster(b, 1)
	m := c.nodes[0]
	if err := m.Slots.Create(b.Context(), console, slots.NewSlot{Label: "backup", Mode: model.Manual, Code: []byte(code)}); err != nil {
		b.Fatal(err)
	}

	c.reopen(b)
	t := c.token(b, 0, "backup")
	handles, _ := c.makeKeys(b, t, "P-256", keys-5) // a slot has no room for more
	c.settle(b, "backup", keys-5)
	recovery, err := m.Backups.NewCode(console.Actor, false)
	if err != nil {
		b.Fatal(err)
	}

	time.Sleep(3 * time.Second) // the node reads new objects once more
	for b.Loop() {
		out := newTable("Backups", "`make bench-backup`: one node with its worker, SoftHSM2, a slot with 5,000 P-256 key pairs. The first backup is timed "+
			"from the confirmation of the recovery code until it is stored. It also opens each key again, and lets it sign, as a drill does. The second floor "+
			"adds the bare calls for that: `C_UnwrapKey`, `C_Sign` and `C_DestroyObject`. Before each later backup, another program creates a key. "+
			"Computing time is that of node and worker together, and depends less on other programs. Floor and backups take turns.")
		var file []byte
		backUp := func() { file = download(b, m) }
		first := measure(b, func() { firstBackup(b, m, recovery) })

		var floors, later []cost
		var blobs [][]byte
		for i := range 5 {
			floors = append(floors, measure(b, func() {
				if blobs, err = t.Wrap(handles); err != nil {
					b.Fatal(err)
				}
			}))
			if _, err := t.FillEC(fmt.Appendf(nil, "new %d", i), "new"); err != nil {
				b.Fatal(err)
			}
			c.settle(b, "backup", keys-4+i)
			later = append(later, measure(b, backUp))
		}

		checks := measure(b, func() { openAndSign(b, t, blobs) })
		floor := median(floors)
		for _, row := range []struct {
			what string
			cost
			needed cost // by all bare calls
		}{
			{"first backup", first, cost{floor.elapsed + checks.elapsed, floor.computed + checks.computed}},
			{"later backup, median of 5 (aim: 3)", median(later), floor},
		} {
			add := func(what string, took, wrap, needed time.Duration) {
				out.add(what, ms(took), fmt.Sprintf("`C_WrapKey` for each key: %s; the bare calls that it needs: %s", ms(wrap), ms(needed)),
					fmt.Sprintf("%.1f; %.1f", took.Seconds()/wrap.Seconds(), took.Seconds()/needed.Seconds()))
			}
			add(row.what, row.elapsed, floor.elapsed, row.needed.elapsed)
			add(row.what+": computing time", row.computed, floor.computed, row.needed.computed)
		}

		rest := signWhile(b, t, func() { time.Sleep(3 * time.Second) })
		out.beside("a program finds its key and signs during a backup", signWhile(b, t, backUp), "otherwise", rest[len(rest)/2])
		memory := peak()
		backUp()
		out.add("growth of the node's heap during a backup; size of the file", fmt.Sprintf("%.0f MB; %.1f MB", memory()/1e6, float64(len(file))/1e6), "", "")
		out.save(b)
	}

	b.ReportMetric(0, "ns/op") // means nothing here
}

// firstBackup confirms a recovery code, and waits for the backup that the node then creates automatically.
func firstBackup(b *testing.B, m *node.Member, recovery []byte) {
	if err := m.Backups.ConfirmCode(b.Context(), console, bytes.Clone(recovery)); err != nil {
		b.Fatal(err)
	}
	stored := func(r model.BackupRun) bool { return !r.Good.IsZero() }
	if !await.Within(2*time.Minute, func() bool { return slices.ContainsFunc(m.Backups.Runs(), stored) }) {
		b.Fatalf("no backup is stored: %+v", m.Backups.Runs())
	}
}

// openAndSign makes the calls without which a wrapped key cannot prove itself.
func openAndSign(b *testing.B, t *Token, blobs [][]byte) {
	ctx := t.bare.ctx
	digest := make([]byte, 32)
	unwrap := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP_PAD, nil)}

	sign := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)}
	template := privateTemplate(pkcs11.CKK_EC, false, nil, "")
	for _, blob := range blobs {
		key, err := ctx.UnwrapKey(t.s, unwrap, t.kek, blob, template)
		if err == nil {
			err = ctx.SignInit(t.s, sign, key)
		}
		if err == nil {
			_, err = ctx.Sign(t.s, digest)
		}
		if err := errors.Join(err, ctx.DestroyObject(t.s, key)); err != nil {
			b.Fatal(err)
		}
	}
}

type cost struct{ elapsed, computed time.Duration }

func measure(b *testing.B, f func()) cost {
	began := time.Now()
	before := computed(b)
	f()
	return cost{time.Since(began), computed(b) - before}
}

func median(costs []cost) cost {
	var elapsed, computed []time.Duration
	for _, c := range costs {
		elapsed = append(elapsed, c.elapsed)
		computed = append(computed, c.computed)
	}
	slices.Sort(elapsed)
	slices.Sort(computed)
	return cost{elapsed[len(costs)/2], computed[len(costs)/2]}
}

func download(b *testing.B, m *node.Member) []byte {
	_, f, err := m.Backups.Download(b.Context(), console)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	file, err := io.ReadAll(f)
	if err != nil {
		b.Fatal(err)
	}
	return file
}

// signWhile signs with a key of the token until f has ended, and returns how long each signature took.
func signWhile(b *testing.B, t *Token, f func()) (took []time.Duration) {
	done := make(chan struct{})
	var signer sync.WaitGroup
	signer.Go(func() {
		digest := sha256.Sum256([]byte("application"))
		for {
			began := time.Now()
			if _, err := t.Sign([]byte("key 0000"), digest[:]); err != nil {
				b.Errorf("signing meanwhile: %v", err)
				return
			}
			took = append(took, time.Since(began))
			select {
			case <-done:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})

	f()
	close(done)
	signer.Wait()
	slices.Sort(took)
	return took
}

// peak watches how much the heap grows, until it is asked.
func peak() func() float64 {
	heap := func() float64 {
		var s runtime.MemStats
		runtime.ReadMemStats(&s)
		return float64(s.HeapAlloc)
	}

	runtime.GC()
	before := heap()
	most := 0.0

	stop := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			most = max(most, heap()-before)
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	}()

	return func() float64 { close(stop); <-ended; return most }
}
