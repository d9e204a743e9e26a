package review

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestWhatIsLeftOfTheKeysOfARemovedNode(t *testing.T) {
	onlyOnNode2 := withoutKey(healthy(2), "node1", firstKey)
	for _, c := range []struct {
		name        string
		state       *state.State
		saved, gone string
	}{
		{"another node has them", healthy(2), "", ""},
		{"one is only in a backup", onlyOnNode2, "Slot01/key-0001.", ""},
		{"one is nowhere else", withoutBackups(onlyOnNode2), "", "Slot01/key-0001."},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := dryRun(t, c.state, &commands.RemoveNode{Node: "node2"})
			checkSays(t, r, Keys, "Slot Slot01", "Loses the copies of 2 keys (key-0001, key-0002) on node2.")
			checkSays(t, r, Keys, "Only in a backup or in escrow", c.saved)
			checkSays(t, r, Keys, "No usable copy and no backup", c.gone)
		})
	}
}

func TestLossIsAWarningWithAnID(t *testing.T) {
	s := withoutBackups(withoutKey(healthy(2), "node2", firstKey))
	r := dryRun(t, s, act("seat.remove"))
	checkWarns(t, r, firstKey.Label)
	if r.Loss == "" {
		t.Error("the review has no ID with which the loss can be accepted")
	}

	if r := dryRun(t, withoutBackups(healthy(2)), act("seat.remove")); r.Loss != "" {
		t.Errorf("another node has the keys, and the review asks to accept the loss %s", r.Loss)
	}
}

// The state after a command also has the slots that the actor does not see.
func TestIsolatedSlotIsNotNamedToOutsiders(t *testing.T) {
	before := withSlot(healthy(2), func(slot *model.Slot) { slot.Isolated = true })
	before = withAccount(before, "insider", model.CryptoOfficer, slot)
	before = withAccount(before, "outsider", model.CryptoOfficer)
	after := withoutKey(before, "node2", firstKey)

	for name, named := range map[string]bool{"insider": true, "outsider": false} {
		seen := new(views.Cache).For(before, model.Actor{Kind: model.ByAccount, Name: name})
		if text := fmt.Sprint(compare(seen, after)); strings.Contains(text, slot) != named {
			t.Errorf("the %s gets %s", name, text)
		}
	}
}

func TestKeysThatLoseTheirBackups(t *testing.T) {
	s := healthy(2)
	newCode := changed(s, func(s *state.State) { s.Backup.Code.Public = []byte{2} })
	oneLess := changed(s, func(s *state.State) { s.Backup.Keys = statetest.Without(s.Backup.Keys, "node2 "+slot) })

	checkSays(t, compare(s, newCode), Keys, "Backups of slot Slot01", "no longer count for 2 keys")
	checkSays(t, compare(s, newCode), Keys, "Earlier backups", "only with the previous recovery code")
	checkSays(t, compare(s, oneLess), Keys, "Backups of slot Slot01", "")
}

func TestNewRecoveryCodeLeavesADomainOutOfBackups(t *testing.T) {
	s := healthy(1)
	s = withSlot(s, func(slot *model.Slot) {
		slot.Domain = model.Domain{ID: "d", Sealed: model.SealedDomain{Code: s.Backup.Code.Digest()}}
	})
	newCode := changed(s, func(s *state.State) { s.Backup.Code.Public = []byte{2} })

	checkSays(t, compare(s, newCode), Keys, "Key domain of slot Slot01", "until you relock it")
	checkSays(t, compare(s, s), Keys, "Key domain of slot Slot01", "")
	checkSays(t, compare(newCode, newCode), Keys, "Key domain of slot Slot01", "")
}

func TestKeyThatLosesItsCopyInEscrow(t *testing.T) {
	s := healthy(1)
	escrowed := changed(s, func(s *state.State) {
		s.Escrow.Keys = map[string]model.Escrowed{firstKey.Fingerprint: {Slot: slot, Label: firstKey.Label}}
	})
	checkSays(t, compare(escrowed, s), Keys, "Key key-0001", "Loses its copy in escrow")
	checkSays(t, compare(escrowed, escrowed), Keys, "Key key-0001", "")
}

func TestClosingASlotNamesKeysThatWereNotCopiedYet(t *testing.T) {
	copied := withMode(healthy(2), model.Manual)
	uncopied := withoutKey(copied, "node2", firstKey)
	bound := firstKey
	bound.Extractable = false

	for _, c := range []struct {
		name  string
		state *state.State
		want  string
	}{
		{"all keys are copied", copied, ""},
		{"one is not", uncopied, "Only one node has 1 key (key-0001)"},
		{"it cannot be copied", statetest.WithKey(uncopied, slot, "node1", bound), ""},
		{"the slot has one token", withMode(healthy(1), model.Manual), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkSays(t, dryRun(t, c.state, act("slot.deactivate")), Keys, "Slot Slot01", c.want)
		})
	}
}
