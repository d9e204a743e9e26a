package slots

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/node/base/store"
)

// A rejoin stores the record of a removed token again, when its slot may have another one.
func TestRemovedTokenLeavesSeatAlone(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	earlier := seatRecord{Slot: "ca", Serial: "1", Told: true}
	current := seatRecord{Slot: "ca", Serial: "2"}
	if err := errors.Join(m.storeLeft(earlier), m.storeSeat(current), m.storeLeft(earlier)); err != nil {
		t.Fatal(err)
	}
	if got, err := store.Get[seatRecord](m.h.Store, store.Seats, "ca"); err != nil || got.Serial != current.Serial {
		t.Errorf("the seat has the token %q: %v", got.Serial, err)
	}
}
