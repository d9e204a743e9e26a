package authn

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// TestThrottle bounds tries by address, whatever the account.
func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th := NewThrottle()
		count := func(address string) (n int) {
			for range 100 {
				if th.Allow(address) {
					n++
				}
			}
			return n
		}

		if n := count("192.0.2.1"); n != TryBurst {
			t.Errorf("%d tries", n)
		}
		if n := count("192.0.2.2"); n != TryBurst {
			t.Errorf("another address has %d tries", n)
		}
		if n := count("2001:db8::1") + count("2001:db8::2"); n != TryBurst {
			t.Errorf("one network has %d tries", n)
		}

		time.Sleep(TryInterval)
		if n := count("192.0.2.1"); n != 1 {
			t.Errorf("%d tries after %v", n, TryInterval)
		}

		for i := range 2 * maxAddresses {
			th.Allow(fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255))
		}

		if n := count("198.51.100.1"); n > 0 {
			t.Errorf("an address without a place has %d tries", n)
		}

		time.Sleep(time.Hour)
		if n := count("198.51.100.2"); n != TryBurst {
			t.Errorf("later: %d tries", n)
		}
	})
}
