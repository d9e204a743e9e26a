package node

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/nodetest"
)

const (
	personName     = "alice"
	personPassword = "a long way to Tipperary"
)

func withPerson(t *testing.T, m *Member) {
	t.Helper()
	code, err := m.Accounts.NewFirstCode()
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Accounts.CreateFirst(t.Context(), code, personName, personPassword); err != nil {
		t.Fatal(err)
	}
}

// TestTriesAtOnce: wrong passwords at the same moment are no more than as many in a row, of accounts and of custodians.
// Right ones at the same moment are all taken.
func TestTriesAtOnce(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	withPerson(t, m)
	newCustodians(t, m, "anna")

	for _, c := range []struct {
		what string
		try  func(right bool) error
	}{
		{"passwords", func(right bool) error {
			password := "wrong"
			if right {
				password = personPassword
			}
			return m.Accounts.Prove(t.Context(), personName, password, "the console")
		}},
		{"custodian passphrases", func(right bool) error {
			passphrase := "not her passphrase"
			if right {
				passphrase = custodianPassphrase + "anna"
			}
			return m.Custody.Change(t.Context(), console, "anna", []byte(passphrase), []byte(custodianPassphrase+"anna"))
		}},
	} {
		for _, right := range []bool{true, false} {
			var looked, refused atomic.Int32
			var all sync.WaitGroup
			for range 20 {
				all.Go(func() {
					err := c.try(right)
					if _, waits := errors.AsType[*people.WaitError](err); waits {
						refused.Add(1)
						return
					}
					if right != (err == nil) {
						t.Errorf("%s, right %v: %v", c.what, right, err)
					}
					looked.Add(1)
				})
			}

			all.Wait()
			want := int32(5)
			if right {
				want = 20
			}
			if looked.Load() != want || refused.Load() != 20-want {
				t.Errorf("%s, right %v: %d of 20 at once were looked at, %d had to wait; want %d", c.what, right, looked.Load(), refused.Load(), want)
			}
		}
	}
}

func TestCodeChangedOnOneNode(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "ca", model.Manual)
	for i, m := range members {
		if err := m.Slots.ChangeCode(t.Context(), console, "ca", []byte(manualCode), []byte("battery staple")); err != nil {
			t.Fatal(err)
		}
		nodetest.Settle(t, members...)
		if seats := m.State().Slots["ca"].Seats; seats["node1"].OldCode || seats["node2"].OldCode != (i == 0) {
			t.Errorf("after the change on %s: %+v", m.Name(), seats)
		}
	}
}
