package signing

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/acts"
)

// The audit log summarizes the use of keys: one entry for each program, key, node and hour.

const (
	reportEvery = time.Hour
	reportTick  = 5 * time.Second // so that the first use of a new client shows soon
)

// counts holds the numbers of operations and refusals on this node since the daemon started.
type counts struct {
	mu      sync.Mutex
	clients map[tallyKey]*tally
	refusal map[Refused]int
}

// tallyKey identifies a tally.
type tallyKey struct {
	client    string
	decrypted bool   // it counts decryptions; with neither this nor operation, it counts signatures
	operation string // see fsm.ReportSigned
}

// A tally counts the operations of one client.
type tally struct {
	total    int // since the daemon started
	reported time.Time
	since    time.Time // of the first signature that is not reported
	keys     map[string]fsm.SignedKey
}

// Refused identifies a counter of refusals. Client is empty if the caller is unknown.
type Refused struct{ Client, Code string }

func (c *counts) used(what tallyKey, key fsm.Held, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.clients[what]
	if t == nil {
		if c.clients == nil {
			c.clients = map[tallyKey]*tally{}
		}
		t = new(tally)
		c.clients[what] = t
	}

	t.total++
	if t.keys == nil {
		t.since = now
		t.keys = map[string]fsm.SignedKey{}
	}
	t.keys[key.Fingerprint] = fsm.SignedKey{Key: key.Fingerprint, Label: acts.Clip(cmp.Or(key.Label, "without a label"), 200),
		Count: t.keys[key.Fingerprint].Count + 1}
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

// due removes and returns the reports to send now. With all, it ignores reportEvery.
func (c *counts) due(now time.Time, all bool) (reports []*fsm.ReportSigned) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for what, t := range c.clients {
		if t.keys == nil || (!all && now.Sub(t.reported) < reportEvery) {
			continue
		}
		reports = append(reports, &fsm.ReportSigned{Client: what.client, Decrypted: what.decrypted, Operation: what.operation,
			Since: t.since.UTC().Truncate(time.Second), Keys: summary(t.keys)})
		t.reported = now
		t.keys = nil
	}
	return reports
}

// summary lists the keys that have signed most, and the others together.
func summary(keys map[string]fsm.SignedKey) []fsm.SignedKey {
	list := slices.SortedFunc(maps.Values(keys), func(a, b fsm.SignedKey) int { return cmp.Or(b.Count-a.Count, cmp.Compare(a.Key, b.Key)) })
	if len(list) <= fsm.MaxSignedKeys {
		return list
	}
	var rest fsm.SignedKey
	for _, k := range list[fsm.MaxSignedKeys-1:] {
		rest.Count += k.Count
	}
	return append(list[:fsm.MaxSignedKeys-1], rest)
}

// requeue restores a report that could not be sent.
func (c *counts) requeue(r *fsm.ReportSigned) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.clients[tallyKey{r.Client, r.Decrypted, r.Operation}]
	if t.keys == nil {
		t.keys = map[string]fsm.SignedKey{}
	}
	for _, k := range r.Keys {
		k.Count += t.keys[k.Key].Count
		t.keys[k.Key] = k
	}
	t.since = r.Since
	t.reported = time.Time{}
}

// Report periodically reports use and contacts to the cluster, and collects the usage of other nodes, until ctx is done.
func (s *Signing) Report(ctx context.Context) {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	collecting.Go(func() { s.collectUsage(ctx) })
	tick := time.NewTicker(reportTick)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.report(ctx, false)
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
	s.reportContacts(ctx, all)
	s.reportCopies(ctx)
	for _, r := range s.counts.due(s.h.Now(), all) {
		if _, err := s.h.Cluster.Apply(ctx, r, s.h.Self()); err != nil && !errors.Is(err, fsm.Behind) {
			s.h.Log.Debug("signatures were not reported yet", "client", r.Client, "error", err)
			s.counts.requeue(r)
		}
	}
}
