package webconf

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/webconf/paths"
)

// apiBackupRoutes is backups, and how a new node goes on with one.
func apiBackupRoutes() []route {
	return []route{
		{get, v1 + "/backups", cluster.MayView, answer(apiBackups), none},
		{post, v1 + "/backups", cluster.MayMakeBackups, answer(apiBackUp), small},
		{get, v1 + "/backups/coverage", cluster.MayView, answer(apiBackedUp), none},
		{get, v1 + "/backups/files", cluster.MayMakeBackups, answer(apiBackupFiles), none},
		{post, v1 + "/backups/file", cluster.MayMakeBackups, downloadBackup, small},
		{post, v1 + paths.Drills, cluster.MayDrill, answer(apiDrill), maxBackup},
		{post, v1 + drillCardsPath + ":id", cluster.MayDrill, answerAbout(apiWaitingDrill, apiGiveDrillCard), small},
		{get, v1 + paths.Drills + "/:id", cluster.MayView, answer(apiDrilled), none},
		{get, v1 + paths.Drills + "/:id/jws", cluster.MayView, drilledFile, none},
		{put, v1 + "/backups/plan", cluster.MayManageBackups, answerTo(apiBackupPlan), small},
		{post, v1 + "/backups/code", cluster.MayManageBackups, answerTo(apiNewRecoveryCode), small},
		{put, v1 + "/backups/code", cluster.MayManageBackups, answerTo(apiConfirmRecoveryCode), small},
		{post, v1 + "/restore/file", public, answerFile("application/octet-stream", apiBringBackup), maxBackup},
		{post, v1 + "/restore/preview", public, answerTo(apiPreviewRestore), small},
		{post, v1 + "/restore", public, answerTo(apiRestoreCluster), small},
	}
}

func apiBackups(c *call) (backups.View, error) {
	return backups.Overview(c.m.State(), time.Now()), nil
}

// apiBackedUp names the newest backup of each key, in one slot or in all.
func apiBackedUp(c *call) ([]backedup.Key, error) {
	s, slot := c.m.State(), c.QueryParam("slot")
	if slot == "" {
		return whole(backedup.OfKeys(s)), nil
	}
	if _, exists := s.Slots[slot]; !exists {
		return nil, &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no slot %q", clipped(slot, 60))}
	}
	return whole(backedup.OfSlot(s, slot)), nil
}

// apiBackUp answers once the backup is stored, or is not.
func apiBackUp(c *call) (backups.NodeView, error) {
	c.patience(uploadTime)
	m, err := c.m.Backups.Run(c.Request().Context(), c.actor)
	return backups.NodeView{Node: c.m.Name(), Runs: c.m.Backups.Runs(), Good: m.Created, LeftOut: m.LeftOut}, err
}

// downloadBackup creates a backup and sends it.
func downloadBackup(c *call) error {
	c.patience(uploadTime)
	m, f, err := c.m.Backups.Download(c.Request().Context(), c.actor)
	if err != nil {
		return err
	}
	defer f.Close()
	httpserve.Attach(c, m.FileName())
	return c.Stream(http.StatusOK, "application/x-tar", f)
}

func apiBackupPlan(c *call, q struct {
	Every int `json:"every"`
	At    int `json:"at"`
}) (backups.View, error) {
	if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.SetBackupPlan{Every: q.Every, At: q.At}, c.actor); err != nil {
		return backups.View{}, err
	}
	return apiBackups(c)
}

type recoveryCode struct {
	Code string `json:"code"`
}

func apiNewRecoveryCode(c *call, q struct {
	Replace bool `json:"replace"`
}) (recoveryCode, error) {
	text, err := c.m.Backups.NewCode(c.actor, q.Replace)
	defer clear(text)
	return recoveryCode{string(text)}, err
}

type confirmedCode struct {
	recoveryCode
	Again bool `json:"again"` // only the current code is accepted
}

func apiConfirmRecoveryCode(c *call, q confirmedCode) (backups.View, error) {
	if q.Again {
		c.m.Backups.DiscardCode(c.actor)
	}
	if err := c.m.Backups.ConfirmCode(c.Request().Context(), c.actor, []byte(q.Code)); err != nil {
		return backups.View{}, err
	}
	return apiBackups(c)
}

func apiBringBackup(c *call, file io.Reader) (restore.ClusterView, error) {
	v, err := c.srv.node.Entrance().Backup().Take(file)
	return v, httperr.Expose(err)
}

func apiPreviewRestore(c *call, q recoveryCode) (restore.ClusterView, error) {
	v, err := c.srv.node.Entrance().Backup().Preview(c.Request().Context(), []byte(q.Code))
	return v, httperr.Expose(err)
}

// apiRestoreCluster answers once this node is the cluster.
func apiRestoreCluster(c *call, q struct {
	recoveryCode
	People []restore.Credentials `json:"people"`
}) (api.ClusterName, error) {
	c.patience(uploadTime)
	if err := c.srv.node.Restore(c.Request().Context(), c.actor, []byte(q.Code), q.People); err != nil {
		return api.ClusterName{}, httperr.Expose(err)
	}
	m, err := c.srv.node.Member()
	if err != nil {
		return api.ClusterName{}, err
	}
	s := m.State()
	return api.ClusterName{ID: s.Cluster.ID, Name: s.Cluster.Name}, nil
}
