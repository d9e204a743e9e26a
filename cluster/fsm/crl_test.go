package fsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

var testList = model.CRLRef{Slot: "payments", Key: "key-1"}

func listsOn(of model.CRLRef, automatic bool) *commands.SetCRL {
	return &commands.SetCRL{Of: of, Settings: model.CRLSettings{On: true, Days: 30, Automatic: automatic}, Issuer: "name", PublicKey: []byte{1}, BeganHere: true}
}

func revokes(serial string, reason int) step {
	return step{"node1", anna, &commands.RevokeCertificate{Of: testList, Entry: model.Revocation{Issuer: "name", Serial: serial, Reason: reason}}}
}

// withList gives a key a list that a person has to confirm, or not.
func withList(s *state.State, of model.CRLRef, paused bool) {
	s.CRLs = cow.With(s.CRLs, of.Key, model.CRL{Slot: of.Slot, Key: of.Key, Settings: model.CRLSettings{On: true, Days: 30}, Paused: paused, NoEarlier: true})
}

func crlsAll(s *state.State) {
	s.Issued = []model.IssuedCertificate{{Slot: "payments", Key: "key-1", Issuer: "name", Serial: "1f", Subject: "CN=a", Until: epoch, CA: true,
		Time: epoch, NoCRL: true, Certified: "key-2", KeyType: "EC P-256", SignatureAlgorithm: "Ed25519"}}
	s.CRLs = map[string]model.CRL{"key-1": {Slot: "payments", Key: "key-1", Settings: model.CRLSettings{On: true, Days: 30, Public: true, Automatic: true},
		Issuer: "name", PublicKey: []byte{1},
		Revocations: []model.Revocation{{Issuer: "name", Serial: "1f", Reason: 1, Time: epoch, InvalidSince: epoch, Subject: "CN=a", By: "account/anna",
			Version: 3, Compromised: "key-2"}}, Version: 3, Number: "7",
		Current: model.SignedCRL{DER: []byte{2}, Issuer: "name", Number: "7", ThisUpdate: epoch, NextUpdate: epoch, Covers: 3, By: "account/anna", Imported: true,
			Scoped: true}, Generation: "generation", Paused: true, NoEarlier: true, DaysChosen: true,
		LastImport: model.ImportedCRL{Issuer: "name", Scope: "scope", Number: "6", ThisUpdate: epoch},
		EndedHolds: []model.EndedHold{{Serial: "2f", Time: epoch}}, Partial: true}}
	s.CRLParts = []model.CRLPart{{Act: "act", DER: []byte{3}, Entries: s.CRLs["key-1"].Revocations, Changes: s.CRLs["key-1"].Revocations}}
}

func daemon(node string) model.Actor { return model.Actor{Kind: model.ByNode, Name: node} }

// begins returns the start of an act on the list. Its ID is the name of its node.
func begins(node string, actor model.Actor, name string) step {
	act := certificateAct(node, name, "key-1", model.UseCA)
	if actor.Kind == model.ByNode {
		act.Permission = model.MaySynchronize
	}
	return step{node, actor, act}
}

func reserves(s *state.State, node, number string) step {
	return step{node, daemon(node), &commands.ReserveCRL{Of: testList, Act: node, Number: number, Version: s.CRLs["key-1"].Version}}
}

func stores(s *state.State, node, number string) step {
	return step{node, daemon(node), &commands.StoreCRL{Of: testList, Act: node, List: model.SignedCRL{DER: []byte(number), Issuer: "name", Number: number,
		ThisUpdate: epoch, Covers: s.CRLs["key-1"].Version}}}
}

func imports(t *testing.T, s *state.State, number string, made time.Time, serials ...string) (*state.State, error) {
	t.Helper()
	c := &commands.ImportCRL{Of: testList, Act: "import", List: model.SignedCRL{DER: []byte("list " + number), Issuer: "name", Number: number, ThisUpdate: made}}
	for _, serial := range serials {
		c.Entries = append(c.Entries, model.Revocation{Serial: serial, Reason: 1, Time: made})
	}
	next, err := try(t, play(t, s, step{"node1", anna, certificateAct("import", model.ActImportCRL, "key-1", model.UseCA)}), step{"node1", daemon1, c})
	return play(t, next, step{"node1", anna, &commands.EndAct{ID: "import", Result: model.Done}}), err
}

func listed(t *testing.T, more ...step) *state.State {
	t.Helper()
	s := ruled(t)
	s.Policies, s.Cluster.Generation = nil, ""
	return play(t, s, append([]step{{"node1", anna, listsOn(testList, false)}}, more...)...)
}

func TestCRLNumbers(t *testing.T) {
	s := listed(t, revokes("b", 1), revokes("a", 4))
	wantReason(t, t.Name(), s, revokes("a", 4), "revoked-already")
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "record-without-action")
	s = play(t, s, begins("node1", anna, model.ActSignCRL), begins("node2", anna, model.ActSignCRL), reserves(s, "node1", "1"))
	wantReason(t, t.Name(), s, reserves(s, "node2", "1"), "crl-changed")
	wantReason(t, t.Name(), s, stores(s, "node2", "2"), "crl-changed")
	s = play(t, s, reserves(s, "node2", "2"), stores(s, "node2", "2"), stores(s, "node1", "1"))
	if l := s.CRLs["key-1"]; l.Current.Number != "2" || len(l.Unlisted()) > 0 {
		t.Fatalf("after a late list with a lower number: %+v", l)
	}

	reserved := play(t, s, reserves(s, "node1", "3"))
	changed := play(t, reserved, revokes("a", 1))
	wantReason(t, t.Name(), changed, stores(reserved, "node1", "3"), "crl-changed")
	wantReason(t, t.Name(), changed, reserves(reserved, "node1", "4"), "crl-changed")
	before, _ := s.CRLs["key-1"].Revocation("a")
	if got := changed.CRLs["key-1"].Unlisted(); len(got) != 1 || got[0].Reason != 1 || !got[0].Time.Equal(before.Time) || before.Reason != 4 {
		t.Errorf("another reason: %+v, before %+v", got, before)
	}
}

func TestLateSettingsOfAList(t *testing.T) {
	s := *threeNodes(t)
	withList(&s, testList, false)
	late := &commands.SetCRL{Of: testList, Replaces: &model.CRLSettings{On: true, Days: 7}}
	if _, err := try(t, &s, step{"node1", anna, late}); err == nil || reasonOf(err) != "crl-changed" {
		t.Errorf("settings replace others than their author saw: %v", err)
	}
}

func TestNodesOnlyRenewLists(t *testing.T) {
	s := listed(t, begins("node1", daemon1, model.ActSignCRL))
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "crl-not-automatic")
	s = play(t, s, step{"node1", anna, listsOn(testList, true)})
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "crl-not-automatic")
	s, _ = imports(t, s, "41", epoch)
	part := *s
	l := s.CRLs["key-1"]
	l.Current.Scoped = true
	part.CRLs = cow.With(s.CRLs, "key-1", l)
	wantReason(t, t.Name(), &part, reserves(s, "node1", "42"), "crl-in-parts")
	s = play(t, s, reserves(s, "node1", "42"), step{"node1", anna, listsOn(testList, false)})
	wantReason(t, t.Name(), s, stores(s, "node1", "42"), "crl-not-automatic")
}

func TestPersonSignsAfterAnEarlierPart(t *testing.T) {
	s, _ := imports(t, listed(t, step{"node1", anna, listsOn(testList, true)}), "41", epoch)
	part := &commands.ImportCRL{Of: testList, Act: "import", Partial: true,
		List: model.SignedCRL{DER: []byte("part"), Issuer: "name", Number: "40", ThisUpdate: epoch.Add(-time.Hour), Scoped: true}}
	s = play(t, s, step{"node1", anna, certificateAct("import", model.ActImportCRL, "key-1", model.UseCA)}, step{"node1", daemon1, part},
		step{"node1", anna, &commands.EndAct{ID: "import", Result: model.Done}})

	s, err := imports(t, s, "42", epoch) // a further import does not end the wait
	if err != nil {
		t.Fatal(err)
	}
	s = play(t, s, begins("node1", daemon1, model.ActSignCRL), begins("node2", anna, model.ActSignCRL))
	wantReason(t, t.Name(), s, reserves(s, "node1", "43"), "crl-in-parts")

	s = play(t, s, reserves(s, "node2", "43"), stores(s, "node2", "43"))
	if _, err := s.SignableCRL(testList.Slot, testList.Key, daemon1); err != nil {
		t.Errorf("after a person has signed: %v", err)
	}
}

func TestImportOnlyAdds(t *testing.T) {
	s, err := imports(t, listed(t, revokes("a", 1), revokes("b", 4)), "9", epoch, "a", "c")
	if l := s.CRLs["key-1"]; err != nil || len(l.Revocations) != 3 || len(l.Unlisted()) != 1 || l.Unlisted()[0].Serial != "b" || l.NextNumber().Int64() != 10 {
		t.Fatalf("%+v, %v", l, err)
	}
	s, err = imports(t, s, "100", epoch.Add(-time.Hour), "d") // an earlier list of another program
	if l := s.CRLs["key-1"]; err != nil || l.Current.Number != "9" || len(l.Unlisted()) != 2 || l.NextNumber().Int64() != 101 {
		t.Fatalf("%+v, %v", l, err)
	}
	many := longestImport()
	if _, err := state.MergedCRL(&many, s, s.Index+1, epoch); !isCode(err, model.Full) {
		t.Errorf("an import into the reserve: %v", err)
	}
}

func TestLostListsAreAskedFor(t *testing.T) {
	base, _ := imports(t, listed(t), "5", epoch, "a")
	restore := func(s *state.State) *state.State {
		next, err := AfterRestore(s, testRestoring("node1", "anna", "sofie"), model.Meta{Time: epoch, Node: "node1", Actor: console})
		if err != nil {
			t.Fatal(err)
		}
		// as after the restore of the keys
		next.Slots = s.Slots
		next.Keys = s.Keys
		return next
	}

	before := *base
	before.CRLs = nil
	for name, s := range map[string]*state.State{
		"forced":          play(t, base, step{"node1", anna, &commands.ForceRule{Generation: "g"}}),
		"restored":        restore(base),
		"an early backup": play(t, restore(&before), step{"node1", anna, listsOn(testList, false)}),
		"switched off":    play(t, base, step{"node1", anna, &commands.SetCRL{Of: testList}}, step{"node1", anna, listsOn(testList, false)}),
	} {
		t.Run(name, func(t *testing.T) {
			s = play(t, s, begins("node1", anna, model.ActSignCRL), revokes("f", 1))
			wantReason(t, t.Name(), s, reserves(s, "node1", s.CRLs["key-1"].NextNumber().String()), "crl-unconfirmed")
			if _, err := imports(t, s, "4", epoch.Add(-time.Hour)); name != "an early backup" && !isCode(err, model.Conflict) {
				t.Errorf("an earlier list: %v", err)
			}
			imported, _ := imports(t, s, "8", epoch.Add(time.Hour), "a", "b")
			for _, s := range []*state.State{imported, play(t, s, step{"node1", anna, &commands.ConfirmCRL{Of: testList, Generation: s.Cluster.Generation}})} {
				next := s.CRLs["key-1"].NextNumber()
				play(t, s, reserves(s, "node1", next.String()))
				if (next.Int64() > epoch.Unix()) == (name == "switched off") {
					t.Errorf("the next number is %s", next)
				}
			}
		})
	}
}

func TestFirstListOfACAFromElsewhere(t *testing.T) {
	on := listsOn(testList, false)
	on.BeganHere = false
	s := play(t, listed(t), step{"node1", anna, &commands.SetCRL{Of: testList}}, step{"node1", anna, on}, revokes("a", 1))
	if _, err := s.SignableCRL(testList.Slot, testList.Key, anna); !isCode(err, model.Conflict) {
		t.Errorf("before an import or a confirmation: %v", err)
	}

	imported, err := imports(t, s, "8", epoch, "b")
	if err != nil {
		t.Fatal(err)
	}
	confirmed := play(t, s, step{"node1", anna, &commands.ConfirmCRL{Of: testList}}, step{"node1", anna, on})
	for next, s := range map[string]*state.State{"9": imported, "1": confirmed} {
		if l, err := s.SignableCRL(testList.Slot, testList.Key, anna); err != nil || l.NextNumber().String() != next {
			t.Errorf("the number is %s instead of %s: %v", l.NextNumber(), next, err)
		}
	}
}

func TestFirstListAfterAProgramGotTheKey(t *testing.T) {
	s := listed(t, step{"node1", anna, &commands.AddClient{Client: testClient("program")}})
	if !s.AwaitsFirstCRL(s.CRLs[testList.Key]) {
		t.Error("a first list can be signed although the slot has got a client")
	}

	s = play(t, s, step{"node1", anna, &commands.ConfirmCRL{Of: testList}})
	if s.AwaitsFirstCRL(s.CRLs[testList.Key]) {
		t.Error("the confirmation does not count")
	}
}

func TestCompromiseOutlastsItsReason(t *testing.T) {
	withKey := revokes("a", 1)
	withKey.cmd.(*commands.RevokeCertificate).Entry.Compromised = "stolen"
	s := play(t, listed(t), revokes("a", 1), withKey, revokes("a", 4))
	if r, _ := s.CRLs[testList.Key].Revocation("a"); r.Compromised != "stolen" || r.Reason != 4 {
		t.Errorf("the entry is %+v", r)
	}
}

func TestListsOfOtherPrograms(t *testing.T) {
	on := step{"node1", anna, listsOn(testList, false)}
	off := step{"node1", anna, &commands.SetCRL{Of: testList}}
	s, _ := imports(t, listed(t), "", epoch)
	if s = play(t, s, off, on); !s.Unconfirmed(s.CRLs["key-1"]) {
		t.Error("a list without a number is not asked for")
	}
	s, _ = imports(t, s, "2026010101", epoch)
	s = play(t, s, step{"node1", anna, &commands.ForceRule{Generation: "g"}})
	s, err := imports(t, s, "1", epoch.Add(time.Hour), "a")
	if l := s.CRLs["key-1"]; err != nil || l.Current.Number != "1" || s.Unconfirmed(l) || l.NextNumber().Int64() < 2026010101+epoch.Unix() {
		t.Errorf("a later list with a lower number: %+v, %v", l, err)
	}
}

func TestListMovesWithoutItsSettings(t *testing.T) {
	revoke := &commands.RevokeCertificate{Of: testList, Entry: model.Revocation{Issuer: "name", Serial: "a", Subject: "CN=secret"}}
	s, _ := imports(t, listed(t, step{"node1", anna, listsOn(testList, true)}, step{"node1", anna, revoke}), "5", epoch)
	if _, revoked := s.RevocationOf("name", "a", "CN=other"); revoked {
		t.Error("the certificate of another CA with that name counts as revoked")
	}
	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("900")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "other", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	there := step{"node1", anna, listsOn(model.CRLRef{Slot: "other", Key: "key-1"}, false)}
	wantReason(t, "while the first slot signs", s, there, "crl-elsewhere")
	play(t, s, step{"node1", anna, &commands.SetCRL{Of: testList}}, there)

	s.Keys = cow.Without(s.Keys, "payments")
	if _, err := s.SignableCRL("other", "key-1", daemon1); err == nil || len(s.ActiveCRLs()) != 1 || s.ActiveCRLs()[0].Settings.On {
		t.Errorf("after the key has moved: %+v, %v", s.ActiveCRLs(), err)
	}
	if l := play(t, s, there).CRLs["key-1"]; !l.Paused || l.Number != "5" || l.Revocations[0].Subject != "" || s.CRLs["key-1"].Revocations[0].Subject == "" {
		t.Errorf("in the other slot: %+v", l)
	}
}

func TestRevocationOutlivesItsKey(t *testing.T) {
	destroy := step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}}
	s := listed(t, revokes("a", 1))
	wantReason(t, "before the list is signed", s, destroy, "crl-incomplete")
	s = play(t, s, begins("node1", anna, model.ActSignCRL), reserves(s, "node1", "1"), stores(s, "node1", "1"), destroy)
	s.Keys = nil
	if len(s.ActiveCRLs()) > 0 || len(s.CRLs["key-1"].Revocations) != 1 {
		t.Errorf("after the destruction: %+v", s.CRLs)
	}
	wantReason(t, "without the key", s, step{"node1", anna, listsOn(testList, true)}, "no-key")
	play(t, s, step{"node1", anna, &commands.SetCRL{Of: testList}})
}

func TestIssuedCertificatesAreBounded(t *testing.T) {
	s := listed(t, step{"node1", anna, certificateAct("one", model.ActCertificateIssue, "key-1", model.UseCA)})
	for i := range model.MaxIssued {
		s.Issued = append(s.Issued, model.IssuedCertificate{Serial: fmt.Sprint(i), CA: i == 0, Until: epoch.AddDate(1, 0, i)})
	}
	record := &commands.RecordIssued{Certificate: model.IssuedCertificate{Slot: "payments", Key: "key-1", Issuer: "name", Serial: "f"}}
	wantReason(t, t.Name(), s, step{"node2", daemon2, record}, "record-without-action")
	got := play(t, s, step{"node1", daemon1, record}).Issued
	if len(got) != model.MaxIssued || got[0].Serial != "0" || got[1].Serial != "2" || got[model.MaxIssued-1].Serial != "f" {
		t.Errorf("%d records, beginning with %+v", len(got), got[:2])
	}
}
