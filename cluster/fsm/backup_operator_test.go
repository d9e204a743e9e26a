package fsm

import "testing"

// TestBackupOperator makes backups and opens none. Nobody has the role while a member's program does not know it.
func TestBackupOperator(t *testing.T) {
	operator := &PutAccount{Name: "olaf", Hash: testHash, Roles: []RoleGrant{{Role: BackupOperator}}, New: true}
	s := play(t, new(State), append(founding(), step{"node1", anna, operator})...)
	for p := range grants {
		_, may := map[Permission]bool{MayMakeBackups: true, MayView: true, MayKeepAccount: true, MayRevokeTokens: true, MayEndAct: true}[p]
		if err := Authorize(s, as("olaf"), "node1", p, ""); (err == nil) != may {
			t.Errorf("%s: %v", p, err)
		}
	}

	if err := (&SetPolicy{Act: keyDestroy, Needs: 1, Role: BackupOperator}).validate(); !isCode(err, Invalid) {
		t.Errorf("backup operators approve: %v", err)
	}
}
