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
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/cow"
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
	kmsFingerprint = model.RecipientFingerprint(kmsKey)
)

func exportable(fp string) model.Held {
	return model.Held{Fingerprint: fp, Class: model.PrivateKey, Type: "EC P-384", Label: fp, Extractable: true, Sensitive: true}
}

func testOpening(slot string, keys ...string) *commands.OpenExport {
	return &commands.OpenExport{Slot: slot, Keys: keys, Recipient: "kms", Public: kmsKey, Seconds: 3600}
}

func exporting(slot, key string) *commands.BeginAct {
	return &commands.BeginAct{ID: "act-export", Act: model.ActExport, Object: "slot/" + slot, Slot: slot, Permission: model.MayManageKeys,
		Keys: model.ListOf(model.ActKey{Fingerprint: key, Label: key}), Recipient: kmsFingerprint}
}

// openExport puts an approved export into s.
func openExport(s *state.State, slot string, keys ...string) {
	s.Exports = cow.With(s.Exports, state.ExportName(slot, kmsFingerprint), model.Export{Slot: slot, Keys: keys, Recipient: "kms", Fingerprint: kmsFingerprint,
		Public: kmsKey, Reason: "a move", By: anna.String(), Opened: epoch, Until: epoch.AddDate(0, 0, 1), Approved: true})
}

// exportsAll sets each field about exports.
func exportsAll(s *state.State) {
	openExport(s, "payments", "key-1")
	act := model.Act{ID: "act-export", Exports: beginExport(s, exporting("payments", "key-1"), model.Meta{Time: epoch, Actor: anna})}
	s.Acts = cow.With(s.Acts, act.ID, act)
}

var cora = as("cora")

// exportBase has the keys "root" and "web" in slot "ca", on two nodes. anna has both roles, cora is a crypto officer and vera an auditor.
func exportBase(t *testing.T) *state.State {
	keys := &commands.ReportKeys{Slot: "ca", Put: []model.Held{exportable("root"), exportable("web")}, Complete: true}
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("cora", model.RoleGrant{Role: model.CryptoOfficer}), person("vera", model.RoleGrant{Role: model.Auditor}),
		person("heidi", model.RoleGrant{Role: model.Auditor}),
		{"node1", anna, &commands.PutSeat{Slot: "ca", Seat: testSeat("100")}}, {"node2", anna, &commands.PutSeat{Slot: "ca", Seat: testSeat("200")}},
		{"node1", daemon1, keys}, {"node2", daemon2, keys},
	})...)
}

var (
	opensRoot   = step{"node1", anna, testOpening("ca", "root")}
	exportsRoot = step{"node1", cora, exporting("ca", "root")}
)

func endsExport(result string) step {
	return step{"node1", daemon1, &commands.EndAct{ID: "act-export", Result: result}}
}

// resultOfExport returns what the record and the list of access say about the key "root".
func resultOfExport(t *testing.T, s *state.State) string {
	t.Helper()
	records := state.ExportedKeys(s, "root")
	listed := slices.DeleteFunc(s.KeyAccess("root", epoch), func(g access.Grant) bool { return g.Way != access.Exported })
	if len(records) != len(listed) || len(records) > 1 {
		t.Fatalf("the records are %+v, and the grants %+v", records, listed)
	}
	if len(records) == 0 {
		return ""
	}

	if g := listed[0]; g.Name != "kms" || g.Recipient != kmsFingerprint || g.Unconfirmed == (records[0].Result == model.Done) {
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
	other.Recipient = model.RecipientFingerprint(recipientKey(3072))
	viewing := exporting("ca", "root")
	viewing.Permission = model.MayView
	viewing.Slot = ""
	wantReason(t, "another recipient", s, step{"node1", cora, other}, "export-other")
	wantReason(t, "another key", s, step{"node1", cora, exporting("ca", "web")}, "export-closed")
	wantReason(t, "another permission", s, step{"node1", as("vera"), viewing}, "no-role")
	wantReason(t, "a second opening", s, opensRoot, "export-open")
	wantReason(t, "a mistyped recipient", s, step{"node1", cora, &commands.CloseExport{Slot: "ca", Recipient: "ksm"}}, "no-export")
	wantReason(t, "after closing", play(t, s, step{"node2", cora, &commands.CloseExport{Slot: "ca"}}), exportsRoot, "export-closed")

	if got := resultOfExport(t, s); got != "" {
		t.Errorf("an export that was only opened is %q", got)
	}
}

func TestExportEndsByTheLog(t *testing.T) {
	s := play(t, exportBase(t), opensRoot)
	end := state.OpenExports(s, epoch)[0].Until
	at := func(s *state.State, now time.Time) (*state.State, error) {
		return Next(s, s.Index+1, &commands.LogEntry{Kind: model.ActKindBeginAct, Meta: model.Meta{Time: now, Node: "node1", Actor: cora}, Command: exportsRoot.cmd})
	}

	if _, err := at(s, end.Add(-time.Nanosecond)); err != nil {
		t.Errorf("before the end: %v", err)
	}
	ended, err := at(s, end)
	wantCode(t, err, model.Conflict)
	if last := ended.Audit[len(ended.Audit)-1]; last.Act != model.ActExportClose || !strings.Contains(last.Detail, "period has ended") {
		t.Errorf("the last audit entry is %+v", last)
	}

	_, err = at(ended, epoch)
	wantCode(t, err, model.Conflict) // the clock was set back
}

func TestExportTakesTwo(t *testing.T) {
	s := play(t, exportBase(t), step{"node1", anna, testAPIToken("anna", "ci", everyRole...)})
	if _, err := try(t, s, step{"node1", viaToken("anna", "ci"), testOpening("ca", "root")}); !isCode(err, model.Denied) {
		t.Errorf("an API token opens an export: %v", err)
	}

	open := play(t, s, opensRoot)
	wantReason(t, "the opener", open, step{"node1", anna, exporting("ca", "root")}, "export-alone")
	wantReason(t, "her API token", open, step{"node1", viaToken("anna", "ci"), exporting("ca", "root")}, "export-alone")
	play(t, open, exportsRoot)

	s = play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActSyncBuild, Needs: 1, Role: model.Auditor}})
	wantReason(t, "under a policy", s, opensRoot, "needs-approval")
	asked := play(t, s, asks("request", "node1", anna, opensRoot.cmd))
	request := asked.Approvals["request"]
	if changes := AccessChanges(asked, request); len(changes) != 1 || changes[0].Recipient != kmsFingerprint || !strings.Contains(request.Detail, kmsFingerprint) {
		t.Errorf("approvers see %q and %+v", request.Detail, changes)
	}

	vote := approves("vera", "request", "node1", anna, opensRoot.cmd)
	wantReason(t, "a vote after closing", play(t, asked, step{"node1", cora, &commands.CloseExport{Slot: "ca", Recipient: "kms"}}), vote, "request-ended")
	approved := play(t, asked, vote)
	if e := state.OpenExports(approved, epoch)[0]; !e.Until.Equal(approved.LastTime().Add(time.Hour)) {
		t.Errorf("it was approved at %v, and is open until %v", approved.LastTime(), e.Until)
	}
	play(t, approved, step{"node1", anna, exporting("ca", "root")})

	byRoot := play(t, s, asks("root", "node1", console, opensRoot.cmd), approves("vera", "root", "node1", console, opensRoot.cmd))
	wantReason(t, "the console with one approval", byRoot, exportsRoot, "export-closed")
	play(t, byRoot, approves("heidi", "root", "node1", console, opensRoot.cmd), exportsRoot)
}

// Each key is refused when the export is opened, and also if it has changed since.
func TestKeysThatStay(t *testing.T) {
	reports := func(change func(*model.Held)) func(*state.State) {
		return func(s *state.State) {
			key := exportable("root")
			change(&key)
			*s = *play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "ca", Put: []model.Held{key}}})
		}
	}
	inSlot := func(change func(*model.Slot)) func(*state.State) {
		return func(s *state.State) {
			slot := s.Slots["ca"]
			change(&slot)
			s.Slots = cow.With(s.Slots, "ca", slot)
		}
	}

	for reason, change := range map[string]func(*state.State){
		"export-not-extractable": reports(func(h *model.Held) { h.Extractable = false }),
		"export-type":            reports(func(h *model.Held) { h.Type = "ML-DSA-65" }),
		"export-domain":          inSlot(func(slot *model.Slot) { slot.Domain.ID = "domain" }),
		"export-sealed":          func(s *state.State) { orderSealsAgain(s, "ca", []string{"root"}, anna.String(), epoch) },
		"export-master":          func(s *state.State) { s.Escrow.Masters = map[string]model.MasterKey{"root": {Slot: "ca"}} },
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
	for name, change := range map[string]func(*commands.OpenExport){
		"a short key":  func(c *commands.OpenExport) { c.Public = recipientKey(1024) },
		"no key":       func(c *commands.OpenExport) { c.Public = []byte("key") },
		"no end":       func(c *commands.OpenExport) { c.Seconds = 0 },
		"a month":      func(c *commands.OpenExport) { c.Seconds = 30 * 86400 },
		"no keys":      func(c *commands.OpenExport) { c.Keys = nil },
		"a false name": func(c *commands.OpenExport) { c.Recipient = `kms" (SHA-256 00)` },
	} {
		c := testOpening("ca", "root")
		change(c)
		if err := c.Validate(); !isCode(err, model.Invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExportStaysOnRecord(t *testing.T) {
	begun := func() *state.State { return play(t, exportBase(t), opensRoot, exportsRoot) }
	for _, result := range []string{model.Failed, model.Refused} {
		if got := resultOfExport(t, play(t, begun(), endsExport(result))); got != model.Started {
			t.Errorf("an export that has %s is %q", result, got)
		}
	}

	gone := &commands.ReportKeys{Slot: "ca", Remove: []string{"root"}}
	s := play(t, begun(), endsExport(model.Done), exportsRoot, endsExport(model.Failed), step{"node1", anna, &commands.CloseExport{Slot: "ca"}},
		step{"node1", anna, &commands.DestroyKey{Slot: "ca", Key: "root", Label: "root"}}, step{"node1", daemon1, gone}, step{"node2", daemon2, gone})
	if got := resultOfExport(t, s); got != model.Done {
		t.Errorf("after the destruction, the export is %q", got)
	}

	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "other", Put: []model.Held{exportable("root")}}})
	if !slices.ContainsFunc(s.SlotAccess("other", epoch), func(g access.Grant) bool { return g.Way == access.Exported }) {
		t.Error("another slot with the key does not list its recipient")
	}
	if got := resultOfExport(t, restoreOn(t, s, "node9", "anna")); got != model.Done {
		t.Errorf("after a restore, the export is %q", got)
	}
}

// An export that was open may have been used in the history that is lost.
func TestLostHistoryClosesExports(t *testing.T) {
	for name, lose := range map[string]func(*state.State) *state.State{
		"restore": func(s *state.State) *state.State { return restoreOn(t, s, "node9", "anna") },
		"forced recovery": func(s *state.State) *state.State {
			return play(t, s, step{"node1", anna, &commands.ForceRule{Generation: "second"}})
		},
		"rollback": func(s *state.State) *state.State {
			later := model.BackupPoint{ID: "later", Node: "node1", Key: testNode("node1").Key, Created: epoch.Add(time.Hour), Seq: 9999, Hash: kmsFingerprint}
			return play(t, s, step{"node1", daemon1, &commands.ReportRollback{Later: later}})
		},
	} {
		s := lose(play(t, exportBase(t), opensRoot))
		if got := resultOfExport(t, s); got != model.ExportUnknown || len(s.Exports) > 0 {
			t.Errorf("%s: the export is %q, and %d are open", name, got, len(s.Exports))
		}
	}

	later := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(model.Done))
	restored := play(t, restoreOn(t, exportBase(t), "node9", "anna"),
		step{"node9", model.Actor{Kind: model.ByNode, Name: "node9"}, &commands.AdoptExported{Slot: "ca", Exported: histories.Exported(later)}})
	if got := resultOfExport(t, restored); got != model.Done || len(restored.Exports) > 0 {
		t.Errorf("with a later backup, the export is %q, and %d are open", got, len(restored.Exports))
	}
}

func TestRestoredKeyBringsItsRecipients(t *testing.T) {
	record := state.ExportedKeys(play(t, exportBase(t), opensRoot, exportsRoot, endsExport(model.Done)), "root")[0]
	adopts := &commands.AdoptExported{Slot: "ca", Exported: []model.Exported{record}}
	s := speaking(exportBase(t), model.MinProtocol) // later protocols take records at any time
	wantReason(t, "without a restore", s, step{"node1", daemon1, adopts}, "export-adopt")

	s = play(t, s, step{"node1", anna, &commands.BeginAct{ID: "act-restore", Act: model.ActBackupRestore, Object: "slot/ca", Slot: "ca",
		Permission: model.MaySynchronize}})
	wantReason(t, "on another node", s, step{"node2", daemon2, adopts}, "export-adopt")
	if got := resultOfExport(t, play(t, s, step{"node1", daemon1, adopts})); got != model.Done {
		t.Errorf("in another cluster, the export is %q", got)
	}
	wantCode(t, (&commands.AdoptExported{Slot: "ca", Exported: []model.Exported{record.In("other")}}).Validate(), model.Invalid)

	record.Label = strings.Repeat("<", model.MaxKeyLabel)
	record.By = strings.Repeat("<", model.MaxText)
	record.Recipient = strings.Repeat("<", model.MaxRecipientName)
	if _, err := commands.EncodeLogEntry(&commands.AdoptExported{Slot: "ca", Exported: slices.Repeat([]model.Exported{record}, model.MaxAdopted)},
		model.Meta{}); err != nil {
		t.Errorf("the longest records: %v", err)
	}
}

// Otherwise the record of a visible slot could name an officer of an isolated one.
func TestRecordNamesTheSlotOfTheSuccess(t *testing.T) {
	s := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(model.Failed), step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "other", Put: []model.Held{exportable("root")}}},
		step{"node1", anna, testOpening("other", "root")}, step{"node1", cora, exporting("other", "root")}, endsExport(model.Done))
	if got := state.ExportedKeys(s, "root"); len(got) != 1 || got[0].Slot != "other" || got[0].Result != model.Done {
		t.Errorf("the records are %+v", got)
	}
}

func TestExportsOfIsolatedSlots(t *testing.T) {
	s := play(t, exportBase(t), opensRoot, exportsRoot, endsExport(model.Done), step{"node1", anna, &commands.SetIsolation{Slot: "ca", Isolated: true}})
	wantReason(t, "a role for all slots", s, exportsRoot, "other-slots")
	if view := new(views.Cache).For(s, cora); len(view.Exports)+len(view.Exported) > 0 {
		t.Errorf("an outsider sees %+v and %+v", view.Exports, view.Exported)
	}

	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("101")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "other", Put: []model.Held{exportable("root")}}})
	want := []model.Exported{{Key: "root", Recipient: "kms", Fingerprint: kmsFingerprint, Time: state.ExportedKeys(s, "root")[0].Time, Result: model.Done}}
	if got := state.ExportedKeys(new(views.Cache).For(s, cora), "root"); !reflect.DeepEqual(got, want) {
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
