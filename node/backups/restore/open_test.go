package restore

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// userKeys counts the keys on the token of a slot, without those of Keyferry itself.
func (m *machine) userKeys(slot string) int {
	keys := must(m.Here(m.t.Context(), slot)).Keys
	return len(slices.DeleteFunc(keys, func(k hsm.Key) bool { return identity.IsOwn(k.ID) }))
}

func (m *machine) orderDestruction(slot string, key model.Held) {
	order := model.Destruction{Slot: slot, Key: key, By: "account/sam", Time: longAgo}
	m.state.Destroyed = map[string]model.Destruction{order.Name(): order}
}

func TestOpeningComparesTheKeysAndImportsNone(t *testing.T) {
	t.Parallel()
	m := newMachine(t, caSlot)
	m.orderDestruction(caSlot, recordedKey("program"))
	m.state.Keys[caSlot] = map[string]model.Inventory{"node1": {Gone: map[string]model.Gone{recordedKey("secret").Fingerprint: {At: longAgo}}}}
	must(m.tokens[caSlot].Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{2}, Label: "newcomer", Usage: hsm.UseSign}))

	got := map[string]Key{}
	for _, k := range m.open(caSlot).Slots[0].Keys {
		got[k.Key.Label] = k
		if k.Chosen() != (k.Key.Label == "root") {
			t.Errorf("%+v is chosen by default: %t", k, k.Chosen())
		}
	}

	checkText(t, "the purpose of the CA key", got["root"].Use, model.UseCA)
	checkText(t, "the destroyed key", got["program"].Destroyed, "destroyed on every node by order of sam")
	checkText(t, "the deleted key", got["secret"].Deleted, "deleted on this node")
	checkText(t, "the key whose ID is taken", got["web-renamed"].Action, keysync.ActionConflict)
	if n := m.userKeys(caSlot); n != 1 || len(m.imports) > 0 {
		t.Errorf("the token has %d keys after %d imports, want only the one that it had", n, len(m.imports))
	}
	if audited := sent[*commands.BeginAct](m); len(audited) != 1 || audited[0].Act != "backup.open" {
		t.Errorf("the audit log got %+v, want that the backup was opened", audited)
	}
}

func TestSlotsToWhichNothingIsRestored(t *testing.T) {
	t.Parallel()
	m := newMachine(t, caSlot, domainSlot)
	outside := m.state.Slots[caSlot]
	outside.Domain.ID = "a domain that the token has not joined"
	m.state.Slots[caSlot] = outside

	want := map[string]string{autoSlot: "is closed", caSlot: "key domain", domainSlot: "these keys are from a key domain"}
	opened := m.open(autoSlot, caSlot, domainSlot)
	for _, s := range opened.Slots {
		checkText(t, s.Slot, s.Problem, want[s.Slot])
	}

	if _, err := m.Restore(t.Context(), console, Choice{ID: opened.ID}); err == nil || len(opened.Slots) != len(want) || len(m.commands) > 0 {
		t.Errorf("got %v for %d slots, after the commands %v; want a refusal for all, before any command", err, len(opened.Slots), m.commands)
	}
}

func TestOfficerOpensOnlyTheirOwnSlots(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot, caSlot)
	m.state.Slots["team"] = model.Slot{Label: "team", Isolated: true}
	m.state.Accounts = map[string]model.Account{"cleo": {Name: "cleo", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{autoSlot}}}}}
	cleo := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "cleo"})

	if _, err := m.openAs(cleo, []byte(recorded().Recovery), caSlot); !errors.Is(err, model.Denied) {
		t.Errorf("naming another slot: got %v, want it denied", err)
	}

	opened, err := m.openAs(cleo, []byte(recorded().Recovery))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range opened.Slots {
		if s.Slot == "team" || (s.Problem == "") != (s.Slot == autoSlot) {
			t.Errorf("cleo sees the slot %s, with the problem %q", s.Slot, s.Problem)
		}
	}
}

func TestWrongRecoveryCodeIsAuditedAndCleared(t *testing.T) {
	t.Parallel()
	for _, typed := range []string{wrongCode, "malformed"} {
		m := newMachine(t)
		code := []byte(typed)
		_, err := m.openAs(console, code)
		if _, wrong := errors.AsType[WrongCode](err); !wrong || !isCleared(code) {
			t.Errorf("%s: got %v, and the code is now %q", typed, err, code)
		}
		if notes := sent[*commands.RecordNote](m); len(notes) != 1 || notes[0].Act != model.NoteWrongToOpen {
			t.Errorf("%s: the audit log got %+v", typed, notes)
		}
	}
}

func TestDamagedBackupIsRefusedBeforeAnHSMSeesIt(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	damaged := bytes.Clone(recorded().file)
	damaged[len(damaged)/2] ^= 1

	_, err := m.Open(t.Context(), console, bytes.NewReader(damaged), int64(len(damaged)), []byte(recorded().Recovery), nil)
	checkRefusal(t, err, "is damaged")
}
