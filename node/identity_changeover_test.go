package node

import (
	"io"
	"net"
	"net/http/httptrace"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/identity"
)

// A connection that is made while a node still shows its old key is not used after the change. The link's periodic check
// would close it in the middle of a later request.
func TestConnectionsToOldKeyEnd(t *testing.T) {
	t.Parallel()
	var members []*Member
	connection := func() (c net.Conn) {
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { c = i.Conn }})
		if err := members[1].Peers.Get(ctx, "node1", healthPath, func(r io.Reader) error { _, err := io.Copy(io.Discard, r); return err }); err != nil {
			t.Fatal(err)
		}
		return c
	}

	ends := func(what string, c net.Conn) { // sooner than an idle connection would
		await.Until(t, 20*time.Second, what, func() bool {
			members[1].link.Outdated("") // closes what a request has left in a pool that was just replaced
			return c.SetDeadline(time.Time{}) != nil
		})
	}

	var before, during net.Conn
	members = newCluster(t, 2, func(c *Config) {
		c.Fault = func(step string) {
			if step == "rekey: registered" {
				ends("the connection from before the change is closed", before)
				during = connection()
			}
		}
	})

	members[1].link.Renew() // so that Outdated leaves the current pool alone
	before = connection()
	if err := members[0].ReplaceIdentityKey(t.Context(), console, nil); err != nil {
		t.Fatal(err)
	}
	ends("the connection to the old key is closed", during)
}

// The node's own record follows a change of the owner a moment after the state. The test prolongs that moment by holding the lock.
func TestOwnerAheadOfRecord(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()

	old := m.Identities().Owner
	underWay := func(when string, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Identities(); got.Next == nil || got.Owner.Fingerprint != old.Fingerprint || got.Nodes[0].Certificate.State != identity.Valid {
			t.Errorf("%s, the change is not shown as under way: %+v", when, got)
		}
	}

	func() {
		m.Identity.renewing.Lock()
		defer m.Identity.renewing.Unlock()
		poc, err := m.Identity.makeOwner(ctx)
		if err == nil {
			_, err = m.Cluster.Apply(ctx, &commands.ReplaceOwner{Owner: poc.Raw}, console)
		}
		underWay("when only the state has the next owner", err)
		underWay("when the record has it, too", m.Identity.followOwner(ctx, m.State().Cluster))
		underWay("when it has ended only in the state", m.renewal.succeed(ctx))
	}()

	if err := m.ReplaceIdentityKey(ctx, console, nil); err != nil {
		t.Fatal(err)
	}
	if got := m.Identities(); got.Next != nil || got.Owner.Fingerprint == old.Fingerprint || got.Nodes[0].Key != model.KeyHash(m.Identity.pic) {
		t.Errorf("afterwards: %+v", got)
	}
}
