package backupcmd

import (
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/recovery/wayback"
)

func TestIncompleteRestoreIsAFinding(t *testing.T) {
	withKey := func(k restore.Key) restore.Opened {
		k.Action = keysync.ActionImport
		return restore.Opened{Slots: []restore.Slot{{Slot: "ca", Keys: []restore.Key{k}}}}
	}
	withoutRoot := restore.Opened{LeftOut: []backup.LeftOut{{Slot: "root", Keys: 1}}}

	for name, c := range map[string]struct {
		open  restore.Opened
		flags restoreFlags
		found bool
	}{
		"a slot was closed":     {withoutRoot, restoreFlags{all: true}, true},
		"another slot":          {withoutRoot, restoreFlags{slots: []string{"ca"}}, false},
		"a named key":           {withoutRoot, restoreFlags{all: true, keys: []string{"web"}}, false},
		"an outdated key":       {withKey(restore.Key{Outdated: "renamed"}), restoreFlags{all: true}, true},
		"with --outdated":       {withKey(restore.Key{Outdated: "renamed"}), restoreFlags{all: true, outdated: true}, false},
		"a less guarded token":  {withKey(restore.Key{Weakened: "manual"}), restoreFlags{all: true}, true},
		"a key that is retired": {withKey(restore.Key{Destroyed: "by anna"}), restoreFlags{all: true}, false},
	} {
		err := checkComplete(c.open, c.flags)
		if (err != nil) != c.found || (c.found && base.ExitStatus(err) != base.ExitNo) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMistypedReceiverIsAFinding(t *testing.T) {
	choices := []wayback.Choice{{Nodes: []string{"node2", "node3"}}}
	if err := checkReceivers([]string{"node2"}, choices); err != nil {
		t.Errorf("a node that waits: %v", err)
	}
	if err := checkReceivers([]string{"node2", "nod3"}, choices); err == nil || base.ExitStatus(err) != base.ExitNo {
		t.Errorf("a mistyped node: %v", err)
	}
}
