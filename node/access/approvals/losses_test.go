package approvals

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestApproversSeeWhichKeysHaveNoBackup(t *testing.T) {
	slot := statetest.Slot(0)
	key := func(i int) model.Held { return statetest.Key(slot, i, time.Time{}) }
	s := statetest.WithCarried(statetest.WithKey(statetest.New(1, 1, 1, time.Time{}), slot, "node1", key(1)), "safe")
	s = statetest.WithKey(s, slot, "node1", key(2))

	for _, c := range []struct {
		cmd  commands.Command
		want []string
	}{
		{&commands.BeginAct{Act: "seat.remove", Object: "slot/" + slot, Slot: slot}, []string{
			"Left without a usable copy, and in no backup: Slot01/key-0003.",
			"Left without a usable copy, and only in a carried backup, on the word of anna: Slot01/key-0002.",
			"Left without a usable copy, and only in a stored backup or in escrow: Slot01/key-0001.",
		}},
		{&commands.DestroyKey{Slot: slot, Key: key(2).Fingerprint}, []string{"The key key-0003 cannot be restored from a stored backup or from escrow."}},
		{&commands.SetBackupPlan{Every: 12}, nil},
	} {
		data, err := json.Marshal(c.cmd)
		if err != nil {
			t.Fatal(err)
		}
		if got := lossNotes(s, model.Approval{Kind: c.cmd.Kind(), Data: data, Node: "node1"}, time.Now()); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.cmd.Kind(), got, c.want)
		}
	}
}
