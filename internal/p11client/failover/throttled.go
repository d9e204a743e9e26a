package failover

import (
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// maxThrottled is how long a request waits for the client's limit of requests. That evens out a burst.
const maxThrottled = 3 * time.Second

// overLimit reports whether the client's limit is the only hope of a request, and allows it too late.
func (t *tries) overLimit() bool {
	limited := false
	for _, n := range t.nodes {
		try := t.of[n]
		if _, down := n.downFor(); down {
			continue
		}
		switch code := p11client.CodeOf(try.err); {
		case try.running || try.err == nil || code == p11client.Busy:
			return false
		case code == p11client.Throttled:
			if try.retryAt.Sub(t.start) <= maxThrottled {
				return false
			}
			limited = true
		}
	}
	return limited
}
