package authn

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// TestPending: what was begun is there for a few minutes, once where it is taken, and never for nobody.
func TestPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPendingTable[int](3)
		p.Put("a", 1)
		time.Sleep(pendingTimeout - time.Second)
		if v, ok := p.Get("a"); !ok || v != 1 {
			t.Error("it is gone too early")
		}
		if _, ok := p.Take("a"); !ok {
			t.Error("looking has taken it")
		}
		if _, ok := p.Take("a"); ok {
			t.Error("it is there twice")
		}

		p.Put("", 7)
		if _, ok := p.Get(""); ok {
			t.Error("there is something for a browser without a cookie")
		}

		p = newPendingTable[int](3)
		for i := range 10 {
			p.Put(fmt.Sprint(i), i)
			time.Sleep(time.Second)
		}

		if _, ok := p.Get("9"); !ok || len(p.entries) != 3 {
			t.Errorf("%d are kept", len(p.entries))
		}

		time.Sleep(pendingTimeout)
		if _, ok := p.Get("9"); ok {
			t.Error("it is there for ever")
		}
	})
}
