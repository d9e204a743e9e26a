package acts_test

import (
	"context"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestCountOfWrongSecretsSurvivesAStop(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	for range 12 {
		h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: nodetest.Console.Actor, Act: model.NoteWrongToOpen, Object: "node/node1", Detail: "wrong recovery code"})
	}

	stopped, stop := context.WithCancel(t.Context())
	stop()
	h.Acts.Flush(stopped)
	if err := h.Acts.FlushOnce(t.Context()); err != nil {
		t.Fatal(err)
	}

	var counts []string
	for _, e := range h.State().Audit {
		if strings.Contains(e.Detail, "further attempt") {
			counts = append(counts, e.Detail)
		}
	}
	if len(counts) != 1 || !strings.Contains(counts[0], "2 further attempts") {
		t.Errorf("the audit log has %q, want one count of 2", counts)
	}
}
