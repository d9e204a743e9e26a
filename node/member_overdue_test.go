package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

// TestKeysOverdue: when the HSM of a node fails each look at a slot that is open, that node and the others know which slot,
// since when and why, until it works again.
func TestKeysOverdue(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, misbehaving(t, "node2", &faulty))
	newSlot(t, members, "demo", model.Manual)
	newKey(t, members[1], "demo", ecKey("before"))
	waitFor(t, members[0], "before", "node2", coverage.Present)
	late := func(m *Member) []acts.Overdue { return m.Peers.Seen("node2").Health.Overdue }
	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjectsInit", Slot: slotID(t, members[1], "demo"), Do: hsmtest.Return, Value: pkcs11.CKR_FUNCTION_FAILED})

	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" knows that the keys of node2 cannot be listed", func() bool { return len(late(m)) > 0 })
		if o := late(m)[0]; len(late(m)) != 1 || o.What != acts.DueKeys || o.Name != "demo" || o.Cause != acts.CauseHSM ||
			!strings.Contains(o.Why, "FUNCTION_FAILED") || time.Since(o.Since) < overdueAfter {
			t.Errorf("%s says %+v", m.Name(), late(m))
		}
	}

	faulty.Set(t)
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" knows that they can be again", func() bool { return len(late(m)) == 0 })
	}
}

// What is overdue is told once it is for longer than a moment, with its first failure and its last reason.
func TestOverdue(t *testing.T) {
	synctest.Test(t, testOverdue) // so that time passes
}

func testOverdue(t *testing.T) {
	m := &Member{node: &Node{cfg: Config{Name: "node1"}}, host: acts.NewHost(acts.Host{Node: "node1"})}
	m.slots = someSlots{"there"}
	told := func() (list []string) {
		for _, o := range m.lasting(m.host.Overdue.All()) {
			list = append(list, o.What+" "+o.Name+" "+o.Cause+" "+o.Why)
		}
		return list
	}

	m.host.Overdue.Tried(acts.DueKeys, "a", errors.New("no answer"))
	m.host.Overdue.Tried(acts.DueKeys, "b", &model.Error{Code: model.Invalid, Message: "odd"})
	m.host.Overdue.Tried(acts.DueSlot, "there", &model.Error{Code: model.NoLeader, Message: "nobody leads"})
	m.host.Overdue.Tried(acts.DueSlot, "removed", &model.Error{Code: model.NoLeader})
	m.host.Overdue.Tried(acts.DueAudit, "", errors.New("disk full"))
	m.host.Overdue.Tried(acts.DueApp, "x", acts.Refuse("not now"))
	if got := told(); len(got) != 0 {
		t.Errorf("at once: %q", got)
	}

	time.Sleep(overdueAfter)
	m.host.Overdue.Tried(acts.DueKeys, "a", errors.New("still no answer"))
	m.host.Overdue.Tried(acts.DueKeys, "b", context.Canceled)
	if got, want := told(), []string{
		"audit  node disk full", "keys a hsm still no answer", "keys b cluster odd", "slot there majority nobody leads",
	}; !slices.Equal(got, want) {
		t.Errorf("later: %q, want %q", got, want)
	}

	for _, name := range []string{"a", "b"} {
		m.host.Overdue.Tried(acts.DueKeys, name, nil)
	}
}

// someSlots are slots that are open, without tokens.
type someSlots []string

func (s someSlots) Active() []string         { return s }
func (s someSlots) IsOpen(label string) bool { return slices.Contains(s, label) }
func (someSlots) FixedKeys(string) bool      { return false }
func (s someSlots) Opened(label string) (there, open bool) {
	return s.IsOpen(label), s.IsOpen(label)
}
func (s someSlots) Here() []slots.View                      { return nil }
func (s someSlots) Token(string) (*hsm.Token, error)        { return nil, errNoToken }
func (s someSlots) Module(string) (*hsm.Module, error)      { return nil, errNoToken }
func (s someSlots) MayRename(context.Context, string) error { return errNoToken }
func (s someSlots) LostReceiver(string)                     {}

var errNoToken = errors.New("there are no tokens here")
