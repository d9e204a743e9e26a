package fsm

import (
	"fmt"
	"testing"
	"time"
)

var testList = CRLRef{Slot: "payments", Key: "key-1"}

func listsOn(of CRLRef, automatic bool) *SetCRL {
	return &SetCRL{Of: of, Settings: CRLSettings{On: true, Days: 30, Automatic: automatic}, Issuer: "name", PublicKey: []byte{1}}
}

func revokes(serial string, reason int) step {
	return step{"node1", anna, &RevokeCertificate{testList, Revocation{Issuer: "name", Serial: serial, Reason: reason}}}
}

// withList gives a key a list that a person has to confirm, or not.
func withList(s *State, of CRLRef, paused bool) {
	s.CRLs = with(s.CRLs, of.Key, CRL{Slot: of.Slot, Key: of.Key, Settings: CRLSettings{On: true, Days: 30}, Paused: paused})
}

func crlsAll(s *State) {
	s.Issued = []IssuedCertificate{{"payments", "key-1", "name", "1f", "CN=a", epoch, true, epoch, true}}
	s.CRLs = map[string]CRL{"key-1": {"payments", "key-1", CRLSettings{true, 30, true, true}, "name", []byte{1},
		[]Revocation{{"name", "1f", 1, epoch, epoch, "CN=a", "account/anna", 3}}, 3, "7",
		SignedCRL{[]byte{2}, "name", "7", epoch, epoch, 3, "account/anna", true, true}, "generation", true,
		ImportedCRL{"name", "scope", "6", epoch}, []EndedHold{{"2f", epoch}}, true}}
	s.CRLParts = []CRLPart{{"act", []byte{3}, s.CRLs["key-1"].Revocations, s.CRLs["key-1"].Revocations}}
}

func daemon(node string) Actor { return Actor{Kind: ByNode, Name: node} }

// begins returns the start of an act on the list. Its ID is the name of its node.
func begins(node string, actor Actor, name string) step {
	act := certificateAct(node, name, "key-1", UseCA)
	if actor.Kind == ByNode {
		act.Permission = MaySynchronize
	}
	return step{node, actor, act}
}

func reserves(s *State, node, number string) step {
	return step{node, daemon(node), &ReserveCRL{testList, node, number, s.CRLs["key-1"].Version}}
}

func stores(s *State, node, number string) step {
	return step{node, daemon(node), &StoreCRL{Of: testList, Act: node, List: SignedCRL{DER: []byte(number), Issuer: "name", Number: number,
		ThisUpdate: epoch, Covers: s.CRLs["key-1"].Version}}}
}

func imports(t *testing.T, s *State, number string, made time.Time, serials ...string) (*State, error) {
	t.Helper()
	c := &ImportCRL{Of: testList, Act: "import", List: SignedCRL{DER: []byte("list " + number), Issuer: "name", Number: number, ThisUpdate: made}}
	for _, serial := range serials {
		c.Entries = append(c.Entries, Revocation{Serial: serial, Reason: 1, Time: made})
	}
	next, err := try(t, play(t, s, step{"node1", anna, certificateAct("import", ActImportCRL, "key-1", UseCA)}), step{"node1", daemon1, c})
	return play(t, next, step{"node1", anna, &EndAct{ID: "import", Result: Done}}), err
}

func listed(t *testing.T, more ...step) *State {
	t.Helper()
	s := ruled(t)
	s.Policies, s.Cluster.Generation = nil, ""
	return play(t, s, append([]step{{"node1", anna, listsOn(testList, false)}}, more...)...)
}

func TestCRLNumbers(t *testing.T) {
	s := listed(t, revokes("b", 1), revokes("a", 4))
	wantReason(t, t.Name(), s, revokes("a", 4), "revoked-already")
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "record-without-action")
	s = play(t, s, begins("node1", anna, ActSignCRL), begins("node2", anna, ActSignCRL), reserves(s, "node1", "1"))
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
	late := &SetCRL{Of: testList, Replaces: &CRLSettings{On: true, Days: 7}}
	if _, err := try(t, &s, step{"node1", anna, late}); err == nil || reasonOf(err) != "crl-changed" {
		t.Errorf("settings replace others than their author saw: %v", err)
	}
}

func TestNodesOnlyRenewLists(t *testing.T) {
	s := listed(t, begins("node1", daemon1, ActSignCRL))
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "crl-not-automatic")
	s = play(t, s, step{"node1", anna, listsOn(testList, true)})
	wantReason(t, t.Name(), s, reserves(s, "node1", "1"), "crl-not-automatic")
	s, _ = imports(t, s, "41", epoch)
	part := *s
	l := s.CRLs["key-1"]
	l.Current.Scoped = true
	part.CRLs = with(s.CRLs, "key-1", l)
	wantReason(t, t.Name(), &part, reserves(s, "node1", "42"), "crl-in-parts")
	s = play(t, s, reserves(s, "node1", "42"), step{"node1", anna, listsOn(testList, false)})
	wantReason(t, t.Name(), s, stores(s, "node1", "42"), "crl-not-automatic")
}

func TestPersonSignsAfterAnEarlierPart(t *testing.T) {
	s, _ := imports(t, listed(t, step{"node1", anna, listsOn(testList, true)}), "41", epoch)
	part := &ImportCRL{Of: testList, Act: "import", Partial: true,
		List: SignedCRL{DER: []byte("part"), Issuer: "name", Number: "40", ThisUpdate: epoch.Add(-time.Hour), Scoped: true}}
	s = play(t, s, step{"node1", anna, certificateAct("import", ActImportCRL, "key-1", UseCA)}, step{"node1", daemon1, part},
		step{"node1", anna, &EndAct{ID: "import", Result: Done}})

	s, err := imports(t, s, "42", epoch) // a further import does not end the wait
	if err != nil {
		t.Fatal(err)
	}
	s = play(t, s, begins("node1", daemon1, ActSignCRL), begins("node2", anna, ActSignCRL))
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
	if _, err := many.Merged(s, s.Index+1, epoch); !isCode(err, Full) {
		t.Errorf("an import into the reserve: %v", err)
	}
}

func TestLostListsAreAskedFor(t *testing.T) {
	base, _ := imports(t, listed(t), "5", epoch, "a")
	restore := func(s *State) *State {
		next, err := AfterRestore(s, testRestoring("node1", "anna", "sofie"), Meta{Time: epoch, Node: "node1", Actor: console})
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
	for name, s := range map[string]*State{
		"forced":          play(t, base, step{"node1", anna, &ForceRule{Generation: "g"}}),
		"restored":        restore(base),
		"an early backup": play(t, restore(&before), step{"node1", anna, listsOn(testList, false)}),
		"switched off":    play(t, base, step{"node1", anna, &SetCRL{Of: testList}}, step{"node1", anna, listsOn(testList, false)}),
	} {
		t.Run(name, func(t *testing.T) {
			s = play(t, s, begins("node1", anna, ActSignCRL), revokes("f", 1))
			wantReason(t, t.Name(), s, reserves(s, "node1", s.CRLs["key-1"].NextNumber().String()), "crl-unconfirmed")
			if _, err := imports(t, s, "4", epoch.Add(-time.Hour)); name != "an early backup" && !isCode(err, Conflict) {
				t.Errorf("an earlier list: %v", err)
			}
			imported, _ := imports(t, s, "8", epoch.Add(time.Hour), "a", "b")
			for _, s := range []*State{imported, play(t, s, step{"node1", anna, &ConfirmCRL{testList, s.Cluster.Generation}})} {
				next := s.CRLs["key-1"].NextNumber()
				play(t, s, reserves(s, "node1", next.String()))
				if (next.Int64() > epoch.Unix()) == (name == "switched off") {
					t.Errorf("the next number is %s", next)
				}
			}
		})
	}
}

func TestListsOfOtherPrograms(t *testing.T) {
	on := step{"node1", anna, listsOn(testList, false)}
	off := step{"node1", anna, &SetCRL{Of: testList}}
	s, _ := imports(t, listed(t), "", epoch)
	if s = play(t, s, off, on); !s.Unconfirmed(s.CRLs["key-1"]) {
		t.Error("a list without a number is not asked for")
	}
	s, _ = imports(t, s, "2026010101", epoch)
	s = play(t, s, step{"node1", anna, &ForceRule{Generation: "g"}})
	s, err := imports(t, s, "1", epoch.Add(time.Hour), "a")
	if l := s.CRLs["key-1"]; err != nil || l.Current.Number != "1" || s.Unconfirmed(l) || l.NextNumber().Int64() < 2026010101+epoch.Unix() {
		t.Errorf("a later list with a lower number: %+v, %v", l, err)
	}
}

func TestListMovesWithoutItsSettings(t *testing.T) {
	revoke := &RevokeCertificate{testList, Revocation{Issuer: "name", Serial: "a", Subject: "CN=secret"}}
	s, _ := imports(t, listed(t, step{"node1", anna, listsOn(testList, true)}, step{"node1", anna, revoke}), "5", epoch)
	if _, revoked := s.RevocationOf("name", "a", "CN=other"); revoked {
		t.Error("the certificate of another CA with that name counts as revoked")
	}
	s = play(t, s, step{"node1", anna, &PutSeat{Slot: "other", Seat: testSeat("900")}},
		step{"node1", daemon1, &ReportKeys{Slot: "other", Put: []Held{testHeld("key-1")}, Complete: true}})
	there := step{"node1", anna, listsOn(CRLRef{"other", "key-1"}, false)}
	wantReason(t, "while the first slot signs", s, there, "crl-elsewhere")
	play(t, s, step{"node1", anna, &SetCRL{Of: testList}}, there)

	s.Keys = without(s.Keys, "payments")
	if _, err := s.SignableCRL("other", "key-1", daemon1); err == nil || len(s.ActiveCRLs()) != 1 || s.ActiveCRLs()[0].Settings.On {
		t.Errorf("after the key has moved: %+v, %v", s.ActiveCRLs(), err)
	}
	if l := play(t, s, there).CRLs["key-1"]; !l.Paused || l.Number != "5" || l.Revocations[0].Subject != "" || s.CRLs["key-1"].Revocations[0].Subject == "" {
		t.Errorf("in the other slot: %+v", l)
	}
}

func TestRevocationOutlivesItsKey(t *testing.T) {
	destroy := step{"node1", anna, &DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}}
	s := listed(t, revokes("a", 1))
	wantReason(t, "before the list is signed", s, destroy, "crl-incomplete")
	s = play(t, s, begins("node1", anna, ActSignCRL), reserves(s, "node1", "1"), stores(s, "node1", "1"), destroy)
	s.Keys = nil
	if len(s.ActiveCRLs()) > 0 || len(s.CRLs["key-1"].Revocations) != 1 {
		t.Errorf("after the destruction: %+v", s.CRLs)
	}
	wantReason(t, "without the key", s, step{"node1", anna, listsOn(testList, true)}, "no-key")
	play(t, s, step{"node1", anna, &SetCRL{Of: testList}})
}

func TestIssuedCertificatesAreBounded(t *testing.T) {
	s := listed(t, step{"node1", anna, certificateAct("one", certificateIssue, "key-1", UseCA)})
	for i := range MaxIssued {
		s.Issued = append(s.Issued, IssuedCertificate{Serial: fmt.Sprint(i), CA: i == 0, Until: epoch.AddDate(1, 0, i)})
	}
	record := &RecordIssued{IssuedCertificate{Slot: "payments", Key: "key-1", Issuer: "name", Serial: "f"}}
	wantReason(t, t.Name(), s, step{"node2", daemon2, record}, "record-without-action")
	got := play(t, s, step{"node1", daemon1, record}).Issued
	if len(got) != MaxIssued || got[0].Serial != "0" || got[1].Serial != "2" || got[MaxIssued-1].Serial != "f" {
		t.Errorf("%d records, beginning with %+v", len(got), got[:2])
	}
}
