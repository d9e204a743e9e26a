package signing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestClientGetsAllKeysOnlyIfThatIsSaid(t *testing.T) {
	s := newSite(t, "p256")
	for name, n := range map[string]NewClient{"neither": {}, "both": {Keys: []string{"p256"}, AllKeys: true}} {
		n.Name = name
		n.Slot = "code"
		if _, err := s.Add(t.Context(), nodetest.Console, n); model.FieldOf(err) != "keys" {
			t.Errorf("%s: %v", name, err)
		}
	}

	creator := NewClient{Name: "creator", Slot: "code", PKCS11: true, Rights: []string{model.RightSign, model.RightSingleCopies}}
	if added, err := s.Add(t.Context(), nodetest.Console, creator); err != nil || !added.OwnKeys {
		t.Errorf("a client that creates keys: %+v, %v", added.Client, err)
	}

	s.client(t, NewClient{Name: "named", Keys: []string{"p256"}})
	if err := s.Change(t.Context(), nodetest.Console, "named", ClientChange{Keys: &[]string{}}); model.FieldOf(err) != "keys" {
		t.Errorf("an empty list of keys: %v", err)
	}
	if err := s.Change(t.Context(), nodetest.Console, "named", ClientChange{AllKeys: true}); err != nil || !s.h.State().Clients["named"].AllKeys() {
		t.Errorf("all keys: %v", err)
	}
}
