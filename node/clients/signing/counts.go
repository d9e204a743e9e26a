package signing

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
)

// The audit log summarizes the use of keys: one entry for each program, key, node and hour. A use that has a record is not
// in these counts.

const (
	reportEvery = time.Hour
	reportTick  = 5 * time.Second // so that the first use of a new client shows soon

	// deliveryPause lets the records of a burst share a command, which costs each node a flush. They are on the disk meanwhile.
	deliveryPause = 200 * time.Millisecond

	// maxCountedKeys limits the keys of a tally, which is copied for each write. Only session keys are more.
	maxCountedKeys = 5000
)

// counts holds the numbers of operations and refusals on this node since the daemon started.
type counts struct {
	mu      sync.Mutex
	clients map[tallyKey]*tally
	refusal map[Refused]int

	changed bool // since they were stored
	open    bool // see storedCounts
}

// tallyKey identifies a tally.
type tallyKey struct {
	client    string
	decrypted bool   // it counts decryptions; with neither this nor operation, it counts signatures
	operation string // see commands.ReportSigned
}

// A tally counts the operations of one client.
type tally struct {
	total    int // since the daemon started
	reported time.Time
	since    time.Time // of the first signature that is not reported
	keys     map[string]model.SignedKey
}

// Refused identifies a counter of refusals. Client is empty if the caller is unknown.
type Refused struct{ Client, Code string }

// tally returns the tally for a key. The caller holds mu.
func (c *counts) tally(what tallyKey) *tally {
	if c.clients == nil {
		c.clients = map[tallyKey]*tally{}
	}
	if c.clients[what] == nil {
		c.clients[what] = new(tally)
	}
	return c.clients[what]
}

// add counts the uses of a key since some time.
func (t *tally) add(k model.SignedKey, since time.Time) {
	if t.keys == nil {
		t.keys = map[string]model.SignedKey{}
		t.since = since
	}
	if since.Before(t.since) {
		t.since = since
	}

	if len(t.keys) >= maxCountedKeys && t.keys[k.Key].Count == 0 {
		k = model.SignedKey{Count: k.Count}
	}
	k.Count += t.keys[k.Key].Count
	t.keys[k.Key] = k
}

// used counts a use without a record, and reports whether it is the first of this daemon.
func (c *counts) used(what tallyKey, key model.Held, now time.Time) (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.tally(what)
	t.total++
	t.add(model.SignedKey{Key: key.Fingerprint, Label: key.Label, Count: 1}, now)

	first = !c.open
	c.open = true
	c.changed = true
	return first
}

// recorded counts a use with a record, for the metrics.
func (c *counts) recorded(what tallyKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tally(what).total++
}

func (c *counts) refused(client, code string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal == nil {
		c.refusal = map[Refused]int{}
	}
	c.refusal[Refused{client, code}]++
}

// Counts returns the numbers of signatures, by client, and of refusals since this node started.
func (s *Signing) Counts() (signed map[string]int, refused map[Refused]int) {
	s.counts.mu.Lock()
	defer s.counts.mu.Unlock()
	signed = map[string]int{}
	for what, t := range s.counts.clients {
		if what == (tallyKey{client: what.client}) {
			signed[what.client] = t.total
		}
	}
	return signed, maps.Clone(s.counts.refusal)
}

// due removes and returns the reports to send now. It ignores reportEvery for the clients that urgent selects.
func (c *counts) due(now time.Time, urgent func(client string) bool) (reports []*commands.ReportSigned) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for what, t := range c.clients {
		if t.keys == nil || (now.Sub(t.reported) < reportEvery && !urgent(what.client)) {
			continue
		}
		reports = append(reports, t.report(what, now))
		t.reported = now
		t.keys = nil
	}
	return reports
}

// report returns the report of a tally that has keys.
func (t *tally) report(what tallyKey, now time.Time) *commands.ReportSigned {
	r := &commands.ReportSigned{Client: what.client, Decrypted: what.decrypted, Operation: what.operation, Since: stamp(t.since), Keys: summary(t.keys)}
	if t.since.After(now) || t.since.Year() < 2000 { // the clock was wrong, and the cluster may refuse that time
		r.Since = stamp(now)
	}
	return r
}

// summary lists the keys that have signed most, and the others together.
func summary(keys map[string]model.SignedKey) (list []model.SignedKey) {
	var rest model.SignedKey
	for _, k := range slices.SortedFunc(maps.Values(keys), func(a, b model.SignedKey) int { return cmp.Or(b.Count-a.Count, cmp.Compare(a.Key, b.Key)) }) {
		if k.Key == "" || (len(keys) > model.MaxSignedKeys && len(list) == model.MaxSignedKeys-1) {
			rest.Count += k.Count
			continue
		}
		k.Label = auditLabel(k.Label)
		list = append(list, k)
	}

	if rest.Count > 0 {
		list = append(list, rest)
	}
	return list
}

// requeue restores reports that are not in the outbox, and makes them due.
func (c *counts) requeue(reports []*commands.ReportSigned) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = true
	for _, r := range reports {
		t := c.tally(tallyKey{r.Client, r.Decrypted, r.Operation})
		t.reported = time.Time{}
		for _, k := range r.Keys {
			t.add(k, r.Since)
		}
	}
}

// takeChanged reports whether the counts have changed since the last call.
func (c *counts) takeChanged() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed := c.changed
	c.changed = false
	return changed
}

// snapshot returns the counts that are not reported yet.
func (c *counts) snapshot(now time.Time) storedCounts {
	copies := map[tallyKey]*tally{}
	c.mu.Lock()
	stored := storedCounts{Time: stamp(now), Open: c.open}
	for what, t := range c.clients {
		if t.keys != nil {
			copies[what] = &tally{since: t.since, keys: maps.Clone(t.keys)}
		}
	}
	c.mu.Unlock()

	stored.ID = model.NewID()
	for what, t := range copies { // sorting does not hold up signatures
		stored.Reports = append(stored.Reports, t.report(what, now))
	}
	return stored
}

// close notes that no further use is expected.
func (c *counts) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = c.changed || c.open
	c.open = false
}

// Report periodically reports use and contacts to the cluster, and collects the usage of other nodes, until ctx is done.
func (s *Signing) Report(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { s.collectUsage(ctx) })
	background.Go(func() { s.keepStoring(ctx) })
	tick := time.NewTicker(reportTick)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.report(ctx, false)
		case <-s.newContact:
			s.reportClients(ctx, false)
		case <-s.records.added:
			s.deliver(ctx)
			_ = retry.Sleep(ctx, deliveryPause) // the loop looks at ctx
		case <-ctx.Done():
			return
		}
	}
}

// ReportLast sends all pending reports before the daemon exits.
func (s *Signing) ReportLast() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	s.report(ctx, true)
}

func (s *Signing) report(ctx context.Context, all bool) {
	if s.h.Cluster.Status().Quorum { // until then, the counts add up in one report
		clients := s.h.State().Clients
		urgent := func(name string) bool {
			c, exists := clients[name]
			stopped := !exists || c.Closed    // people now ask what it has done
			return all || stopped || c.Record // with a record, they must learn that these uses have none
		}
		if err := s.storeCounts(func() []*commands.ReportSigned { return s.counts.due(s.h.Now(), urgent) }); err != nil {
			s.h.Log.Debug("signatures were not reported yet", "error", err)
		}
	}

	s.deliver(ctx)
	s.reportClients(ctx, all)
}

// reportClients first waits for a report that is on its way. That one is no longer pending, so a daemon that stops would cancel it.
func (s *Signing) reportClients(ctx context.Context, all bool) {
	select {
	case s.reporting <- struct{}{}:
		defer func() { <-s.reporting }()
	case <-ctx.Done():
		return
	}

	s.reportContacts(ctx, all)
	s.reportCopies(ctx)
}
