package wayback

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

func TestChoose(t *testing.T) {
	key := coverage.KeyName{Label: "root", Fingerprint: "aaaaaaaa01"}
	namesake := coverage.KeyName{Label: "root", Fingerprint: "bbbbbbbb02"}
	held := &coverage.KeyCoverage{Key: key, Holders: []string{"node1"}, Nodes: map[string]coverage.Presence{"node2": coverage.Missing},
		Reasons: map[string]string{"node2": "it waits to be released"}}

	removed := []keysync.WaitingKey{{Key: key, Nodes: []string{"node2"}}}
	namesakeRemoved := keysync.Waiting{Removed: []keysync.WaitingKey{{Key: namesake, Nodes: []string{"node2"}}}}
	deleted := []keysync.WaitingKey{{Key: key, Nodes: []string{"node2"}, Deletion: &coverage.Deletion{Node: "node2", On: []string{"node1"}}}}

	ordered := &model.Destruction{Nodes: map[string]model.Destroyed{"node1": {}}}
	begun := &model.Destruction{Nodes: map[string]model.Destroyed{"node1": {}, "node2": {Time: time.Unix(1, 0)}}}
	destroyed := &restore.AbsentKey{Key: key, Destruction: begun, Stored: "nas/b.tar"}

	for name, c := range map[string]struct {
		facts Facts
		want  Way
		says  string
	}{
		"removed":           {Facts{Held: held, Waiting: keysync.Waiting{Removed: removed}}, Copy, "removed on node2"},
		"by package file":   {Facts{Waiting: keysync.Waiting{Mode: model.ByHand, Removed: removed}}, Copy, "next package file"},
		"deleted":           {Facts{Waiting: keysync.Waiting{Removed: removed, Deletions: deleted}}, Keep, "node1 would follow"},
		"two that wait":     {Facts{Waiting: keysync.Waiting{Removed: namesakeRemoved.Removed, Deletions: deleted}}, None, "bbbbbbbb02"},
		"not lost":          {Facts{Held: held}, None, "not on node2: it waits to be released"},
		"ordered":           {Facts{Held: held, Absent: &restore.AbsentKey{Key: key, Destruction: ordered, Stored: "nas/b.tar"}}, Withdraw, "withdrawn"},
		"partly destroyed":  {Facts{Held: held, Absent: destroyed}, Backup, "recovery code"},
		"name used again":   {Facts{Absent: destroyed, Waiting: namesakeRemoved}, Copy, "removed on node2"},
		"the earlier one":   {Facts{Absent: destroyed, Waiting: namesakeRemoved, Destroyed: true}, Backup, "recovery code"},
		"backup and escrow": {Facts{Absent: &restore.AbsentKey{Key: key, Stored: "nas/b.tar", Escrow: true}}, Backup, "stored backup"},
		"escrow":            {Facts{Absent: &restore.AbsentKey{Key: key, Escrow: true}}, Escrow, "must approve"},
		"backup elsewhere": {Facts{Absent: &restore.AbsentKey{Key: key, Escrow: true, Backup: catalog.File{File: "b.tar"}, Problem: "go to node2"}},
			None, "go to node2"},
		"forgotten":    {Facts{Escrow: []escrow.Key{{Slot: "ca", Label: "root", Fingerprint: "cc"}}}, Escrow, "must approve"},
		"another slot": {Facts{Escrow: []escrow.Key{{Slot: "web", Label: "root", Fingerprint: "cc"}}}, Unknown, "knows no key root"},
	} {
		c.facts.Slot = "ca"
		c.facts.Name = "root"
		if got := Choose(c.facts); got.Way != c.want || !strings.Contains(got.Why, c.says) {
			t.Errorf("%s: %s: %s", name, got.Way, got.Why)
		}
	}
}
