package review

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func withSync(s *state.State, p model.SyncPolicy) *state.State {
	return withSlot(s, func(slot *model.Slot) { slot.Sync = p })
}

// withClientOrder gives the first key the order of a client that no longer exists.
func withClientOrder(s *state.State) *state.State {
	order := model.SealOrder{Slot: slot, Key: firstKey.Fingerprint, Cause: model.SealForClient, By: "client/web", Time: longAgo, Tokens: 2, Backup: true}
	return changed(s, func(s *state.State) { s.Seals = map[string]model.SealOrder{firstKey.Fingerprint + " " + slot: order} })
}

func setSync(p model.SyncPolicy, keep ...string) *commands.SetSync {
	return &commands.SetSync{Slot: slot, Sync: p, KeepExtractable: model.ListOf(keep...)}
}

func TestActionsThatLetAnOrderRun(t *testing.T) {
	lacking := withoutKey(withClientOrder(healthy(3)), "node3", firstKey)
	unreleased := withSync(lacking, model.SyncPolicy{Mode: model.OnApproval})
	unsaved := withoutBackups(withClientOrder(healthy(3)))
	nowhere := changed(unsaved, func(s *state.State) { s.Backup.Runs = nil })

	onNode3 := gateOf(lacking)
	onNode3.Node = "node3"
	backup := act("backup.create")
	backup.Slot = ""
	release := &commands.ReleaseKeys{Slot: slot, Keys: []string{firstKey.Fingerprint}, Nodes: []string{"node3"}}
	destination := &commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt/nas"}}

	const (
		now         = "1 key (key-0001) will become non-extractable. "
		afterCopy   = "1 key (key-0001) will become non-extractable after a verified copy on node3."
		afterBackup = "1 key (key-0001) will become non-extractable after a backup on another machine."
	)
	for _, c := range []struct {
		name string
		gate Gate
		cmd  commands.Command
		want string
	}{
		{"the node that lacks the key is removed", gateOf(lacking), &commands.RemoveNode{Node: "node3"}, now},
		{"another node is removed", gateOf(lacking), &commands.RemoveNode{Node: "node2"}, ""},
		{"the slot is removed there", onNode3, act("seat.remove"), now},
		{"the settings leave it out", gateOf(lacking), setSync(model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}}), now},
		{"another setting changes", gateOf(lacking), setSync(model.SyncPolicy{Mode: model.Automatic, Most: 9}), ""},
		{"the slot is activated there", onNode3, act("slot.activate"), afterCopy},
		{"the key is released", gateOf(unreleased), release, afterCopy},
		{"it needs no release any more", gateOf(unreleased), setSync(model.SyncPolicy{Mode: model.Automatic}), afterCopy},
		{"a backup is created", gateOf(unsaved), backup, afterBackup},
		{"the key has its backup", gateOf(lacking), backup, ""},
		{"that backup stays on the node", gateOf(nowhere), backup, ""},
		{"a destination is added", gateOf(nowhere), destination, afterBackup},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkSays(t, dryRunAt(t, c.gate, c.cmd, console), Final, "Slot "+slot, c.want)
		})
	}
}

func TestActionsThatGiveOrders(t *testing.T) {
	sealing := model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true}
	r := dryRun(t, withoutBackups(withoutKey(healthy(2), "node2", secondKey)), setSync(sealing))
	checkSays(t, r, Final, "Slot "+slot, "1 key (key-0001) will become non-extractable. ")
	checkSays(t, r, Final, "Slot "+slot, "1 key (key-0002) will become non-extractable after a verified copy on node2.")
	checkSays(t, r, Final, "New keys in slot "+slot, "without waiting for a backup")
	checkSays(t, r, Keys, "Slot "+slot, "No current backup on another machine has 2 keys")

	on := withSync(healthy(2), sealing)
	checkSays(t, dryRun(t, on, setSync(sealing)), Final, "New keys in slot "+slot, "")
}

func TestSettingsThatLeaveCAKeysToAKnownCode(t *testing.T) {
	sealing := model.SyncPolicy{Mode: model.Automatic, Seal: true}
	onlyRSA := model.SyncPolicy{Mode: model.Automatic, Seal: true, Types: []string{"RSA"}}
	off := model.SyncPolicy{Mode: model.Automatic}
	secret := withSync(healthy(2), sealing)
	known := withMode(secret, model.Manual)

	for name, c := range map[string]struct {
		state *state.State
		sync  model.SyncPolicy
		warns bool
	}{
		"sealing ends":            {known, off, true},
		"it covers fewer types":   {known, onlyRSA, true},
		"it goes on":              {known, sealing, false},
		"nobody knows the code":   {secret, off, false},
		"the slot has not sealed": {withSync(known, off), off, false},
	} {
		r := dryRun(t, c.state, setSync(c.sync))
		if strings.Contains(r.Warning, "can take the CA keys") != c.warns || r.Explicit != c.warns {
			t.Errorf("%s: the warning is %q, and explicit is %v", name, r.Warning, r.Explicit)
		}
	}
}

func TestRestoringASealedKey(t *testing.T) {
	sealed := firstKey
	sealed.Extractable = false
	s := withoutKey(withoutKey(healthy(1), "node1", firstKey), "node1", secondKey)
	s.Vanished = map[string]model.Vanished{
		firstKey.Fingerprint + " " + slot:  {Slot: slot, Key: sealed},
		secondKey.Fingerprint + " " + slot: {Slot: slot, Key: secondKey},
	}

	restore := act("backup.restore")
	restore.Keys = model.ListOf(model.ActKey{Fingerprint: firstKey.Fingerprint}, model.ActKey{Fingerprint: secondKey.Fingerprint})
	checkSays(t, dryRun(t, s, restore), Final, "Slot "+slot, "1 key (key-0001) will become non-extractable")
}

func TestWithdrawnOrdersAreNamed(t *testing.T) {
	s := withoutBackups(withClientOrder(healthy(2)))
	p := model.SyncPolicy{Mode: model.Automatic}
	const subject = "Anyone who can log in to a token of slot " + slot
	checkSays(t, dryRun(t, s, setSync(p, firstKey.Fingerprint)), Access, subject, "1 key (key-0001), which will stay extractable")
	checkSays(t, dryRun(t, s, setSync(p)), Access, subject, "")
}

func TestWithdrawnPromisesAreNamed(t *testing.T) {
	promise := model.Unmet{Slot: slot, Key: firstKey.Fingerprint, Client: "web", Attributes: []string{model.NotExtractable}, Sealable: true, Promised: true}
	s := changed(healthy(2), func(s *state.State) { s.Unmet = map[string]model.Unmet{firstKey.Fingerprint + " " + slot: promise} })
	p := model.SyncPolicy{Mode: model.Automatic}

	const subject = "Anyone who later gets an authentication code of slot " + slot
	checkSays(t, dryRun(t, s, setSync(p, firstKey.Fingerprint)), Access, subject, "1 key (key-0001), created as non-extractable")
	checkSays(t, dryRun(t, s, setSync(p)), Access, subject, "")
}

// withNoSeal puts the token of a node in a module that does not enforce CKA_EXTRACTABLE.
func withNoSeal(s *state.State, node string) *state.State {
	return withSlot(s, func(slot *model.Slot) {
		seat := slot.Seats[node]
		seat.NoSeal = true
		slot.Seats = statetest.Set(slot.Seats, node, seat)
	})
}

func TestNoPromiseForATokenThatCannotSeal(t *testing.T) {
	sealed := firstKey
	sealed.Extractable = false
	alone := withoutKey(withNoSeal(healthy(1), "node1"), "node1", firstKey)
	alone.Vanished = map[string]model.Vanished{firstKey.Fingerprint + " " + slot: {Slot: slot, Key: sealed}}
	restore := act("backup.restore")
	restore.Keys = model.ListOf(model.ActKey{Fingerprint: firstKey.Fingerprint})
	r := dryRun(t, alone, restore)
	checkSays(t, r, Final, "Slot "+slot, "")
	checkSays(t, r, Keys, "Slot "+slot, "Keys stay extractable on node1")

	mixed := withNoSeal(healthy(3), "node3")
	all := model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true}
	some := all
	some.Nodes = []string{"node1", "node2"}
	checkSays(t, dryRun(t, mixed, setSync(all)), Final, "Slot "+slot, "applies only where the HSM can do it")
	checkSays(t, dryRun(t, mixed, setSync(some)), Final, "Slot "+slot, noWayBack)
	checkSays(t, dryRun(t, withSync(mixed, some), setSync(all)), Keys, "Slot "+slot, "Keys stay extractable on node3")
}

func TestImportingTheFileOfANonExtractableKey(t *testing.T) {
	sealed := firstKey
	sealed.Extractable = false
	secret := withoutKey(healthy(2), "node1", firstKey)
	secret = changed(secret, func(s *state.State) {
		inv := s.Keys[slot]["node2"]
		inv = inv.WithKey(sealed.Fingerprint, sealed)
		s.Keys = statetest.Set(s.Keys, slot, statetest.Set(s.Keys[slot], "node2", inv))
	})
	known := withSlot(secret, func(slot *model.Slot) {
		seat := slot.Seats["node2"]
		seat.Mode = model.Manual
		slot.Seats = statetest.Set(slot.Seats, "node2", seat)
	})

	imports := act("key.import")
	imports.Keys = model.ListOf(model.ActKey{Fingerprint: firstKey.Fingerprint, Label: firstKey.Label})

	r := dryRun(t, known, imports)
	checkSays(t, r, Final, "Slot "+slot, "1 key (key-0001) will become non-extractable after its copies")
	checkSays(t, r, Access, "Anyone who can log in to a token of slot "+slot, "Can take the new copies of key-0001")

	r = dryRun(t, secret, imports)
	checkSays(t, r, Final, "Slot "+slot, "")
	checkSays(t, r, Keys, "Key key-0001", "only the nodes know")
}
