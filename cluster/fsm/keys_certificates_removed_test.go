package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A certifying is a client that changes the certificates of key-1 on node1, each of which is a text.
type certifying struct {
	t     *testing.T
	s     *state.State
	certs []string
}

func newCertifying(t *testing.T) *certifying {
	s := play(t, clientsBase(t), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightCertificates)}}, enrolls("app"),
		step{"node1", model.Actor{Kind: model.ByClient, Name: "app"}, keysAct("change", model.ActCertificateChange)})
	fresh := testHeld("key-1")
	fresh.Certs = ""
	fresh.Certificates = 0
	s.Keys["payments"]["node1"] = s.Keys["payments"]["node1"].WithKey("key-1", fresh)
	return &certifying{t: t, s: s}
}

// holds reports the certificates on the token, and that all orders are done.
func (c *certifying) holds(certs ...string) {
	h := testHeld("key-1")
	done := []uint64{0}
	var digests []string
	for _, text := range certs {
		digests = append(digests, fmt.Sprintf("%x", sha256.Sum256([]byte(text))))
	}
	for _, o := range c.s.Keys["payments"]["node1"].Orders {
		done = append(done, o.Index)
	}
	c.certs = certs
	h.Certs = model.NewCerts(digests)
	h.Certificates = len(certs)
	c.s = play(c.t, c.s, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{h}}},
		step{"node1", daemon1, &commands.ReportOrders{Slot: "payments", Done: done}})
}

func (c *certifying) store(text string) {
	c.s = play(c.t, c.s, step{"node1", daemon1, testOrder("change", []byte(text), "node1")})
	c.holds(append(c.certs, text)...)
}

func takes(text string) step {
	order := testOrder("change", []byte(text), "node1")
	order.Order = model.CertificateOrder{Key: "key-1"}
	order.Keep = &model.RemovedCertificate{DER: [][]byte{[]byte(text)}}
	return step{"node1", daemon1, order}
}

func (c *certifying) remove(text string) {
	c.s = play(c.t, c.s, takes(text))
	c.holds(slices.DeleteFunc(c.certs, func(o string) bool { return o == text })...)
}

func (c *certifying) renew(times int) {
	for n := range times {
		c.store(fmt.Sprint(n))
		c.remove(fmt.Sprint(n))
	}
}

func TestClientEvictsOnlyItsOwnCertificates(t *testing.T) {
	c := newCertifying(t)
	c.store("original")
	c.renew(1) // so the original is not the first in the history
	c.remove("original")
	c.store("put back")
	c.remove("put back")
	c.holds("put back", "of a person", "renamed")
	c.s = play(t, c.s, step{"node1", daemon1, testOrder("change", []byte("renamed"), "node1")})
	c.holds(c.certs...)

	for _, text := range slices.Clone(c.certs) {
		c.remove(text)
		c.store(text)
		c.remove(text)
	}

	c.renew(30)
	want := []string{"original", "put back", "of a person", "renamed", "20", "21", "22", "23", "24", "25", "26", "27", "28", "29"}
	if got := keptTexts(c.s, model.KeptRemoved); !slices.Equal(got, want) {
		t.Errorf("the history has %q", got)
	}
	if r := c.s.Certificates[0]; r.By != (model.Actor{Kind: model.ByClient, Name: "app"}).String() || r.Time.IsZero() {
		t.Errorf("the record: %+v", r)
	}
}

func TestRemovalWithoutRoomIsRefused(t *testing.T) {
	c := newCertifying(t)
	for n := range model.PermanentLimit.PerKey {
		c.holds(fmt.Sprint("of a person ", n))
		c.remove(c.certs[0])
	}
	c.holds("one more")
	if s, err := try(t, c.s, takes("one more")); !isCode(err, model.Full) || len(s.Keys["payments"]["node1"].Orders) > 0 {
		t.Errorf("a certificate that cannot be kept: %v", err)
	}
	c.renew(1)
}

// A person's renewal replaces all certificates of the key, however many a client has added.
func TestRenewalKeepsHistoryFromClient(t *testing.T) {
	c := newCertifying(t)
	c.s = play(t, c.s, step{"node1", anna, certificateAct("one", commands.ActCertificateImport, "key-1", model.UseCA)},
		keeps("node1", model.KeptEarlier, "a", "b"), keeps("node1", model.KeptEarlier, "b", "c"))
	c.holds("c")
	for n := range 12 {
		c.store(fmt.Sprint(n))
	}
	for _, text := range c.certs {
		c.s = play(t, c.s, keeps("node1", model.KeptEarlier, text, "d"))
	}
	if got := keptTexts(c.s, model.KeptEarlier); !slices.Equal(got, []string{"a", "b", "c"}) ||
		len(keptTexts(c.s, model.KeptRemoved)) != model.EvictableLimit.PerKey {
		t.Errorf("earlier: %q, removed: %q", got, keptTexts(c.s, model.KeptRemoved))
	}
}

func TestRemovedCertificatesHaveTheirOwnRoom(t *testing.T) {
	large := [][]byte{make([]byte, model.MaxKeptSize)}
	list := model.CertificateRecords{{Slot: "payments", Key: "server", As: model.KeptEarlier, DER: large}}
	add := func(n int, evictable bool) (model.CertificateRecords, error) {
		return list.WithRemoved(model.CertificateRecord{Slot: "payments", Key: fmt.Sprint(n, evictable), As: model.KeptRemoved, DER: large, Evictable: evictable})
	}

	fit := model.PermanentLimit.Size / model.MaxKeptSize
	for n := range 2 * fit {
		var err error
		if list, err = add(n, n%2 == 0); err != nil {
			t.Fatal(n, err)
		}
	}

	if _, err := add(-1, false); !isCode(err, model.Full) || list.RemovedPercent() != 100 {
		t.Errorf("at %d%%: %v", list.RemovedPercent(), err)
	}

	list = state.TrimmedRecords(list.With(model.CertificateRecord{Slot: "payments", Key: "next", As: model.KeptEarlier, DER: large}), ruled(t))
	if want := 2 + fit + model.EvictableLimit.Size/model.MaxKeptSize; len(list) != want || list[0].Key != "server" {
		t.Errorf("%d records, want %d; the first is of %s", len(list), want, list[0].Key)
	}
}
