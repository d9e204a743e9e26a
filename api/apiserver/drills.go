package apiserver

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/syncpkg"
)

func drillRoutes() []route {
	return []route{
		handle(api.StartDrill, startDrill),
		handleObject(api.AnswerDrillCard, findWaitingDrill, answerDrillCard),
		handle(api.GetDrill, getDrill),
		handleFile(api.DownloadDrill, downloadDrill),
	}
}

func startDrill(c *call, _ api.BackupForm) (api.StartDrillResponse, error) {
	job, waits, err := httpserve.StartDrill(c.http, c.m, c.caller())
	if err != nil || waits != nil {
		return api.StartDrillResponse{Waits: waits}, err
	}
	started, err := c.started(job, nil)
	return api.StartDrillResponse{StartedJob: started}, err
}

func findWaitingDrill(c *call, q api.AnswerCardRequest) (restore.Opened, error) {
	return c.m.Restores.WaitingDrill(c.actor, q.ID)
}

func answerDrillCard(c *call, drill restore.Opened, q api.AnswerCardRequest) (restore.Opened, error) {
	return c.m.Restores.GiveDrillCard(c.ctx, c.caller(), drill.ID, []byte(q.Answer))
}

func getDrill(c *call, q api.DrillRef) (syncpkg.Drill, error) {
	d, _, err := httpserve.FindDrill(c.ctx, c.m, q.ID)
	return d, err
}

func downloadDrill(c *call, q api.DrillRef) error {
	d, jws, err := httpserve.FindDrill(c.ctx, c.m, q.ID)
	if err != nil {
		return err
	}
	if shown := access.Shown(c.m.State().Hidden(), d.Keys); len(shown) < len(d.Keys) { // nothing can be left out of what is signed
		return httperr.New(http.StatusForbidden, api.Denied, "the signed result lists keys of an isolated slot: ask a security officer or an auditor for it")
	}
	httpserve.Attach(c.http, httpserve.DrillFileName(d))
	return c.http.Blob(http.StatusOK, api.DownloadDrill.Produces, []byte(jws))
}
