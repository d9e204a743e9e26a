package apiserver

import (
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/recovery/sheet"
)

func backupRoutes() []route {
	return []route{
		handle(api.GetBackupStatus, getBackupStatus),
		handle(api.GetRecoverySheet, getRecoverySheet),
		handle(api.CreateBackup, createBackup),
		handleFile(api.DownloadBackup, downloadBackup),
		handle(api.CompareBackup, compareBackup),
		handle(api.ListBackupFiles, listBackupFiles),
		handle(api.ListBackupCoverage, listBackupCoverage),
		handle(api.ListCarriedBackups, listCarriedBackups),
		handle(api.AddCarriedBackup, addCarriedBackup),
		handle(api.RemoveCarriedBackup, removeCarriedBackup),
		handle(api.SetBackupPlan, setBackupPlan),
		handle(api.TestDestinations, testDestinations),
		handle(api.CreateRecoveryCode, createRecoveryCode),
		handle(api.ConfirmRecoveryCode, confirmRecoveryCode),
		handle(api.GetBackupChange, getBackupChange),
		handle(api.ContinueBackupChange, continueBackupChange),
	}
}

// backupStatus returns the state of the backups after a change, or the error of that change.
func (c *call) backupStatus(err error) (backups.View, error) {
	if err != nil {
		return backups.View{}, err
	}
	return c.cfg.Situation.Backups(c.m.State()), nil
}

func getBackupStatus(c *call, _ api.None) (backups.View, error) { return c.backupStatus(nil) }

func getRecoverySheet(c *call, _ api.None) (sheet.Sheet, error) {
	return c.m.RecoverySheet(c.ctx, c.actor, c.cfg.Situation.Backups(c.m.State()).Coverage)
}

func createBackup(c *call, _ api.None) (backups.NodeView, error) {
	c.extendDeadline(httpserve.TransferTimeout)
	m, err := c.m.Backups.Run(c.ctx, c.caller())
	if err != nil {
		return backups.NodeView{}, err
	}
	return backups.NodeView{Node: c.m.Name(), Runs: c.m.Backups.Runs(), Good: m.Created, LeftOut: m.LeftOut, Verdict: c.m.Backups.Judge(m)}, nil
}

func downloadBackup(c *call, _ api.None) error {
	c.extendDeadline(httpserve.TransferTimeout)
	m, f, err := c.m.Backups.Download(c.ctx, c.caller())
	if err != nil {
		return err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return err
	}

	c.extendDeadline(httpserve.TransferTimeout) // creating the backup has used some of it
	httpserve.Attach(c.http, m.FileName())
	if len(m.LeftOut) > 0 || len(m.Vouch) == 0 {
		c.http.Response().Header().Set(api.IncompleteHeader, "true")
	}

	// Without a length, a response that ends early would look complete to the client.
	c.http.Response().Header().Set("Content-Length", strconv.FormatInt(info.Size(), 10))
	return c.http.Stream(http.StatusOK, api.DownloadBackup.Produces, f)
}

func compareBackup(c *call, q api.CompareBackupRequest) (api.CompareBackupResponse, error) {
	m := backup.Manifest{Node: q.Node, Created: q.Created, Audit: backup.Audit{Seq: q.AuditSeq, Hash: q.AuditHash}}
	return api.CompareBackupResponse{Slots: catalog.Gone(c.m.State(), c.m.Name(), m, q.Keys)}, nil
}

func listBackupFiles(c *call, p api.Page) ([]backups.Stored, error) {
	list, _ := c.m.Backups.List(c.ctx) // the list has the errors
	return paginate(c, p, list, backups.Stored.Path)
}

func listBackupCoverage(c *call, q api.ListBackupCoverageRequest) ([]catalog.Key, error) {
	s := c.m.State()
	var keys []catalog.Key
	switch _, exists := s.Slots[q.Slot]; {
	case q.Slot == "":
		keys = catalog.OfKeys(s)
	case exists:
		keys = catalog.OfSlot(s, q.Slot)
	default:
		return nil, httperr.NotFound("there is no slot %q", acts.Clipped(q.Slot))
	}
	return paginate(c, q.Page, keys, func(k catalog.Key) string { return k.Slot + "/" + k.Fingerprint })
}

func setBackupPlan(c *call, q api.SetBackupPlanRequest) (backups.View, error) {
	old := c.m.State().Backup.Plan
	plan := &commands.SetBackupPlan{Every: int(backups.Every(old) / time.Hour), At: old.At}
	setIfGiven(&plan.Every, q.Every)
	setIfGiven(&plan.At, q.At)

	_, err := c.m.Cluster.Apply(c.ctx, plan, c.caller())
	return c.backupStatus(err)
}

func testDestinations(c *call, q api.TestDestinationsRequest) ([]backups.Trial, error) {
	c.extendDeadline(httpserve.TransferTimeout)
	return c.m.Backups.Test(c.ctx, c.caller(), q.Target)
}

func createRecoveryCode(c *call, q api.CreateRecoveryCodeRequest) (api.NewRecoveryCode, error) {
	if q.Replace {
		change.ShowSteps(c.caller(), c.situation().BackupChange())
	}
	if q.Replace || c.m.State().Backup.Code.Digest() == "" {
		if err := c.m.Backups.ReviewNewCode(c.ctx, c.caller()); err != nil {
			return api.NewRecoveryCode{}, err
		}
	}

	code, err := c.m.Backups.NewCode(c.actor, q.Replace)
	if err != nil {
		return api.NewRecoveryCode{}, err
	}
	defer clear(code)

	spare, err := c.m.Backups.SpareOf(code)
	defer clear(spare)
	return api.NewRecoveryCode{RecoveryCode: api.RecoveryCode{Code: string(code)}, Spare: string(spare), AsksCurrent: c.m.Backups.AsksCurrentCode()}, err
}

func confirmRecoveryCode(c *call, q api.ConfirmRecoveryCodeRequest) (backups.View, error) {
	if (q.Again || q.Discard) && !c.dryRun {
		c.m.Backups.DiscardCode(c.actor)
	}
	if q.Discard {
		return c.backupStatus(nil)
	}
	if q.Again {
		return c.backupStatus(c.m.Backups.ConfirmCurrentCode(c.ctx, c.caller(), []byte(q.Code)))
	}
	return c.backupStatus(c.m.Backups.ReplaceCode(c.ctx, c.caller(), []byte(q.Code), []byte(q.Current)))
}

func getBackupChange(c *call, _ api.None) (change.Plan, error) {
	return c.situation().BackupChange(), nil
}

func continueBackupChange(c *call, codes change.Codes) (change.Plan, error) {
	defer codes.Clear()
	c.extendDeadline(httpserve.TransferTimeout)
	cards, err := change.Continue(c.ctx, c.m.State(), c.m.Domains, c.m.Backups, c.caller(), codes)
	if err != nil {
		return change.Plan{}, err
	}
	p := c.situation().BackupChange()
	p.Cards = cards
	return p, nil
}
