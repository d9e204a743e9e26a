package inventory

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

var now = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

const (
	slot    = "Slot01"
	formula = `=HYPERLINK("a","b")`
)

func testKey(i int) model.Held { return statetest.Key(slot, i, now) }

// withCertificates gives each key of a slot a certificate of the CA whose key is the first, and records four signatures for each.
func withCertificates(s *state.State) *state.State {
	ca := testKey(0).Fingerprint
	for node, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			c := model.CertificateSummary{SHA256: fp, Subject: "CN=" + h.Label, Serial: fp[:16], Issuer: "root", From: now, Until: now.AddDate(1, 0, 0)}
			if fp == ca {
				c.CA = true
				c.CAName = "root"
				h.Use = model.UseCA
			}
			h.Summaries = model.ListOf(c)
			h.SignatureAlgorithms = model.ListOf("RSA with SHA-1")
			inv = inv.WithKey(fp, h)
		}
		s.Keys[slot][node] = inv
	}

	for i := range 4 * s.Keys[slot]["node1"].List().Len() {
		s.Issued = append(s.Issued, model.IssuedCertificate{Slot: slot, Key: ca, Issuer: "root", Serial: fmt.Sprintf("%x", i+1),
			Subject: fmt.Sprint("CN=server-", i), Until: now.Add(time.Duration(2*i-1) * time.Hour),
			Certified: fmt.Sprintf("%064x", i/2), KeyType: "ML-DSA-65", SignatureAlgorithm: []string{"ML-DSA-87", "ECDSA with SHA-256"}[i%2]})
	}
	return s
}

// sample has keys in all states. The slot is closed on node2, and node3 is offline.
func sample() *state.State {
	s := withCertificates(statetest.New(3, 2, 3, now))
	ca := testKey(0)
	odd := statetest.Named(testKey(3), formula, 0)
	odd.Class = model.SecretKey
	odd.Type = "AES 256"
	s = statetest.WithKey(s, slot, "node1", odd)

	closed := s.Slots[slot].Seats["node2"]
	closed.State = model.Down
	s.Slots[slot].Seats["node2"] = closed

	s.Destroyed = map[string]model.Destruction{}
	for _, d := range []model.Destruction{
		{Slot: slot, Key: testKey(2), Time: now, By: "account/anna", Nodes: map[string]model.Destroyed{"node3": {}}},
		{Slot: slot, Key: testKey(4), Time: now, By: "account/anna", Reason: "Replaced"},
		{Slot: "former", Key: testKey(5), Time: now, By: "account/anna", EndedBy: model.EndedByLoss},
	} {
		s.Destroyed[d.Name()] = d
	}
	s.Vanished = map[string]model.Vanished{testKey(6).Fingerprint + " " + slot: {Slot: slot, Key: testKey(6), Time: now, Node: "node1"}}
	s.Backup.After = &model.Restored{Slots: map[string]model.LostSlot{slot: {Label: slot, Keys: map[string]model.LostKey{
		testKey(7).Fingerprint: {Label: "key-0008"}, ca.Fingerprint: {Label: ca.Label}}}}}

	s.Apps = map[string]model.App{"ejbca": {Name: "ejbca", Slots: []string{slot}}}
	s.Clients = map[string]model.Client{"ci": {Name: "ci", Slot: slot, Uses: []string{model.UseOther}, Until: now.AddDate(1, 0, 0)}}
	s.CRLs = map[string]model.CRL{ca.Fingerprint: {Slot: slot, Key: ca.Fingerprint, Revocations: []model.Revocation{{Issuer: "root", Serial: "2", Time: now}}}}
	s.Issued = append(s.Issued, model.IssuedCertificate{Slot: slot, Key: ca.Fingerprint, Issuer: "root", Serial: testKey(1).Fingerprint[:16],
		Until: now.AddDate(1, 0, 0)})
	return s
}

func inventoryOf(s *state.State) Inventory {
	v := &situation.Situation{Now: now, Node: "node1", State: s, Status: cluster.Status{Quorum: true},
		Seen: map[string]acts.Seen{"node1": {Answers: true}, "node2": {Answers: true}}}
	v = new(situation.Source).Complete(func() *situation.Situation { return v })
	token := hsms.Token{Slot: slot, Label: "partition", Manufacturer: "Example", Model: "HSM 7", Firmware: "7.8"}
	return New(v, hsms.Overview{HSMs: []hsms.HSM{{Node: "node1", Model: "another device", Tokens: []hsms.Token{token}}}}, "1.2.0")
}

func written(t *testing.T, write func(io.Writer) error) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// cells are those of one row, by column.
type cells map[string]string

func TestCSV(t *testing.T) {
	s := sample()
	table, err := csv.NewReader(bytes.NewReader(written(t, inventoryOf(s).WriteCSV))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}

	ca := testKey(0).Fingerprint
	backup := catalog.FallbackOf(s, slot, ca)
	for _, want := range []cells{
		{"kind": "key", "fingerprint": ca, "node": "node1", "state": "present", "purpose": "ca", "algorithm": "EC P-256", "checked": "yes", "note": "",
			"model": "HSM 7", "firmware": "7.8", "token": "partition", "token_serial": "node1", "not_after": "2028-03-01T12:00:00Z",
			"programs": "application ejbca", "backup": string(backup.Status), "backup_detail": "It " + backup.Words() + "."},
		{"kind": "key", "fingerprint": ca, "node": "node2", "checked": "no", "note": "The token was not checked: its slot is closed."},
		{"kind": "key", "fingerprint": ca, "node": "node3", "checked": "no", "note": "The token was not checked: its node cannot be reached."},
		{"kind": "key", "slot": slot, "label": "key-0002", "node": "node1", "programs": "application ejbca, client ci", "issuer": "CN=key-0001"},
		{"kind": "key", "slot": slot, "label": "key-0003", "node": "node3", "state": "destroying"},
		{"kind": "key", "label": "'" + formula, "backup": "missing", "certificate_state": "unknown"},
		{"kind": "key", "label": "key-0005", "state": "destroyed", "node": "", "backup": "", "note": "Its destruction was ordered by anna: Replaced."},
		{"kind": "key", "label": "key-0006", "state": "lost", "slot": "former"},
		{"kind": "key", "label": "key-0007", "state": "vanished", "ended": "2027-03-01T12:00:00Z"},
		{"kind": "key", "label": "key-0008", "state": "not-restored", "backup_detail": "It may be in a backup from before the restore."},
		{"kind": "certificate", "subject": "CN=server-0", "certificate_state": "expired", "issuer": "CN=key-0001", "signed_by": ca},
		{"kind": "certificate", "subject": "CN=server-1", "certificate_state": "revoked"},
		{"kind": "certificate", "certificate_serial": testKey(1).Fingerprint[:16], "signed_by": ca}, // held and recorded, and listed once
		{"kind": "hsm", "slot": slot, "node": "node1", "manufacturer": "Example"},
	} {
		matches := slices.DeleteFunc(slices.Clone(table[1:]), func(row []string) bool {
			for column, cell := range want {
				if row[slices.Index(table[0], column)] != cell {
					return true
				}
			}
			return false
		})
		if len(matches) != 1 {
			t.Errorf("%d rows have %q", len(matches), want)
		}
	}

	manual, err := os.ReadFile("../../../docs/reference/inventory.md")
	for _, column := range table[0] {
		if !bytes.Contains(manual, []byte("`"+column+"`")) {
			t.Errorf("the manual lacks the column %s: %v", column, err)
		}
	}
}

func TestRowHasOnlyTheCertificateOfItsToken(t *testing.T) {
	k := Key{Certificates: []Certificate{{SHA256: "bb22", Serial: "2"}, {SHA256: "aa11", Serial: "1"}}}
	for _, stored := range [][]string{{"aa", "bb"}, {"aa"}, nil} {
		k.Copies = append(k.Copies, Copy{Token: &Token{}, certificates: stored})
	}

	for i, r := range keyRows(k) {
		want := [][]string{k.Certificates[0].cells(), k.Certificates[1].cells(), nil}[i]
		lacks := strings.Contains(strings.Join(r.notes, " "), "lacks the current certificate")
		if !slices.Equal(r.certificate, want) || lacks != (i > 0) {
			t.Errorf("token %d: %q, %q", i, r.certificate, r.notes)
		}
	}
}

func TestClosedClientsAreMarked(t *testing.T) {
	s := statetest.New(1, 1, 1, now)
	s.Clients = map[string]model.Client{}
	for _, c := range []model.Client{
		{Name: "a", Closed: true, ClosedByEvent: model.OnPurpose}, {Name: "b", OpenUntil: now.Add(-time.Second)}, {Name: "c", OpenUntil: now.Add(time.Hour)},
	} {
		c.Slot = slot
		c.Uses = model.KeyKinds()
		c.Until = now.AddDate(1, 0, 0)
		s.Clients[c.Name] = c
	}

	if got := inventoryOf(s).Keys[0].Programs; !slices.Equal(got, []string{"client a (closed)", "client b (closed)", "client c"}) {
		t.Errorf("the programs are %q", got)
	}
}

func TestCarriedBackupIsNamed(t *testing.T) {
	s := statetest.WithCarried(statetest.OnNodesOnly(statetest.New(1, 1, 2, time.Time{})), "safe 7")
	k := inventoryOf(s).Keys[0]
	if detail := k.backupWords(); k.backupStatus() != string(catalog.Good) || !strings.Contains(detail, "safe 7") || !strings.Contains(detail, "anna") {
		t.Errorf("the backup is %s: %s", k.backupStatus(), detail)
	}
}

// officialSchema compiles the schema of CycloneDX 1.6 from testdata.
func officialSchema(t *testing.T) *jsonschema.Schema {
	const address = "http://cyclonedx.org/schema/"
	compiler := jsonschema.NewCompiler()
	compiler.AssertFormat()
	for _, name := range []string{"bom-1.6.schema.json", "jsf-0.82.schema.json", "spdx.schema.json"} {
		content, err := os.ReadFile(filepath.Join("testdata", "cyclonedx", name))
		if err == nil {
			err = compiler.AddResource(address+name, decoded(t, content))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return compiler.MustCompile(address + "bom-1.6.schema.json")
}

func decoded(t *testing.T, content []byte) any {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	return document
}

func TestCycloneDX(t *testing.T) {
	schema := officialSchema(t)
	content := written(t, inventoryOf(sample()).WriteCycloneDX)
	for _, file := range [][]byte{content, written(t, inventoryOf(statetest.New(1, 0, 0, now)).WriteCycloneDX)} {
		if err := schema.Validate(decoded(t, file)); err != nil {
			t.Error(err)
		}
	}
	if schema.Validate(decoded(t, bytes.Replace(content, []byte(`"private-key"`), []byte(`"private"`), 1))) == nil {
		t.Error("the schema accepts an unknown type of key")
	}

	var bom cdx.BOM
	if err := json.Unmarshal(content, &bom); err != nil {
		t.Fatal(err)
	}
	components := map[string]cdx.Component{}
	var references []string
	for _, c := range *bom.Components {
		if _, twice := components[c.BOMRef]; twice {
			t.Errorf("two components are %s", c.BOMRef)
		}
		components[c.BOMRef] = c
		if p := c.CryptoProperties; p != nil && p.CertificateProperties != nil && p.CertificateProperties.SubjectPublicKeyRef != "" {
			references = append(references, string(p.CertificateProperties.SubjectPublicKeyRef))
		}
	}
	if len(*bom.Dependencies) != len(components) {
		t.Errorf("%d of %d components have a list of dependencies", len(*bom.Dependencies), len(components))
	}
	for _, d := range *bom.Dependencies {
		references = append(append(references, d.Ref), *d.Dependencies...)
	}
	for _, ref := range references {
		if _, found := components[ref]; !found {
			t.Errorf("no component is %s", ref)
		}
	}

	secret := components[keyRef(slot, testKey(3).Fingerprint)]
	m := secret.CryptoProperties.RelatedCryptoMaterialProperties
	if secret.Name != formula || m.Type != cdx.RelatedCryptoMaterialTypeSecretKey || *m.Size != 256 {
		t.Errorf("the secret key is %s: %+v", secret.Name, m)
	}
	if m := components[keyRef(slot, testKey(4).Fingerprint)].CryptoProperties.RelatedCryptoMaterialProperties; m.State != cdx.CryptoKeyStateDestroyed {
		t.Errorf("the destroyed key is %+v", m)
	}
}

func TestHiddenSlotIsLeftOut(t *testing.T) {
	view := views.Hiding(sample(), []string{slot, "former"})
	inv := inventoryOf(view)
	both := string(written(t, inv.WriteCSV)) + string(written(t, inv.WriteCycloneDX))
	for _, secret := range []string{slot, "former", "partition", "ejbca", "client ci", "CN=", "key-0005", "key-0008", testKey(0).Fingerprint} {
		if strings.Contains(both, secret) {
			t.Errorf("the files have %q", secret)
		}
	}
	if !strings.Contains(both, "Slot02") {
		t.Error("the files lack the visible slot")
	}
}

// processorTime returns the least time that the thread needs for both files. Unlike the clock, it does not depend on other programs.
func processorTime(t *testing.T, keys int) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_THREAD, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}

	s := withCertificates(statetest.New(3, 1, keys, now))
	var times []time.Duration
	for range 2 {
		before := used()
		inv := inventoryOf(s)
		if inv.WriteCSV(io.Discard) != nil || inv.WriteCycloneDX(io.Discard) != nil || len(inv.Certificates) != 5*keys {
			t.Fatalf("%d keys have %d certificates, or cannot be written", keys, len(inv.Certificates))
		}
		times = append(times, used()-before)
	}
	return slices.Min(times)
}

// A step that is quadratic would take a hundred times as long. The limit leaves room for caches and the garbage collector.
func TestTimeIsLinear(t *testing.T) {
	testenv.Extended(t)
	small := processorTime(t, 500)
	large := processorTime(t, 5000)
	t.Logf("500 keys take %v, and 5,000 take %v", small, large)
	if large > 25*small {
		t.Error("ten times the keys take more than 25 times as long")
	}
}
