package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestImportKeyIsAWayToItsKeys(t *testing.T) {
	s := world(1)
	edit(s.Slots, "ca", func(slot *model.Slot) { slot.Domain.ID = "domain" })
	edit(s.Slots["ca"].Seats, "node1", func(seat *model.Seat) { seat.Domain = "domain" })
	editKey(s, func(h *model.Held) { h.Protected = true })

	k := model.ImportKey{Slot: "ca", Opens: []string{"another"}, Tokens: []model.ImportToken{{Node: "node1", Serial: "ca-node1"}}}
	k.ListedImportKey = model.ListedImportKey{Fingerprint: strings.Repeat("ab", 32), Expires: now.AddDate(0, 0, -1)} // the slot is closed
	answer := func() string {
		s.ImportKeys = map[string]model.ImportKey{"k": k}
		return fmt.Sprint(Snapshot{State: s, Now: now}.Key("ca", root).Sections)
	}

	if got := answer(); strings.Contains(got, "import key") || !strings.Contains(got, "Cannot take it.") {
		t.Errorf("with an import key for another key: %s", got)
	}

	k = k.WithOpened(root)
	got := answer()
	for _, want := range []string{"Import keys", "wrapped for the import key abababababababab", "slot ca on node1, can take a copy of the key."} {
		if !strings.Contains(got, want) || strings.Contains(got, "Cannot take it") {
			t.Errorf("want %q, and no promise: %s", want, got)
		}
	}
}
