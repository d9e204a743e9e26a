package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/slots"
)

func restoreRoutes() []route {
	return []route{
		handle(api.OpenBackup, openBackup),
		handle(api.GetOpenedBackup, getOpenedBackup),
		handle(api.RestoreCode, func(c *call, _ api.BackupForm) (slots.View, error) {
			return httpserve.RestoreCode(c.http, c.m, c.caller())
		}),
		handleObject(api.AnswerBackupCard, func(c *call, q api.AnswerCardRequest) (restore.Opened, error) {
			return c.m.Restores.Opened(c.actor, q.ID)
		}, answerBackupCard),
		handleObject(api.RestoreBackupKeys, func(c *call, q api.RestoreBackupKeysRequest) (restore.Opened, error) {
			return c.m.Restores.Opened(c.actor, q.ID)
		}, restoreBackupKeys),
		handleObject(api.PreviewBackupKeys, func(c *call, q api.RestoreBackupKeysRequest) (restore.Opened, error) {
			return c.m.Restores.Opened(c.actor, q.ID)
		}, func(c *call, open restore.Opened, q api.RestoreBackupKeysRequest) (restore.Opened, error) {
			return c.m.Restores.Preview(c.caller(), choiceOf(open, q))
		}),
		handle(api.RestoreCluster, restoreCluster),
		handle(api.ChooseRehearsal, chooseRehearsal),
		handle(api.GetRehearsal, getRehearsal),
		handle(api.GetChecklist, getChecklist),
		handle(api.DismissChecklistItem, dismissChecklistItem),
	}
}

func openBackup(c *call, _ api.BackupForm) (restore.Opened, error) {
	return httpserve.OpenBackup(c.http, c.m, c.caller())
}

func getOpenedBackup(c *call, q api.OpenedBackupRef) (restore.Opened, error) {
	return c.m.Restores.Opened(c.actor, q.ID)
}

func answerBackupCard(c *call, open restore.Opened, q api.AnswerCardRequest) (restore.Opened, error) {
	return c.m.Restores.GiveCard(c.ctx, c.caller(), open.ID, []byte(q.Answer))
}

func choiceOf(open restore.Opened, q api.RestoreBackupKeysRequest) restore.Choice {
	return restore.Choice{ID: open.ID, Keys: q.Keys, Deleted: q.Deleted, Destroyed: q.Destroyed, Outdated: q.Outdated, Foreign: q.OtherCluster}
}

func restoreBackupKeys(c *call, open restore.Opened, q api.RestoreBackupKeysRequest) ([]acts.Job, error) {
	c.extendDeadline(httpserve.TransferTimeout)
	jobs, err := c.m.Restores.Restore(c.ctx, c.caller(), choiceOf(open, q))
	if err != nil {
		return nil, err
	}

	var list []acts.Job
	for _, j := range jobs {
		started, err := c.started(j, nil)
		if err != nil {
			return nil, err
		}
		list = append(list, started.Job)
	}
	return list, nil
}

func restoreCluster(c *call, q api.RestoreClusterRequest) (api.ClusterName, error) {
	c.extendDeadline(httpserve.TransferTimeout)
	begin := c.cfg.Node.Restore
	if q.Rehearsal {
		begin = c.cfg.Node.Rehearse
	}
	if err := begin(c.ctx, c.actor, []byte(q.Code), q.People); err != nil {
		return api.ClusterName{}, httperr.Expose(err)
	}
	m, err := c.cfg.Node.Member()
	if err != nil {
		return api.ClusterName{}, err
	}
	restored := m.State().Cluster
	return api.ClusterName{ID: restored.ID, Name: restored.Name}, nil
}

func chooseRehearsal(c *call, q api.ChooseRehearsalRequest) (api.None, error) {
	return api.None{}, httperr.Expose(c.cfg.Node.RestoreFlow().ChooseRehearsal(q.Rehearsal))
}

func getRehearsal(c *call, _ api.None) (rehearse.Result, error) { return c.m.RehearsalResult(c.actor) }

func getChecklist(c *call, _ api.None) (checklist.List, error) {
	return c.m.Restores.ChecklistFor(c.actor)
}

func dismissChecklistItem(c *call, d checklist.Dismissal) (checklist.List, error) {
	if err := c.m.Restores.Dismiss(c.ctx, c.caller(), d); err != nil {
		return checklist.List{}, err
	}
	return c.m.Restores.ChecklistFor(c.actor)
}
