package words

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// Exported says whether a recipient has got a key. The time is that of the record.
func Exported(e fsm.Exported) string {
	what := "Exported to"
	switch e.Result {
	case fsm.Started:
		what = "Possibly exported, by an export that did not finish, to"
	case fsm.ExportUnknown:
		what = "Possibly exported, in changes that this cluster does not have, to"
	}
	return fmt.Sprintf("%s %q (SHA-256 %s)", what, e.Recipient, e.Fingerprint)
}
