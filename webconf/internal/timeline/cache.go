package timeline

import (
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
)

const (
	// maxAge limits how long the lanes of certificates are reused, because their positions and tones depend on the time.
	maxAge = time.Minute

	maxViews = 16
)

// A Cache saves a live page from building the register for each request. The zero value is ready for use.
type Cache struct {
	mu    sync.Mutex
	views map[string]cached // by access.Hidden.Key, so only people who see the same slots share an entry
}

type cached struct {
	*certificates
	from     sources
	catalogs map[string]issuing.Catalog
	until    time.Time
}

// sources identifies what the lanes are made from. States share the parts that have not changed, so addresses are enough.
type sources struct {
	slots, keys, crls, watched cow.ID
	issued                     sliceID[model.IssuedCertificate]
	records                    sliceID[model.CertificateRecord]
	coverage                   sliceID[coverage.KeyCoverage]
}

func sourcesOf(s *situation.Situation) sources {
	whole := s.State.Whole() // a view has new copies of its parts after each change of the state
	return sources{slots: cow.IDOf(whole.Slots), keys: cow.IDOf(whole.Keys), crls: cow.IDOf(whole.CRLs), watched: cow.IDOf(whole.Watched),
		issued: idOf(whole.Issued), records: idOf(whole.Certificates), coverage: idOf(s.Coverage)}
}

// A sliceID identifies a slice whose elements never change.
type sliceID[T any] struct {
	first  *T
	length int
}

func idOf[T any](list []T) sliceID[T] {
	if len(list) == 0 {
		return sliceID[T]{}
	}
	return sliceID[T]{&list[0], len(list)}
}

// For returns the timeline for a user, or nil if nothing expires. s must be that user's situation.
func (c *Cache) For(s *situation.Situation, user model.Actor) *Timeline {
	return c.certificatesIn(s).complete(s, user)
}

func (c *Cache) certificatesIn(s *situation.Situation) *certificates {
	c.mu.Lock()
	defer c.mu.Unlock()
	view := s.State.Hidden().Key()
	entry, found := c.views[view]
	if found && entry.fits(s) {
		return entry.certificates
	}

	entry = cached{certificates: certificatesOf(register.Of(s), s.Now), from: sourcesOf(s), catalogs: s.Catalogs, until: s.Now.Add(maxAge)}
	if next := entry.line.Upcoming; len(next) > 0 && next[0].Ends.Before(entry.until) {
		entry.until = next[0].Ends
	}

	if c.views == nil || (!found && len(c.views) >= maxViews) {
		c.views = map[string]cached{}
	}
	c.views[view] = entry
	return entry.certificates
}

// fits reports whether the entry is still right. Catalogs are compared by content, because each listing of a token makes a new one.
func (c cached) fits(s *situation.Situation) bool {
	recent := s.Now.Before(c.until) && c.line.now.Sub(s.Now) < maxAge // the clock can be set back
	sameCatalog := func(a, b issuing.Catalog) bool { return maps.Equal(a, b) }
	return recent && c.from == sourcesOf(s) && maps.EqualFunc(c.catalogs, s.Catalogs, sameCatalog)
}
