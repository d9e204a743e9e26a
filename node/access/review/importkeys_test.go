package review

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

const importKeySubject = "Import key abababababababab of slot " + slot

// withImportKey puts an import key on the token of node1.
func withImportKey(s *state.State, opens ...string) *state.State {
	k := model.ImportKey{Slot: slot, Opens: opens, Tokens: []model.ImportToken{{Node: "node1", Serial: s.Slots[slot].Seats["node1"].Serial}}}
	k.ListedImportKey = model.ListedImportKey{ID: "1", Fingerprint: strings.Repeat("ab", 32), Expires: time.Now().Add(time.Hour)}
	return changed(s, func(s *state.State) { s.ImportKeys = map[string]model.ImportKey{model.ImportKeyName(slot, k.ID): k} })
}

func TestNewDomainEndsImportKeys(t *testing.T) {
	create := act("domain.create")
	create.Domain = true
	checkSays(t, dryRun(t, withImportKey(healthy(2), firstKey.Fingerprint), create), Final, importKeySubject,
		"is destroyed, because a key that it opens is then in a key domain")
	checkSays(t, dryRun(t, withImportKey(healthy(2)), create), Final, importKeySubject, "")
}

func TestImportIntoDomainEndsImportKeysOfOtherSlots(t *testing.T) {
	vault := statetest.Slot(1)
	key := strings.Repeat("cd", 32)
	plain := withImportKey(statetest.New(1, 2, 0, longAgo), key)
	domain := changed(plain, func(s *state.State) {
		target := s.Slots[vault]
		target.Domain.ID = "domain"
		s.Slots = statetest.Set(s.Slots, vault, target)
	})

	importing := func(s *state.State, fingerprint string) Review {
		cmd := &commands.BeginAct{Act: commands.ActKeyImport, Slot: vault, Scope: model.NewScope(nil, fingerprint)}
		c := comparison{Preview: state.Preview{Command: cmd, Slot: vault, Before: s, After: s}}
		c.listEndingImportKeys()
		return c.review
	}

	checkSays(t, importing(domain, key), Final, importKeySubject, "because a key that it opens is then in a key domain")
	checkSays(t, importing(domain, strings.Repeat("ef", 32)), Final, importKeySubject, "")
	checkSays(t, importing(plain, key), Final, importKeySubject, "")
}

func TestLeavingTokenEndsImportKeys(t *testing.T) {
	s := withImportKey(healthy(2))
	checkSays(t, dryRun(t, s, act(model.ActSeatRemove)), Final, importKeySubject, "is destroyed, because its token leaves the slot")

	closed := withSlot(s, func(slot *model.Slot) {
		seat := slot.Seats["node1"]
		seat.State = model.Down
		slot.Seats = statetest.Set(slot.Seats, "node1", seat)
	})
	checkSays(t, dryRun(t, closed, act(model.ActSeatRemove)), Final, importKeySubject, "it stays on the token of node1")

	other := gateOf(s)
	other.Node = "node2"
	checkSays(t, dryRunAt(t, other, act(model.ActSeatRemove), console), Final, importKeySubject, "")
}

func TestActionsKnowADryRun(t *testing.T) {
	if local.IsDryRun(console) || local.IsDryRun(Gate{}.Guard(console)) || !local.IsDryRun(Gate{DryRun: true}.Guard(console)) {
		t.Error("only a gate with DryRun makes one")
	}
}
