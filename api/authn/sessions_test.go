package authn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
)

func TestRenewedLoginIsNotFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if (Login{}).Fresh() {
			t.Error("no login at all is fresh")
		}

		l := NewLogin(&people.Login{Account: "alice", Hash: "old"}, "192.0.2.1", "")
		time.Sleep(FreshLogin)
		if !l.Fresh() {
			t.Errorf("the login is not fresh after %v", FreshLogin)
		}

		time.Sleep(time.Second)
		changed := model.Account{Name: "alice", Hash: "new", SessionEpoch: 1}
		if l.ValidFor(changed) {
			t.Error("the login outlives its password")
		}
		if l = l.Renewed(changed); !l.ValidFor(changed) || l.Fresh() {
			t.Errorf("after renewal: valid %v, fresh %v; want true, false", l.ValidFor(changed), l.Fresh())
		}
	})
}
