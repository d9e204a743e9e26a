package fsm

import (
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// recipientKey returns a public key of some size. Nothing is wrapped for it, so its modulus need not have two factors.
func recipientKey(bits uint) []byte {
	n := new(big.Int).Lsh(big.NewInt(1), bits-1)
	der, err := x509.MarshalPKIXPublicKey(&rsa.PublicKey{N: n.SetBit(n, 0, 1), E: 65537})
	if err != nil {
		panic(err)
	}
	return der
}

var (
	kmsKey         = recipientKey(2048)
	kmsFingerprint = RecipientFingerprint(kmsKey)
)

func exportable(fp string) Held {
	return Held{Fingerprint: fp, Class: PrivateKey, Type: "EC P-384", Label: fp, Extractable: true, Sensitive: true}
}

func testOpening(slot string, keys ...string) *OpenExport {
	return &OpenExport{Slot: slot, Keys: keys, Recipient: "kms", Public: kmsKey, Seconds: 3600}
}

func exporting(slot, key string) *BeginAct {
	return &BeginAct{ID: "act-export", Act: ActExport, Object: "slot/" + slot, Slot: slot, Permission: MayManageKeys,
		Keys: ListOf(ActKey{Fingerprint: key, Label: key}), Recipient: kmsFingerprint}
}

// openExport puts an approved export into s.
func openExport(s *State, slot string, keys ...string) {
	s.Exports = with(s.Exports, exportName(slot, kmsFingerprint), Export{Slot: slot, Keys: keys, Recipient: "kms", Fingerprint: kmsFingerprint,
		Public: kmsKey, Reason: "a move", By: anna.String(), Opened: epoch, Until: epoch.AddDate(0, 0, 1), Approved: true})
}

// exportsAll sets each field about exports.
func exportsAll(s *State) {
	openExport(s, "payments", "key-1")
	act := Act{ID: "act-export", Exports: s.beginExport(exporting("payments", "key-1"), Meta{Time: epoch, Actor: anna})}
	s.Acts = with(s.Acts, act.ID, act)
}

var cora = as("cora")

// exportBase has the keys "root" and "web" in slot "ca", on two nodes. anna has both roles, cora is a crypto officer and vera an auditor.
func exportBase(t *testing.T) *State {
	keys := &ReportKeys{Slot: "ca", Put: []Held{exportable("root"), exportable("web")}, Complete: true}
	return play(t, new(State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("cora", RoleGrant{Role: CryptoOfficer}), person("vera", RoleGrant{Role: Auditor}), person("heidi", RoleGrant{Role: Auditor}),
		{"node1", anna, &PutSeat{Slot: "ca", Seat: testSeat("100")}}, {"node2", anna, &PutSeat{Slot: "ca", Seat: testSeat("200")}},
		{"node1", daemon1, keys}, {"node2", daemon2, keys},
	})...)
}

var (
	opensRoot   = step{"node1", anna, testOpening("ca", "root")}
	exportsRoot = step{"node1", cora, exporting("ca", "root")}
)

func endsExport(result string) step {
	return step{"node1", daemon1, &EndAct{ID: "act-export", Result: result}}
}

// resultOfExport returns what the record and the list of access say about the key "root".
func resultOfExport(t *testing.T, s *State) string {
	t.Helper()
	records := ExportedKeys(s, "root")
	listed := slices.DeleteFunc(s.KeyAccess("root", epoch), func(g access.Grant) bool { return g.Way != access.Exported })
	if len(records) != len(listed) || len(records) > 1 {
		t.Fatalf("the records are %+v, and the grants %+v", records, listed)
	}
	if len(records) == 0 {
		return ""
	}

	if g := listed[0]; g.Name != "kms" || g.Recipient != kmsFingerprint || g.Unconfirmed == (records[0].Result == Done) {
		t.Errorf("the grant for %+v is %+v", records[0], g)
	}
	return records[0].Result
}

func TestExportIsClosedUntilOpened(t *testing.T) {
	s := exportBase(t)
	wantReason(t, "before the opening", s, exportsRoot, "export-closed")
	wantReason(t, "at the console", s, step{"node1", console, exporting("ca", "root")}, "export-closed")
	wantReason(t, "a crypto officer opens", s, step{"node1", cora, testOpening("ca", "root")}, "no-role")

	s = play(t, s, opensRoot)
	other := exporting("ca", "root")
	other.Recipient = RecipientFingerprint(recipientKey(3072))
	viewing := exporting("ca", "root")
	viewing.Permission = MayView
	viewing.Slot = ""
	wantReason(t, "another recipient", s, step{"node1", cora, other}, "export-other")
	wantReason(t, "another key", s, step{"node1", cora, exporting("ca", "web")}, "export-closed")
	wantReason(t, "another permission", s, step{"node1", as("vera"), viewing}, "no-role")
	wantReason(t, "a second opening", s, opensRoot, "export-open")
	wantReason(t, "a mistyped recipient", s, step{"node1", cora, &CloseExport{Slot: "ca", Recipient: "ksm"}}, "no-export")
	wantReason(t, "after closing", play(t, s, step{"node2", cora, &CloseExport{Slot: "ca"}}), exportsRoot, "export-closed")

	if got := resultOfExport(t, s); got != "" {
		t.Errorf("an export that was only opened is %q", got)
	}
}

func TestExportEndsByTheLog(t *testing.T) {
	s := play(t, exportBase(t), opensRoot)
	end := OpenExports(s, epoch)[0].Until
	at := func(s *State, now time.Time) (*State, error) {
		return Next(s, s.Index+1, &LogEntry{Kind: kindBeginAct, Meta: Meta{Time: now, Node: "node1", Actor: cora}, Command: exportsRoot.cmd})
	}

	if _, err := at(s, end.Add(-time.Nanosecond)); err != nil {
		t.Errorf("before the end: %v", err)
	}
	ended, err := at(s, end)
	wantCode(t, err, Conflict)
	if last := ended.Audit[len(ended.Audit)-1]; last.Act != exportClose || !strings.Contains(last.Detail, "period has ended") {
		t.Errorf("the last audit entry is %+v", last)
	}

	_, err = at(ended, epoch)
	wantCode(t, err, Conflict) // the clock was set back
}

func TestExportTakesTwo(t *testing.T) {
	s := play(t, exportBase(t), step{"node1", anna, testAPIToken("anna", "ci", everyRole...)})
	if _, err := try(t, s, step{"node1", viaToken("anna", "ci"), testOpening("ca", "root")}); !isCode(err, Denied) {
		t.Errorf("an API token opens an export: %v", err)
	}

	open := play(t, s, opensRoot)
	wantReason(t, "the opener", open, step{"node1", anna, exporting("ca", "root")}, "export-alone")
	wantReason(t, "her API token", open, step{"node1", viaToken("anna", "ci"), exporting("ca", "root")}, "export-alone")
	play(t, open, exportsRoot)

	s = play(t, s, step{"node1", anna, &SetPolicy{Act: syncBuild, Needs: 1, Role: Auditor}})
	wantReason(t, "under a policy", s, opensRoot, "needs-approval")
	asked := play(t, s, asks("request", "node1", anna, opensRoot.cmd))
	request := asked.Approvals["request"]
	if changes := asked.AccessChanges(request); len(changes) != 1 || changes[0].Recipient != kmsFingerprint || !strings.Contains(request.Detail, kmsFingerprint) {
		t.Errorf("approvers see %q and %+v", request.Detail, changes)
	}

	vote := approves("vera", "request", "node1", anna, opensRoot.cmd)
	wantReason(t, "a vote after closing", play(t, asked, step{"node1", cora, &CloseExport{Slot: "ca", Recipient: "kms"}}), vote, "request-ended")
	approved := play(t, asked, vote)
	if e := OpenExports(approved, epoch)[0]; !e.Until.Equal(approved.lastTime().Add(time.Hour)) {
		t.Errorf("it was approved at %v, and is open until %v", approved.lastTime(), e.Until)
	}
	play(t, approved, step{"node1", anna, exporting("ca", "root")})

	byRoot := play(t, s, asks("root", "node1", console, opensRoot.cmd), approves("vera", "root", "node1", console, opensRoot.cmd))
	wantReason(t, "the console with one approval", byRoot, exportsRoot, "export-closed")
	play(t, byRoot, approves("heidi", "root", "node1", console, opensRoot.cmd), exportsRoot)
}

// Each key is refused when the export is opened, and also if it has changed since.
func TestKeysThatStay(t *testing.T) {
	reports := func(change func(*Held)) func(*State) {
		return func(s *State) {
			key := exportable("root")
			change(&key)
			*s = *play(t, s, step{"node1", daemon1, &ReportKeys{Slot: "ca", Put: []Held{key}}})
		}
	}
	inSlot := func(change func(*Slot)) func(*State) {
		return func(s *State) {
			slot := s.Slots["ca"]
			change(&slot)
			s.Slots = with(s.Slots, "ca", slot)
		}
	}

	for reason, change := range map[string]func(*State){
		"export-not-extractable": reports(func(h *Held) { h.Extractable = false }),
		"export-type":            reports(func(h *Held) { h.Type = "ML-DSA-65" }),
		"export-domain":          inSlot(func(slot *Slot) { slot.Domain.ID = "domain" }),
		"export-sealed":          func(s *State) { s.orderSealsAgain("ca", []string{"root"}, anna.String(), epoch) },
		"export-master":          func(s *State) { s.Escrow.Masters = map[string]MasterKey{"root": {Slot: "ca"}} },
	} {
		closed := exportBase(t)
		change(closed)
		wantReason(t, "opening", closed, opensRoot, reason)

		open := play(t, exportBase(t), opensRoot)
		change(open)
		wantReason(t, "exporting", open, exportsRoot, reason)
	}
}

func TestOpeningIsValidated(t *testing.T) {
	for name, change := range map[string]func(*OpenExport){
		"a short key":  func(c *OpenExport) { c.Public = recipientKey(1024) },
		"no key":       func(c *OpenExport) { c.Public = []byte("key") },
		"no end":       func(c *OpenExport) { c.Seconds = 0 },
		"a month":      func(c *OpenExport) { c.Seconds = 30 * 86400 },
		"no keys":      func(c *OpenExport) { c.Keys = nil },
		"a false name": func(c *OpenExport) { c.Recipient = `kms" (SHA-256 00)` },
	} {
		c := testOpening("ca", "root")
		change(c)
		if err := c.validate(); !isCode(err, Invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExportStaysOnRecord(t *testing.T) {
	begun := func() *State { return play(t, exportBase(t), opensRoot, exportsRoot) }
	for _, result := range []string{Failed, Refused} {
		if got := resultOfExport(t, play(t, begun(), endsExport(result))); got != Started {
			t.Errorf("an export that has %s is %q", result, got)
		}
	}

	gone := &ReportKeys{Slot: "ca", Remove: []string{"root"}}
	s := play(t, begun(), endsExport(Done), exportsRoot, endsExport(Failed), step{"node1", anna, &CloseExport{Slot: "ca"}},
		step{"node1", anna, &DestroyKey{Slot: "ca", Key: "root", Label: "root"}}, step{"node1", daemon1, gone}, step{"node2", daemon2, gone})
	if got := resultOfExport(t, s); got != Done {
		t.Errorf("after the destruction, the export is %q", got)
	}

	s = play(t, s, step{"node1", anna, &PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &ReportKeys{Slot: "other", Put: []Held{exportable("root")}}})
	if !slices.ContainsFunc(s.SlotAccess("other", epoch), func(g access.Grant) bool { return g.Way == access.Exported }) {
		t.Error("another slot with the key does not list its recipient")
	}
	if got := resultOfExport(t, restoreOn(t, s, "node9", "anna")); got != Done {
		t.Errorf("after a restore, the export is %q", got)
	}
}

// An export that was open may have been used in the history that is lost.
func TestLostHistoryClosesExports(t *testing.T) {
	for name, lose := range map[string]func(*State) *State{
		"restore":         func(s *State) *State { return restoreOn(t, s, "node9", "anna") },
		"forced recovery": func(s *State) *State { return play(t, s, step{"node1", anna, &ForceRule{Generation: "second"}}) },
		"rollback": func(s *State) *State {
			later := BackupPoint{ID: "later", Node: "node1", Key: testNode("node1").Key, Created: epoch.Add(time.Hour), Seq: 9999, Hash: kmsFingerprint}
			return play(t, s, step{"node1", daemon1, &ReportRollback{Later: later}})
		},
	} {
		s := lose(play(t, exportBase(t), opensRoot))
		if got := resultOfExport(t, s); got != ExportUnknown || len(s.Exports) > 0 {
			t.Errorf("%s: the export is %q, and %d are open", name, got, len(s.Exports))
		}
	}

	later := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(Done))
	restored := play(t, restoreOn(t, exportBase(t), "node9", "anna"),
		step{"node9", Actor{Kind: ByNode, Name: "node9"}, &ExpectKeys{Slot: "ca", Exported: ExportedAfterLoss(later)}})
	if got := resultOfExport(t, restored); got != Done || len(restored.Exports) > 0 {
		t.Errorf("with a later backup, the export is %q, and %d are open", got, len(restored.Exports))
	}
}

func TestRestoredKeyBringsItsRecipients(t *testing.T) {
	record := ExportedKeys(play(t, exportBase(t), opensRoot, exportsRoot, endsExport(Done)), "root")[0]
	adopts := &AdoptExported{Slot: "ca", Exported: []Exported{record}}
	s := exportBase(t)
	wantReason(t, "without a restore", s, step{"node1", daemon1, adopts}, "export-adopt")

	s = play(t, s, step{"node1", anna, &BeginAct{ID: "act-restore", Act: backupRestore, Object: "slot/ca", Slot: "ca", Permission: MaySynchronize}})
	wantReason(t, "on another node", s, step{"node2", daemon2, adopts}, "export-adopt")
	if got := resultOfExport(t, play(t, s, step{"node1", daemon1, adopts})); got != Done {
		t.Errorf("in another cluster, the export is %q", got)
	}
	wantCode(t, (&AdoptExported{Slot: "ca", Exported: []Exported{record.In("other")}}).validate(), Invalid)

	record.Label = strings.Repeat("<", maxKeyLabel)
	record.By = strings.Repeat("<", maxText)
	record.Recipient = strings.Repeat("<", maxRecipientName)
	if _, err := EncodeLogEntry(&AdoptExported{Slot: "ca", Exported: slices.Repeat([]Exported{record}, MaxAdopted)}, Meta{}); err != nil {
		t.Errorf("the longest records: %v", err)
	}
}

// Otherwise the record of a visible slot could name an officer of an isolated one.
func TestRecordNamesTheSlotOfTheSuccess(t *testing.T) {
	s := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(Failed), step{"node1", anna, &PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &ReportKeys{Slot: "other", Put: []Held{exportable("root")}}},
		step{"node1", anna, testOpening("other", "root")}, step{"node1", cora, exporting("other", "root")}, endsExport(Done))
	if got := ExportedKeys(s, "root"); len(got) != 1 || got[0].Slot != "other" || got[0].Result != Done {
		t.Errorf("the records are %+v", got)
	}
}

func TestExportsOfIsolatedSlots(t *testing.T) {
	s := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(Done), step{"node1", anna, &SetIsolation{Slot: "ca", Isolated: true}})
	wantReason(t, "a role for all slots", s, exportsRoot, "other-slots")
	if view := new(Views).For(s, cora); len(view.Exports)+len(view.Exported) > 0 {
		t.Errorf("an outsider sees %+v and %+v", view.Exports, view.Exported)
	}

	s = play(t, s, step{"node1", anna, &PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &ReportKeys{Slot: "other", Put: []Held{exportable("root")}}})
	want := []Exported{{Key: "root", Recipient: "kms", Fingerprint: kmsFingerprint, Time: ExportedKeys(s, "root")[0].Time, Result: Done}}
	if got := ExportedKeys(new(Views).For(s, cora), "root"); !reflect.DeepEqual(got, want) {
		t.Errorf("for the same key in a visible slot, an outsider sees %+v", got)
	}
}

func TestExportInSnapshotNeedsAuditEntry(t *testing.T) {
	s := exportBase(t)
	forged := *s
	openExport(&forged, "ca", "root")
	if changed := UnexplainedChanges(s, &forged); !slices.Equal(changed, []string{"slot/ca"}) {
		t.Errorf("an export without an audit entry: %v", changed)
	}
	if changed := UnexplainedChanges(s, play(t, s, opensRoot)); len(changed) > 0 {
		t.Errorf("an export with its audit entry: %v", changed)
	}
}
