package minutes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/audit"
)

var (
	root  = model.Actor{Kind: model.ByConsole, Name: "root"}
	anna  = model.Actor{Kind: model.ByAccount, Name: "anna"}
	node1 = model.Actor{Kind: model.ByNode, Name: "node1"}
)

// A machine is offline, and has the slots "ca" and "other".
type machine struct {
	*state.State
	now time.Time
}

func newMachine() *machine {
	s := &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca"}, "other": {Label: "other"}}}
	s.Settings.Offline = true
	return &machine{s, time.Date(2027, 1, 3, 9, 0, 0, 0, time.UTC)}
}

func (m *machine) write(e model.Entry) {
	m.now = m.now.Add(time.Minute)
	e.Time = m.now
	e.Seq = uint64(len(m.Audit) + 1)
	e.Hash = fmt.Sprint("hash", e.Seq)
	m.Audit = append(m.Audit, e)
}

// do writes both entries of an act.
func (m *machine) do(by model.Actor, act, object, outcome string) {
	e := model.Entry{Actor: by, Act: act, Object: object, Result: model.Started, ActID: model.NewID()}
	m.write(e)
	e.Result = model.Done
	e.Detail = outcome
	m.write(e)
}

func (m *machine) minutes(t *testing.T, slot string, entry uint64) Minutes {
	t.Helper()
	got, err := Of(m.State, slot, entry)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func checkTitles(t *testing.T, list []Action, want ...string) {
	t.Helper()
	var got []string
	for _, a := range list {
		got = append(got, a.Title)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the actions are %q, want %q", got, want)
	}
}

func TestMinutes(t *testing.T) {
	key := strings.Repeat("ab", 32)
	m := newMachine()
	m.write(model.Entry{Actor: anna, Act: model.NoteLogin, Result: model.Done})
	m.do(root, audit.ActAttend, "cluster/1", "Anna Adler; Bert Berg")
	m.write(model.Entry{Actor: root, Act: "slot.activate", Object: "slot/ca", Result: model.Failed})
	m.write(model.Entry{Actor: anna, Act: "key.create", Object: "slot/ca", Result: model.Done, Scope: model.NewScope(nil, key)})
	m.do(node1, "backup.create", "node/node1", "")
	m.write(model.Entry{Actor: node1, Act: model.NoteTokenGone, Result: model.Done, Alert: model.AlertHSM})
	m.write(model.Entry{Actor: model.Actor{Kind: model.ByClient, Name: "ocsp"}, Act: model.ActUse, Result: model.Done})
	m.write(model.Entry{Actor: root, Act: "backup.carry", Object: "backup/cafe", Result: model.Done})
	m.write(model.Entry{Actor: root, Act: "crl.sign", Object: "slot/ca", Result: model.Started, ActID: "cut off"})
	m.do(root, audit.ActAttend, "cluster/1", "Bert Berg; Cleo")
	m.do(node1, "backup.create", "node/node1", "")

	got := m.minutes(t, "", 0)
	checkTitles(t, got.Actions, "People recorded as present", "Failed: Slot activated", "Key created", "Security alert. Token gone",
		"No result recorded: CRL signed", "People recorded as present")
	checkTitles(t, got.Backups, "Place of a carried backup recorded", "Backup created")
	if !slices.Equal(got.Present, []string{"Anna Adler", "Bert Berg", "Cleo"}) || got.First != 2 || got.Last != 15 || got.Hash != "hash15" {
		t.Errorf("the minutes are %+v", got)
	}

	for _, want := range []string{"Key fingerprint: " + key, "SHA-256: cafe", "root (command line)", "has 1 entry on that"} {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("the minutes lack %q: %+v", want, got)
		}
	}
}

func TestWhereCeremoniesEnd(t *testing.T) {
	m := newMachine()
	m.do(root, "slot.activate", "slot/ca", "")
	m.do(root, "slot.deactivate", "slot/ca", "")
	m.do(root, audit.ActAttend, "cluster/1", "Anna") // late, but there are no names yet
	m.do(root, audit.ActAttend, "cluster/1", "Bert") // entry 7 begins the next
	m.do(root, "slot.activate", "slot/ca", "")
	if got := Present(m.Audit, m.now); !slices.Equal(got, []string{"Bert"}) {
		t.Errorf("present are %q", got)
	}

	m.now = m.now.AddDate(1, 0, 0)
	if got := Present(m.Audit, m.now); got != nil {
		t.Errorf("a year later, present are %q", got)
	}
	m.do(root, "crl.sign", "slot/ca", "")

	for entry, want := range map[uint64]string{1: "0 1-6 7 [Anna]", 6: "0 1-6 7 [Anna]", 7: "1 7-10 11 [Bert]", 0: "7 11-12 0 []"} {
		c := m.minutes(t, "", entry)
		if got := fmt.Sprintf("%d %d-%d %d %s", c.Previous, c.First, c.Last, c.Next, c.Present); got != want {
			t.Errorf("entry %d: %s, want %s", entry, got, want)
		}
	}
	if _, err := Of(m.State, "", 13); err == nil || !strings.Contains(err.Error(), "has no entry 13") {
		t.Errorf("an entry that does not exist: %v", err)
	}
}

func TestLatecomerWhileASlotIsActive(t *testing.T) {
	m := newMachine()
	m.do(root, audit.ActAttend, "cluster/1", "Anna")
	m.do(root, "slot.activate", "slot/ca", "")
	m.do(root, "slot.activate", "slot/other", "")
	m.do(root, "slot.deactivate", "slot/other", "")
	m.do(root, audit.ActAttend, "cluster/1", "Bert")
	for _, slot := range []string{"", "ca"} {
		if got := m.minutes(t, slot, 0).Present; !slices.Equal(got, []string{"Anna", "Bert"}) {
			t.Errorf("slot %q: present are %q", slot, got)
		}
	}
}

func TestMinutesOfOneSlot(t *testing.T) {
	m := newMachine()
	m.Settings.Offline = false
	m.do(root, "backup.create", "node/node1", "") // before the ceremony
	m.write(model.Entry{Actor: anna, Act: model.NoteShareEntered, Object: "slot/ca", Result: model.Done})
	m.do(root, audit.ActAttend, "slot/other", "Dora")
	m.do(root, "backup.create", "node/node1", "")

	got := m.minutes(t, "ca", 0)
	checkTitles(t, got.Actions, "Share entered")
	checkTitles(t, got.Backups, "Backup created")
	if !slices.Equal(got.Notes, []string{"Nobody was recorded as present."}) {
		t.Errorf("the notes are %q", got.Notes)
	}

	for slot, want := range map[string]string{"": "name the slot", "absent": "there is no slot", "ca": "no such ceremony"} {
		if _, err := Of(m.State, slot, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("slot %q: %v", slot, err)
		}
	}
}

func TestMinutesOfAShortenedLog(t *testing.T) {
	m := newMachine()
	m.do(root, "slot.activate", "slot/ca", "")
	m.Audit = m.Audit[1:]
	if notes := m.minutes(t, "", 0).Notes; !strings.Contains(fmt.Sprint(notes), "may have begun earlier") {
		t.Errorf("the notes are %q", notes)
	}
}

func TestMinutesNameNodesAndApprovers(t *testing.T) {
	m := newMachine()
	for _, node := range []string{"node1", "node2"} {
		m.write(model.Entry{Node: "node1", Actor: anna, Act: "approval.approve", Object: "approval/1", Result: model.Done, Scope: model.NewScope([]string{"ca"})})
		m.write(model.Entry{Node: node, Actor: root, Act: "slot.create", Object: "slot/ca", Result: model.Done})
	}

	got := m.minutes(t, "ca", 0)
	if last := got.Actions[len(got.Actions)-1]; !slices.Contains(last.Details, "On node node2") {
		t.Errorf("the last action is %+v", last)
	}
	if !slices.Equal(got.Signers, []string{"anna, as approver"}) {
		t.Errorf("the signers are %q", got.Signers)
	}

	m.Accounts = map[string]model.Account{"anna": {Name: "anna", FullName: "Anna Adler"}}
	m.do(root, audit.ActAttend, "slot/ca", "Anna Adlerova; Anna Adler, witness")
	if got := m.minutes(t, "ca", 0).Signers; !slices.Equal(got, []string{"Anna Adlerova", "Anna Adler, witness, also as the approver anna"}) {
		t.Errorf("with the approver present, the signers are %q", got)
	}
}

func TestMinutesHaveTheResultsInPlainWords(t *testing.T) {
	m := newMachine()
	m.write(model.Entry{Actor: anna, Act: "slot.create", Object: "slot/ca", Result: model.Refused, Reason: "needs-approval"})
	m.write(model.Entry{Actor: anna, Act: "approval.request", Object: "approval/r1", Result: model.Done,
		Detail: "slot.create slot/ca: mode manual", Scope: model.NewScope([]string{"ca"})})
	m.write(model.Entry{Actor: node1, Act: "domain.set", Object: "slot/ca", Result: model.Done, Detail: "check value 0123 4567"})
	m.do(node1, "backup.create", "node/node1", "superseded")
	m.do(node1, "backup.create", "node/node1", "file with SHA-256 cafe")
	m.now = m.now.Add(time.Hour)
	m.do(node1, "backup.create", "node/node1", "by the schedule")

	got := m.minutes(t, "ca", 0)
	checkTitles(t, got.Actions, "Needs approval: Create slot", "Approval requested", "Key domain of a slot recorded")
	checkTitles(t, got.Backups, "Backup created")
	for _, want := range []string{"“Create slot” for slot ca: mode manual", "check value 0123 4567", "SHA-256 cafe"} {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("the minutes lack %q: %+v", want, got)
		}
	}
}
