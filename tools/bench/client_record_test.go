package bench

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/miekg/pkcs11"
)

// recordTurn is the number of signatures in a turn. All turns with a record stay below the daily limits of two nodes.
const recordTurn = 160

// clientRecord compares one client with and without a record of each use.
func clientRecord(b *testing.B, t *table, build clientBuild) {
	f, m := newClientFleet(b, build)
	client := loadLibrary(b, m.module)
	client.generate(b, kindP256, kindP256.name)

	turn := func(threads int, record bool) float64 {
		check(b, f.daemons[0].ask(b.Context(), http.MethodPut, "/signing-clients/bench", requests.ClientChange{Record: &record}, nil))
		m.usable(b, f)
		return client.rateOfTurn(b, threads)
	}

	for _, threads := range []int{1, 8} {
		var recorded, counted turns
		for range clientRounds {
			counted = append(counted, turn(threads, false))
			recorded = append(recorded, turn(threads, true))
		}
		t.add(fmt.Sprintf("P-256 with a record of each use, threads: %d", threads), recorded.rates(), "without: "+counted.rates(), recorded.over(counted))
	}
}

// rateOfTurn shares recordTurn signatures among threads, and returns the signatures per second.
func (l *library) rateOfTurn(b *testing.B, threads int) float64 {
	var signers []func() error
	for range threads {
		s, err := l.OpenSession(l.slot, pkcs11.CKF_SERIAL_SESSION)
		check(b, err)
		defer l.CloseSession(s)
		signers = append(signers, signs(kindP256, false)(b, l, s))
	}

	took := timed(func() {
		var work sync.WaitGroup
		for _, sign := range signers {
			work.Go(func() {
				for range recordTurn / threads {
					if err := sign(); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		work.Wait()
	})

	return recordTurn / took.Seconds()
}
