package fsm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func certificateAct(id, name, key, kind string) *BeginAct {
	return &BeginAct{
		ID:         id,
		Act:        name,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: MayManageKeys,
		Keys:       ListOf(ActKey{Fingerprint: key}),
		Kinds:      ListOf(kind),
	}
}

func keeps(node, as, der, next string) step {
	r := CertificateRecord{Slot: "payments", Key: "key-1", As: as, DER: [][]byte{[]byte(der)}, Next: fmt.Sprintf("%x", sha256.Sum256([]byte(next)))}
	return step{node, Actor{Kind: ByNode, Name: node}, &KeepCertificate{r}}
}

func keptTexts(s *State, as string) (list []string) {
	for _, r := range s.Certificates.Of("payments", "key-1", as) {
		list = append(list, string(r.DER[0]))
	}
	return list
}

func TestCertificateRecords(t *testing.T) {
	s := ruled(t)
	s.Policies = nil
	if _, err := try(t, s, keeps("node1", KeptEarlier, "a", "b")); !isCode(err, Conflict) {
		t.Errorf("without an act: %v", err)
	}
	s = play(t, s, step{"node1", anna, certificateAct("one", certificateImport, "key-1", UseCA)})
	for name, st := range map[string]step{"another node": keeps("node2", KeptEarlier, "a", "b"), "issued by an import": keeps("node1", KeptIssued, "a", "")} {
		if _, err := try(t, s, st); !isCode(err, Conflict) {
			t.Errorf("%s: %v", name, err)
		}
	}

	s = play(t, s, keeps("node1", KeptEarlier, "a", "b"), step{"node2", anna, certificateAct("two", certificateIssue, "key-1", UseCA)})
	if r := s.Certificates.Of("payments", "key-1", KeptEarlier)[0]; r.By != anna.String() || r.Node != "node1" || r.Time.IsZero() {
		t.Errorf("the record: %+v", r)
	}
	if _, err := try(t, s, keeps("node2", KeptEarlier, "a", "c")); !isCode(err, Changed) {
		t.Errorf("two renewals at once: %v", err)
	}
	play(t, s, keeps("node2", KeptEarlier, "a", "b"))                                        // the same import on both
	play(t, s, keeps("node1", KeptEarlier, "b", "a"), keeps("node2", KeptEarlier, "a", "c")) // after it was put back
	later := *s
	later.Index += uint64(renewalLockTime / time.Second) // see try
	play(t, &later, keeps("node2", KeptEarlier, "a", "c"))

	s = play(t, s, keeps("node1", KeptEarlier, "b", "a"), keeps("node1", KeptEarlier, "a", "0"))
	for n := range 25 {
		s = play(t, s, keeps("node2", KeptEarlier, fmt.Sprint(n), fmt.Sprint(n+1)), keeps("node2", KeptIssued, fmt.Sprint(n), ""),
			keeps("node2", KeptRequest, fmt.Sprint(n), ""))
	}
	if earlier := keptTexts(s, KeptEarlier); len(earlier) != 10 || earlier[0] != "a" || earlier[1] != "16" {
		t.Errorf("earlier: %q", earlier)
	}
	if issued, request := keptTexts(s, KeptIssued), keptTexts(s, KeptRequest); len(issued) != 20 || issued[0] != "5" || !slices.Equal(request, []string{"24"}) {
		t.Errorf("issued %q, request %q", issued, request)
	}

	restored, err := AfterRestore(s, Restoring{Generation: NewID(), Node: s.Nodes["node1"], Open: s.holders(SecurityOfficer)},
		Meta{Time: epoch, Node: "node1", Actor: console})
	if err != nil || len(restored.Certificates) != len(s.Certificates) {
		t.Errorf("a restore loses records: %v", err)
	}
	s = play(t, s, step{"node1", anna, &DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}})
	if len(s.Certificates) == 0 {
		t.Error("the records are gone while the order can be withdrawn")
	}
	s = play(t, s, step{"node1", daemon1, &ReportDestroyed{Slot: "payments", Key: "key-1"}})
	if _, err := try(t, s, keeps("node2", KeptIssued, "late", "")); len(s.Certificates) > 0 || err == nil {
		t.Errorf("%d records outlast their key, and another one: %v", len(s.Certificates), err)
	}
}

func TestRecordsOfCAKeysGoLast(t *testing.T) {
	large := [][]byte{make([]byte, MaxKeptSize)}
	list := CertificateRecords{{Slot: "payments", Key: "key-1", As: KeptEarlier, DER: large}}
	for n := range maxKeptTotal / MaxKeptSize {
		list = append(list, CertificateRecord{Slot: "payments", Key: fmt.Sprint("server-", n), As: KeptEarlier, DER: large})
	}
	if left := list.Trimmed(ruled(t)); len(left) != len(list)-1 || left[0].Key != "key-1" || left[1].Key != "server-1" {
		t.Errorf("%d of %d are left, first %s and %s", len(left), len(list), left[0].Key, left[1].Key)
	}
}

func TestChangeOfPurposeNeedsApproval(t *testing.T) {
	bare := func(fp, use string) Held {
		h := testHeld(fp)
		h.Certificates = 0
		h.Certs = ""
		h.Use = use
		return h
	}

	server := testHeld("server")
	server.Use = ""
	report := func(put ...Held) step { return step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: put}} }
	s := unruled(t, ruled(t), report(bare("new", UseCA), bare("chosen", UseCA), testHeld("bared"), server), report(bare("bared", UseCA)),
		step{"node1", anna, certificateAct("one", keyCreate, "chosen", UseCA)},
		step{"node1", daemon1, &KeepCertificate{CertificateRecord{Slot: "payments", Key: "chosen", As: KeptPurpose}}})

	for _, c := range []struct {
		key, kind string
		changes   bool
	}{
		{"key-1", UseCA, false}, {"key-1", UseOther, true}, {"key-1", UseOCSP, true}, {"server", UseOther, false}, {"server", UseCA, true},
		{"new", UseOther, false}, {"chosen", UseOther, true}, {"bared", UseOther, true},
	} {
		for _, policy := range []string{certificateIssue, signingAdd} {
			s.Policies = map[string]Policy{policy: {Act: policy, Needs: 1, Role: Auditor}}
			for _, act := range []string{certificateImport, certificateIssue} {
				_, err := try(t, s, step{"node1", anna, certificateAct("two", act, c.key, c.kind)})
				if wants := c.changes || act == policy; wants != isCode(err, NeedsApproval) || (!wants && err != nil) {
					t.Errorf("%s for %s as %s under a policy on %s: %v", act, c.key, c.kind, policy, err)
				}
			}
		}
	}

	withClient := *s
	withClient.SigningClients = map[string]SigningClient{"build": {Name: "build", Slot: "payments", Uses: []string{UseOther}}}
	if !withClient.ChangesPurpose("payments", "new", UseOther) || withClient.ChangesPurpose("payments", "new", UseOCSP) {
		t.Error("the first certificate of a CA key changes its purpose exactly if a signing client gets the key by it")
	}

	signed := certificateAct("two", certificateIssue, "server", UseOther)
	signed.Signer = "root"
	data, _ := json.Marshal(signed)

	request := Approval{Kind: signed.Kind(), Act: certificateIssue, Slot: "payments", Data: data}
	for slots, may := range map[string]bool{"payments": false, "root": false, "payments root": true, "": true} {
		if s.eligible(Account{Name: "heidi", Roles: []RoleGrant{{Role: Auditor, Slots: strings.Fields(slots)}}}, request, Auditor) != may {
			t.Errorf("an approver for the slots %q may approve what a key in another slot signs: %v", slots, !may)
		}
	}

	change := certificateAct("two", certificateImport, "key-1", UseOther)
	play(t, s, asks("purpose", "node1", anna, change), approves("heidi", "purpose", "node1", anna, change), step{"node1", anna, change})

	older := s.Nodes["node2"]
	older.Protocol = 3
	s.Nodes = with(s.Nodes, "node2", older)
	if _, err := try(t, s, step{"node1", anna, change}); err != nil {
		t.Errorf("in a log of protocol 3, the change needs no approval: %v", err)
	}
}

// The current certificate of a key is its only copy, so other records make room.
func TestCurrentCertificatesStay(t *testing.T) {
	largest := make([]byte, MaxKeptSize)
	record := func(key int, as string) CertificateRecord {
		return CertificateRecord{Slot: "ca", Key: fmt.Sprint(key), As: as, DER: [][]byte{largest}}
	}

	var list CertificateRecords
	for key := 0; list.fits(record(key, KeptCurrent)); key++ {
		list = list.With(record(key, KeptCurrent))
	}

	current := len(list)
	if !list.fits(record(0, KeptCurrent)) {
		t.Error("there is no room for a renewal")
	}

	for key := range 2 * current {
		list = append(list, record(key, KeptIssued))
	}

	if list = list.Trimmed(&State{}); len(list) != 2*current || len((&State{Certificates: list}).CurrentCertificates("ca")) != current {
		t.Errorf("%d records, of which %d of %d are current", len(list), len((&State{Certificates: list}).CurrentCertificates("ca")), current)
	}
}
