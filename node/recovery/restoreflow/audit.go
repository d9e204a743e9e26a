package restoreflow

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

const noteTimeout = 10 * time.Second

// note records in the audit log what a person gives to the flow, or takes from it. m is nil until the cluster is restored: there is no log
// before that, and its entry for the restore names the backup. A request cannot cancel the note.
func (m *Member) note(actor model.Actor, act, detail string) error {
	if m == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), noteTimeout)
	defer cancel()
	if err := m.Acts.Note(ctx, actor, act, "node/"+m.Name(), model.Done, detail); err != nil {
		return fmt.Errorf("writing the audit log: %w", err)
	}
	return nil
}
