package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestClientGetsOnlyTheKeysThatItCreates(t *testing.T) {
	client := pkcs11Client("app", model.RightSign, model.RightCreate)
	client.Keys = nil
	client.OwnKeys = true
	create := &commands.BeginAct{ID: "act-9", Act: commands.ActKeyCreate, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
		Kinds: model.ListOf(model.UseOther)}
	claims := func(key string) step {
		return step{"node1", daemon1, &commands.ReportUnmet{Act: "act-9", Slot: "payments", Key: key, Own: true}}
	}

	s := play(t, clientsBase(t), step{"node1", anna, &commands.AddClient{Client: client}}, enrolls("app"), step{"node1", client.Actor(), create})
	wantReason(t, "a key that was there before", s, claims("key-1"), "no-action")

	s = play(t, s, claims("new"), listsInPayments(testHeld("new")))
	if c := s.Clients["app"]; !s.Serves(c, "new") || s.Serves(c, "key-1") {
		t.Errorf("it uses its own key: %v, and another: %v", s.Serves(c, "new"), s.Serves(c, "key-1"))
	}

	all := s.Clients["app"]
	all.OwnKeys = false
	if s.Clients["app"].Covers(all) {
		t.Error("a change to all keys would need no approval")
	}
}
