package keysync

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestKeylessPlaces: what becomes of a certificate without a key that node1 has, on node2 and node3.
func TestKeylessPlaces(t *testing.T) {
	name := keyforms.Digest([]byte("x"))
	another := keyforms.Digest([]byte("y"))
	change := func(node string, f func(*model.Inventory)) func(*state.State) {
		return func(s *state.State) {
			inv := s.Keys["CA"][node]
			f(&inv)
			s.Keys["CA"][node] = inv
		}
	}

	holds := func(node, digest string) func(*state.State) {
		return change(node, func(i *model.Inventory) {
			i.Keyless.Held = map[string]model.Datum{digest: {Label: "partner", ObjectID: "1a", Digest: digest}}
		})
	}

	deleted := change("node2", func(i *model.Inventory) {
		i.Keyless.Gone = map[string]model.GoneDatum{name: {Digest: name, At: syncNow}}
	})

	key := func(h model.Held) func(*state.State) {
		return change("node2", func(i *model.Inventory) { *i = i.WithKeys(map[string]model.Held{"k": h}) })
	}

	issued := key(model.Held{Certs: model.NewCerts([]string{name})})
	for what, c := range map[string]struct {
		is               []func(*state.State)
		want, to, reason string
	}{
		"copied":               {nil, "missing missing", "node2 node3", "from node1"},
		"not trusted":          {[]func(*state.State){func(s *state.State) { s.Trust["node2"] = nil }}, "missing missing", "node3", "node2 does not trust node1"},
		"deleted on one":       {[]func(*state.State){deleted}, "removed missing", "", "no longer copied"},
		"now an issuer on one": {[]func(*state.State){deleted, issued}, "present missing", "node3", ""},
		"its label is taken":   {[]func(*state.State){holds("node2", another)}, "differs missing", "node3", "another certificate with this label"},
		"the ID of a key":      {[]func(*state.State){key(model.Held{ID: "1a"})}, "differs differs", "", "has its ID"},
		"the label of a key":   {[]func(*state.State){key(model.Held{Label: "partner"})}, "differs differs", "", "has its label"},
	} {
		s := syncState(model.SyncPolicy{Mode: model.Automatic, Certificates: true}, 0)
		for _, f := range append(c.is, holds("node1", name)) {
			f(s)
		}

		var to []string
		for _, node := range []string{"node2", "node3"} {
			for _, o := range slotData(s, s.Slots["CA"], keylessKind, node) {
				if o.name == name && len(o.statusOn(s, s.Slots["CA"], node).from) > 0 {
					to = append(to, node)
				}
			}
		}

		var got KeylessCertificate
		for _, one := range KeylessCertificates(s, "CA", func(string) acts.Seen { return acts.Seen{Answers: true} }) {
			if one.SHA256 == name {
				got = one
			}
		}

		if fmt.Sprint(got.Nodes["node2"], " ", got.Nodes["node3"]) != c.want || strings.Join(to, " ") != c.to ||
			!strings.Contains(fmt.Sprint(got.Reasons), c.reason) {
			t.Errorf("%s: copied to %v; %+v", what, to, got)
		}
	}
}

func TestCertificateOfKeyOnOtherNodeIsNotKeyless(t *testing.T) {
	name := keyforms.Digest([]byte("x"))
	s := syncState(model.SyncPolicy{Mode: model.Automatic}, 0)
	listed := func() int {
		return len(KeylessCertificates(s, "CA", func(string) acts.Seen { return acts.Seen{Answers: true} }))
	}

	s.Keys["CA"]["node1"] = model.Inventory{Keyless: model.Objects{Held: map[string]model.Datum{name: {Obstacle: "it was left behind"}}}}
	if n := listed(); n != 1 {
		t.Errorf("no node has the key, and %d certificates are listed", n)
	}

	s.Keys["CA"]["node2"] = model.Inventory{}.WithKeys(map[string]model.Held{"k": {Certs: model.NewCerts([]string{name})}})
	if n := listed(); n != 0 {
		t.Errorf("node2 has the key, and %d certificates are listed", n)
	}
}
