package people

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestPasswordCost: a node that is not told otherwise spends what RFC 9106 asks for on machines with little
// memory (section 4), and takes no stored hash that is cheaper than argon2id can be or dearer than it can pay.
func TestPasswordCost(t *testing.T) {
	a := New(nil, Deps{})
	hash, err := a.hash(t.Context(), "correct horse battery staple")
	if err != nil || !strings.HasPrefix(hash, "$argon2id$v=19$m=65536,t=3,p=1$") {
		t.Fatalf("a password is stored as %s, %v", hash, err)
	}
	for password, want := range map[string]bool{"correct horse battery staple": true, "correct horse battery stable": false} {
		if ok, err := a.verify(t.Context(), hash, password); ok != want || err != nil {
			t.Errorf("%q: %v, %v", password, ok, err)
		}
	}
	for _, terms := range []string{"m=7,t=1,p=1", "m=262145,t=1,p=1", "m=64,t=0,p=1", "m=64,t=17,p=1", "m=64,t=1,p=0", "m=64,t=1,p=9", "m=-1,t=1,p=1"} {
		if ok, err := a.verify(t.Context(), strings.Replace(hash, "m=65536,t=3,p=1", terms, 1), "correct horse battery staple"); ok || err == nil {
			t.Errorf("%s is taken: %v, %v", terms, ok, err)
		}
	}
}

func TestTemporaryPasswordOnSlowNode(t *testing.T) {
	m := newNode(t)
	withAlice(t, m)
	late := func() *Accounts {
		slow := *m.Host
		slow.Cluster = nodetest.Late(slow.Cluster)
		return testAccounts(&slow)
	}
	works := func(password string, err error) {
		t.Helper()
		if right, _ := Knows(t.Context(), m.State().Accounts["bob"], password); err != nil || !right {
			t.Errorf("error %v; the password works: %t", err, right)
		}
	}
	works(late().Add(t.Context(), nodetest.Console, NewPerson{Name: "bob", Roles: []model.RoleGrant{{Role: model.Auditor}}}))
	works(late().ResetPassword(t.Context(), nodetest.Console, "bob"))
}
