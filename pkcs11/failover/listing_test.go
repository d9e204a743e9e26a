package failover

import (
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestListings(t *testing.T) {
	one := key("1", "one")
	two := key("2", "two")
	three := key("3", "three")
	all := func(r *rig, index uint64, complete bool, objects ...p11client.Object) {
		r.each(func(f *fake) { f.lists(index, complete, objects...) })
	}

	inRig(t, "a complete one replaces the cache", func(r *rig) {
		all(r, 10, true, two, one)
		first := r.wantLabels("one two")
		for range 5 {
			if r.wantLabels("one two") != first {
				r.Error("the same objects are another list")
			}
		}

		if r.total("list") != 6 {
			r.Errorf("%d requests for 6 searches", r.total("list"))
		}

		all(r, 11, true, key("2", "second"))
		r.wantLabels("second")
		all(r, 12, true)
		r.wantLabels("")
	})

	inRig(t, "others only add to it", func(r *rig) {
		all(r, 10, true, one)
		r.wantLabels("one")
		r.a.lists(10, false)
		r.b.lists(9, true, key("1", "old name"), two)
		r.c.lists(10, false, three)
		r.wantLabels("one two three")
		r.c.lists(10, true, three)
		r.wantLabels("three")
	})

	inRig(t, "current ones remove what is gone, and keep what a stopped node has", func(r *rig) {
		type refs = map[string][]string
		current := func(f *fake, elsewhere, outdated refs, objects ...p11client.Object) {
			gaps := p11client.Gaps{Elsewhere: elsewhere, Outdated: outdated}
			f.set(func() { f.listing = p11client.Listing{Index: 10, Current: true, Objects: objects, Gaps: gaps} })
		}

		old := key("4", "old")
		renewed := key("5", "renewed")
		all(r, 10, true, one, old, key("6", "destroyed"))
		r.wantLabels("one old destroyed")
		current(r.a, refs{"b": {"1", "2", "5"}, "c": {"3"}}, refs{"1": nil, "4": {"5"}}, one, old)
		current(r.b, refs{"c": {"3"}}, nil, key("1", "first"), two, renewed)
		r.c.lists(10, false, one, three, old) // of an earlier release
		r.wantLabels("first two three renewed")
		r.b.stop()
		r.wantLabels("first two three renewed")
		current(r.a, refs{"b": {"1", "5"}, "c": {"3"}}, refs{"1": nil, "4": {"5"}}, one, old)
		r.wantLabels("first three renewed")
		r.restart()
		r.wantLabels("one three old")
	})

	inRig(t, "mechanisms follow within two seconds", func(r *rig) {
		r.Abilities(r.Context())
		r.a.set(func() { r.a.can = &p11client.Abilities{Mechanisms: map[uint64]p11client.Sizes{1: {}}} })
		r.b.freeze()
		start := time.Now()
		time.Sleep(welcomeTTL)
		for range 50 {
			if r.Abilities(r.Context()) == nil || time.Since(start) > 2*time.Second {
				r.Fatalf("after %v: %v", time.Since(start), r.Abilities(r.Context()))
			}
		}
	})

	inRig(t, "a name changes when all agree", func(r *rig) {
		all(r, 10, false, one)
		r.wantLabels("one")
		r.b.lists(10, false, key("1", "first"))
		r.wantLabels("one")
		all(r, 10, false, key("1", "first"))
		r.wantLabels("first")
	})

	inRig(t, "a node that is behind does not undo changes", func(r *rig) {
		all(r, 10, true, one, two)
		r.wantLabels("one two")
		r.rename("1", "first")
		r.wantCode(r.Destroy(r.Context(), proof, p11client.Destroy{Class: p11client.PrivateKey, Ref: "2"}), "")
		if got := r.Known().All; len(got) != 1 || got[0].Label != "first" {
			r.Errorf("known: %v", got)
		}

		r.wantLabels("first")
		all(r, 20, true, key("1", "first"))
		r.wantLabels("first")
		all(r, 20, false, one, two)
		time.Sleep(2 * minIndexTTL)
		r.wantLabels("first")
		all(r, 21, true, one, two) // somebody else has
		r.wantLabels("one two")
	})

	inRig(t, "what goes with a key", func(r *rig) {
		public := one
		certificate := p11client.Object{Class: p11client.Certificate, Ref: "c", Label: "certificate", Value: []byte("has public 1 in it")}
		public.Class = p11client.PublicKey
		public.Label = "public"
		all(r, 10, true, one, public, certificate)
		r.wantLabels("one public certificate")
		r.wantCode(r.Destroy(r.Context(), proof, p11client.Destroy{Class: p11client.PublicKey, Ref: "1"}), "")
		r.wantCode(r.Destroy(r.Context(), proof, p11client.Destroy{Class: p11client.PrivateKey, Ref: "1", Temporary: true}), "")
		if len(r.Known().All) != 3 {
			r.Errorf("known: %v", r.Known())
		}
		r.wantCode(r.Destroy(r.Context(), proof, p11client.Destroy{Class: p11client.PrivateKey, Ref: "1"}), "")
		r.wantLabels("")
	})

	inRig(t, "a change during a search stays", func(r *rig) {
		all(r, 20, true, one)
		r.wantLabels("one")
		r.each(func(f *fake) { f.set(func() { f.during = slowList }) })
		time.AfterFunc(ms, func() { r.rename("1", "first") })
		r.wantLabels("first")
	})

	inRig(t, "a restored cluster counts from the start", func(r *rig) {
		all(r, 1000, true, one, two)
		r.wantLabels("one two")
		all(r, 5, true, one)
		r.wantLabels("one two")
		time.Sleep(minIndexTTL + time.Second)
		r.wantLabels("one")
	})

	inRig(t, "searches share only a request that starts after them", func(r *rig) {
		r.each(func(f *fake) { f.set(func() { f.during = slowList }) })
		var wg sync.WaitGroup
		wg.Go(func() { r.wantLabels("") })
		time.Sleep(ms)
		all(r, 11, true, one)
		for range 20 {
			wg.Go(func() { r.wantLabels("one") })
		}
		wg.Wait()
		if r.total("list") != 2 {
			r.Errorf("%d requests", r.total("list"))
		}
	})

	inRig(t, "without nodes, the cache serves", func(r *rig) {
		all(r, 10, true, one)
		r.wantLabels("one")
		r.a.stop()
		r.b.fail("list", p11client.SlotClosed)
		r.c.freeze()
		time.Sleep(helloInterval + 2*helloTimeout)
		start := time.Now()
		r.wantLabels("one")
		if time.Since(start) > 0 {
			r.Errorf("that took %v", time.Since(start))
		}

		r.b.fail("list", "")
		r.b.fail("", p11client.UnknownClient)
		_, err := r.Objects(r.Context())
		r.wantCode(err, p11client.UnknownClient)

		r.b.stop()
		r.restart()
		_, err = r.Objects(r.Context())
		r.wantCode(err, p11client.Unavailable) // and not an empty token
	})
}

func slowList(op string) {
	if op == "list" {
		time.Sleep(10 * ms)
	}
}
