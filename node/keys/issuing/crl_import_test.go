package issuing

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/pki/certs"
)

var importTime = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func seededKey(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(slices.Repeat([]byte{seed}, ed25519.SeedSize))
}

// oldList is a list of another program. Its number is also the hour in which it was signed.
type oldList struct {
	number  int64
	entries map[int64]int // reasons by serial number
	name    string
	key     byte
	more    []pkix.Extension
	expired bool
}

func (l oldList) der(t *testing.T) []byte {
	t.Helper()
	signed := importTime.Add(time.Duration(l.number-100) * time.Hour)
	list := &x509.RevocationList{Number: big.NewInt(l.number), ThisUpdate: signed, NextUpdate: signed.AddDate(0, 1, 0), ExtraExtensions: l.more}
	if l.expired {
		list.NextUpdate = signed.Add(time.Hour)
	}
	for serial, reason := range l.entries {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: big.NewInt(serial), ReasonCode: reason, RevocationTime: importTime.AddDate(0, -1, 0)})
	}
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "CA" + l.name}, SubjectKeyId: []byte{1}, KeyUsage: x509.KeyUsageCRLSign}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca, seededKey(l.key))
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func stateWithCA(t *testing.T) *state.State {
	t.Helper()
	public, err := x509.MarshalPKIXPublicKey(seededKey(0).Public())
	list, other := certs.ParseCRL(oldList{}.der(t))
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	return &state.State{Index: 1, Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}}, CRLs: map[string]model.CRL{
		"key": {Slot: "CA", Key: "key", Settings: model.CRLSettings{On: true}, Issuer: list.Issuer.Digest(), PublicKey: public, NoEarlier: true}}}
}

// importInto changes s as the cluster would, and returns all that the import says.
func importInto(t *testing.T, s *state.State, in Importing) string {
	t.Helper()
	cmd, review, err := draftImport(s, model.CRLRef{Slot: "CA", Key: "key"}, in, importTime)
	if err != nil {
		return "refused: " + err.Error()
	}
	s.Index++
	if s.CRLs["key"], err = state.MergedCRL(cmd, s, s.Index, importTime); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(review.Remarks)
}

func TestImportAccountsForEachList(t *testing.T) {
	type entries = map[int64]int
	type file = []oldList
	const final, hold, release = 1, model.ReasonHold, model.ReasonRelease
	extension := func(id int, value ...byte) []pkix.Extension {
		return []pkix.Extension{{Id: []int{2, 5, 29, id}, Value: value}}
	}

	part := func(n byte) []pkix.Extension { return extension(28, 0x30, 7, 0xa0, 5, 0xa0, 3, 0x86, 1, n) }
	since := func(base byte) []pkix.Extension { return extension(27, 2, 1, base) }
	base := oldList{number: 7, entries: entries{1: hold, 2: final}, more: extension(46, 0x30, 0)}
	held := oldList{number: 7, entries: entries{1: hold}}
	delta := oldList{number: 9, entries: entries{1: release, 3: final}, more: since(7)}

	renamed := oldList{number: 8, entries: entries{2: final}, name: " 2"}
	unknown := oldList{number: 8, entries: entries{2: final}, more: []pkix.Extension{{Id: []int{1, 2, 3}, Critical: true}}}
	for name, c := range map[string]struct {
		files      []file
		otherName  bool
		want, says string // serial=reason, with * if the current list lacks it, and the next number
	}{
		"two copies of a CA": {files: []file{{{number: 8, entries: entries{1: final}}, {number: 7, entries: entries{2: final}}}},
			want: "1=1 2=1* 9", says: "entries of 2 CRLs"},
		"parts": {files: []file{{{number: 7, entries: entries{1: hold}, more: part('a')}, {number: 8, entries: entries{2: final}, more: part('b')}}},
			want: "1=6* 2=1 9", says: "further parts"},
		"a later list of one part": {files: []file{{{number: 7, entries: entries{1: hold}, more: part('a')}}, {{number: 8, more: part('a')}}},
			want: "9", says: "releases the hold"},
		"only the base":            {files: []file{{base}}, want: "1=6 2=1 8", says: "names a delta CRL"},
		"base and delta":           {files: []file{{delta, base}}, want: "2=1 3=1* 10", says: "releases the hold"},
		"base, then delta":         {files: []file{{base}, {delta}}, want: "2=1 3=1* 10", says: "releases the hold"},
		"only the delta":           {files: []file{{delta}}, want: "1", says: "refused: the delta CRL 9"},
		"delta of a later base":    {files: []file{{{number: 6}, delta}}, want: "1", says: "imported, because the delta CRL 9"},
		"released":                 {files: []file{{held}, {{number: 8}}}, want: "9", says: "releases the hold"},
		"released in one file":     {files: []file{{held, {number: 8}}}, want: "9", says: "releases the hold"},
		"the hold comes second":    {files: []file{{{number: 8}}, {held}}, want: "9", says: "releases the hold"},
		"an earlier list":          {files: []file{{held}, {{number: 6}}}, want: "1=6 8", says: "stay on hold: 1"},
		"held again":               {files: []file{{held, {number: 8}, {number: 9, entries: entries{1: hold}}}}, want: "1=6 10", says: "stay on hold: 1"},
		"final stays final":        {files: []file{{{number: 6, entries: entries{1: final}}}, {held}, {{number: 8}}}, want: "1=1* 9", says: "revocations: 0"},
		"a delta changes a reason": {files: []file{{base, {number: 9, entries: entries{2: 4}, more: since(7)}}}, want: "1=6 2=4* 10", says: "entries of 2"},
		"a delta of another part": {
			files: []file{{{number: 8, more: part('a')}, {number: 9, more: append(since(7), part('b')...)}}},
			want:  "1",
			says:  "imported, because the delta",
		},
		"no release by another name": {files: []file{{held, renamed}}, otherName: true, want: "1=6 2=1* 9", says: "stay on hold: 1"},
		"another name":               {files: []file{{renamed}}, want: "1", says: "refused: the CRL 8 of 2026-12-28 04:00 UTC has this key's signature"},
		"another name, accepted":     {files: []file{{renamed}}, otherName: true, want: "2=1* 9", says: "names the issuer CN=CA 2"},
		"another key": {files: []file{{{number: 7}, {number: 8, key: 1, name: " 2"}}}, want: "8",
			says: "1 CRL that this key has not signed, of CN=CA 2"},
		"an unknown extension": {files: []file{{{number: 7}, unknown}}, want: "1", says: "imported, because the CRL 8"},
		"from the future":      {files: []file{{{number: 7}, {number: 101}}}, want: "1", says: "is not valid yet"},
	} {
		s := stateWithCA(t)
		said := ""

		for _, lists := range c.files {
			in := Importing{OtherName: c.otherName}
			for _, l := range lists {
				in.File = append(in.File, CRLPEM(l.der(t))...)
			}
			said = importInto(t, s, in)
		}

		l := s.CRLs["key"]
		got := ""
		for _, r := range l.Revocations {
			got += fmt.Sprintf("%s=%d%s ", r.Serial, r.Reason, map[bool]string{false: "*"}[l.Lists(r)])
		}

		if list, err := certs.ParseCRL(l.Current.DER); err == nil && CRLSummary(s, l, importTime).Current.Entries != len(list.Entries) {
			t.Errorf("%s: the current CRL has %d entries, but is shown as %+v", name, len(list.Entries), CRLSummary(s, l, importTime).Current)
		}
		if got += l.NextNumber().String(); got != c.want || !strings.Contains(said, c.says) {
			t.Errorf("%s: got %q, want %q; it says %s", name, got, c.want, said)
		}
	}
}

func TestImportNamesOtherObjects(t *testing.T) {
	der := oldList{number: 7}.der(t)
	long := oldList{entries: map[int64]int{}}
	for serial := range int64(model.MaxImported + 1) {
		long.entries[serial] = 0
	}

	for says, file := range map[string][]byte{
		"entries of 2 CRLs":                         slices.Concat(der, oldList{number: 8}.der(t), der),
		"object 2 in the file is a damaged CRL":     slices.Concat(CRLPEM(der), CRLPEM(der[:len(der)-1])),
		"because it is no CRL: 1 object":            slices.Concat(CRLPEM(der), pem.EncodeToMemory(&pem.Block{Type: "DH PARAMETERS", Bytes: []byte{5, 0}})),
		"base64 outside the lines":                  slices.Concat(CRLPEM(der), []byte(base64.StdEncoding.EncodeToString(der))),
		"correct those lines":                       slices.Concat(CRLPEM(der), bytes.ReplaceAll(CRLPEM(der), []byte("-----"), []byte("\u2014\u2013"))),
		"as an archive has":                         slices.Concat([]byte("PK\x03\x04"), CRLPEM(der), []byte("PK\x03\x04")),
		"20001 entries, and an import allows 20000": long.der(t),
	} {
		if said := importInto(t, stateWithCA(t), Importing{File: file}); !strings.Contains(said, says) {
			t.Errorf("got %s, want %s", said, says)
		}
	}
}

func TestImportThatLeavesOutAListConfirmsNothing(t *testing.T) {
	past := oldList{number: 7}.der(t)
	future := oldList{number: 200}.der(t)
	for _, paused := range []bool{true, false} { // or the CA began elsewhere
		s := stateWithCA(t)
		record := s.CRLs["key"]
		record.Paused = paused
		record.NoEarlier = paused
		s.CRLs["key"] = record

		if says := importInto(t, s, Importing{File: slices.Concat(past, future)}); !strings.Contains(says, "not valid yet") || !s.Unconfirmed(s.CRLs["key"]) {
			t.Errorf("with a CRL that is left out: %s", says)
		}
		if says := importInto(t, s, Importing{File: past}); strings.HasPrefix(says, "refused") || s.Unconfirmed(s.CRLs["key"]) {
			t.Errorf("without it: %s", says)
		}
	}
}

func TestExpiredListConfirmsNothing(t *testing.T) {
	expired := oldList{number: 7, entries: map[int64]int{1: 1}, expired: true}.der(t)
	for _, paused := range []bool{true, false} { // or the CA began elsewhere
		s := stateWithCA(t)
		record := s.CRLs["key"]
		record.Paused = paused
		record.NoEarlier = paused
		s.CRLs["key"] = record

		says := importInto(t, s, Importing{File: expired})
		if l := s.CRLs["key"]; !strings.Contains(says, "confirm that there is none") || !s.Unconfirmed(l) || len(l.Revocations) != 1 {
			t.Errorf("after an expired CRL: %s", says)
		}

		says = importInto(t, s, Importing{File: oldList{number: 8}.der(t)})
		if s.Unconfirmed(s.CRLs["key"]) {
			t.Errorf("after a valid one: %s", says)
		}
	}
}
