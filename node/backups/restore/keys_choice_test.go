package restore

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

func importable(label string) Key {
	return Key{Key: coverage.KeyName{Label: label, Fingerprint: "fingerprint of " + label}, Action: keysync.ActionImport}
}

func TestWhichKeysAChoiceSelects(t *testing.T) {
	present := importable("present")
	deleted := importable("deleted")
	ended := importable("destroyed")
	outdated := importable("outdated")
	present.Action = keysync.ActionSkip
	deleted.Deleted = "deleted on this node"
	ended.Destroyed = "destroyed on every node"
	outdated.Outdated = "it has earlier names"
	open := openBackup{view: Opened{Slots: []Slot{
		{Slot: "ca", Keys: []Key{importable("missing"), present, deleted, ended, outdated}},
		{Slot: "closed", Problem: "the slot is closed", Keys: []Key{importable("blocked")}},
	}}}
	only := func(k Key) func(string, string) bool {
		return func(slot, fingerprint string) bool { return fingerprint == k.Key.Fingerprint }
	}

	for _, c := range []struct {
		name    string
		choice  Choice
		keys    string
		refusal string // of the whole choice, or of a slot
	}{
		{"by default", Choice{}, "missing", ""},
		{"with deleted keys", Choice{Deleted: true}, "deleted missing", ""},
		{"with destroyed keys", Choice{Destroyed: true}, "destroyed missing", ""},
		{"with outdated keys", Choice{Outdated: true}, "missing outdated", ""},
		{"by name", Choice{Keys: []string{"deleted", "outdated"}}, "deleted outdated", ""},
		{"a name that the backup lacks", Choice{Keys: []string{"missing", "typo"}}, "", `the backup has no key "typo"`},
		{"a name in a closed slot", Choice{Keys: []string{"missing", "blocked"}}, "missing", "the slot is closed"},
		{"among some keys", Choice{Deleted: true, Only: only(deleted)}, "deleted", ""},
		{"a name that is hidden from the choice", Choice{Keys: []string{"missing"}, Only: only(deleted)}, "", `the backup has no key "missing"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			wanted, blocked, err := open.choose(c.choice)
			if len(blocked) > 0 {
				err = blocked
			}
			checkRefusal(t, err, c.refusal)

			var labels []string
			for _, k := range wanted {
				labels = append(labels, k.Key.Label)
			}
			slices.Sort(labels)
			if got := strings.Join(labels, " "); got != c.keys {
				t.Errorf("got the keys %q, want %q", got, c.keys)
			}
		})
	}
}

func TestBackupOfAnotherClusterNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot)
	m.state.Cluster.ID = "another"
	id := m.open(autoSlot).ID

	_, err := m.Restore(t.Context(), console, Choice{ID: id})
	checkRefusal(t, err, "The backup is of another cluster")

	_, err = m.Restore(t.Context(), console, Choice{ID: id, Foreign: true})
	checkRefusal(t, err, "")
	if !slices.ContainsFunc(sent[*commands.BeginAct](m), func(act *commands.BeginAct) bool { return act.Brings }) {
		t.Error("the policies do not learn that the keys are from another cluster")
	}
}

func TestWhoCanUseAnOpenBackupAndForHowLong(t *testing.T) {
	person := func(i int) model.Actor {
		return model.Actor{Kind: model.ByAccount, Name: fmt.Sprint("person", i)}
	}
	var waiting waitingRestores
	add := func(id string, by model.Actor) {
		waiting.add(openBackup{actor: by, view: Opened{ID: id, Until: longAgo.Add(openBackupLife)}}, longAgo)
	}
	check := func(what, id string, by model.Actor, after time.Duration, want bool) {
		t.Helper()
		if _, err := waiting.find(id, by, longAgo.Add(after)); (err == nil) != want {
			t.Errorf("%s: got %v, want it open: %t", what, err, want)
		}
	}

	add("first", person(0))
	check("for who has opened it", "first", person(0), openBackupLife-time.Second, true)
	check("for another person", "first", person(1), 0, false)
	check("after its time", "first", person(0), openBackupLife, false)

	add("second", person(0))
	check("after the person has opened another", "first", person(0), 0, false)

	for i := 1; i <= maxOpenBackups; i++ {
		check("while there is room", "second", person(0), 0, true)
		add(fmt.Sprint(i), person(i))
	}
	check("as the oldest of too many", "second", person(0), 0, false)
}
