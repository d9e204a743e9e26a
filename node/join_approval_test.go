package node

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
)

// The state has an invitation only once it is approved. Strangers get the same answer for any other code.
func TestUnknownInvitationMayWaitForApproval(t *testing.T) {
	err := new(state.State).CheckInvite("hash", "node2", "key", time.Now())
	if err == nil || !strings.Contains(err.Error(), "is not known, or still waits for approval") {
		t.Errorf("got %v", err)
	}
}
