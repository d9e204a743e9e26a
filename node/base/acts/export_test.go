package acts

import (
	"context"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// Offline leaves in the outbox what DoLocally leaves of an act that has ended.
func (a *Recorder) Offline(act Act, end *commands.EndAct) error {
	a.mu.Lock()
	a.own[end.ID] = end
	a.mu.Unlock()
	if err := a.enqueue(outboxRecord{Begin: act.Begin(end.ID), Actor: act.Caller.Actor}); err != nil {
		return err
	}
	return a.LateEnd(act.Caller.Actor, end)
}

// CutOff leaves in the outbox what a node leaves that was killed in the middle of an act.
func (a *Recorder) CutOff(act Act, id string) error {
	return a.enqueue(outboxRecord{Begin: act.Begin(id), Actor: act.Caller.Actor})
}

// LateEnd leaves the end of an act in the outbox.
func (a *Recorder) LateEnd(actor model.Actor, end *commands.EndAct) error {
	return a.enqueue(outboxRecord{End: end, Actor: actor})
}

func (a *Recorder) FlushOnce(ctx context.Context) error { return a.flushOnce(ctx) }
