package review

import (
	"testing"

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
