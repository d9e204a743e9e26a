package backupcmd

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/api"
)

// replacingNode returns a client of a node whose new owner waits for node2 during the first requests.
func replacingNode(t *testing.T, requests int32, confirmed bool) *api.Client {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}

	var asked atomic.Int32
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case !strings.HasSuffix(r.URL.Path, "/identity"):
			fmt.Fprintf(w, `{"recovery_code": {"confirmed": %t}}`, confirmed)
		case asked.Add(1) <= requests:
			fmt.Fprint(w, `{"awaited": ["node2"]}`)
		default:
			fmt.Fprint(w, `{}`)
		}
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return api.NewSocketClient(socket)
}

func TestCodeForANewOwner(t *testing.T) {
	ctx := t.Context()
	if got := ownerFinding(ctx, replacingNode(t, 1, true)); !strings.Contains(got, "has yet to certify node2") {
		t.Errorf("during the replacement: %q", got)
	}
	if got := ownerFinding(ctx, replacingNode(t, 0, false)); !strings.Contains(got, "was replaced just after") {
		t.Errorf("just before its end: %q", got)
	}

	cl := replacingNode(t, 2, true)
	awaitOwner(ctx, cl)
	if got := ownerFinding(ctx, cl); got != "" {
		t.Errorf("after waiting for its end: %q", got)
	}
}
