package words

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestDetail(t *testing.T) {
	for _, c := range []struct{ act, recorded, want string }{
		{"slot.sync", model.SyncPolicy{Mode: model.Automatic, Seal: true}.Words(), "automatic, made non-extractable once all have them"},
		{"slot.sync", model.SyncPolicy{}.Words(), "by package file"},
		{"node.set", "changed: console address", "changed: address of WebConf"},
		{"seat.report", "active to down: waits for somebody to enter its code", "active to closed: waits for its code"},
		{"escrow.recover", `key "a node/b" on node/n1, by account/anna.`, `key "a node/b" on node n1, by anna.`},
		{"approval.withdraw", "by console/root@n1", "by root@n1 (command line)"},
		{"key.create", `label "by hand"`, `label "by hand"`},
	} {
		if got := Plain(Detail(c.act, c.recorded)); got != c.want {
			t.Errorf("Detail(%q, %q) = %q, want %q", c.act, c.recorded, got, c.want)
		}
	}
}
