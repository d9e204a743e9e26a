package peers

import (
	"context"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestFind(t *testing.T) {
	own := &x509.Certificate{RawSubjectPublicKeyInfo: []byte("own")}
	other := &x509.Certificate{RawSubjectPublicKeyInfo: []byte("other")}
	running := map[string]*x509.Certificate{"a": other, "b": own, "c": other, "old": other}
	probe := func(_ context.Context, address string) (string, *x509.Certificate, bool) {
		return "at-" + address, running[address], running[address] != nil
	}

	s := &state.State{Nodes: map[string]model.Node{
		"replaced": {PeerAddress: "a"},
		"forced":   {PeerAddress: "b", Key: model.KeyHash(own)},
		"healthy":  {PeerAddress: "c"},
	}}
	apart := []string{"replaced", "forced"}
	lost := []string{"c", "old", "silent"}
	want := []Twin{{Node: "at-a", Address: "a", Member: "replaced"}, {Node: "at-old", Address: "old"}}
	if got := FindTwins(t.Context(), s, apart, lost, probe); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	s.Backup.After = &model.Restored{}
	s.Forced = []model.Forced{{Time: time.Now(), Left: []model.Left{{Keys: []string{model.KeyHash(other)}}}}}
	if got := FindTwins(t.Context(), s, nil, lost, probe); len(got) > 0 {
		t.Errorf("a node that was left behind after the restore counts as an old one: %v", got)
	}

	s.Backup.After = &model.Restored{Rehearsal: true}
	if got := FindTwins(t.Context(), s, apart, lost, probe); len(got) > 0 {
		t.Errorf("a rehearsal has found %v", got)
	}
}

func TestPause(t *testing.T) {
	restored := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	late := restored.Add(2 * aftermath)
	s := new(state.State)
	s.Backup.After = &model.Restored{Time: restored, Nodes: []string{"node1"}}
	if TwinPause(s, nil, late) != often {
		t.Error("the search slows down while the checklist is open")
	}

	s.Backup.After.Finished = restored
	if TwinPause(s, nil, restored) != often || TwinPause(s, []Twin{{}}, late) != often || TwinPause(s, nil, late) != seldom {
		t.Error("the search must slow down only long after the restore, and while nothing answers")
	}
}
