package review

import (
	"maps"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
)

func TestRecordThatEndsIsNamed(t *testing.T) {
	none := healthy(2)
	counted := withClient(none, nil)
	recorded := withClient(none, func(c *model.Client) { c.Record = true })
	restored := withClient(none, func(c *model.Client) { c.Closed = true })
	closed := withClient(none, func(c *model.Client) {
		c.Closed = true
		c.ClosedByEvent = model.OnPurpose
	})
	revoked := changed(none, func(s *state.State) {
		s.Audit = []model.Entry{{Act: "signing.add", Object: "signing-client/web", Result: model.Done, Detail: "signs, with a record of each use"}}
	})

	for _, c := range []struct {
		name          string
		before, after *state.State
		gains, next   string
	}{
		{"switched off", recorded, counted, "no longer recorded", ""},
		{"switched on", counted, recorded, "", "after 1000 uses a day"},
		{"what it reveals", counted, recorded, "", "derives secrets from its signatures"},
		{"unchanged", recorded, recorded, "", ""},
		{"created again", revoked, counted, "The earlier client with this name had a record", ""},
		{"created for the first time", none, counted, "", ""},
		{"resumed after a restore", restored, counted, "", "switch the record on again"},
		{"a new code after a restore", restored, closed, "", "switch the record on again"},
		{"opened", closed, counted, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := compare(c.before, c.after)
			checkSays(t, r, Access, "Client web", c.gains)
			checkSays(t, r, Next, "Client web", c.next)
		})
	}
}

func TestRecordsOfOfflineNodes(t *testing.T) {
	counted := withClient(healthy(3), nil)
	recorded := withClient(counted, func(c *model.Client) { c.Record = true })
	records := func(before, after *state.State, offline ...string) Review {
		c := comparison{Preview: state.Preview{Before: before, After: after}, now: time.Now(), offline: offline}
		c.compareRecords()
		return c.review
	}
	withoutNode3 := func(s *state.State) *state.State {
		return changed(s, func(s *state.State) {
			s.Nodes = maps.Clone(s.Nodes)
			delete(s.Nodes, "node3")
		})
	}

	checkWarns(t, records(counted, recorded, "node3"), "without a record until it has caught up. Offline now: node3.")
	checkWarns(t, records(counted, recorded), "")

	checkSays(t, records(recorded, withoutNode3(recorded), "node3"), Final, "Node node3", "may lack its last records")
	checkSays(t, records(recorded, withoutNode3(recorded), "node2"), Final, "Node node3", "")
	checkSays(t, records(counted, withoutNode3(counted), "node3"), Final, "Node node3", "")
}

func TestRecordOfHiddenClientIsNotNamed(t *testing.T) {
	whole := withSlot(healthy(2), func(slot *model.Slot) { slot.Isolated = true })
	whole = withAccount(whole, "outsider", model.CryptoOfficer)
	whole = withClient(whole, func(c *model.Client) { c.Record = true })
	seen := new(views.Cache).For(whole, model.Actor{Kind: model.ByAccount, Name: "outsider"})
	checkSays(t, compare(seen, whole), Next, "Client web", "")
}
