package node

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/clients/signing"
)

// A follower that is asked right after a change on the leader answers from a state with that change.
func TestAskedNodeCatchesUp(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	for i := range 5 {
		index, err := a.Cluster.Apply(t.Context(), &commands.AddInvite{Hash: fmt.Sprintf("%064x", i), Seconds: 600}, console)
		began := time.Now()
		if err := errors.Join(err, a.Peers.Post(t.Context(), b.Name(), signing.Path, struct{}{}, new(any))); err != nil {
			t.Fatal(err)
		}
		if got := b.State().Index; got < index && time.Since(began) < lagLimit {
			t.Errorf("answered at index %d without waiting for %d", got, index)
		}
	}

	r := httptest.NewRequest(http.MethodPost, "/", nil)
	w := httptest.NewRecorder()
	r.Header.Set(indexHeader, "1000000")
	b.Peers.withCatchUp(http.NotFoundHandler()).ServeHTTP(w, r)
	if w.Code != http.StatusNotFound {
		t.Errorf("a node that cannot catch up does not pass the request on: status %d", w.Code)
	}
}
