package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestBackupOperator makes backups and opens none. Nobody has the role while a member's program does not know it.
func TestBackupOperator(t *testing.T) {
	operator := &commands.PutAccount{Name: "olaf", Hash: testHash, Roles: []model.RoleGrant{{Role: model.BackupOperator}}, New: true}
	s := play(t, new(state.State), append(founding(), step{"node1", anna, operator})...)
	for p := range model.Permissions {
		_, may := map[model.Permission]bool{model.MayMakeBackups: true, model.MayView: true, model.MayKeepAccount: true,
			model.MayRevokeTokens: true, model.MayEndAct: true}[p]
		if err := state.Authorize(s, as("olaf"), "node1", p, ""); (err == nil) != may {
			t.Errorf("%s: %v", p, err)
		}
	}

	if err := (&commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.BackupOperator}).Validate(); !isCode(err, model.Invalid) {
		t.Errorf("backup operators approve: %v", err)
	}
}
