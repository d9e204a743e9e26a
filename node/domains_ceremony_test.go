package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// ownTokens creates a slot without a domain from tokens whose SO PIN is hsmtest.OfficerCode.
func ownTokens(t *testing.T, members ...*Member) {
	t.Helper()
	for _, m := range members {
		made, err := m.node.modules[0].InitToken(t.Context(), vault, []byte(hsmtest.OfficerCode), []byte(manualCode))
		if err == nil {
			nodetest.CatchUp(t, members[0], m)
			err = m.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Manual, Serial: made.Serial, Code: []byte(manualCode)})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func domainKeysOn(t *testing.T, m *Member) []hsm.Key {
	t.Helper()
	return slices.DeleteFunc(objectsOf(t, tokenIn(t, m, vault)).Keys, func(k hsm.Key) bool { return k.Label != hsm.DomainKey })
}

func marking(q *domains.Request) { q.Mark = true }

// TestDomainMarkedWithATool has a stand-in for the vendor's tool, which edits SoftHSM's files.
func TestDomainMarkedWithATool(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	ownTokens(t, a, b)

	for why, q := range map[string]domains.Request{
		"recovery code": {Step: domains.Create, Mark: true, Confirm: true},
		"either":        {Step: domains.Create, Mark: true, Confirm: true, Code: []byte(code), Officer: []byte(hsmtest.OfficerCode)},
		"no key":        {Step: domains.Relock, Mark: true},
	} {
		if _, err := a.Domains.Run(t.Context(), console, vault, q); !acts.IsRefusal(err) || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", why, err)
		}
	}

	// store checks that the token stays outside until the key is marked, and returns the ID that the person is told.
	store := func(m *Member, step string) string {
		t.Helper()
		nodetest.CatchUp(t, a, m)
		v := hold(t, m, step, code, marking)
		seat := v.Tokens[slices.Index(members, m)]
		id := hsm.DomainKey + "/" + v.Domain.ID
		if seat.Joined || !strings.Contains(seat.Problem, id) || v.Needs[domains.Join] != (domains.Needs{}) {
			t.Fatalf("before the mark: %+v, and joining needs %+v", seat, v.Needs[domains.Join])
		}
		if _, err := ceremony(t, m, domains.Join, ""); !acts.IsRefusal(err) || !errors.Is(err, hsm.Unmarked) {
			t.Fatalf("joining before the mark: %v", err)
		}
		if _, err := tokenIn(t, m, vault).Generate(t.Context(), ecKey("early")); !errors.Is(err, hsm.NoDomainKey) {
			t.Fatalf("a new key before the mark: %v", err)
		}
		return id
	}

	mark := func(m *Member, id string) error {
		t.Helper()
		if n := hsmtest.MarkTrusted(t, m.node.cfg.Modules[0].Env, id); n != 1 {
			t.Fatalf("the tool finds %d keys", n)
		}
		_, err := ceremony(t, m, domains.Join, "")
		return err
	}

	if err := errors.Join(mark(a, store(a, domains.Create)), mark(b, store(b, domains.Join))); err != nil {
		t.Fatal(err)
	}

	ca := newKey(t, a, vault, ecKey("ca"))
	awaitProtected(t, ca, a, b)
	if steals(t, b, vault, "ca") {
		t.Error("the code takes a key")
	}

	if err := mark(a, store(a, domains.Replace)); err != nil || len(domainKeysOn(t, a)) != 1 {
		t.Fatalf("the next domain: %v, with the keys %+v", err, domainKeysOn(t, a))
	}

	id := store(b, domains.Join)
	token := tokenIn(t, b, vault)
	hsmtest.ExchangeDomainKey(t, b.node.cfg.Modules[0].Env, id)
	if err := mark(b, id); !acts.IsRefusal(err) || !errors.Is(err, hsm.Unprotected) || !b.State().Slots[vault].OutsideDomain("node2") {
		t.Fatalf("another key was marked: %v", err)
	}

	for _, k := range domainKeysOn(t, b) {
		if err := token.Destroy(t.Context(), k.Ref); err != nil {
			t.Fatal(err)
		}
	}
	hold(t, b, domains.Join, code, withOfficer(hsmtest.OfficerCode))
	awaitProtected(t, newKey(t, b, vault, ecKey("later")), a, b)
}

// A cut is a context that ends when it is consulted for the nth time. Each call to the HSM or the cluster consults it.
type cut struct {
	context.Context
	left   atomic.Int64
	cancel context.CancelFunc
}

func cutAt(t *testing.T, n int) *cut {
	c := &cut{}
	c.Context, c.cancel = context.WithCancel(t.Context())
	c.left.Store(int64(n))
	return c
}

func (c *cut) Done() <-chan struct{} {
	if c.left.Add(-1) == 0 {
		c.cancel()
	}
	return c.Context.Done()
}

// TestCeremonyIsCut repeats each ceremony, and ends it one step later each time, until it is complete.
func TestCeremonyIsCut(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	ownTokens(t, a, b)

	repeat := func(m *Member, step string, change func(*domains.Request)) {
		nodetest.CatchUp(t, a, m)
		for n := 1; ; n++ {
			q := domains.Request{Step: step, Code: []byte(code), Confirm: true}
			ctx := cutAt(t, n)
			if step == domains.Create && m.State().Slots[vault].Domain.ID != "" { // the cut came after it was recorded
				q.Step = domains.Join
			}

			change(&q)
			_, err := m.Domains.Run(ctx, console, vault, q)
			for _, k := range objectsOf(t, tokenIn(t, m, vault)).Keys {
				if k.Class == hsm.SecretKey && (k.Extractable || !k.Sensitive || k.Usage != hsm.UseWrap|hsm.UseUnwrap) {
					t.Fatalf("%s, cut at %d, leaves %+v", step, n, k)
				}
			}

			if ctx.Err() != nil {
				continue
			}
			if err != nil || n < 5 || len(domainKeysOn(t, m)) != 1 {
				t.Fatalf("%s after %d cuts: %v, with the keys %+v", step, n-1, err, domainKeysOn(t, m))
			}
			t.Logf("%s was cut %d times", step, n-1)
			return
		}
	}

	repeat(a, domains.Create, withOfficer(hsmtest.OfficerCode))
	repeat(b, domains.Join, withOfficer(hsmtest.OfficerCode))
	ca := newKey(t, a, vault, ecKey("ca"))
	awaitProtected(t, ca, a, b)
	if steals(t, b, vault, "ca") {
		t.Error("the code takes a key")
	}
}
