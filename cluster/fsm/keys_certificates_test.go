package fsm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func certificateAct(id, name, key, kind string) *commands.BeginAct {
	return &commands.BeginAct{
		ID:         id,
		Act:        name,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: model.MayManageKeys,
		Keys:       model.ListOf(model.ActKey{Fingerprint: key}),
		Kinds:      model.ListOf(kind),
	}
}

func keeps(node, as, der, next string) step {
	r := model.CertificateRecord{Slot: "payments", Key: "key-1", As: as, DER: [][]byte{[]byte(der)}, Next: fmt.Sprintf("%x", sha256.Sum256([]byte(next)))}
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.KeepCertificate{Record: r}}
}

func keptTexts(s *state.State, as string) (list []string) {
	for _, r := range s.Certificates.Of("payments", "key-1", as) {
		list = append(list, string(r.DER[0]))
	}
	return list
}

func TestCertificateRecords(t *testing.T) {
	s := ruled(t)
	s.Policies = nil
	if _, err := try(t, s, keeps("node1", model.KeptEarlier, "a", "b")); !isCode(err, model.Conflict) {
		t.Errorf("without an act: %v", err)
	}
	s = play(t, s, step{"node1", anna, certificateAct("one", commands.ActCertificateImport, "key-1", model.UseCA)})
	for name, st := range map[string]step{"another node": keeps("node2", model.KeptEarlier, "a", "b"),
		"issued by an import": keeps("node1", model.KeptIssued, "a", "")} {
		if _, err := try(t, s, st); !isCode(err, model.Conflict) {
			t.Errorf("%s: %v", name, err)
		}
	}

	s = play(t, s, keeps("node1", model.KeptEarlier, "a", "b"), step{"node2", anna, certificateAct("two", model.ActCertificateIssue, "key-1", model.UseCA)})
	if r := s.Certificates.Of("payments", "key-1", model.KeptEarlier)[0]; r.By != anna.String() || r.Node != "node1" || r.Time.IsZero() {
		t.Errorf("the record: %+v", r)
	}
	if _, err := try(t, s, keeps("node2", model.KeptEarlier, "a", "c")); !isCode(err, model.Changed) {
		t.Errorf("two renewals at once: %v", err)
	}
	play(t, s, keeps("node2", model.KeptEarlier, "a", "b"))                                              // the same import on both
	play(t, s, keeps("node1", model.KeptEarlier, "b", "a"), keeps("node2", model.KeptEarlier, "a", "c")) // after it was put back
	later := *s
	later.Index += uint64(model.RenewalLockTime / time.Second) // see try
	play(t, &later, keeps("node2", model.KeptEarlier, "a", "c"))

	s = play(t, s, keeps("node1", model.KeptEarlier, "b", "a"), keeps("node1", model.KeptEarlier, "a", "0"))
	for n := range 25 {
		s = play(t, s, keeps("node2", model.KeptEarlier, fmt.Sprint(n), fmt.Sprint(n+1)), keeps("node2", model.KeptIssued, fmt.Sprint(n), ""),
			keeps("node2", model.KeptRequest, fmt.Sprint(n), ""))
	}
	if earlier := keptTexts(s, model.KeptEarlier); len(earlier) != 10 || earlier[0] != "a" || earlier[1] != "16" {
		t.Errorf("earlier: %q", earlier)
	}
	if issued, request := keptTexts(s, model.KeptIssued), keptTexts(s, model.KeptRequest); len(issued) != 20 || issued[0] != "5" ||
		!slices.Equal(request, []string{"24"}) {
		t.Errorf("issued %q, request %q", issued, request)
	}

	restored, err := AfterRestore(s, model.Restoring{Generation: model.NewID(), Node: s.Nodes["node1"], Open: s.Holders(model.SecurityOfficer)},
		model.Meta{Time: epoch, Node: "node1", Actor: console})
	if err != nil || len(restored.Certificates) != len(s.Certificates) {
		t.Errorf("a restore loses records: %v", err)
	}
	s = play(t, s, step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}})
	if len(s.Certificates) == 0 {
		t.Error("the records are gone while the order can be withdrawn")
	}
	s = play(t, s, step{"node1", daemon1, &commands.ReportDestroyed{Slot: "payments", Key: "key-1"}})
	if _, err := try(t, s, keeps("node2", model.KeptIssued, "late", "")); len(s.Certificates) > 0 || err == nil {
		t.Errorf("%d records outlast their key, and another one: %v", len(s.Certificates), err)
	}
}

func TestRecordsOfCAKeysGoLast(t *testing.T) {
	large := [][]byte{make([]byte, model.MaxKeptSize)}
	list := model.CertificateRecords{{Slot: "payments", Key: "key-1", As: model.KeptEarlier, DER: large}}
	for n := range model.MaxKeptTotal / model.MaxKeptSize {
		list = append(list, model.CertificateRecord{Slot: "payments", Key: fmt.Sprint("server-", n), As: model.KeptEarlier, DER: large})
	}
	if left := state.TrimmedRecords(list, ruled(t)); len(left) != len(list)-1 || left[0].Key != "key-1" || left[1].Key != "server-1" {
		t.Errorf("%d of %d are left, first %s and %s", len(left), len(list), left[0].Key, left[1].Key)
	}
}

func TestChangeOfPurposeNeedsApproval(t *testing.T) {
	bare := func(fp, use string) model.Held {
		h := testHeld(fp)
		h.Certificates = 0
		h.Certs = ""
		h.Use = use
		return h
	}

	server := testHeld("server")
	server.Use = ""
	report := func(put ...model.Held) step {
		return step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: put}}
	}
	s := unruled(t, ruled(t), report(bare("new", model.UseCA), bare("chosen", model.UseCA), testHeld("bared"), server), report(bare("bared", model.UseCA)),
		step{"node1", anna, certificateAct("one", commands.ActKeyCreate, "chosen", model.UseCA)},
		step{"node1", daemon1, &commands.KeepCertificate{Record: model.CertificateRecord{Slot: "payments", Key: "chosen", As: model.KeptPurpose}}})

	for _, c := range []struct {
		key, kind string
		changes   bool
	}{
		{"key-1", model.UseCA, false}, {"key-1", model.UseOther, true}, {"key-1", model.UseOCSP, true}, {"server", model.UseOther, false},
		{"server", model.UseCA, true},
		{"new", model.UseOther, false}, {"chosen", model.UseOther, true}, {"bared", model.UseOther, true},
	} {
		for _, policy := range []string{model.ActCertificateIssue, model.ActSigningAdd} {
			s.Policies = map[string]model.Policy{policy: {Act: policy, Needs: 1, Role: model.Auditor}}
			for _, act := range []string{commands.ActCertificateImport, model.ActCertificateIssue} {
				_, err := try(t, s, step{"node1", anna, certificateAct("two", act, c.key, c.kind)})
				if wants := c.changes || act == policy; wants != isCode(err, model.NeedsApproval) || (!wants && err != nil) {
					t.Errorf("%s for %s as %s under a policy on %s: %v", act, c.key, c.kind, policy, err)
				}
			}
		}
	}

	withClient := *s
	withClient.Clients = map[string]model.Client{"build": {Name: "build", Slot: "payments", Uses: []string{model.UseOther}}}
	if !withClient.ChangesPurpose("payments", "new", model.UseOther) || withClient.ChangesPurpose("payments", "new", model.UseOCSP) {
		t.Error("the first certificate of a CA key changes its purpose exactly if a signing client gets the key by it")
	}

	signed := certificateAct("two", model.ActCertificateIssue, "server", model.UseOther)
	signed.Signer = "root"
	data, _ := json.Marshal(signed)

	request := model.Approval{Kind: signed.Kind(), Act: model.ActCertificateIssue, Slot: "payments", Data: data}
	for slots, may := range map[string]bool{"payments": false, "root": false, "payments root": true, "": true} {
		if s.Eligible(model.Account{Name: "heidi", Roles: []model.RoleGrant{{Role: model.Auditor, Slots: strings.Fields(slots)}}}, request, model.Auditor) != may {
			t.Errorf("an approver for the slots %q may approve what a key in another slot signs: %v", slots, !may)
		}
	}

	change := certificateAct("two", commands.ActCertificateImport, "key-1", model.UseOther)
	play(t, s, asks("purpose", "node1", anna, change), approves("heidi", "purpose", "node1", anna, change), step{"node1", anna, change})

	older := s.Nodes["node2"]
	older.Protocol = 3
	s.Nodes = cow.With(s.Nodes, "node2", older)
	if _, err := try(t, s, step{"node1", anna, change}); err != nil {
		t.Errorf("in a log of protocol 3, the change needs no approval: %v", err)
	}
}

// The current certificate of a key is its only copy, so other records make room.
func TestCurrentCertificatesStay(t *testing.T) {
	largest := make([]byte, model.MaxKeptSize)
	record := func(key int, as string) model.CertificateRecord {
		return model.CertificateRecord{Slot: "ca", Key: fmt.Sprint(key), As: as, DER: [][]byte{largest}}
	}

	var list model.CertificateRecords
	for key := 0; list.Fits(record(key, model.KeptCurrent)); key++ {
		list = list.With(record(key, model.KeptCurrent))
	}

	current := len(list)
	if !list.Fits(record(0, model.KeptCurrent)) {
		t.Error("there is no room for a renewal")
	}

	for key := range 2 * current {
		list = append(list, record(key, model.KeptIssued))
	}

	if list = state.TrimmedRecords(list, &state.State{}); len(list) != 2*current || len((&state.State{Certificates: list}).CurrentCertificates("ca")) != current {
		t.Errorf("%d records, of which %d of %d are current", len(list), len((&state.State{Certificates: list}).CurrentCertificates("ca")), current)
	}
}
