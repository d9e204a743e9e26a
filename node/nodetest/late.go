package nodetest

import (
	"cmp"
	"context"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Late returns a replica that is behind from now on: its commands are carried out, but it does not see their results.
func Late(r acts.Replica) acts.Replica { return late{r, r.State()} }

type late struct {
	acts.Replica
	state *fsm.State
}

func (l late) State() *fsm.State { return l.state }

func (l late) Apply(ctx context.Context, cmd fsm.Command, caller fsm.Caller) (uint64, error) {
	index, err := l.Replica.Apply(ctx, cmd, caller)
	return index, cmp.Or[error](err, &fsm.Error{Code: fsm.Behind, Message: "done, and not seen here yet"})
}
