package situation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
)

const rootSlot = "Slot01"

var lastYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// switchedOn returns an offline machine some days after its last ceremony, which signed a CRL for 365 days and backed everything up.
func switchedOn(days int) *Situation {
	s := statetest.New(1, 1, 1, lastYear)
	s.Settings.Offline = true
	s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	s.Backup.Runs["node1"][0].Guards = catalog.Guards(s)
	s.Audit = []model.Entry{{Time: lastYear, Act: "slot.deactivate", Result: model.Done, Actor: model.Actor{Kind: model.ByConsole}}}
	return &Situation{Node: "node1", Now: lastYear.AddDate(0, 0, days), State: s, Seen: map[string]acts.Seen{"node1": {Answers: true}},
		Slots: []slots.View{{Label: rootSlot, Node: "node1", Mode: model.Manual, State: model.Down}}}
}

func rootKey() string { return statetest.Key(rootSlot, 0, lastYear).Fingerprint }

func signCRL(v *Situation, on time.Time) {
	v.State.CRLs = map[string]model.CRL{rootKey(): {Slot: rootSlot, Key: rootKey(), Generation: v.State.Cluster.Generation,
		Settings: model.CRLSettings{On: true, Days: 365}, Current: model.SignedCRL{DER: []byte{1}, ThisUpdate: on, NextUpdate: on.AddDate(0, 0, 365)}}}
}

func checkStep(t *testing.T, v *Situation, name, state, says string) {
	t.Helper()
	steps := v.Ceremony().Steps
	s := steps[slices.IndexFunc(steps, func(s CeremonyStep) bool { return s.Name == name })]
	if s.State != state || !strings.Contains(fmt.Sprint(s.Lines), says) {
		t.Errorf("the step %q is %s, and says %q; want %s and %q", name, s.State, s.Lines, state, says)
	}
}

func TestOfflineMachineStartsCalmly(t *testing.T) {
	v := switchedOn(300)
	missed := func() []Problem { return v.forOfflineMachine(slices.Concat(v.slotProblems(), v.backupProblems())) }
	if list := missed(); len(list) > 0 {
		t.Errorf("after 300 days: %+v", list)
	}
	checkStep(t, v, "clock", StepManual, "ended on 2026-01-01, 300 days ago")
	checkStep(t, v, "backup", StepOpen, "no recent drill")
	checkStep(t, v, "close", StepDone, "No slot is active")

	v.Slots[0].NoToken = true
	if list := missed(); len(list) != 1 || list[0].Severity != Bad {
		t.Errorf("without its token: %+v", list)
	}

	v = switchedOn(300)
	v.State.Settings.Offline = false
	if list := slices.Concat(v.slotProblems(), v.backupProblems()); len(list) != 3 || v.Ceremony() != nil {
		t.Errorf("another cluster should report its slot, its backup and its drill: %+v", list)
	}
}

func TestCeremonyEnds(t *testing.T) {
	v := switchedOn(1)
	checkStep(t, v, "activate", StepManual, "keyferry slots activate Slot01")
	if c := v.Ceremony(); c.IsOpen() || c.Summary != "You can switch this machine off." {
		t.Errorf("with nothing to do: %+v", c)
	}

	v.State.Settings.Version++
	checkStep(t, v, "activate", StepOpen, "is closed")
	checkStep(t, v, "backup", StepOpen, "latest changes")

	v.Slots[0].State = model.Active
	checkStep(t, v, "activate", StepDone, "is active")
	if got := v.Ceremony().Summary; got != "Before you switch this machine off, back up and close the slots." {
		t.Error(got)
	}
}

func TestCeremonyAsksWhoIsPresent(t *testing.T) {
	v := switchedOn(1)
	checkStep(t, v, "present", StepManual, "--present NAME")

	v.State.Settings.Version++
	checkStep(t, v, "present", StepOpen, "--present NAME")

	v.State.Audit = append(v.State.Audit,
		model.Entry{Time: v.Now, Act: "ceremony.attend", Result: model.Done, Detail: "Anna; Bert", Actor: model.Actor{Kind: model.ByConsole}})
	checkStep(t, v, "present", StepDone, "Anna; Bert")
}

func TestCeremonyRelocksBeforeItBacksUp(t *testing.T) {
	v := switchedOn(1)
	slot := v.State.Slots[rootSlot]
	slot.Domain.ID = "locked-earlier"
	v.State.Slots[rootSlot] = slot
	checkStep(t, v, "backup", StepOpen, "keyferry backup change finish")
}

func TestOfflineBackupsAskForNoDestination(t *testing.T) {
	v := switchedOn(1)
	v.State = statetest.OnNodesOnly(v.State)
	notes := NewBackups(v).Notes()
	if len(notes) == 0 || notes[0].Remedy != offlineRemedies[backupsLocal] {
		t.Errorf("the notes are %+v", notes)
	}
}

func TestCeremonyLooksAhead(t *testing.T) {
	v := switchedOn(350)
	signCRL(v, lastYear)
	checkStep(t, v, "due", StepOpen, "expires in 15 days. keyferry keys crl sign Slot01")

	signCRL(v, v.Now)
	checkStep(t, v, "due", StepDone, "is valid until 2027-12-17")
	if next := v.Ceremony().Next; date(next) != "2027-12-17" {
		t.Errorf("the machine is needed again on %s", next)
	}

	issued := model.IssuedCertificate{Slot: rootSlot, Key: rootKey(), Serial: "1", Subject: "CN=Issuing CA", Until: v.Now.AddDate(0, 0, 200)}
	v.State.Issued = []model.IssuedCertificate{issued}
	checkStep(t, v, "due", StepOpen, "CN=Issuing CA expires on 2027-07-05")
	if next := v.Ceremony().Next; !next.Equal(issued.Until) {
		t.Errorf("with a certificate that expires first, the machine is needed again on %s", next)
	}

	issued.Serial = "2"
	issued.Until = v.Now.AddDate(10, 0, 0)
	v.State.Issued = append(v.State.Issued, issued)
	checkStep(t, v, "due", StepDone, "Nothing is due")

	v.IdentityEnds = map[string]time.Time{"node1": v.Now.AddDate(0, 0, -10)}
	checkStep(t, v, "due", StepOpen, "identity certificate of node1 expired")
}

func TestCeremonyNamesACAWithoutCRL(t *testing.T) {
	v := switchedOn(1)
	v.State.Issued = []model.IssuedCertificate{{Slot: rootSlot, Key: rootKey(), Serial: "01", Subject: "CN=Issuing", Until: lastYear.AddDate(10, 0, 0)}}
	checkStep(t, v, "due", StepDone, "keyferry keys crl enable Slot01")

	v.State.Issued[0].NoCRL = true
	checkStep(t, v, "due", StepDone, "Nothing is due")

	v.State.Issued[0].NoCRL = false
	signCRL(v, lastYear)
	checkStep(t, v, "due", StepDone, "Nothing is due")
}

func TestClockBeforeTheAuditLog(t *testing.T) {
	v := switchedOn(-400)
	checkStep(t, v, "clock", StepOpen, "before the audit entry of 2026-01-01")
	if list := v.forOfflineMachine(nil); len(list) != 1 || list[0].Severity != Bad {
		t.Errorf("the alerts are %+v", list)
	}
}

// After a restart, the closed slot of a root CA is a note. It is urgent if anything may need its keys.
func TestClosedRootIsANote(t *testing.T) {
	root, _ := presets.Named(presets.RootCA)
	certify := func(s *state.State, issuer string) {
		s.Keys[rootSlot]["node1"] = s.Keys[rootSlot]["node1"].WithKey(rootKey(), model.Held{
			Certs: "1", Summaries: model.ListOf(model.CertificateSummary{CA: true, CAName: "own", Issuer: issuer})})
	}

	for name, c := range map[string]struct {
		change func(*state.State)
		want   string
	}{
		"a root":         {func(*state.State) {}, Info},
		"an issuing CA":  {func(s *state.State) { certify(s, "another") }, Bad},
		"a client":       {func(s *state.State) { s.Clients = map[string]model.Client{"c": {Slot: rootSlot}} }, Bad},
		"an application": {func(s *state.State) { s.Apps = map[string]model.App{"a": {Slots: []string{rootSlot}}} }, Bad},
		"automatic CRLs": {func(s *state.State) {
			s.CRLs = map[string]model.CRL{rootKey(): {Settings: model.CRLSettings{Automatic: true}}}
		}, Bad},
		"any purpose": {func(s *state.State) { s.Slots[rootSlot] = model.Slot{Label: rootSlot} }, Bad},
	} {
		v := switchedOn(1)
		v.State.Settings.Offline = false
		v.State.Slots[rootSlot] = model.Slot{Label: rootSlot, Settings: model.SlotSettings{Version: 1, Uses: root.Uses}, Sync: model.SyncPolicy{Mode: root.Sync}}
		certify(v.State, "own")
		c.change(v.State)

		if list := v.slotProblems(); len(list) != 1 || list[0].Severity != c.want {
			t.Errorf("%s: %+v", name, list)
		}
	}
}
