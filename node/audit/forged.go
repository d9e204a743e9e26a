package audit

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// tellForged raises an alert for what only a leader can have forged: commands in this node's name, and changes without an audit entry.
func (t *Trail) tellForged(ctx context.Context) {
	for _, f := range t.h.Cluster.Forged() {
		detail := fmt.Sprintf("%s of %s at %s was recorded in the name of %s, which did not send it: a node that led the cluster may be compromised",
			f.Kind, f.Actor, f.Time.UTC().Format(time.RFC3339), t.h.Name())
		if f.Changed != nil {
			detail = fmt.Sprintf("%s received a copy of the cluster's data with a change that the audit log does not contain: %s; "+
				"a node that led the cluster may be compromised",
				t.h.Name(), strings.Join(f.Changed, ", "))
		}
		t.h.Log.Error("the cluster's log or state was made up", "index", f.Index, "what", detail)
		err := t.h.Acts.Note(ctx, t.h.Self(), cluster.NoteForged, "node/"+t.h.Name(), cluster.Failed, detail)
		if err == nil {
			continue
		}
		t.h.Log.Error("that could not be recorded", "error", err)
		t.mu.Lock()
		t.damage = detail
		t.mu.Unlock()
	}
}
