package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestWhichBackupsCount(t *testing.T) {
	code := model.RecoveryCode{Public: []byte{1}, Lock: []byte("lock")}
	current := model.BackupOpens(code.Digest(), code.Lock)
	s := &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", WrappingKeys: []model.WrappingKey{{ID: "w1"}}}}}
	s.Backup = model.Backup{Code: code, Earlier: []model.EarlierKey{{Opens: "same code", Code: code.Digest()}, {Opens: "other code", Code: "other"}}}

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
		if got := needs.Counts(model.StoredBackup{Opens: c.opens, Under: c.under}); got != c.counts {
			t.Errorf("%+v: got %t", c, got)
		}
	}

	s.Backup.Cards = model.BackupCards{Need: 1, Lock: code.Lock, Known: []model.BackupCard{{Share: 1, Lost: true}}}
	lost := s.BackupNeeds("ca")
	if lost.Opens(current) || !lost.InUse(current) || !lost.Opens("same code") || lost.SameSecrets(needs) {
		t.Errorf("after the loss of the only card: %+v", lost)
	}

	for sealedFor, reached := range map[string]bool{code.Digest(): true, "other": false} {
		s.Slots["ca"] = model.Slot{Label: "ca", Domain: model.Domain{ID: "d", Sealed: model.SealedDomain{Code: sealedFor, Lock: code.Lock}}}
		if got := s.BackupNeeds("ca").ReachesDomain(); got != reached {
			t.Errorf("the domain for the code %s is reached: %t", sealedFor, got)
		}
	}
}

func TestRestoredKeyKeepsTheHistoryOfItsProtection(t *testing.T) {
	born := model.Held{Fingerprint: "born", Protected: true, Born: true, ProtectedSince: epoch}
	now := epoch.AddDate(1, 0, 0)
	for protocol, kept := range map[int]bool{model.MinProtocol: true, lastOf(earlier.ProtectionsLostInRestore): false} {
		lost := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: protocol}}}
		lost.Backup.After = &model.Restored{Slots: map[string]model.LostSlot{"ca": {Keys: map[string]model.LostKey{"born": {Latest: model.LatestCopy{Born: true,
			ProtectedSince: epoch}}}}}}
		vanished := &state.State{Nodes: lost.Nodes, Vanished: map[string]model.Vanished{model.DestructionName("ca", "born"): {Slot: "ca", Key: born}}}

		for _, s := range []*state.State{lost, vanished} {
			h := s.WithProtection("ca", model.Held{Fingerprint: "born", Protected: true}, model.Held{}, now)
			if h.Born != kept || h.ProtectedSince.Equal(epoch) != kept {
				t.Errorf("protocol %d: the restored key is %+v", protocol, h)
			}

			exposed := model.Held{Fingerprint: "born"}
			if h := s.WithProtection("ca", model.Held{Fingerprint: "born", Protected: true}, exposed, now); h.Born || !h.ProtectedSince.Equal(now) {
				t.Errorf("a key that came back without its protection is %+v", h)
			}
		}
	}
}
