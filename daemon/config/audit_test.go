package config

import "testing"

func TestAuditConfig(t *testing.T) {
	for limits, valid := range map[Audit]bool{
		{}: true, {KeepDays: 3653, MaxSizeMB: 20}: true, {KeepDays: -1}: false, {KeepDays: 1 << 40}: false, {MaxSizeMB: 5}: false, {MaxSizeMB: -1}: false,
	} {
		if err := limits.check(); (err == nil) != valid {
			t.Errorf("%+v: %v", limits, err)
		}
	}
	if got := (&File{Audit: &Audit{KeepDays: 7, MaxSizeMB: 30}}).Node("").Audit; got.KeepDays != 7 || got.MaxSizeMB != 30 {
		t.Errorf("the node gets %+v", got)
	}
}
