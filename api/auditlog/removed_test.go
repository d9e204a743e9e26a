package auditlog

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestRemovals(t *testing.T) {
	otto := fsm.Entry{Actor: fsm.Actor{Kind: fsm.ByAccount, Name: "otto"}, Act: "slot.activate", Result: fsm.Done}
	unixUser := fsm.Entry{Actor: fsm.Actor{Kind: fsm.ByConsole, Name: "otto"}, Act: "slot.activate", Result: fsm.Done}
	removal := func(result string) fsm.Entry {
		return fsm.Entry{Actor: fsm.Actor{Kind: fsm.ByAccount, Name: "anna"}, Act: "account.remove", Object: "account/otto", Result: result}
	}

	s := &fsm.State{Audit: []fsm.Entry{otto, unixUser, removal(fsm.Done), otto, removal(fsm.Done), otto, removal(fsm.Refused)}}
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
