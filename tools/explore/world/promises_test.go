package world

import "testing"

func TestDeletionOfLastCopyEndsWithItsOrder(t *testing.T) {
	k := &Key{Slot: "web", Stem: "key1", Fingerprint: Digest(nil), Listed: true, Deleted: true}
	w := &World{Record: &Record{Keys: []*Key{k}, Slots: map[string]SlotSettings{"web": {Follows: true}}}}
	v := &View{Statuses: map[string]Status{"node1": {}}}
	w.learn(v)
	if w.checkExpected(v) == nil {
		t.Error("the cluster counts as settled during the delay")
	}
	v.destroyed = make([]lostKey, 1)
	v.destroyed[0].Key.FP = k.Fingerprint
	w.learn(v)
	if w.checkExpected(v) != nil || k.End != ByPolicy {
		t.Errorf("after the order: %v, ended by %d", w.checkExpected(v), k.End)
	}
}

func TestDrillAlertEndsWithProof(t *testing.T) {
	for result, ends := range map[string]bool{"proved": true, "unknown": true, "missing": false, "failed": false} {
		w := &World{Record: &Record{Keys: []*Key{{Fingerprint: "0a", Listed: true}}}}
		w.RecordDrilled("0a", "missing", true)
		w.RecordDrilled("0a", result, true)
		if err := w.checkDrillAlert(new(View)); (err == nil) != ends {
			t.Errorf("no alert after %q: %v", result, err)
		}
	}
}
