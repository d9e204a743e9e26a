package domains

import (
	"bytes"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

func unlinkedSpare(w *world) {
	confirmedDomain(w)
	w.recordSpare(secondCode)
}

func spareForAnotherKey(w *world) {
	domainWithSpare(w)
	w.editSlot(func(s *model.Slot) { s.Domain.Sealed.Spare.Key = []byte("a known key") })
}

// showSpare returns a new spare code, as the console gets it.
func (n *node) showSpare() []byte {
	t := n.world.t
	t.Helper()
	code, err := n.NewSpare(t.Context(), callers.Unreviewed(console), slot)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func TestNewSpareCodeMustBeTypedBackByWhoSawIt(t *testing.T) {
	w := newWorld(t, 1)
	confirmedDomain(w)
	n := w.nodes["node1"]
	earlier := n.showSpare()
	last := n.showSpare()

	for _, c := range []struct {
		name  string
		actor model.Actor
		typed []byte
		want  string
	}{
		{"the last one", console, last, ""},
		{"in another spelling", console, bytes.ToLower(last), ""},
		{"an earlier one", console, earlier, "not the spare code that was shown last"},
		{"by another person", model.Actor{Kind: model.ByConsole, Name: "ann"}, last, "no new spare code waits to be confirmed by you"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ceremony := n.ceremony()
			ceremony.caller = callers.Unreviewed(c.actor)
			ceremony.spare = c.typed

			_, err := ceremony.typedSpare(AddSpare)
			checkRefusal(t, err, c.want)
		})
	}
}

func TestSpareCodeRelocksOnlyADomainThatItConfirms(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*world)
		typed   string
		want    string
	}{
		{"its domain", domainWithSpare, spareCode, ""},
		{"another code", domainWithSpare, firstCode, "not the spare code of this domain"},
		{"another key that is wrapped for it", spareForAnotherKey, spareCode, "may have forged it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 1)
			c.prepare(w)
			ceremony := w.nodes["node1"].ceremony()
			ceremony.spare = []byte(c.typed)

			_, err := ceremony.typedSpare(Relock)
			checkRefusal(t, err, c.want)
		})
	}
}

// A new domain key is wrapped only for such a spare code, and a token whose SO PIN was wrapped for another one joins no domain.
func TestRecoveryCodeConfirmsOnlyALinkedSpareCode(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*world)
		genuine bool
	}{
		{"linked", domainWithSpare, true},
		{"linked by another code", unlinkedSpare, false},
		{"with another wrapped key", spareForAnotherKey, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 1)
			c.prepare(w)
			n := w.nodes["node1"]
			if err := n.h.Store.Put(store.Domains, unconfirmedRecord(slot), w.domain()); err != nil { // as when its token is created
				t.Fatal(err)
			}

			ceremony := n.ceremony()
			if _, err := ceremony.codeOf(w.current(), Request{Step: Join, Code: []byte(firstCode)}); err != nil {
				t.Fatal(err)
			}
			if confirmed := ceremony.spareVoucher != nil; confirmed != c.genuine {
				t.Errorf("the spare code is confirmed: %t", confirmed)
			}
			if err := ceremony.confirmOfficer(); (err == nil) != c.genuine {
				t.Errorf("the SO PIN of the token: got %v", err)
			}
		})
	}
}
