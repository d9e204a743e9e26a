package cluster

import (
	"encoding/json"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
)

// What another node forwards is refused, or becomes an entry of the log that says who forwarded it.
func FuzzForward(f *testing.F) {
	for _, r := range realRequests(f) {
		b, err := json.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		if _, err := readRequest(b); err != nil {
			f.Fatalf("the seed %s is refused: %v", b, err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := readRequest(b)
		if err != nil {
			return
		}
		cmd, err := commands.DecodeCommand(r.Kind, r.Data)
		if err != nil {
			t.Fatal(err)
		}
		entry, err := commands.EncodeLogEntry(cmd, model.Meta{Time: samples.Epoch, Node: "node2", Actor: r.Actor})
		if err != nil {
			return // too long by its escapes
		}
		if e, err := commands.DecodeLogEntry(entry); err != nil || e.Meta.Node != "node2" || e.Meta.Actor != r.Actor {
			t.Errorf("%s becomes %s: %v", b, entry, err)
		}
	})
}

// readRequest reads a forwarded request as far as that needs no cluster.
func readRequest(b []byte) (r Request, err error) {
	if err := model.UnmarshalStrict(b, &r); err != nil {
		return r, err
	}
	cmd, err := commands.DecodeCommand(r.Kind, r.Data)
	if err != nil {
		return r, err
	}
	return r, commands.Validate(cmd, r.Actor)
}
