package catalog

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestLastBackupOfASealedKeyIsNamedAfterANewCode(t *testing.T) {
	w := withRoot()
	w.put("root", "node1", "other", "")
	w.settle()

	sealed := w.s.Keys["root"]["node1"].List().Get("ca")
	sealed.Obstacle = "not-extractable"
	w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithKey("ca", sealed)
	old := w.s.Backup.Code.Digest()
	w.s.Backup.Earlier = []model.EarlierKey{{Opens: Opens(w.s), Code: old}}
	w.tick()
	w.newRecoveryCode()
	w.settle()

	retiredOf := RetiredBackups(w.s, "root")
	if f := retiredOf("ca"); f.Target != "nas" || f.Code != old {
		t.Errorf("the older backup of the sealed key: %+v", f)
	}
	if k := OfKey(w.s, "root", "ca"); k.Status != Missing {
		t.Errorf("that backup counts: %+v", k)
	}
	if f := retiredOf("other"); f != (Retired{}) {
		t.Errorf("a key with a new backup has the older one %+v", f)
	}
}
