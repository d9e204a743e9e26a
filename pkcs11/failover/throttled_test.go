package failover

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestLimitEndsTheWait(t *testing.T) {
	throttle := func(f *fake) { f.fail("sign", p11client.Throttled) }
	inRig(t, "all nodes are at the limit", func(r *rig) {
		r.each(throttle)
		_, took, err := r.trySign("k")
		r.wantCode(err, p11client.Throttled)
		if took > maxThrottleWait+maxBackoff {
			r.Errorf("that took %v", took)
		}
	})

	inRig(t, "one is down", func(r *rig) {
		r.each(throttle)
		r.a.stop()
		if _, took, err := r.trySign("k"); err == nil || took > maxThrottleWait+maxBackoff {
			r.Errorf("%v after %v", err, took)
		}
	})

	inRig(t, "a burst is evened out", func(r *rig) {
		r.each(throttle)
		time.AfterFunc(time.Second, func() { r.b.fail("sign", "") })
		r.sign(maxThrottleWait)
	})
}
