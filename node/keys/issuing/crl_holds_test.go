package issuing

import (
	"crypto/x509/pkix"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// signHere gives the key a current list as if Keyferry had signed it, and returns that.
func signHere(t *testing.T, s *state.State, number int64) []byte {
	t.Helper()
	l := s.CRLs["key"]
	own := oldList{number: number, entries: map[int64]int{}}
	if _, held := l.Revocation("1"); held {
		own.entries[1] = model.ReasonHold
	}

	der := own.der(t)
	found, err := crlReader{record: l, now: importTime}.read(der)
	if err != nil {
		t.Fatal(err)
	}

	l.Current = found.lists[0].signed
	l.Current.Covers = l.Version
	l.Current.By = "alice"
	s.CRLs["key"] = l
	return der
}

func TestHoldsAfterKeyferryHasSigned(t *testing.T) {
	hold := map[int64]int{1: model.ReasonHold}
	files := map[string][]byte{"earlier": oldList{number: 6}.der(t), "hold": oldList{number: 7, entries: hold}.der(t), "release": oldList{number: 8}.der(t)}
	files["both"] = slices.Concat(files["hold"], files["release"])
	for steps, held := range map[string]bool{
		"hold sign release":            false,
		"hold sign both":               false,
		"hold sign earlier":            true,
		"hold release sign hold":       false,
		"release sign hold":            false,
		"hold sign release hold":       false,
		"hold sign release own":        false,
		"hold sign release sign first": false,
		"sign both hold":               false,
		"sign hold":                    true, // Keyferry's own list releases nothing
		"sign hold own":                true,
		"sign own hold":                true,
		"earlier sign hold sign first": true,
	} {
		s := stateWithCA(t)
		var own [][]byte
		for step := range strings.FieldsSeq(steps) {
			if step == "sign" {
				own = append(own, signHere(t, s, int64(90+len(own))))
				files["first"] = own[0]
				files["own"] = own[len(own)-1]
			} else if said := importInto(t, s, Importing{File: files[step]}); strings.HasPrefix(said, "refused") {
				t.Fatalf("%s: %s", steps, said)
			}
		}

		if _, has := s.CRLs["key"].Revocation("1"); has != held {
			t.Errorf("%s: on hold: %t", steps, has)
		}
	}
}

func TestOwnCRLIsNotShownAsImported(t *testing.T) {
	s := stateWithCA(t)
	own := signHere(t, s, 90)
	l := s.CRLs["key"]
	l.Paused = true
	s.CRLs["key"] = l

	importInto(t, s, Importing{File: own})
	if v := CRLSummary(s, s.CRLs["key"], importTime); v.Unconfirmed || v.Current.Imported || v.Current.By != "alice" {
		t.Errorf("%+v, %+v", v, v.Current)
	}
}

func TestAutomaticRenewalWaitsForADelta(t *testing.T) {
	base := oldList{number: 7, more: []pkix.Extension{{Id: []int{2, 5, 29, 46}, Value: []byte{0x30, 0}}}}.der(t)
	delta := oldList{number: 8, more: []pkix.Extension{{Id: []int{2, 5, 29, 27}, Value: []byte{2, 1, 7}}}}.der(t)
	for waits, file := range map[bool][]byte{true: base, false: slices.Concat(base, delta)} {
		s := stateWithCA(t)
		said := importInto(t, s, Importing{File: file})
		if s.CRLs["key"].Current.Scoped != waits {
			t.Errorf("it should wait: %t; the import says %s", waits, said)
		}
	}
}

func TestAutomaticRenewalWaitsForEachPart(t *testing.T) {
	point := []pkix.Extension{{Id: []int{2, 5, 29, 28}, Value: []byte{0x30, 7, 0xa0, 5, 0xa0, 3, 0x86, 1, 'a'}}}
	const waits = "Automatic renewal waits"
	for name, c := range map[string]struct {
		list oldList
		says string
	}{
		"an earlier part":              {oldList{number: 7, more: point}, waits},
		"an earlier list with a delta": {oldList{number: 7, more: []pkix.Extension{{Id: []int{2, 5, 29, 46}, Value: []byte{0x30, 0}}}}, waits},
		"a part with another name":     {oldList{number: 91, more: point, name: " 2"}, waits},
		"an earlier full list":         {oldList{number: 7}, "is a later one, and stays"},
		"a later part":                 {oldList{number: 91, more: point}, waits},
	} {
		s := stateWithCA(t)
		l := s.CRLs["key"]
		l.Settings.Automatic = true
		s.CRLs["key"] = l
		signHere(t, s, 90)

		said := importInto(t, s, Importing{File: c.list.der(t), OtherName: true})
		if err := checkAllParts(s.CRLs["key"], ""); (err != nil) != (c.says == waits) {
			t.Errorf("%s: signing without a preview: %v", name, err)
		}
		if got := s.CRLs["key"].MayLackParts(); !strings.Contains(said, c.says) || got != (c.says == waits) {
			t.Errorf("%s: renewal waits: %t; the import says %s", name, got, said)
		}
	}
}
