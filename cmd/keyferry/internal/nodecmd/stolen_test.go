package nodecmd

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestChooseTheft(t *testing.T) {
	key := func(name, label string) coverage.TheftKey {
		return coverage.TheftKey{Name: name, Key: model.Held{Label: label}}
	}
	theft := func(node, record string, keys ...coverage.TheftKey) coverage.Theft {
		return coverage.Theft{Losses: coverage.Losses{Node: node}, Record: record, Held: keys}
	}
	list := []coverage.Theft{
		theft("node2", "r1", key("f1 ca", "issuing"), key("f2 ca", "tls"), key("f3 web", "tls"), key("f4 web", "")),
		theft("node3", "r2"),
		theft("node3", "r3"),
	}

	for _, c := range []struct {
		node, key string
		want      api.SettleTheftRequest
		refusal   string
	}{
		{node: "node2", want: api.SettleTheftRequest{Record: "r1"}},
		{node: "node2", key: "issuing", want: api.SettleTheftRequest{Record: "r1", Key: "f1 ca"}},
		{node: "r1", key: "f3 web", want: api.SettleTheftRequest{Record: "r1", Key: "f3 web"}},
		{node: "r3", want: api.SettleTheftRequest{Record: "r3"}},
		{node: "node2", key: "tls", refusal: `"f2 ca" "f3 web"`},
		{node: "node3", refusal: "several stolen nodes"},
		{node: "node4", refusal: "no node"},
	} {
		got, err := chooseTheft(list, c.node, c.key)
		switch {
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s, %q: got %v, want a refusal with %q", c.node, c.key, err, c.refusal)
		case c.refusal == "" && (err != nil || got != c.want):
			t.Errorf("%s, %q: got %+v, %v, want %+v", c.node, c.key, got, err, c.want)
		}
	}
}
