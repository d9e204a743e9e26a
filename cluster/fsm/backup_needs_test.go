package fsm

import "testing"

func TestWhichBackupsCount(t *testing.T) {
	code := RecoveryCode{Public: []byte{1}, Lock: []byte("lock")}
	current := BackupOpens(code.Digest(), code.Lock)
	s := &State{Slots: map[string]Slot{"ca": {Label: "ca", WrappingKeys: []WrappingKey{{ID: "w1"}}}}}
	s.Backup = Backup{Code: code, Earlier: []EarlierKey{{Opens: "same code", Code: code.Digest()}, {Opens: "other code", Code: "other"}}}

	needs := s.BackupNeeds("ca")
	for _, c := range []struct {
		opens, under string
		counts       bool
	}{
		{current, "", true},
		{current, "w1", true},
		{current, "w0", false},
		{"same code", "", true},
		{"other code", "", false},
		{"", "", false},
	} {
		if got := needs.Counts(StoredBackup{Opens: c.opens, Under: c.under}); got != c.counts {
			t.Errorf("%+v: got %t", c, got)
		}
	}

	s.Backup.Cards = BackupCards{Need: 1, Lock: code.Lock, Known: []BackupCard{{Share: 1, Lost: true}}}
	lost := s.BackupNeeds("ca")
	if lost.Opens(current) || !lost.InUse(current) || !lost.Opens("same code") || lost.SameSecrets(needs) {
		t.Errorf("after the loss of the only card: %+v", lost)
	}

	for sealedFor, reached := range map[string]bool{code.Digest(): true, "other": false} {
		s.Slots["ca"] = Slot{Label: "ca", Domain: Domain{ID: "d", Sealed: SealedDomain{Code: sealedFor, Lock: code.Lock}}}
		if got := s.BackupNeeds("ca").ReachesDomain(); got != reached {
			t.Errorf("the domain for the code %s is reached: %t", sealedFor, got)
		}
	}
}

func TestRestoredKeyKeepsTheHistoryOfItsProtection(t *testing.T) {
	born := Held{Fingerprint: "born", Protected: true, Born: true, ProtectedSince: epoch}
	now := epoch.AddDate(1, 0, 0)
	for protocol, kept := range map[int]bool{MinProtocol: true, lastOf(protectionsLostInRestore): false} {
		lost := &State{Nodes: map[string]Node{"node1": {Protocol: protocol}}}
		lost.Backup.After = &Restored{Slots: map[string]LostSlot{"ca": {Keys: map[string]LostKey{"born": {Latest: LatestCopy{Born: true, ProtectedSince: epoch}}}}}}
		vanished := &State{Nodes: lost.Nodes, Vanished: map[string]Vanished{destructionName("ca", "born"): {Slot: "ca", Key: born}}}

		for _, s := range []*State{lost, vanished} {
			h := s.withProtection("ca", Held{Fingerprint: "born", Protected: true}, Held{}, now)
			if h.Born != kept || h.ProtectedSince.Equal(epoch) != kept {
				t.Errorf("protocol %d: the restored key is %+v", protocol, h)
			}

			exposed := Held{Fingerprint: "born"}
			if h := s.withProtection("ca", Held{Fingerprint: "born", Protected: true}, exposed, now); h.Born || !h.ProtectedSince.Equal(now) {
				t.Errorf("a key that came back without its protection is %+v", h)
			}
		}
	}
}
