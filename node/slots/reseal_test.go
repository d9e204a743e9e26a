package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Nothing replaces the code of a removed token, so it must at least be encrypted again.
func TestResealCoversRemovedTokens(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	key := m.deps.Sealer.(*nodekey.Key)

	removed := seatRecord{Slot: "ca", Module: "hsm", Serial: "1", Mode: model.Generated}
	var err error
	if removed.Code, err = m.sealCode(&removed, []byte("the code")); err != nil {
		t.Fatal(err)
	}
	if err := m.storeLeft(removed); err != nil {
		t.Fatal(err)
	}

	if err := key.Protect(model.ByFile, nil, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if err := m.Reseal(t.Context(), key); err != nil {
		t.Fatal(err)
	}

	if err := m.noteReported(removed.token()); err != nil { // its report began before the new key
		t.Fatal(err)
	}

	left, err := readLeft(m.h.Store)
	if err != nil {
		t.Fatal(err)
	}

	stored := left[removed.token()]
	if key.Outdated(stored.sealedName(), stored.Code) {
		t.Error("the earlier node key still opens the code")
	}
	if code, err := m.unsealCode(&stored, stored.Code); string(code) != "the code" || stored.Pending != nil {
		t.Errorf("the record has changed: %+v, %v", stored, err)
	}
}
