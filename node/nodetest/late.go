package nodetest

import (
	"cmp"
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Late returns a replica that is behind from now on: its commands are carried out, but it does not see their results.
func Late(r acts.Replica) acts.Replica { return late{r, r.State()} }

type late struct {
	acts.Replica
	state *state.State
}

func (l late) State() *state.State { return l.state }

func (l late) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	index, err := l.Replica.Apply(ctx, cmd, caller)
	return index, cmp.Or[error](err, &model.Error{Code: model.Behind, Message: "done, and not seen here yet"})
}
