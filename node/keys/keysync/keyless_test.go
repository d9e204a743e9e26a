package keysync

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestKeylessPlaces: what becomes of a certificate without a key that node1 has, on node2 and node3.
func TestKeylessPlaces(t *testing.T) {
	name := keyforms.Digest([]byte("x"))
	another := keyforms.Digest([]byte("y"))
	change := func(node string, f func(*fsm.Inventory)) func(*fsm.State) {
		return func(s *fsm.State) {
			inv := s.Keys["CA"][node]
			f(&inv)
			s.Keys["CA"][node] = inv
		}
	}

	holds := func(node, digest string) func(*fsm.State) {
		return change(node, func(i *fsm.Inventory) {
			i.Keyless.Held = map[string]fsm.Datum{digest: {Label: "partner", ObjectID: "1a", Digest: digest}}
		})
	}

	deleted := change("node2", func(i *fsm.Inventory) {
		i.Keyless.Gone = map[string]fsm.GoneDatum{name: {Digest: name, At: syncNow}}
	})

	key := func(h fsm.Held) func(*fsm.State) {
		return change("node2", func(i *fsm.Inventory) { *i = i.WithKeys(map[string]fsm.Held{"k": h}) })
	}

	issued := key(fsm.Held{Certs: fsm.NewCerts([]string{name})})
	for what, c := range map[string]struct {
		is               []func(*fsm.State)
		want, to, reason string
	}{
		"copied":               {nil, "missing missing", "node2 node3", "from node1"},
		"not trusted":          {[]func(*fsm.State){func(s *fsm.State) { s.Trust["node2"] = nil }}, "missing missing", "node3", "node2 does not trust node1"},
		"deleted on one":       {[]func(*fsm.State){deleted}, "removed missing", "", "no longer copied"},
		"now an issuer on one": {[]func(*fsm.State){deleted, issued}, "present missing", "node3", ""},
		"its label is taken":   {[]func(*fsm.State){holds("node2", another)}, "differs missing", "node3", "another certificate with this label"},
		"the ID of a key":      {[]func(*fsm.State){key(fsm.Held{ID: "1a"})}, "differs differs", "", "has its ID"},
		"the label of a key":   {[]func(*fsm.State){key(fsm.Held{Label: "partner"})}, "differs differs", "", "has its label"},
	} {
		s := syncState(fsm.SyncPolicy{Mode: fsm.Automatic, Certificates: true}, 0)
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
	s := syncState(fsm.SyncPolicy{Mode: fsm.Automatic}, 0)
	listed := func() int {
		return len(KeylessCertificates(s, "CA", func(string) acts.Seen { return acts.Seen{Answers: true} }))
	}

	s.Keys["CA"]["node1"] = fsm.Inventory{Keyless: fsm.Objects{Held: map[string]fsm.Datum{name: {Obstacle: "it was left behind"}}}}
	if n := listed(); n != 1 {
		t.Errorf("no node has the key, and %d certificates are listed", n)
	}

	s.Keys["CA"]["node2"] = fsm.Inventory{}.WithKeys(map[string]fsm.Held{"k": {Certs: fsm.NewCerts([]string{name})}})
	if n := listed(); n != 0 {
		t.Errorf("node2 has the key, and %d certificates are listed", n)
	}
}
