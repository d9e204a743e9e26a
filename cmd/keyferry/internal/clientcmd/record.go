package clientcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
)

var recordUsage = fmt.Sprintf("record each use of a key in the audit log, and refuse more than %d uses a day on each node", model.MaxClientRecords)

// recordWords says what the audit log gets of a client.
func recordWords(c model.Client) string {
	if c.Record {
		return fmt.Sprintf("each use, up to %d a day on each node", model.MaxClientRecords)
	}
	return "none: uses are only counted"
}
