package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// zones is a slot on three nodes in which deletions follow after ten seconds, with some keys on all of them.
func zones(t *testing.T, keys ...string) *state.State {
	t.Helper()
	var held []model.Held
	for _, fp := range keys {
		held = append(held, testHeld(fp))
	}
	s := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)...)
	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("200")}},
		step{"node3", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("300")}},
		step{"node1", anna, &commands.SetSync{Slot: "zones", Sync: model.SyncPolicy{Mode: model.Automatic, Deletions: 10}}})
	for _, node := range []string{"node1", "node2", "node3"} {
		s = play(t, s, step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Put: held, Complete: true}})
	}
	return s
}

// deletes is a node's report that a program has deleted keys there.
func deletes(node string, keys ...string) step {
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Remove: keys, Deleted: keys, Complete: true}}
}

func follows(node, key string) step {
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.FollowDeletion{Slot: "zones", Key: key}}
}

// clockOf is when the last entry was applied.
func clockOf(s *state.State) time.Time { return epoch.Add(time.Duration(s.Index) * time.Second) }

// later lets some seconds pass.
func later(t *testing.T, s *state.State, seconds int) *state.State {
	t.Helper()
	for range seconds {
		s = play(t, s, step{"node2", daemon2, &commands.ReportData{Slot: "zones"}})
	}
	return s
}

// TestDeletionFollows: a key that a program has deleted on one node is destroyed on the others after the delay, by the word of that
// node, and each step is in the trail.
func TestDeletionFollows(t *testing.T) {
	s := play(t, zones(t, "ksk", "zsk"), deletes("node1", "ksk"))
	gone := s.Keys["zones"]["node1"].Gone["ksk"]
	if gone.Due.Sub(gone.At) != 10*time.Second || gone.Loss {
		t.Fatalf("the others follow at %v a deletion of %v", gone.Due, gone.At)
	}

	_, err := try(t, s, follows("node1", "ksk"))
	wantCode(t, err, model.Conflict)
	s = later(t, s, 10)
	for _, other := range []string{"node2", "node3"} { // which have not lost it
		_, err = try(t, s, follows(other, "ksk"))
		wantCode(t, err, model.NotFound)
	}

	s = play(t, s, follows("node1", "ksk"))
	d, ordered := s.Destruction("zones", "ksk")
	if !ordered || d.DeletedOn != "node1" || !d.DeletedAt.Equal(gone.At) || !slices.Equal(cow.SortedKeys(d.Nodes), []string{"node2", "node3"}) ||
		len(s.Keys["zones"]["node1"].Gone) != 0 {
		t.Fatalf("ordered %v: %+v", ordered, d)
	}

	for _, node := range []string{"node2", "node3"} {
		s = play(t, s, step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportDestroyed{Slot: "zones", Key: "ksk"}},
			step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Remove: []string{"ksk"}, Complete: true}})
	}

	if d, _ := s.Destruction("zones", "ksk"); d.Open() != 0 || len(s.Keys["zones"]["node2"].Gone) != 0 {
		t.Errorf("%d nodes are left, gone %v", d.Open(), s.Keys["zones"]["node2"].Gone)
	}

	var acts []string
	for _, e := range s.Audit {
		if strings.Contains(e.Detail, "ksk") {
			acts = append(acts, e.Act+" "+e.Actor.Name)
		}
	}

	if want := []string{"key.deleted node1", "key.follow node1", "key.destroyed node2", "key.destroyed node3"}; !slices.Equal(acts, want) {
		t.Errorf("the trail has %q, want %q", acts, want)
	}
}

// TestDeletionStays: what is no deletion by a program, or was not meant, is not followed.
func TestDeletionStays(t *testing.T) {
	deleted := play(t, zones(t, "ksk", "zsk"), deletes("node1", "ksk"))
	policy := func(p model.SyncPolicy) step { return step{"node1", anna, &commands.SetSync{Slot: "zones", Sync: p}} }
	put := func(node, fp string) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Put: []model.Held{testHeld(fp)}, Complete: true}}
	}

	for name, s := range map[string]*state.State{
		"the node does not say that it was deleted": play(t, zones(t, "ksk"),
			step{"node1", daemon1, &commands.ReportKeys{Slot: "zones", Remove: []string{"ksk"}, Complete: true}}),
		"the policy lets deletions stay": play(t, zones(t, "ksk"), policy(model.SyncPolicy{Mode: model.Automatic}), deletes("node1", "ksk")),
		"the node takes no part": play(t, zones(t, "ksk"),
			policy(model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node2", "node3"}, Deletions: 10}), deletes("node1", "ksk")),
		"such keys do not travel by themselves": play(t, zones(t, "ksk"),
			policy(model.SyncPolicy{Mode: model.Automatic, Types: []string{"RSA"}, Deletions: 10}), deletes("node1", "ksk")),
		"the policy is another one by now": play(t, deleted, policy(model.SyncPolicy{Mode: model.Automatic}),
			policy(model.SyncPolicy{Mode: model.Automatic, Deletions: 10})),
		"it was created again there": play(t, deleted, put("node1", "ksk")),
		"it was created again elsewhere": play(t, deleted,
			step{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Remove: []string{"ksk"}}}, put("node2", "ksk")),
		"the node has another token":         play(t, deleted, step{"node1", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("101")}}),
		"the slot was removed from the node": play(t, deleted, step{"node1", daemon1, &commands.LeaveSlot{Slot: "zones", Serial: "100"}}),
		"the slot was removed, and is back": play(t, deleted, step{"node1", daemon1, &commands.LeaveSlot{Slot: "zones", Serial: "100"}},
			step{"node1", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("100")}}),
		"the node is not certain any more": play(t, later(t, deleted, 10),
			step{"node1", daemon1, &commands.FollowDeletion{Slot: "zones", Key: "ksk", Problem: "another key may be it"}}),
		"somebody keeps it": play(t, deleted, step{"node2", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"ksk"}}}),
	} {
		s = later(t, s, 12)
		for _, node := range []string{"node1", "node2", "node3"} {
			if _, err := try(t, s, follows(node, "ksk")); !isCode(err, model.NotFound) {
				t.Errorf("%s: %s has the others follow: %v", name, node, err)
			}
		}
		if _, ordered := s.Destruction("zones", "ksk"); ordered {
			t.Errorf("%s: it is destroyed", name)
		}
	}
}

// TestKeepKeys: a key that is kept may come back where it was deleted, unless that takes the approval of others. To keep it never
// does.
func TestKeepKeys(t *testing.T) {
	deleted := play(t, zones(t, "ksk", "zsk"), deletes("node1", "ksk"))
	keep := step{"node2", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"ksk"}}}
	inv := play(t, deleted, keep).Keys["zones"]["node1"]
	if _, released := inv.Released["ksk"]; !released || len(inv.Gone) != 0 {
		t.Errorf("it does not come back: %+v", inv)
	}

	guarded := play(t, deleted, person("vera", model.RoleGrant{Role: model.Auditor}), person("otto", model.RoleGrant{Role: model.SecurityOfficer}),
		step{"node1", anna, &commands.SetPolicy{Act: "keys.restore", Needs: 1, Role: model.Auditor}})
	inv = play(t, guarded, keep).Keys["zones"]["node1"]
	if _, released := inv.Released["ksk"]; released || len(inv.Gone) != 1 || !inv.Gone["ksk"].Due.IsZero() {
		t.Errorf("with a policy: %+v", inv)
	}

	for name, c := range map[string]struct {
		do   step
		want model.Code
	}{
		"a key that nobody has deleted": {step{"node2", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"zsk"}}}, model.NotFound},
		"no slot":                       {step{"node2", anna, &commands.KeepKeys{Slot: "other", Keys: []string{"ksk"}}}, model.NotFound},
		"by a node":                     {step{"node1", daemon1, keep.cmd}, model.Denied},
		"confirmed by a node":           {step{"node1", daemon1, &commands.ConfirmDeletions{Slot: "zones", Keys: []string{"ksk"}}}, model.Denied},
		"confirmed, and nobody has it":  {step{"node2", anna, &commands.ConfirmDeletions{Slot: "zones", Keys: []string{"zsk"}}}, model.NotFound},
	} {
		_, err := try(t, deleted, c.do)
		if !isCode(err, c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// TestLoss: nothing follows when a token has lost most of its keys at once, before a person says so. That some have gone before
// does not matter.
func TestLoss(t *testing.T) {
	all := []string{"k1", "k2", "k3", "k4", "k5", "k6", "k7"}
	lost := play(t, zones(t, all...), deletes("node1", "k1"), deletes("node1", "k2", "k3", "k4"))
	for _, fp := range all[:4] {
		if !lost.Keys["zones"]["node1"].Gone[fp].Loss {
			t.Errorf("%s is no loss", fp)
		}
	}
	if e := lost.Audit[len(lost.Audit)-1]; e.Alert != model.AlertLoss || e.Act != model.ActDeleted {
		t.Errorf("the last entry is %+v", e)
	}
	_, err := try(t, later(t, lost, 10), follows("node1", "k1"))
	wantCode(t, err, model.Conflict)

	s := play(t, lost, step{"node2", anna, &commands.ConfirmDeletions{Slot: "zones", Keys: all[:4]}})
	for _, fp := range all[:4] {
		if d, ordered := s.Destruction("zones", fp); !ordered || d.By != anna.String() || d.DeletedOn != "node1" {
			t.Errorf("%s: ordered %v, %+v", fp, ordered, d)
		}
	}

	s = zones(t, all...) // some were followed before the rest went
	s = play(t, later(t, play(t, s, deletes("node1", "k1", "k2", "k3")), 10), follows("node1", "k1"),
		follows("node1", "k2"), follows("node1", "k3"), deletes("node1", "k4"))
	if !s.Keys["zones"]["node1"].Gone["k4"].Loss {
		t.Error("keys that the others have followed already do not count")
	}

	s = play(t, zones(t, append(all, "k8", "k9")...), deletes("node1", all[:4]...))
	if s.Keys["zones"]["node1"].Gone["k1"].Loss {
		t.Error("a few of many keys are a loss")
	}

	s = play(t, zones(t, "ksk", "zsk"), deletes("node1", "zsk"))
	if s.Keys["zones"]["node1"].Gone["zsk"].Loss {
		t.Error("one of two keys is a loss")
	}
	if gone := play(t, s, deletes("node1", "ksk")).Keys["zones"]["node1"].Gone; !gone["ksk"].Loss || !gone["zsk"].Loss {
		t.Errorf("an empty token is no loss: %+v", gone)
	}
}

// TestDeletedKeyReturnsWithToken: a package from before a token left does not make its copy one that was on its way.
func TestDeletedKeyReturnsWithToken(t *testing.T) {
	put := &commands.ReportKeys{Slot: "zones", Put: []model.Held{testHeld("ksk")}, Complete: true}
	p := testPackage("pkg-1", "node3")
	p.Slot = "zones"
	p.Keys = []string{"ksk"}
	p.Auto = true
	s := play(t, zones(t, "zsk"), step{"node2", daemon2, put}, step{"node2", daemon2, &commands.RecordPackage{Package: p}}, step{"node3", daemon3, put},
		step{"node3", daemon3, &commands.RecordReceipt{Package: p.ID, Receipt: model.Receipt{Imported: 1}}},
		step{"node3", daemon3, &commands.LeaveSlot{Slot: "zones", Serial: "300"}}, deletes("node2", "ksk"))

	s = play(t, later(t, s, 10), follows("node2", "ksk"), step{"node3", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("300")}})
	for s, want := range map[*state.State]bool{s: false, beforeLasting(s): true} {
		if _, ordered := play(t, s, step{"node3", daemon3, put}).Destruction("zones", "ksk"); ordered != want {
			t.Errorf("in protocol %d, the copy is to be destroyed: %t", s.Protocol(), ordered)
		}
	}
}

// TestDeletedKeyAgain: a key that a program creates again after all have deleted it is a new one, and stays. What was on its way,
// or on a node that was away, is destroyed.
func TestDeletedKeyAgain(t *testing.T) {
	s := play(t, later(t, play(t, zones(t, "ksk", "zsk"), deletes("node1", "ksk")), 10), follows("node1", "ksk"),
		step{"node2", daemon2, &commands.ReportDestroyed{Slot: "zones", Key: "ksk"}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Remove: []string{"ksk"}, Complete: true}})
	put := func(node string) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Put: []model.Held{testHeld("ksk")}, Complete: true}}
	}

	for _, node := range []string{"node1", "node2"} {
		if _, ordered := play(t, s, put(node)).Destruction("zones", "ksk"); ordered {
			t.Errorf("it is destroyed although it was created again on %s", node)
		}
	}

	changed := testHeld("ksk")
	changed.Label = "other"
	if d, ordered := play(t, s, step{"node3", daemon3, &commands.ReportKeys{Slot: "zones", Put: []model.Held{changed}, Complete: true}}).
		Destruction("zones", "ksk"); !ordered || d.Open() != 1 {
		t.Errorf("node3, which was away, keeps its old copy: %+v", d)
	}

	s = play(t, zones(t, "zsk"), put("node2"))
	p := testPackage("pkg-1", "node1", "node3")
	p.Slot = "zones"
	p.Keys = []string{"ksk"}
	p.Auto = true
	s = play(t, s, step{"node2", daemon2, &commands.RecordPackage{Package: p}}, put("node1"), deletes("node1", "ksk"), put("node3"))
	if s.Keys["zones"]["node1"].Gone["ksk"].Due.IsZero() {
		t.Error("a package that was on its way to node3 keeps the key")
	}

	s = play(t, later(t, s, 10), follows("node1", "ksk"))
	if d, _ := s.Destruction("zones", "ksk"); !slices.Equal(cow.SortedKeys(d.Nodes), []string{"node2", "node3"}) {
		t.Errorf("destroyed on %v", cow.SortedKeys(d.Nodes))
	}

	s = play(t, s, step{"node1", anna, &commands.DestroyKey{Slot: "zones", Key: "ksk", Label: "ca-2026"}}) // people may mean all nodes, and for good
	if d, _ := s.Destruction("zones", "ksk"); d.DeletedOn != "" || d.By != anna.String() {
		t.Errorf("the order is %+v", d)
	}
}

// TestDeletedCertificates: the certificates of a key follow like keys, and can be kept.
func TestDeletedCertificates(t *testing.T) {
	bare := testHeld("ksk")
	bare.Certificates = 0
	bare.Certs = ""
	bare.Stored = "01"
	bare.StoredSince = time.Time{}
	report := &commands.ReportKeys{Slot: "zones", Put: []model.Held{bare}, Deleted: []string{"ksk"}, Complete: true}
	s := play(t, zones(t, "ksk"), step{"node1", daemon1, report})
	if due := s.Keys["zones"]["node1"].PendingCertificateDeletions["ksk"].Due; !due.Equal(clockOf(s).Add(10 * time.Second)) {
		t.Fatalf("the others follow at %v", due)
	}
	if len(play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "zones", Put: []model.Held{testHeld("ksk")},
		Complete: true}}).Keys["zones"]["node1"].CertificatesDeleted) != 0 {
		t.Error("certificates that are there again are deleted elsewhere")
	}

	kept := play(t, s, step{"node2", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"ksk"}}}).Keys["zones"]
	if one, two := kept["node1"].List().Get("ksk"), kept["node2"].List().Get("ksk"); !one.Behind(two) || two.Behind(one) ||
		len(kept["node1"].CertificatesDeleted) != 0 {
		t.Errorf("node1 does not get them back: %+v, %+v", one, two)
	}

	now := play(t, s, step{"node2", anna, &commands.ConfirmDeletions{Slot: "zones", Keys: []string{"ksk"}}})
	if due := now.Keys["zones"]["node1"].CertificatesDeleted["ksk"]; !due.Equal(clockOf(now)) {
		t.Errorf("confirmed, the others follow at %v", due)
	}
}

// TestCheckDeletions: which delays can be set, and in which words they are told.
func TestCheckDeletions(t *testing.T) {
	for _, c := range []struct {
		policy model.SyncPolicy
		want   string // "" where it is refused
	}{
		{model.SyncPolicy{Mode: model.Automatic}, "deletions stay on their node"},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: 5}, "deletions follow after 5 seconds"},
		{model.SyncPolicy{Mode: model.OnApproval, Deletions: 90 * 60}, "deletions follow after 90 minutes"},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: 24 * 60 * 60}, "deletions follow after 24 hours"},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: 90 * 24 * 60 * 60}, "deletions follow after 90 days"},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: 90*24*60*60 + 1}, ""},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: 4}, ""},
		{model.SyncPolicy{Mode: model.Automatic, Deletions: -1}, ""},
		{model.SyncPolicy{Mode: model.ByHand, Deletions: 60}, ""},
	} {
		err := model.CheckSync(c.policy)
		if (err == nil) != (c.want != "") || (c.want != "" && c.policy.DeletionWords() != c.want) {
			t.Errorf("%+v: %v, %q, want %q", c.policy, err, c.policy.DeletionWords(), c.want)
		}
	}
}

// A closed token may have lost a key before somebody decided that it stays. That deletion must not undo the decision.
func TestEarlierDeletionIsNotFollowed(t *testing.T) {
	deleted := play(t, zones(t, "ksk", "zsk"), deletes("node1", "ksk"))
	followed := play(t, later(t, deleted, 10), follows("node1", "ksk"))
	p := restoredPackage()

	p.Slot = "zones"
	p.Keys = []string{"ksk"}
	for name, s := range map[string]*state.State{
		"order withdrawn": play(t, followed, step{"node1", anna, &commands.WithdrawDestruction{Slot: "zones", Key: "ksk"}}),
		"created again":   play(t, followed, lists("node1", "ksk")),
		"kept":            play(t, deleted, step{"node1", anna, &commands.KeepKeys{Slot: "zones", Keys: p.Keys}}),
		"copied back":     play(t, deleted, step{"node1", anna, &commands.RestoreKeys{Slot: "zones", Node: "node1", Keys: p.Keys}}),
		"restored":        play(t, deleted, step{"node1", anna, &commands.RecordPackage{Package: p}}),
	} {
		gone := play(t, s, deletes("node2", "ksk"), deletes("node3", "ksk"))
		if _, vanished := gone.VanishedKey("zones", "ksk"); gone.AboutToFollow("zones", "ksk") || vanished == gone.ListsKey("zones", "ksk") {
			t.Errorf("%s: vanished %t, %+v", name, vanished, gone.Keys["zones"]["node2"].Gone)
		}

		found := s.Keys["zones"]["node2"].List().Values()
		reports, _ := s.Report("zones", "node2", found, nil, 0)
		for _, r := range reports {
			s = play(t, s, step{"node2", daemon2, r})
		}

		if again, _ := s.Report("zones", "node2", found, nil, 0); len(again) > 0 {
			t.Errorf("%s: the node keeps reporting", name)
		}
		if !play(t, s, deletes("node2", "ksk")).AboutToFollow("zones", "ksk") {
			t.Errorf("%s: a deletion is not followed, although the node has seen the key since", name)
		}
	}
}
