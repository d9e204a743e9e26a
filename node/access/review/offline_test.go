package review

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

func TestBecomingAnOfflineMachine(t *testing.T) {
	online := changed(healthy(1), func(s *state.State) { s.Apps = map[string]model.App{"ejbca": {Name: "ejbca", Slots: []string{slot}}} })
	offline := changed(online, func(s *state.State) { s.Settings.Offline = true })

	r := compare(online, offline)
	checkWarns(t, r, "no longer raise alerts")
	checkSays(t, r, Programs, "Applications", "ejbca")

	if r := compare(offline, online); r.Asks() || !r.Has(Next) {
		t.Errorf("ending it: %+v", r)
	}
}

func TestReviewOfACeremony(t *testing.T) {
	of := func(act string, s *state.State) Review {
		c := comparison{Preview: state.Preview{Before: s, After: s, Act: act}, now: time.Now(), peers: fakePeers{}}
		return c.run()
	}
	const unsaved = "No current backup is outside this machine"

	good := healthy(1)
	good.Settings.Offline = true
	good.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	good.Backup.Runs["node1"][0].Guards = catalog.Guards(good)
	checkWarns(t, of(model.ActSignCRL, good), "")
	checkSays(t, of("slot.deactivate", good), Keys, unsaved, "")

	setBack := changed(good, func(s *state.State) { s.Audit = []model.Entry{{Time: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}} })
	checkWarns(t, of(model.ActSignCRL, setBack), "before an audit entry of 2999-01-01")

	edited := changed(good, func(s *state.State) { s.Settings.Version++ })
	checkSays(t, of("slot.deactivate", edited), Keys, unsaved, "drill it first")
}
