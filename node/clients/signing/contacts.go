package signing

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// The console shows when each client was last heard from. A node reports that for all its clients in one command.

const (
	useEvery     = time.Minute      // while a client uses keys
	wrongEvery   = 15 * time.Minute // each report of wrong PINs is an audit entry
	contactEvery = 10 * time.Minute // while it only sends queries

	// recentContact is the maximum age of a running agent's last reported contact.
	recentContact = 2 * contactEvery
)

// A contact holds a client's activity that this node has not reported yet.
type contact struct {
	mu      sync.Mutex
	pending model.Contact

	seen, used, wrong time.Time // when each was reported last
}

func (c *contact) add(news model.Contact) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = c.pending.Add(news)
}

// due removes and returns the activity to report now. With all, it ignores the intervals.
func (c *contact) due(now time.Time, all bool) (report model.Contact, due bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	after := func(event, reported time.Time, every time.Duration) bool {
		return !event.IsZero() && (all || now.Sub(reported) >= every)
	}

	wrong := after(c.pending.LastWrongPIN, c.wrong, wrongEvery)
	if !wrong && !after(c.pending.Used, c.used, useEvery) && !after(c.pending.Seen, c.seen, contactEvery) {
		return report, false
	}

	report = c.pending
	c.pending = model.Contact{}
	c.seen = now
	if !report.Used.IsZero() {
		c.used = now
	}

	if wrong {
		c.wrong = now
	} else {
		c.pending.WrongPINs = report.WrongPINs
		c.pending.LastWrongPIN = report.LastWrongPIN
		report.WrongPINs = 0
		report.LastWrongPIN = time.Time{}
	}

	return report, true
}

// requeue restores a report that could not be sent.
func (c *contact) requeue(report model.Contact) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = c.pending.Add(report)
	c.seen = time.Time{}
	c.used = time.Time{}
	if report.WrongPINs > 0 {
		c.wrong = time.Time{}
	}
}

// stamp rounds a time as the replicated state stores it.
func stamp(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

func (s *Signing) reportContacts(ctx context.Context, all bool) {
	state := s.h.State()
	now := s.h.Now()
	var report commands.ReportContacts

	clients := s.registry.of(state, now).byName
	for name, k := range clients {
		if c, due := k.contact.due(now, all); due {
			c.Seen = stamp(c.Seen)
			c.Used = stamp(c.Used)
			c.LastWrongPIN = stamp(c.LastWrongPIN)
			report.Clients = append(report.Clients, model.ClientContact{Client: name, Since: k.Since(), Contact: c})
		}
	}

	if len(report.Clients) == 0 {
		return
	}

	if _, err := s.h.Cluster.Apply(ctx, &report, s.h.Self()); err != nil && !errors.Is(err, model.Behind) {
		s.h.Log.Debug("contacts with clients were not reported yet", "error", err)
		for _, r := range report.Clients {
			clients[r.Client].contact.requeue(r.Contact)
		}
	}
}
