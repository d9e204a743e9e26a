package auditlog

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestRemovals(t *testing.T) {
	otto := model.Entry{Actor: model.Actor{Kind: model.ByAccount, Name: "otto"}, Act: "slot.activate", Result: model.Done}
	unixUser := model.Entry{Actor: model.Actor{Kind: model.ByConsole, Name: "otto"}, Act: "slot.activate", Result: model.Done}
	removal := func(result string) model.Entry {
		return model.Entry{Actor: model.Actor{Kind: model.ByAccount, Name: "anna"}, Act: "account.remove", Object: "account/otto", Result: result}
	}

	s := &state.State{Audit: []model.Entry{otto, unixUser, removal(model.Done), otto, removal(model.Done), otto, removal(model.Refused)}}
	for i := range s.Audit {
		s.Audit[i].Seq = uint64(i + 1)
	}

	for i, want := range []uint64{3, 0, 0, 5, 0, 0, 0} {
		e := s.Audit[i]
		if got := RemovalsAfter(s, 1).Of(e); got != want {
			t.Errorf("the account of entry %d was removed in entry %d, want %d", e.Seq, got, want)
		}
	}
}
