package coverage

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// A census that follows random changes equals a new one.
func TestCensusFollows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	pick := func(n int) string { return strconv.Itoa(random.IntN(n)) }
	slot := model.Slot{Seats: map[string]model.Seat{}}
	held := map[string]model.Inventory{}
	census := NewCensus()
	for round := range 500 {
		for range 1 + random.IntN(4) {
			node := pick(5)
			fp := pick(6)
			keys := map[string]model.Held{}
			maps.Insert(keys, held[node].List().All())
			keys[fp] = model.Held{Fingerprint: fp, Label: "usual"}
			slot.Seats[node] = model.Seat{}
			switch random.IntN(12) {
			case 0:
				delete(slot.Seats, node)
			case 1:
				keys[fp] = model.Held{Fingerprint: fp, Label: pick(2), Stored: pick(2)}
			case 2, 3, 4:
				delete(keys, fp)
			}
			held[node] = model.Inventory{}.WithKeys(keys)
		}

		fresh := NewCensus()
		fresh.update(slot, held)
		census.update(slot, held)
		if !reflect.DeepEqual(census.keys, fresh.keys) {
			t.Fatalf("round %d: %+v, want %+v", round, census.keys, fresh.keys)
		}
	}
}
