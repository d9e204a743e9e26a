package explore

import "testing"

func TestDeletionOfLastCopyEndsWithItsOrder(t *testing.T) {
	k := &key{slot: "web", stem: "key1", fingerprint: digest(nil), listed: true, deleted: true}
	w := &world{record: &record{keys: []*key{k}, slots: map[string]slotSettings{"web": {follows: true}}}}
	v := &view{statuses: map[string]status{"node1": {}}}
	w.learn(v)
	if w.checkExpected(v) == nil {
		t.Error("the cluster counts as settled during the delay")
	}
	v.destroyed = make([]lostKey, 1)
	v.destroyed[0].Key.FP = k.fingerprint
	w.learn(v)
	if w.checkExpected(v) != nil || k.end != byPolicy {
		t.Errorf("after the order: %v, ended by %d", w.checkExpected(v), k.end)
	}
}

func TestDrillAlertEndsWithProof(t *testing.T) {
	for result, ends := range map[string]bool{"proved": true, "unknown": true, "missing": false, "failed": false} {
		w := &world{record: &record{keys: []*key{{fingerprint: "0a", listed: true}}}}
		w.recordDrilled("0a", "missing", true)
		w.recordDrilled("0a", result, true)
		if err := w.checkDrillAlert(new(view)); (err == nil) != ends {
			t.Errorf("no alert after %q: %v", result, err)
		}
	}
}
