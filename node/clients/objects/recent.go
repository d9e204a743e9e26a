// Some programs need several calls for one task, and a later call is judged by an earlier one. This file remembers such calls.

package objects

import (
	"maps"
	"sync"
	"time"
)

// recentKeys remembers for stepWindow the keys for which clients have taken a step that the state does not show.
type recentKeys struct {
	mu sync.Mutex
	at map[clientKey]time.Time
}

type clientKey struct{ client, fingerprint string }

func (r *recentKeys) add(client, fingerprint string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == nil {
		r.at = map[clientKey]time.Time{}
	}
	maps.DeleteFunc(r.at, func(_ clientKey, at time.Time) bool { return time.Since(at) >= stepWindow })
	r.at[clientKey{client, fingerprint}] = time.Now()
}

func (r *recentKeys) has(client, fingerprint string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.at[clientKey{client, fingerprint}]) < stepWindow
}
