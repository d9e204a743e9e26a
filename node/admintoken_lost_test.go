package node

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// A node still has the handles of its keys when its admin token closes. What needs them must name that token, and begin no download.
func TestAdminTokenClosesWhileRunning(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	m.Identity.mu.Lock()
	admin := m.Identity.admin
	m.Identity.mu.Unlock()

	if err := admin.Logout(t.Context()); err != nil {
		t.Fatal(err)
	}

	var file bytes.Buffer
	for _, err := range []error{m.Trail.Export(t.Context(), console, &file, time.Time{}, time.Time{}), m.RenewIdentity(t.Context(), console, nil)} {
		if err == nil || !strings.Contains(err.Error(), "admin token") || file.Len() > 0 {
			t.Errorf("%d bytes were exported, and the error is %v", file.Len(), err)
		}
	}
}
