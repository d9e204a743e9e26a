package bench

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/daemon/config"
	toml "github.com/pelletier/go-toml/v2"
)

const clientRounds = 5

// BenchmarkClient measures a PKCS#11 client of three daemons: its rate, its delay when a node fails, and how it uses slow HSMs.
func BenchmarkClient(b *testing.B) {
	t := newTable("PKCS#11 clients", "`make bench-client`: a program signs through the module and its agent, on three daemons with SoftHSM2. Beside it, it signs "+
		"directly on SoftHSM2, and through `p11-kit server` behind stunnel with mutual TLS. All run on one machine, and take turns of two seconds. "+
		"Rates are medians of five turns. Only Keyferry checks rights and verifies each signature. For slow HSMs, a library in front of SoftHSM2 waits in `C_Sign`.")
	f := newFleet(b)
	f.startAll(b)
	client := f.enroll(b)
	direct, remoted := newPeers(b)
	for _, kind := range []keyKind{kindP256, kindRSA} {
		for _, threads := range []int{1, 8} {
			var rates [3][]float64
			for range clientRounds {
				for i, l := range []*library{client, remoted, direct} {
					rates[i] = append(rates[i], l.rate(b, kind, threads))
				}
			}
			own, peer, floor := medianRate(rates[0]), medianRate(rates[1]), medianRate(rates[2])
			t.add(fmt.Sprintf("%s, threads: %d", kind.name, threads), fmt.Sprintf("%.0f/s", own),
				fmt.Sprintf("p11-kit over TLS: %.0f/s; direct: %.0f/s", peer, floor), fmt.Sprintf("%.2f; %.2f", own/peer, own/floor))
		}
	}

	var killed, frozen []time.Duration
	for _, d := range slices.Concat(f.daemons, f.daemons) {
		killed = append(killed, client.slowest(b, d.kill))
		f.start(b, d)
		f.usable(b)
		frozen = append(frozen, client.slowest(b, func() { d.cmd.Process.Signal(syscall.SIGSTOP) }))
		d.cmd.Process.Signal(syscall.SIGCONT)
		f.usable(b)
	}
	t.against("the slowest signature of four threads when a node is killed", killed, 100*time.Millisecond, 100*time.Millisecond)
	t.against("the same when a node freezes", frozen, time.Second, time.Second)

	f.slowHSMs(b, 50)
	const threads = 48
	var three, one []float64
	for range clientRounds {
		three = append(three, client.rate(b, kindP256, threads))
	}
	f.daemons[1].kill()
	f.daemons[2].kill()
	for range clientRounds {
		one = append(one, client.rate(b, kindP256, threads))
	}
	t.add(fmt.Sprintf("three HSMs that take 50 ms, threads: %d", threads), fmt.Sprintf("%.0f/s", medianRate(three)),
		fmt.Sprintf("one of them: %.0f/s", medianRate(one)), fmt.Sprintf("%.2f", medianRate(three)/medianRate(one)))
	t.save(b)
}

func medianRate(rates []float64) float64 { return slices.Sorted(slices.Values(rates))[len(rates)/2] }

// slowest returns the longest signature in two seconds, early in which a fault happens.
func (l *library) slowest(b *testing.B, fault func()) time.Duration {
	var longest atomic.Int64
	done := make(chan struct{})
	time.AfterFunc(500*time.Millisecond, func() { fault(); close(done) })
	defer l.closeSessions()
	rate(b, 4, func() func() error {
		sign := l.signer(b, kindP256)
		return func() error {
			began := time.Now()
			err := sign()
			for took := int64(time.Since(began)); ; {
				if old := longest.Load(); took <= old || longest.CompareAndSwap(old, took) {
					return err
				}
			}
		}
	})
	<-done
	return time.Duration(longest.Load())
}

func (f *fleet) startAll(b *testing.B) {
	for _, d := range f.daemons {
		f.start(b, d)
	}
	f.settled(b)
}

// slowHSMs restarts the daemons with modules that take some milliseconds for each signature.
func (f *fleet) slowHSMs(b *testing.B, milliseconds uint) {
	var modules []*hsmtest.Faulty
	for _, d := range f.daemons {
		d.kill()
		file, err := config.Read(d.conf)
		if err != nil {
			b.Fatal(err)
		}
		module := &file.Modules[0]
		slow, faulty := hsmtest.NewFaulty(b, filepath.Dir(d.conf), hsm.Config{Path: module.Path, Env: maps.Clone(module.Env)})
		module.Path, module.Env, modules = slow.Path, slow.Env, append(modules, faulty)
		text, err := toml.Marshal(file)
		if err != nil {
			b.Fatal(err)
		}
		if err := os.WriteFile(d.conf, text, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	f.startAll(b)
	f.usable(b)
	for _, faulty := range modules {
		faulty.Set(b, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Slow, Value: milliseconds})
	}
}
