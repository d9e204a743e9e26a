package situation

import (
	"crypto/x509"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/keys/keycache"
	"github.com/keyferry/keyferry/internal/web/webcert"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
)

// A Source gathers the situations of a node, and caches the parts that are slow to compute. Situations share those parts,
// so callers must not change or sort their contents.
type Source struct {
	Console *webcert.Store // nil: the console has no certificate from files

	mu       sync.Mutex // held while keys are compared, so that concurrent readers wait for one result
	coverage coverage.Cache
	waiting  waitingCache

	backups    backupsCache
	identities identitiesCache
	findings   findingsCache
}

// Coverage compares all keys. The number changes whenever the visible result does.
func (s *Source) Coverage(m *node.Member) ([]coverage.KeyCoverage, coverage.Summary, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.coverage.Of(m.State(), m.Peers.Seen, time.Now())
}

// Look gathers the situation. It queries no HSM and no other node.
func (s *Source) Look(m *node.Member) *Situation {
	return s.Complete(func() *Situation { return s.LookHere(m) })
}

// Complete adds the comparison of keys and backups to the situation that look returns. It calls look under the lock,
// so that the caches never go back to an earlier state.
func (s *Source) Complete(look func() *Situation) *Situation {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := look()
	v.Coverage, v.Summary, v.Turn = s.coverage.Of(v.State, func(name string) acts.Seen { return v.Seen[name] }, v.Now)
	v.Waiting, v.backedUp, v.localOnly = s.waiting.of(v.State, v.Now), s.backups.of(v.State), false
	return v
}

// A waitingCache holds the waiting keys of one state. It also expires, because packages expire without a change of the state.
type waitingCache struct {
	keys    keysync.WaitingCache
	state   *cluster.State
	updated time.Time
	list    []keysync.Waiting
}

func (c *waitingCache) of(s *cluster.State, now time.Time) []keysync.Waiting {
	if s != c.state || now.Sub(c.updated).Abs() >= coverage.CacheAge {
		c.state, c.updated, c.list = s, now, c.keys.Of(s, now)
	}
	return c.list
}

// A backupsCache holds the backup coverage of the last state.
type backupsCache struct {
	mu      sync.Mutex
	keys    catalog.Cache
	state   *cluster.State
	verdict catalog.Coverage
}

// of returns a function that computes the backup coverage when it is first called.
func (c *backupsCache) of(s *cluster.State) func() catalog.Coverage {
	return sync.OnceValue(func() catalog.Coverage {
		c.mu.Lock()
		defer c.mu.Unlock()
		if s != c.state {
			c.state, c.verdict = s, catalog.With(s, c.keys.OfKeys(s))
		}
		return c.verdict
	})
}

// An identitiesCache holds the expiry and the missing host name of each node's identity certificate.
type identitiesCache struct {
	mu      sync.Mutex
	nodes   map[string]cluster.Node
	ends    map[string]time.Time
	unnamed map[string]string
}

func (c *identitiesCache) of(nodes map[string]cluster.Node) (ends map[string]time.Time, unnamed map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !keycache.Shared(nodes, c.nodes) {
		c.nodes, c.ends, c.unnamed = nodes, map[string]time.Time{}, map[string]string{}
		for name, n := range nodes {
			if pic, err := x509.ParseCertificate(n.Identity); err == nil {
				c.ends[name] = pic.NotAfter
			}
			if host := node.Unnamed(n); host != "" {
				c.unnamed[name] = host
			}
		}
	}
	return c.ends, c.unnamed
}
