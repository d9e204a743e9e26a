package apiserver

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

func listCarriedBackups(c *call, p api.Page) ([]catalog.Carried, error) {
	return paginate(c, p, catalog.CarriedOf(c.m.State()), func(b catalog.Carried) string { return b.SHA256 })
}

func addCarriedBackup(c *call, q api.AddCarriedBackupRequest) (catalog.Carried, error) {
	sha256 := strings.ToLower(q.SHA256)
	if err := c.m.Backups.Carry(c.ctx, c.caller(), sha256, q.File, q.Place); err != nil {
		return catalog.Carried{}, err
	}

	list := catalog.CarriedOf(c.m.State())
	i := slices.IndexFunc(list, func(b catalog.Carried) bool { return b.SHA256 == sha256 })
	if i < 0 {
		return catalog.Carried{}, httperr.NotFound("the place was recorded, but somebody has removed it since")
	}
	return list[i], nil
}

func removeCarriedBackup(c *call, q api.RemoveCarriedBackupRequest) (api.None, error) {
	return api.None{}, c.m.Backups.ForgetCarried(c.ctx, c.caller(), strings.ToLower(q.SHA256), q.Place)
}
