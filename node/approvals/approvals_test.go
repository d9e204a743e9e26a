package approvals

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

func TestCustodianKeysAreNotShown(t *testing.T) {
	a := cluster.Approval{Kind: new(cluster.CarrySeat).Kind(), Data: []byte(`{"custodians":{"anna":{"sealed":"$argon2id$"}}}`)}
	if shown := commandJSON(a); shown != "" {
		t.Errorf("approvers see %s", shown)
	}
}
