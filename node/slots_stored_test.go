package node

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/base/store"
)

// seatStored is a node's record of its token in a slot, as far as tests look at it.
type seatStored struct {
	Carried              *commands.CarrySeat
	Module, Serial, Mode string
	Code, Pending        []byte // sealed
	Refused, Leaving     bool
	Generation, Next     int
}

func storedSeat(t testing.TB, m *Member, label string) seatStored {
	t.Helper()
	rec, err := store.Get[seatStored](m.node.store, store.Seats, label)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

// storeSeat changes what is stored, for the next start of the node. It stops the node, which could write its own record again.
func storeSeat(t testing.TB, m *Member, label string, changes map[string]any) {
	t.Helper()
	m.node.Close()
	db, err := store.Open(m.node.cfg.Dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	rec, err := store.Get[map[string]any](db, store.Seats, label)
	if err != nil {
		t.Fatal(err)
	}

	for field, value := range changes {
		if _, known := rec[field]; !known {
			t.Fatalf("records of seats have no %s", field)
		}
		rec[field] = value
	}

	if err := db.Put(store.Seats, label, rec); err != nil {
		t.Fatal(err)
	}
}
