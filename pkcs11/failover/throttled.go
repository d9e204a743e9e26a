// Nodes limit the rate of a client's requests. This file decides when a request stops waiting for that limit, and fails.

package failover

import (
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// maxThrottleWait is how long a request waits for the rate limit. That evens out a burst.
const maxThrottleWait = 3 * time.Second

// throttledTooLong reports whether the request could only succeed on nodes that have throttled it, and none of them allows a retry
// within maxThrottleWait of its start.
func (r *retryState) throttledTooLong() bool {
	throttled := false
	for _, n := range r.nodes {
		if _, down := n.downFor(); down {
			continue
		}

		state := r.byNode[n]
		code := p11client.CodeOf(state.err)
		if state.running || state.err == nil || code == p11client.Busy { // this node may still succeed
			return false
		}
		if code == p11client.Throttled {
			if state.retryAt.Sub(r.start) <= maxThrottleWait {
				return false
			}
			throttled = true
		}
	}

	return throttled
}
