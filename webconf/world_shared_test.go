package webconf

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node"
)

// TestReading shares one cluster among the tests that change nothing but sessions. They run one after the other, because some
// count the entries of the audit log.
func TestReading(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "TopSecretSlot", model.Manual)
	eventually(t, "the slot is set up", func() bool { return a.State().Slots["TopSecretSlot"].Seats["node1"].Receiver != "" })

	for _, c := range []struct {
		name string
		test func(*testing.T, *appliance)
	}{
		{"static files", staticFiles},
		{"guides", readGuides},
		{"theme", themeInBrowser},
		{"long path in the log", longPathInLog},
		{"API over TCP", apiNeedsToKnowWhoAsks},
		{"from another node", fromAnotherNode},
		{"ended session", endedSession},
		{"audit entry", auditEntry},
		{"logged in", loggedInPages},
		{"health", healthOfAMember},
		{"cross-site", crossSite},
		{"without a session", withoutSession},
	} {
		t.Run(c.name, func(t *testing.T) { c.test(t, a) })
	}
}

// A pace delays the requests to one node until it knows what the other nodes know. People are slower than replication,
// but a test that writes on one node and reads on another is not.
type pace struct {
	own   *node.Member
	all   []*node.Member
	stuck atomic.Uint64 // the index at which the node failed to catch up, as when it was removed
}

func (p *pace) wait() {
	var newest uint64
	for _, m := range p.all {
		newest = max(newest, m.State().Index)
	}
	if p.own.State().Index != p.stuck.Load() && !await.Within(2*time.Second, func() bool { return p.own.State().Index >= newest }) {
		p.stuck.Store(p.own.State().Index)
	}
}

// paced applies the appliance's pace, once it has one.
func (a *appliance) paced(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p := a.pace.Load(); p != nil {
			p.wait()
		}
		next.ServeHTTP(w, r)
	})
}
