package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// TestRefusedKeyIsNotChosen: nobody is asked to approve a key that the slot cannot take, and who names it is told why.
func TestRefusedKeyIsNotChosen(t *testing.T) {
	t.Parallel()
	pq := Key{Key: coverage.KeyName{Fingerprint: "pq"}, Action: keysync.ActionRefuse, Why: "no ML-DSA"}
	ec := Key{Key: coverage.KeyName{Fingerprint: "ec"}, Action: keysync.ActionImport}
	for _, c := range []struct {
		has    []Key
		named  string
		wanted int
		told   bool
	}{
		{[]Key{pq, ec}, "", 1, false},
		{[]Key{pq, ec}, "ec", 1, false},
		{[]Key{pq, ec}, "ec pq", 1, true},
		{[]Key{pq, ec}, "pq", 0, true},
		{[]Key{pq}, "", 0, true},
	} {
		wanted, blocked, err := openBackup{view: Opened{Slots: []Slot{{Slot: "ca", Keys: c.has}}}}.choose(Choice{Keys: strings.Fields(c.named)})
		if len(wanted) != c.wanted || strings.Contains(fmt.Sprint(blocked, err), pq.Why) != c.told {
			t.Errorf("%q of %d keys: %v, %v, %v", c.named, len(c.has), wanted, blocked, err)
		}
	}
}
