package objects

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

var (
	program = model.Client{Name: "program", Slot: "s", Uses: model.KeyKinds()}
	node1   = New(&acts.Host{Node: "node1", Now: time.Now}, Dependencies{})
)

// token returns a listing of keys that each have a certificate.
func token(t testing.TB, keys int) (o hsm.Objects) {
	_, issuer, _ := ed25519.GenerateKey(nil)
	for i := range keys {
		public := make(ed25519.PublicKey, ed25519.PublicKeySize)
		name := fmt.Sprint("key-", i)
		rand.Read(public)
		spki, _ := x509.MarshalPKIXPublicKey(public)
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}},
			&x509.Certificate{Subject: pkix.Name{CommonName: "issuer"}}, public, issuer)
		if err != nil {
			t.Fatal(err)
		}
		o.Keys = append(o.Keys, hsm.Key{
			Ref:         hsm.Ref{Handle: uint(i)},
			Class:       hsm.PrivateKey,
			Type:        "Ed25519",
			ID:          []byte(name),
			Label:       name,
			Public:      spki,
			Usage:       hsm.UseSign,
			Extractable: true,
		})
		o.Certificates = append(o.Certificates, hsm.Certificate{ID: []byte(name), Label: name, DER: der})
	}

	return o
}

// agreed returns a state in which two nodes have reported the same listing.
func agreed(o hsm.Objects) *state.State {
	inv := model.Inventory{Reported: time.Now()}.WithKeys(keyforms.Held(o))
	seat := model.Seat{State: model.Active, Receiver: "statement"}
	return &state.State{
		Nodes: map[string]model.Node{"node1": {}, "node2": {}},
		Trust: map[string][]model.Edge{"node1": {{Node: "node2", Since: inv.Reported}}, "node2": {{Node: "node1", Since: inv.Reported}}},
		Slots: map[string]model.Slot{"s": {Label: "s", Seats: map[string]model.Seat{"node1": seat, "node2": seat}}},
		Keys:  map[string]map[string]model.Inventory{"s": {"node1": inv, "node2": inv}},
	}
}

func TestComplete(t *testing.T) {
	both := token(t, 2)
	first := keyforms.Fingerprint(both.Keys[0])
	one := hsm.Objects{Keys: both.Keys[1:], Certificates: both.Certificates[1:]}
	report := func(s *state.State, node string, change func(*model.Inventory)) {
		inv := s.Keys["s"][node]
		change(&inv)
		s.Keys["s"][node] = inv
	}

	lacks := func(s *state.State, o *hsm.Objects) {
		*o = one
		report(s, "node1", func(inv *model.Inventory) { *inv = inv.WithoutKey(first) })
	}

	for name, c := range map[string]struct {
		change func(*state.State, *hsm.Objects)
		keys   []string
		want   bool
	}{
		"the same on both":                {func(*state.State, *hsm.Objects) {}, nil, true},
		"it lacks a key":                  {lacks, nil, false},
		"it lacks a key of other clients": {lacks, []string{"key-1"}, true},
		"its module hides a key":          {func(_ *state.State, o *hsm.Objects) { *o = one }, nil, false},
		"its module cannot read objects":  {func(_ *state.State, o *hsm.Objects) { o.Unread = 1 }, nil, false},
		"it does not trust the other":     {func(s *state.State, _ *hsm.Objects) { delete(s.Trust, "node1") }, nil, false},
		"it has not reported": {func(s *state.State, _ *hsm.Objects) {
			report(s, "node1", func(inv *model.Inventory) { inv.Reported = time.Time{} })
		}, nil, false},
		"it has an order": {func(s *state.State, _ *hsm.Objects) {
			report(s, "node1", func(inv *model.Inventory) { inv.Orders = map[string]model.CertificateOrder{"a": {}} })
		}, nil, false},
		"it lacks a certificate": {func(s *state.State, o *hsm.Objects) {
			o.Certificates = one.Certificates
			report(s, "node1", func(inv *model.Inventory) { *inv = inv.WithKeys(keyforms.Held(*o)) })
		}, nil, false},
		"it lacks a certificate without a key": {func(s *state.State, _ *hsm.Objects) {
			report(s, "node2", func(inv *model.Inventory) { inv.Keyless.Held = map[string]model.Datum{"a": {}} })
		}, nil, false},
	} {
		s := agreed(both)
		o := both
		client := program
		c.change(s, &o)
		client.Keys = c.keys
		if got := node1.newClientView(s, client, newObjectIndex(o)).isComplete(); got != c.want {
			t.Errorf("%s: complete is %v", name, got)
		}
	}
}

func newObjectIndex(o hsm.Objects) *objectIndex { return buildIndex(nil, o) }

func TestCertificateUnderSeveralIDs(t *testing.T) {
	o := token(t, 1)
	own := o.Certificates[0]
	other := hsm.Certificate{ID: []byte("CN=first by name"), DER: own.DER}
	for _, certificates := range [][]hsm.Certificate{{own, other}, {other, own}} {
		o.Certificates = certificates
		list := node1.newClientView(agreed(o), program, newObjectIndex(o)).list()
		if len(list) != 3 || list[1].Class != p11client.PublicKey || string(list[2].ID) != "key-0" {
			t.Errorf("the list is %v", list)
		}
	}
}

func BenchmarkLargeSlot(b *testing.B) {
	o := token(b, 5000)
	s := agreed(o)
	st := newObjectIndex(o)
	last := &tokenListing{index: func() *objectIndex { return st }, cache: map[string]cachedListing{}}
	node1.listing(s, program, last)

	b.Run("unchanged", func(b *testing.B) {
		for b.Loop() {
			node1.listing(s, program, last)
		}
	})

	b.Run("another state", func(b *testing.B) {
		for b.Loop() {
			next := *s
			next.Slots, s = maps.Clone(s.Slots), &next
			node1.listing(s, program, last)
		}
	})

	b.Run("guards", func(b *testing.B) {
		for b.Loop() {
			node1.newClientView(s, program, st).checkEffects(newObjectIndex(withRename(o, o.Keys[0], names{"new", []byte("new")})))
		}
	})
}

// An order reaches all nodes, so it must not concern a key that only another node has.
func TestCertificateOfKeyElsewhere(t *testing.T) {
	both := token(t, 2)
	s := agreed(both)
	here := hsm.Objects{Keys: both.Keys[1:], Certificates: both.Certificates[1:]}
	s.Keys["s"]["node1"] = model.Inventory{}.WithKeys(keyforms.Held(here))
	ref := model.CertificateHash(both.Certificates[0].DER)
	limited := program
	limited.Keys = []string{"key-1"}
	if !node1.newClientView(s, limited, newObjectIndex(here)).neededElsewhere(ref) {
		t.Error("a client may change the certificate of a key that it may not use")
	}
	if node1.newClientView(s, program, newObjectIndex(here)).neededElsewhere(ref) {
		t.Error("a client may not change the certificate of its own key")
	}
}

func TestNewKeyWithNameOfAnotherClient(t *testing.T) {
	o := token(t, 1)
	s := agreed(o)
	listed := model.Client{Name: "other", Slot: "s", Keys: []string{"next"}}
	s.Clients = map[string]model.Client{listed.Name: listed}
	next := names{"next", []byte("id")}
	if err := node1.newClientView(s, program, newObjectIndex(o)).checkNewNames(next, model.PrivateKey); p11client.CodeOf(err) != p11client.KeyDenied {
		t.Errorf("a client of all keys gets %v", err)
	}
	if err := node1.newClientView(s, listed, newObjectIndex(o)).checkNewNames(next, model.PrivateKey); err != nil {
		t.Errorf("the client with that name gets %v", err)
	}
}

func TestOnlyOlderKeyOfANameIsListed(t *testing.T) {
	older := token(t, 1)
	newer := token(t, 1)
	both := hsm.Objects{Keys: slices.Concat(older.Keys, newer.Keys), Certificates: slices.Concat(older.Certificates, newer.Certificates)}
	for name, c := range map[string]struct {
		here, there hsm.Objects
		keys        []string
		objects     int
		complete    bool
	}{
		"it has the older":              {older, newer, nil, 3, true},
		"it has the newer":              {newer, older, nil, 0, false},
		"a node has both":               {newer, both, nil, 3, false},
		"the older is not the client's": {newer, older, []string{keyforms.Fingerprint(newer.Keys[0])}, 3, true},
	} {
		s := agreed(c.here)
		client := program
		s.Keys["s"]["node2"] = agreed(c.there).Keys["s"]["node2"]
		client.Keys = c.keys
		for node, inv := range s.Keys["s"] {
			if h, has := inv.List().Lookup(keyforms.Fingerprint(newer.Keys[0])); has {
				h.Since = time.Now()
				s.Keys["s"][node] = inv.WithKey(h.Fingerprint, h)
			}
		}
		if v := node1.newClientView(s, client, newObjectIndex(c.here)); len(v.list()) != c.objects || v.isComplete() != c.complete {
			t.Errorf("%s: %d objects, complete %v", name, len(v.list()), v.isComplete())
		}
	}
}

func TestSingleCopyDoesNotTakeASecretLabel(t *testing.T) {
	older := model.Held{Fingerprint: "b", Class: model.SecretKey, Type: "AES 256", Label: "mkek"}
	s := agreed(hsm.Objects{})
	client := program
	newer := older
	client.Rights = []string{"aes"}
	newer.Fingerprint = "a"
	newer.Since = time.Now()
	for _, obstacle := range []string{"", "not extractable"} {
		newer.Obstacle = obstacle
		s.Keys["s"] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{"a": newer, "b": older}),
			"node2": model.Inventory{}.WithKeys(map[string]model.Held{"b": older})}
		if hidden := node1.newClientView(s, client, nil).shadowedKeys(); hidden["b"] || hidden["a"] != (newer.Obstacle != "") {
			t.Errorf("with the obstacle %q, hidden are %v", newer.Obstacle, hidden)
		}
	}
}
