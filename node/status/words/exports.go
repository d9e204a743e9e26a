package words

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
)

// Exported says whether a recipient has got a key. The time is that of the record.
func Exported(e model.Exported) string {
	what := "Exported to"
	switch e.Result {
	case model.Started:
		what = "Possibly exported, by an export that did not finish, to"
	case model.ExportUnknown:
		what = "Possibly exported, in changes that this cluster does not have, to"
	}
	return fmt.Sprintf("%s %q (SHA-256 %s)", what, e.Recipient, e.Fingerprint)
}
