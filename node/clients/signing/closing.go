package signing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// This file opens and closes clients, and ends their periods. admit.go refuses the requests of a closed client.

// Open lets a client use its keys for some seconds, or with 0 until it is closed. If that needs approval, the time begins with the last one.
func (s *Signing) Open(ctx context.Context, caller callers.Caller, name string, seconds int, reason string) error {
	c, err := s.Client(name)
	if err != nil {
		return err
	}
	return s.h.Apply(ctx, &commands.OpenClient{Name: name, Slot: c.Slot, Seconds: seconds, Reason: reason, Replaces: c.Version}, caller)
}

// Close stops a client from using keys, and returns the log index from which a node refuses it. If the cluster cannot do that now, the error
// says how else to stop the client. For period, see commands.CloseClient.
func (s *Signing) Close(ctx context.Context, caller callers.Caller, name, reason string, period uint64) (index uint64, err error) {
	c, err := s.Client(name)
	if err != nil {
		return 0, err
	}

	closing := &commands.CloseClient{Name: name, Slot: c.Slot, Reason: reason, Period: period}
	s.h.State().Spare(closing) // during an upgrade, closing too much is better than staying open
	index, err = s.h.Cluster.Apply(ctx, closing, caller)

	const stop = "stop Keyferry on each node that runs, or deactivate the client's slot there if that is in manual mode"
	switch {
	case errors.Is(err, model.NoLeader):
		err = fmt.Errorf("the client %s was not closed: %w. To stop it without a majority, %s", name, err, stop)
	case errors.Is(err, model.Uncertain):
		err = fmt.Errorf("the client %s may still be open: %w. Close it again, or else %s", name, err, stop)
	}
	return index, err
}

const (
	periodTick   = time.Second
	reportEndFor = 3 * time.Second // so that timers are still stored without a majority
)

// WatchPeriods stores the timers of periods, and reports their ends, until ctx is done.
func (s *Signing) WatchPeriods(ctx context.Context) {
	tick := time.NewTicker(periodTick)
	defer tick.Stop()
	for {
		s.endPeriods(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// endPeriods closes the clients whose period is over. Only the leader does so by its clock, so that one node whose clock is ahead does not
// end the period on all others.
func (s *Signing) endPeriods(ctx context.Context) {
	var clients []model.Client
	for _, c := range s.h.State().Clients {
		if c.InPeriod() {
			clients = append(clients, c)
		}
	}

	now := s.h.Now()
	if err := s.periods.Save(clients, now); err != nil {
		s.h.Log.Warn("the time that has passed of a period was not stored", "error", err)
	}

	ctx, cancel := context.WithTimeout(ctx, reportEndFor)
	defer cancel()
	for _, c := range clients {
		if !s.periods.Elapsed(c, now) && (!s.periods.Over(c, now) || s.h.Cluster.Status().Leader != s.h.Name()) {
			continue
		}
		if err := s.h.Apply(ctx, &commands.EndPeriod{Client: c.Name, Period: c.Switched.Index}, s.h.Self()); err != nil {
			s.h.Log.Debug("the end of a period was not reported yet", "client", c.Name, "error", err)
		}
	}
}
