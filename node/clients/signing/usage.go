package signing

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Each node counts the requests of each client by the hour, in memory only. It also keeps a copy of the counts of the other nodes, so
// that no page waits for them, and so that they outlive the node that counted them.

// UsageHours is the number of hours that are kept, including the current one.
const UsageHours = 24

// usageLag is how old the counts of another node may be before they are incomplete.
const usageLag = 3 * usageEvery

// A Usage sums up requests.
type Usage struct {
	Signatures int           `json:"signatures,omitempty"`
	Others     int           `json:"others,omitempty"` // decryptions, encryptions and MACs
	Errors     int           `json:"errors,omitempty"`
	Took       time.Duration `json:"took,omitempty"` // by all that succeeded, including their wait for the HSM
	Slowest    time.Duration `json:"slowest,omitempty"`
}

// Add returns the sum of two usages.
func (u Usage) Add(v Usage) Usage {
	return Usage{u.Signatures + v.Signatures, u.Others + v.Others, u.Errors + v.Errors, u.Took + v.Took, max(u.Slowest, v.Slowest)}
}

// Mean returns the mean time of the operations that succeeded, or zero if there were none.
func (u Usage) Mean() time.Duration { return u.Took / time.Duration(max(1, u.Signatures+u.Others)) }

// An HourOfUse is the usage of one hour on all nodes.
type HourOfUse struct {
	Usage
	Start   time.Time
	Missing []string // nodes whose counts for all or a part of the hour are not known
}

// A usageRecord holds what one run of a daemon has counted in one hour.
type usageRecord struct {
	Began   time.Time              `json:"began"` // when it started to count
	Until   time.Time              `json:"until"` // when it was asked
	Clients map[string]clientUsage `json:"clients,omitempty"`
}

type clientUsage struct {
	Usage
	Created time.Time `json:"created"` // tells the client from an earlier one with its name
}

// usageLog holds the last day. Hours are numbered from the Unix epoch.
type usageLog struct {
	began time.Time

	mu     sync.Mutex
	own    map[int64]map[string]clientUsage
	others map[int64]map[string][]usageRecord // by node, oldest run first
}

func hourOf(t time.Time) int64     { return t.Unix() / 3600 }
func startOf(hour int64) time.Time { return time.Unix(hour*3600, 0).UTC() }

func (l *usageLog) add(c model.Client, u Usage, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	hour := hourOf(now)
	if l.own == nil {
		l.own = map[int64]map[string]clientUsage{}
	}
	if l.own[hour] == nil {
		l.own[hour] = map[string]clientUsage{}
	}
	if old := l.own[hour][c.Name]; old.Created.Equal(c.Created) {
		u = u.Add(old.Usage)
	}
	l.own[hour][c.Name] = clientUsage{u, c.Created}
}

// prune drops the hours before the last day, and this node's counts of revoked clients.
func (l *usageLog) prune(s *state.State, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := func(hour int64) bool { return hour <= hourOf(now)-UsageHours }
	maps.DeleteFunc(l.own, func(hour int64, _ map[string]clientUsage) bool { return old(hour) })
	maps.DeleteFunc(l.others, func(hour int64, _ map[string][]usageRecord) bool { return old(hour) })
	for _, clients := range l.own {
		maps.DeleteFunc(clients, func(name string, _ clientUsage) bool { _, exists := s.Clients[name]; return !exists })
	}
}

// day sums up the clients for each hour. self is this node.
func (l *usageLog) day(s *state.State, self string, clients []model.Client, now time.Time) []HourOfUse {
	first := now // no request is older than the oldest client
	for _, c := range clients {
		if c.Created.Before(first) {
			first = c.Created
		}
	}

	nodes := slices.Sorted(maps.Keys(s.Nodes))
	l.mu.Lock()
	defer l.mu.Unlock()

	day := make([]HourOfUse, UsageHours)
	for i := range day {
		hour := hourOf(now) - UsageHours + 1 + int64(i)
		records := map[string][]usageRecord{self: {{l.began, now, l.own[hour]}}}
		maps.Copy(records, l.others[hour])

		h := HourOfUse{Start: startOf(hour)}
		for _, runs := range records {
			for _, r := range runs {
				h.Usage = h.Add(r.sum(clients))
			}
		}

		// A node is missing from an hour unless one run of its daemon covers the whole part of that hour in which it could have counted.
		to := slices.MinFunc([]time.Time{startOf(hour + 1), now.Add(-usageLag)}, time.Time.Compare)
		for _, name := range nodes {
			// A node starts to count a moment after it has joined.
			from := slices.MaxFunc([]time.Time{h.Start, first, s.Nodes[name].Joined.Add(usageLag)}, time.Time.Compare)
			covers := func(r usageRecord) bool { return !r.Began.After(from) && !r.Until.Before(to) }
			if from.Before(startOf(hour+1)) && !slices.ContainsFunc(records[name], covers) {
				h.Missing = append(h.Missing, name)
			}
		}

		day[i] = h
	}

	return day
}

func (r usageRecord) sum(clients []model.Client) (sum Usage) {
	for _, c := range clients {
		if u := r.Clients[c.Name]; u.Created.Equal(c.Created) {
			sum = sum.Add(u.Usage)
		}
	}
	return sum
}

// LastDay returns the usage of some clients in each of the last UsageHours, oldest first. It asks no other node.
func (s *Signing) LastDay(clients ...model.Client) []HourOfUse {
	return s.usage.day(s.h.State(), s.h.Name(), clients, s.h.Now())
}

// conclude records or counts an operation that has ended with err, and returns the error for the client.
func (s *Signing) conclude(c model.Client, o operation, key model.Held, began time.Time, err error) error {
	if err == nil {
		return s.succeeded(c, o, key, began)
	}
	if !errors.Is(err, errCiphertext) || !s.hasRecord(c) {
		return err
	}

	// Attacks on padding need only this answer, so it costs a record as a plaintext does.
	use := o.record(c, key, s.h.Now())
	use.BadCiphertext = true
	return cmp.Or(s.record(use), err)
}

// hasRecord also reports a record that was switched on while the request waited.
func (s *Signing) hasRecord(c model.Client) bool {
	return c.Record || s.h.State().Clients[c.Name].Record
}

// succeeded records or counts an operation with a key, for the audit log, the metrics and the charts. After an error, the client must not
// get the result.
func (s *Signing) succeeded(c model.Client, o operation, key model.Held, began time.Time) error {
	now := s.h.Now()
	what := o.tally
	what.client = c.Name
	if s.hasRecord(c) {
		if err := s.record(o.record(c, key, now)); err != nil {
			return err
		}
		s.counts.recorded(what)
	} else if s.counts.used(what, key, now) {
		s.storeFirstCount()
	}

	took := time.Since(began)
	u := Usage{Others: 1, Took: took, Slowest: took}
	if o.tally == (tallyKey{}) {
		u.Signatures = 1
		u.Others = 0
	}
	s.usage.add(c, u, now)
	return nil
}

// failed counts an error. client is empty if the caller is unknown.
func (s *Signing) failed(client, code string) {
	s.counts.refused(client, code)
	if c, known := s.h.State().Clients[client]; known {
		s.usage.add(c, Usage{Errors: 1}, s.h.Now())
	}
}
