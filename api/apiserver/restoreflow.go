package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
)

func restoreFlowRoutes() []route {
	return []route{
		handle(api.AddRestoreFile, func(c *call, q api.AddRestoreFileRequest) (restoreflow.File, error) {
			f, err := c.cfg.Node.RestoreFlow().Add(c.actor, q.Name, q.File)
			return f, httperr.Expose(err)
		}),
		handle(api.DiscardRestoreFiles, func(c *call, q api.None) (api.None, error) { return q, c.cfg.Node.RestoreFlow().Discard() }),
		handle(api.UnlockRestore, func(c *call, q api.RecoveryCode) (restoreflow.View, error) {
			return c.restoreProgress(c.cfg.Node.RestoreFlow().Unlock(c.actor, []byte(q.Code)))
		}),
		handle(api.ChooseHistory, func(c *call, q api.ChooseHistoryRequest) (restoreflow.View, error) {
			return c.restoreProgress(c.cfg.Node.RestoreFlow().ChooseHistory(q.History))
		}),
		handle(api.GetRestore, func(c *call, _ api.None) (restoreflow.View, error) { return c.restoreProgress(nil) }),
		handle(api.ContinueRestore, func(c *call, q restoreflow.Answers) (restoreflow.View, error) {
			return c.restoreProgress(c.cfg.Node.RestoreFlow().Continue(c.actor, q))
		}),
		handle(api.StopRestore, func(c *call, q api.None) (api.None, error) {
			c.cfg.Node.RestoreFlow().StopEverywhere(c.ctx, c.actor)
			return q, nil
		}),
	}
}

// restoreProgress returns the progress after a request, unless that has failed.
func (c *call) restoreProgress(err error) (v restoreflow.View, _ error) {
	if err == nil {
		c.extendDeadline(httpserve.TransferTimeout)
		v, err = c.cfg.Node.RestoreFlow().Overview(c.ctx, c.actor)
	}
	return v, httperr.Expose(err)
}
