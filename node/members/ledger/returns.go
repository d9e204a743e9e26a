package ledger

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
)

var errBehind = errors.New("this node has not caught up with a majority")

// A givenUp describes a state that this node has given up, until the node is back in its cluster.
type givenUp struct {
	Cluster    string `json:"cluster"`
	Generation string `json:"generation,omitempty"`
	Seq        uint64 `json:"seq"` // of the last audit entry
	Hash       string `json:"hash"`

	Report  commands.ReportReturn `json:"report"`
	Doubted []entry               `json:"doubted,omitempty"` // for the exports that were open
}

// GiveUp stores what the cluster has to learn of s, before the node gives up that state. common is the last audit entry that the cluster
// has too, and since is its time. Both are zero if they are not known.
func (l *Ledger) GiveUp(s *state.State, common uint64, since time.Time) error {
	if len(s.Audit) == 0 || s.IsRehearsal() {
		return nil
	}
	if err := l.follow(s); err != nil {
		return err
	}

	l.leaving.Store(true)
	last := s.Audit[len(s.Audit)-1]
	g := givenUp{Cluster: s.Cluster.ID, Generation: s.Cluster.Generation, Seq: last.Seq, Hash: last.Hash,
		Report: commands.ReportReturn{After: common, Since: since, Until: last.Time}, Doubted: entriesOf(s, histories.Doubted(s))}
	if err := l.h.Store.Put(store.GivenUp, g.Hash, g); err != nil {
		return fmt.Errorf("storing which history this node gives up: %w", err)
	}
	return nil
}

// reportReturns settles each state of this cluster that the node has given up.
func (l *Ledger) reportReturns(ctx context.Context) error {
	list, err := store.All[givenUp](l.h.Store, store.GivenUp)
	if err != nil {
		return fmt.Errorf("reading which history this node has given up: %w", err)
	}

	for _, g := range list {
		if s := l.h.State(); g.Cluster != s.Cluster.ID || s.Protocol() < histories.Protocol || s.IsRehearsal() {
			continue
		}
		if err := l.reportReturn(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (l *Ledger) reportReturn(ctx context.Context, g givenUp) error {
	if !l.catchUp(ctx) {
		return errBehind
	}

	if l.leaving.Load() { // the state must not be compared with itself
		return nil
	}

	s := l.h.State()
	lost := !s.Includes(g.Generation, g.Seq, g.Hash)
	if lost {
		if err := l.keep(g.Doubted); err != nil {
			return err
		}
	}

	if lost && g.Generation == s.Cluster.Generation {
		if err := l.h.Apply(ctx, &g.Report, l.h.Self()); err != nil {
			return fmt.Errorf("reporting the history that this node has given up: %w", err)
		}
	}
	return l.h.Store.Drop(store.GivenUp, g.Hash)
}
