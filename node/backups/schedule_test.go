package backups

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestScheduled(t *testing.T) {
	now := time.Date(2026, 12, 18, 13, 30, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		plan model.BackupPlan
		most time.Duration
	}{
		"usual":    {model.BackupPlan{}, 24 * time.Hour},
		"at three": {model.BackupPlan{Every: 24, At: 3}, 24 * time.Hour},
		"hourly":   {model.BackupPlan{Every: 1}, time.Hour},
		"weekly":   {model.BackupPlan{Every: 168, At: 23}, 168 * time.Hour},
	} {
		last := Scheduled(c.plan, "node1", now)
		if last.After(now) || now.Sub(last) >= c.most || (c.plan.Every != 1 && last.Hour() != c.plan.At) {
			t.Errorf("%s: %s", name, last)
		}
		if again := Scheduled(c.plan, "node1", last); !again.Equal(last) {
			t.Errorf("%s: %s, and at that time %s", name, last, again)
		}
	}

	if Scheduled(model.BackupPlan{}, "node1", now).Equal(Scheduled(model.BackupPlan{}, "node2", now)) {
		t.Error("all nodes write at the same time")
	}
}
