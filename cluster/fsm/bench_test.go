package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// large makes a State in which node1 and node2 hold n keys each.
func large(b *testing.B, n int) *state.State {
	s := play(b, new(state.State), history()...)
	for _, node := range []string{"node1", "node2"} {
		for i := 0; i < n; i += model.MaxReport {
			c := &commands.ReportKeys{Slot: "payments", Complete: i+model.MaxReport >= n}
			for k := i; k < min(i+model.MaxReport, n); k++ {
				c.Put = append(c.Put, testHeld(fmt.Sprintf("%064x", k)))
			}
			s = play(b, s, step{node, model.Actor{Kind: model.ByNode, Name: node}, c})
		}
	}
	return s
}

// One new key in a slot of 5,000: decode and apply.
func BenchmarkReportOneKey(b *testing.B) {
	s := large(b, 5000)
	entry, err := commands.EncodeLogEntry(&commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("new")}, Complete: true},
		model.Meta{Time: epoch, Node: "node1", Actor: daemon1})
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		e, err := commands.DecodeLogEntry(entry)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := Next(s, s.Index+1, e); err != nil {
			b.Fatal(err)
		}
	}
}

// planned makes a State in which 100 nodes hold the same 5,000 keys in each of some slots, as they come when they travel,
// and returns the bytes of log for that.
func planned(b *testing.B, slots int) (s *state.State, logged int) {
	s = play(b, new(state.State), founding()...)
	for i := 2; i <= 100; i++ {
		s = play(b, s, admission(fmt.Sprintf("node%d", i), i)...)
	}
	for slot := range slots {
		label := fmt.Sprintf("slot-%02d", slot)
		for n := 1; n <= 100; n++ {
			node := fmt.Sprintf("node%d", n)
			s = play(b, s, step{node, console, &commands.PutSeat{Slot: label, Seat: testSeat(fmt.Sprintf("%d-%d", slot, n))}})
			for first := 0; first < 5000; first += 500 {
				c := &commands.ReportKeys{Slot: label, Complete: true}
				for k := first; k < first+500; k++ {
					fp := sha256.Sum256(fmt.Append(nil, label, k))
					c.Put = append(c.Put, model.Held{Fingerprint: hex.EncodeToString(fp[:]), Class: model.PrivateKey, Type: "EC P-256", ID: hex.EncodeToString(fp[:20]),
						Label: fmt.Sprintf("signer-%d", k), Extractable: true, Sensitive: true})
				}
				entry, err := commands.EncodeLogEntry(c,
					model.Meta{Time: epoch.Add(time.Duration(s.Index) * time.Second), Node: node, Actor: model.Actor{Kind: model.ByNode, Name: node}})
				if err != nil {
					b.Fatal(err)
				}
				e, err := commands.DecodeLogEntry(entry)
				if err != nil {
					b.Fatal(err)
				}
				next, err := Next(s, s.Index+1, e)
				if err != nil {
					b.Fatal(err)
				}
				s = next
				logged += len(entry)
			}
		}
	}
	return s, logged
}

// spent is the computing time of this process so far: others may be at work on the machine.
func spent() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// What the State of the planned size takes: figures for each key and node that holds it. See tools/bench/PROFILES.md.
func BenchmarkPlanned(b *testing.B) {
	for _, slots := range []int{1, 4, 20} {
		b.Run(fmt.Sprintf("slots=%d", slots), func(b *testing.B) {
			var before, after runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&before)
			s, logged := planned(b, slots)
			runtime.GC()
			runtime.ReadMemStats(&after)
			held := float64(slots * 100 * 5000)
			file := filepath.Join(b.TempDir(), "snapshot")
			for b.Loop() {
				began := spent()
				f, err := os.Create(file)
				if err := errors.Join(err, state.WriteSnapshot(s, f)); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric((spent() - began).Seconds(), "cpu-s/write")
				size, _ := f.Seek(0, io.SeekCurrent)
				f.Seek(0, io.SeekStart)
				began = spent()
				if _, err := state.ReadSnapshot(f); err != nil {
					b.Fatal(err)
				}
				f.Close()
				b.ReportMetric((spent() - began).Seconds(), "cpu-s/read")
				b.ReportMetric(float64(size)/1e6, "MB-snapshot")
			}
			b.ReportMetric(float64(logged)/held, "B-log/key")
			b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/held, "B-memory/key")
		})
	}
}

// A snapshot of 10,000 keys.
func BenchmarkSnapshot(b *testing.B) {
	s := large(b, 5000)
	for b.Loop() {
		if err := state.WriteSnapshot(s, io.Discard); err != nil {
			b.Fatal(err)
		}
	}
}
