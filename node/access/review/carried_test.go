package review

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestCarriedBackupStopsCounting(t *testing.T) {
	const subject = "Carried backup root.tar"
	local := statetest.OnNodesOnly(healthy(1))
	only := statetest.WithCarried(local, "safe")
	checkSays(t, compare(only, local), Keys, subject, "do not restore everything")
	checkSays(t, compare(only, only), Keys, subject, "")
	checkSays(t, compare(only, changed(only, func(s *state.State) { s.Backup.Code.Public = []byte{2} })), Keys, subject, "It stops counting")

	spare := compare(statetest.WithCarried(healthy(1), "safe"), healthy(1))
	checkSays(t, spare, Keys, subject, "")
	checkSays(t, spare, Next, subject, "Other backups restore everything")

	checkSays(t, dryRun(t, only, destroy(firstKey)), Keys, "Key key-0001", "“safe” on the word of anna")
}

// The last place of a carried backup is removed only after a question, even if other backups restore everything.
func TestRemovingTheOnlyPlaceAsks(t *testing.T) {
	digest := strings.Repeat("5a", 32)
	remove := &commands.ForgetCarried{SHA256: digest, Name: "root.tar", Place: "safe"}
	one := statetest.WithCarried(healthy(1), "safe")
	checkSays(t, dryRun(t, one, remove), Final, "Carried backup root.tar", "No place of it stays on record")

	two := changed(one, func(s *state.State) {
		f := s.Backup.Files[digest]
		f.Places = append(slices.Clone(f.Places), model.KeptAt{Place: "bank", File: f.Name, By: "account/anna", Time: f.Created})
		s.Backup.Files = statetest.Set(s.Backup.Files, digest, f)
	})
	if r := dryRun(t, two, remove); r.Asks() {
		t.Errorf("one of two places: %+v", r)
	}
}

func TestRemovingACardAsks(t *testing.T) {
	point := append([]byte{4}, make([]byte, 64)...)
	s := changed(healthy(1), func(s *state.State) { s.Backup.Cards.Known = []model.BackupCard{{Point: point, Holder: "Dora"}} })
	checkSays(t, dryRun(t, s, &commands.RemoveBackupCard{Point: point}), Final, "Card "+model.CardCheck(point), "no longer registered")
}
