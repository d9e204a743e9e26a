package reconcile

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Package simulation tries histories. These tests are for what its programs do not do.

// seen describes a token: "ID label", then "certificate=label" and "issuer^subject". The subject ca issues
// certificates, and root issues ca.
func seen(text string) Entry {
	words := strings.Fields(text)
	e := Entry{ID: Name{Digest: words[0]}, Label: Name{Digest: words[1]}}
	for _, w := range words[2:] {
		if digest, subject, is := strings.Cut(w, "^"); is {
			e.Issuers = append(e.Issuers, Issuer{Digest: digest, Subject: subject, By: map[string]string{"ca": "root"}[subject]})
		} else if digest, label, is := strings.Cut(w, "="); is {
			e.Put(Object{Digest: digest, By: "ca", Label: Name{Digest: label}, Origin: Name{Digest: label}})
		}
	}
	return e
}

// A slot is the copies of a key on three nodes.
type slot struct {
	copies [3]Copy
	index  Version
}

func newSlot(text string) *slot {
	c := Copy{Entry: seen(text)}
	return &slot{copies: [3]Copy{c, c, c}, index: inherited}
}

func (s *slot) goal() Goal { return Merge(slices.Clone(s.copies[:])...) }

func (s *slot) report(node int, text string) {
	s.index++
	s.copies[node].Entry = s.goal().Observe(s.copies[node].Entry, seen(text)).Stamp(s.index)
}

// settle lets every node follow every other, and requires what the tokens then have.
func (s *slot) settle(t *testing.T, want ...string) {
	t.Helper()
	for step := range 2 * 3 * 3 {
		to := &s.copies[step%3]
		to.Entry = s.goal().Follow(to.Entry, s.copies[step/3%3].Entry)
	}
	for n, c := range s.copies {
		if !c.Same(seen(want[min(n, len(want)-1)])) {
			t.Errorf("node%d has %s", n+1, c.Encode())
		}
		if differences := s.goal().Compare(c.Entry); slices.ContainsFunc(differences, Difference.Follows) {
			t.Errorf("node%d still has %+v", n+1, differences)
		}
	}
}

func TestOutcomes(t *testing.T) {
	type report struct {
		node int
		text string
	}

	for name, c := range map[string]struct {
		start   string
		reports []report
		want    []string // on all nodes, or on each
	}{
		"a rename, then a renewal elsewhere": {"i old a=old",
			[]report{{1, "i new a=new"}, {0, "i old b=old"}}, []string{"i new b=new"}},
		"a renewal, then a rename elsewhere": {"i old a=old",
			[]report{{0, "i old b=old"}, {1, "i new a=new"}}, []string{"i new b=new"}},
		"Java deletes a certificate to change the alias, and to renew it": {"old - a=old",
			[]report{{0, "old -"}, {0, "old - b=old"}, {1, "new -"}, {1, "new - a=new"}}, []string{"new - b=new"}},
		"only the key is renamed": {"i old a=old",
			[]report{{1, "i new a=old"}, {0, "i old b=old"}}, []string{"i new b=old"}},
		"the old certificate is kept under another label": {"i k a=k",
			[]report{{0, "i k a=k b=k"}, {0, "i k a=before b=k"}}, []string{"i k a=before b=k"}},
		"a first label is used again": {"i k a=first",
			[]report{{0, "i k a=second"}, {0, "i k a=second b=first"}}, []string{"i k a=second b=first"}},
		"two renewals": {"i k a=k",
			[]report{{0, "i k c=k"}, {1, "i k b=k"}}, []string{"i k b=k c=~k"}},
		"a renewal is taken back": {"i k a=k",
			[]report{{0, "i k b=k"}, {0, "i k a=k"}}, []string{"i k a=k"}},
		"each of two nodes deletes another certificate": {"i k a=k b=k",
			[]report{{0, "i k b=k"}, {1, "i k a=k"}}, []string{"i k b=k", "i k a=k", "i k a=k b=k"}},
		"the replacement is deleted before it is copied": {"i k a=k",
			[]report{{2, "i k"}, {0, "i k b=k"}, {0, "i k"}}, []string{"i k", "i k a=k", "i k"}},
		"a node that deleted one certificate gets the chain of another": {"i k a=k",
			[]report{{1, "i k"}, {0, "i k a=k b=k sub^ca"}}, []string{"i k a=k b=k sub^ca", "i k b=k sub^ca", "i k a=k b=k sub^ca"}},
		"a deleted public key object": {"i k public=k",
			[]report{{0, "i k"}, {1, "i new public=new"}}, []string{"i new", "i new public=new"}},
		"a deleted issuer still reaches others": {"i k a=k",
			[]report{{0, "i k a=k sub^ca top^root"}, {0, "i k a=k"}, {1, "i k a=k sub^ca top^root"}}, []string{"i k a=k", "i k a=k sub^ca top^root"}},
		"a replaced issuer is not spread": {"i k a=k",
			[]report{{1, "i k a=k old^ca"}, {0, "i k a=k old^ca"}, {0, "i k a=k new^ca"}}, []string{"i k a=k new^ca", "i k a=k old^ca new^ca", "i k a=k new^ca"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSlot(c.start)
			for _, r := range c.reports {
				s.report(r.node, r.text)
			}
			s.settle(t, c.want...)
		})
	}
}

// A node may miss more renewals than an entry remembers.
func TestManyMissedRenewals(t *testing.T) {
	s := newSlot("i k first=k")
	for n := range 3 * maxRemoved {
		s.report(0, fmt.Sprintf("i k c%d=k", n))
	}
	if err := s.copies[0].Encode().Validate(); err != nil {
		t.Error(err)
	}
	s.settle(t, fmt.Sprintf("i k c%d=k", 3*maxRemoved-1))
}

func TestDeletionThatOthersFollow(t *testing.T) {
	s := newSlot("i k a=k")
	s.report(0, "i k")
	s.settle(t, "i k", "i k a=k")
	kept := *s
	kept.copies[0].Entry = kept.copies[0].Undelete()
	kept.settle(t, "i k a=k")
	s.copies[0].Bare = true
	s.settle(t, "i k")
	s.copies[0].Bare = false
	s.report(0, "i k a=k")
	s.settle(t, "i k a=k")
}

func TestCopyFromAnOldBackup(t *testing.T) {
	s := newSlot("i old a=old")
	s.report(0, "i new b=new")
	s.settle(t, "i new b=new")
	s.copies[2].Entry = s.goal().First(seen("i old a=old"))
	s.settle(t, "i new b=new")
}

// A node misses a deletion that the others follow, and returns after the key has got another certificate.
func TestMissedDeletion(t *testing.T) {
	s := newSlot("i k a=k")
	s.report(0, "i k")
	s.copies[0].Bare = true
	s.copies[1].Entry = seen("i k")
	s.report(1, "i k b=k")
	s.report(0, "i k b=k")
	s.copies[0].Bare = false
	s.settle(t, "i k b=k")
}

func TestUpgrade(t *testing.T) {
	upgrade := func(s *slot, node int, text string, was Legacy) {
		s.index++
		s.copies[node].Entry = s.goal().Upgrade(seen(text), was).Stamp(s.index)
	}

	t.Run("a change that was not followed yet", func(t *testing.T) {
		s := newSlot("i old a=old")
		upgrade(s, 1, "i new b=new", Legacy{Latest: true, Listed: []string{"b"}, Removed: []string{"a"}})
		s.settle(t, "i new b=new")
	})

	t.Run("a renewal in a closed slot", func(t *testing.T) {
		s := newSlot("i old a=old")
		s.report(0, "i new a=new")
		upgrade(s, 2, "i old b=old", Legacy{Listed: []string{"a"}})
		s.settle(t, "i new b=new")
	})

	t.Run("a public key object that was copied without its label", func(t *testing.T) {
		s := newSlot("i k public=k")
		upgrade(s, 1, "i k public=own", Legacy{Oldest: true})
		s.settle(t, "i k public=own")
	})
}

// What a module makes of a label is not copied to the nodes that have the right one.
func TestModuleShortensALabel(t *testing.T) {
	s := newSlot("i old")
	s.report(0, "i long")
	change := Change{s.copies[1].Entry, s.goal().Follow(s.copies[1].Entry, s.copies[0].Entry)}
	s.copies[1].Entry = s.goal().Observe(change.ReadBack(seen("i lo"), nil), seen("i lo")).Stamp(s.index + 1)
	if g := s.goal(); g.Label.Digest != "long" || !slices.Equal(g.Compare(s.copies[1].Entry), []Difference{{Part: PartLabel, Kind: Renamed}}) {
		t.Errorf("the goal is %s, and node2 has %s", g.Encode(), s.copies[1].Encode())
	}
}

// A node stops after it has given the new ID to the certificate, and before the key has it.
func TestStoppedWhileChangingTheID(t *testing.T) {
	s := newSlot("old k a=k public=k")
	s.report(0, "new k a=k public=k")
	change := Change{s.copies[1].Entry, s.goal().Follow(s.copies[1].Entry, s.copies[0].Entry)}
	s.copies[1].Entry = s.goal().Observe(change.Reached(seen("old k"), func(string) bool { return true }), seen("old k")).Stamp(s.index + 1)
	s.settle(t, "new k a=k public=k")
}

func TestEncoded(t *testing.T) {
	s := newSlot("i old a=old ca^s")
	s.report(0, "i new a=new b=other")
	var read Encoded
	text, err := json.Marshal(s.copies[0].Encode())
	if err != nil || json.Unmarshal(text, &read) != nil || read != s.copies[0].Encode() || fmt.Sprint(read.Decode()) != fmt.Sprint(s.copies[0].Entry) {
		t.Errorf("%s is read as %+v (error: %v)", text, read.Decode(), err)
	}

	for _, wrong := range []string{
		`{"unknown":1}`,
		`{"objects":[{"digest":"b"},{"digest":"a"}]}`,
		`{"objects":[{"digest":""}]}`,
		`{"id":{"digest":"` + strings.Repeat("a", maxDigest+1) + `"}}`,
		`{"issuers":[` + strings.Repeat(`{},`, 100) + `{}]}`,
	} {
		if json.Unmarshal([]byte(wrong), &read) == nil && read.Validate() == nil {
			t.Errorf("accepted: %.60s", wrong)
		}
	}
}
