package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A node that answers with an old version must not count as offline, or a forced recovery would be suggested.
func TestOldPeerIsKnownToRun(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]

	d := m.Peers.diagnose(t.Context(), "node2", cluster.ErrTooOld)
	if d.cause != acts.TooOld || !strings.Contains(d.text, "upgrade them together") {
		t.Errorf("the diagnosis is %+v", d)
	}
}
