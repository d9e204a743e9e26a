package people

import (
	"fmt"
	"testing"
	"time"
)

func TestRefusedSubjectsAreBounded(t *testing.T) {
	var r refusedSubjects
	now := time.Now()
	if !r.admit("first", now) || r.admit("first", now) {
		t.Error("a subject is not recorded exactly once")
	}

	for i := 1; i < 2*maxRefusalNotes; i++ {
		if got := r.admit(fmt.Sprint(i), now); got != (i < maxRefusalNotes) {
			t.Errorf("subject %d is recorded: %t", i, got)
		}
	}
	if !r.admit("first", now.Add(refusalPeriod)) {
		t.Error("the next period records nothing")
	}
}
