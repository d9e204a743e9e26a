package words

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

func TestDetail(t *testing.T) {
	for _, c := range []struct{ act, recorded, want string }{
		{"slot.sync", cluster.SyncPolicy{Mode: cluster.Automatic, Seal: true}.Words(), "automatic, made non-extractable once all have them"},
		{"slot.sync", cluster.SyncPolicy{}.Words(), "by package file"},
		{"node.set", "changed: console address", "changed: address of WebConf"},
		{"key.create", `label "by hand"`, `label "by hand"`},
	} {
		if got := Detail(c.act, c.recorded); got != c.want {
			t.Errorf("Detail(%q, %q) = %q, want %q", c.act, c.recorded, got, c.want)
		}
	}
}
