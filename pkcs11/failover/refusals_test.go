package failover

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestRefusalsBelongToTheirUser(t *testing.T) {
	var s Slot
	agent := uint32(os.Geteuid()) // sees all refusals, so the other users must differ from it
	root := WithUser(t.Context(), 0)
	web := WithUser(t.Context(), agent+1)
	noisy := WithUser(t.Context(), agent+2)
	for range 3 {
		s.Refused(web, "C_WrapKey", strings.Repeat("long ", 1000))
	}

	for i := range 2 * maxRefusals {
		s.Refused(noisy, "C_FindObjectsInit", fmt.Sprint(i))
	}

	if got := s.FailuresFor(web); len(got) != 1 || got[0].Count != 3 || got[0].User != agent+1 || len(got[0].Message) > maxReasonLength+3 {
		t.Errorf("a user sees %+v", got)
	}
	if got := s.FailuresFor(noisy); len(got) != maxFailures || got[maxFailures-1].Message != fmt.Sprint(2*maxRefusals-1) {
		t.Errorf("the other user sees %+v", got)
	}
	if got := s.FailuresFor(root); len(got) != maxFailures+1 {
		t.Errorf("root sees %+v", got)
	}

	for user := range uint32(2 * maxRefusals) {
		s.Refused(WithUser(t.Context(), user), "C_WrapKey", "no")
	}

	if got := len(s.FailuresFor(root)); got != maxRefusals {
		t.Errorf("%d refusals are kept", got)
	}
}
