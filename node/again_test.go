package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestANodeThatWasLeftBehind(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	newSlot(t, members, "payments", model.Generated)
	only := ecKey("only-there")
	only.Extractable = false
	newKey(t, members[1], "payments", only)
	nodetest.Eventually(t, "node1 knows of the key", func() bool { return one.State().Keys["payments"]["node2"].List().Len() == 1 })
	shared := one.State()
	members[1].node.Close()
	nodetest.Eventually(t, "node1 continues alone", func() bool {
		_, err := one.Recovery.Force(console.Actor, "FORCE NODE1 TO RULE WITHOUT NODE2", false)
		return err == nil
	})

	two := reopened(t, members[1])
	nodetest.Eventually(t, "node2 knows that it was left behind", func() bool { return two.Left() != nil })
	nodetest.Eventually(t, "node1 confirms a common history", func() bool { return two.standing.sharesHistory(t.Context(), shared) })
	forked := *shared
	forked.Audit = []model.Entry{{Seq: shared.Audit[len(shared.Audit)-1].Seq, Hash: "another"}}
	if two.standing.sharesHistory(t.Context(), &forked) {
		t.Error("node1 confirms an entry that it does not have")
	}

	if err := one.DeclareStolen(t.Context(), console, "node2"); err != nil {
		t.Fatal(err)
	}
	if thefts := one.Thefts(); len(thefts) != 1 || len(thefts[0].Held) != 1 || thefts[0].Held[0].Key.Label != "only-there" {
		t.Errorf("the thefts: %+v", thefts)
	}

	spares := filepath.Join(two.node.cfg.Dir, "restore-spares")
	if err := os.Mkdir(spares, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := two.Leave(); err != nil {
		t.Fatal(err)
	}
	two.node.Close()
	open(t, two.node.cfg)
	if _, err := os.Stat(spares); !os.IsNotExist(err) {
		t.Errorf("the shares of spare cards stay: %v", err)
	}
}

// losing runs an action for the console, and repeats it with the ID of the loss for which it is refused.
func losing(action func(callers.Caller) error) error {
	err := action(console)
	if id := model.LossID(err); id != "" {
		return action(console.AcceptLoss(id))
	}
	return err
}

// removeLosing removes a node, whatever is lost with it.
func removeLosing(t *testing.T, by *Member, node string) error {
	return losing(func(caller callers.Caller) error { return by.Remove(t.Context(), caller, node) })
}
