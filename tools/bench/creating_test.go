package bench

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
)

// BenchmarkSigningWhileCreating reports the slowest P-256 signature while RSA-4096 keys are created as by `keyferry keys create`.
func BenchmarkSigningWhileCreating(b *testing.B) {
	c := newCluster(b, 1)
	m := c.nodes[0]
	for _, label := range []string{"code", "other"} {
		if err := m.Slots.Create(b.Context(), console, slots.NewSlot{Label: label, Mode: model.Manual, Code: []byte(code)}); err != nil {
			b.Fatal(err)
		}
	}

	created := 0
	create := func(b *testing.B, slot, kind string) string {
		created++
		made, err := m.Issuing.Create(b.Context(), console, slot, issuing.NewKey{Label: fmt.Sprint("key-", created), Type: kind, Kind: model.UseOther})
		if err != nil {
			b.Fatal(err)
		}
		return made.Fingerprint
	}

	digest := sha256.Sum256([]byte("a release"))
	q := requests.Request{Key: create(b, "code", "ec-p256"), Mechanism: requests.ECDSA, Hash: "sha256", Digest: base64.StdEncoding.EncodeToString(digest[:])}
	program, err := m.Signing.Add(b.Context(), console, requests.NewClient{Name: "bench", Slot: "code", AllKeys: true, PerMinute: 1_000_000})
	if err != nil {
		b.Fatal(err)
	}

	for _, in := range []struct{ name, slot string }{{"idle", ""}, {"same slot", "code"}, {"other slot", "other"}} {
		b.Run(in.name, func(b *testing.B) {
			var done atomic.Bool
			var signing sync.WaitGroup
			var slowest time.Duration
			signing.Go(func() {
				for ; !done.Load(); time.Sleep(time.Millisecond) {
					began := time.Now()
					if _, err := m.Signing.Sign(b.Context(), requests.Credential{Token: program.Token}, q); err != nil {
						b.Error(err)
						return
					}
					slowest = max(slowest, time.Since(began))
				}
			})

			stop := func() { done.Store(true); signing.Wait() }
			defer stop()
			for range 4 {
				if in.slot == "" {
					time.Sleep(time.Second)
				} else {
					create(b, in.slot, "rsa-4096")
				}
			}

			stop()
			b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}
