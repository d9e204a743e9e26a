package signing

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

// UsagePath is the route on which a node tells others what it has counted.
const UsagePath = "/node/v1/usage"

const (
	usageEvery = 10 * time.Second
	maxRuns    = 4 // of one node in one hour; a node that restarts all the time must not fill the memory of the others
)

// A usageQuestion names one hour, so that the answer is small even with the most clients.
type usageQuestion struct {
	Hour int64 `json:"hour"`
}

// ServeUsage answers other nodes.
func (s *Signing) ServeUsage(w http.ResponseWriter, r *http.Request) {
	var q usageQuestion
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, acts.MaxQuestion)).Decode(&q); err != nil {
		http.Error(w, "the request cannot be read", http.StatusBadRequest)
		return
	}
	acts.Respond(w, http.StatusOK, s.usage.record(q.Hour, s.h.Now()))
}

// record returns this node's counts of an hour.
func (l *usageLog) record(hour int64, now time.Time) usageRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	return usageRecord{l.began, now, maps.Clone(l.own[hour])}
}

// collectUsage copies the counts of the other nodes until ctx is done.
func (s *Signing) collectUsage(ctx context.Context) {
	tick := time.NewTicker(usageEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.CollectUsage(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// CollectUsage copies the counts of the other nodes once. Report does that periodically.
func (s *Signing) CollectUsage(ctx context.Context) {
	state := s.h.State()
	now := s.h.Now()
	s.usage.prune(state, now)
	if len(state.Clients) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, usageEvery)
	defer cancel()
	var asked sync.WaitGroup
	for node := range state.Nodes {
		if node == s.h.Name() || !s.peers.Answers(node) {
			continue
		}
		asked.Go(func() {
			err := s.usage.fetch(node, now, func(hour int64) (r usageRecord, err error) {
				err = s.peers.Post(ctx, node, UsagePath, usageQuestion{hour}, &r)
				return r, err
			})
			if err != nil {
				s.h.Log.Debug("a node has not told its usage", "peer", node, "error", err)
			}
		})
	}

	asked.Wait()
}

// fetch asks a node for each hour that had not ended when it last answered, back to the one in which it started.
func (l *usageLog) fetch(node string, now time.Time, ask func(hour int64) (usageRecord, error)) (err error) {
	for hour := hourOf(now); hour > hourOf(now)-UsageHours; hour-- {
		r := l.newest(node, hour)
		if r.Until.Before(startOf(hour + 1)) {
			if r, err = ask(hour); err != nil {
				return err
			}
			l.keep(node, hour, r)
		}
		if !r.Began.Before(startOf(hour)) {
			break
		}
	}
	return nil
}

func (l *usageLog) newest(node string, hour int64) usageRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	if runs := l.others[hour][node]; len(runs) > 0 {
		return runs[len(runs)-1]
	}
	return usageRecord{}
}

// keep replaces the record of a node's run, or adds that of a new one.
func (l *usageLog) keep(node string, hour int64, r usageRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.others == nil {
		l.others = map[int64]map[string][]usageRecord{}
	}
	if l.others[hour] == nil {
		l.others[hour] = map[string][]usageRecord{}
	}

	var runs []usageRecord
	for _, old := range l.others[hour][node] {
		if !old.Began.Equal(r.Began) && len(runs) < maxRuns-1 {
			runs = append(runs, old)
		}
	}
	l.others[hour][node] = append(runs, r)
}
