package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// reported is key-1 as a node finds it: with a certificate that has the digits and states the use, or without one.
func reported(digits, use string) Held {
	h := testHeld("key-1")
	h.Certs = Certs(strings.Repeat(digits, CertDigest/2))
	h.Stored = digits
	h.Use = use
	if digits == "" {
		h.Certificates = 0
	}
	if use == UseCA && digits != "" {
		h.Summaries = ListOf(CertificateSummary{SHA256: strings.Repeat(digits, 32), CA: true})
	}
	return h
}

func reportsKey(node string, h Held) step {
	return step{node, Actor{Kind: ByNode, Name: node}, &ReportKeys{Slot: "payments", Put: []Held{h}, Complete: true}}
}

// purposeBase has key-1 on two nodes.
func purposeBase(t *testing.T, h Held) *State {
	return play(t, new(State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{person("vera", RoleGrant{Role: Auditor}),
		{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}}, {"node2", anna, &PutSeat{Slot: "payments", Seat: testSeat("200")}},
		reportsKey("node1", h), reportsKey("node2", h)})...)
}

func wantPurpose(t *testing.T, when string, s *State, want string) {
	t.Helper()
	if got := s.KeyKind("payments", "key-1"); got != want {
		t.Errorf("%s: the purpose is %q, want %q", when, got, want)
	}
}

func TestReportsOnlyTightenPurposes(t *testing.T) {
	s := purposeBase(t, reported("", UseCA))
	s = play(t, s, reportsKey("node1", reported("aa", "")), reportsKey("node2", reported("aa", "")))
	wantPurpose(t, "with another key's certificate", s, UseCA)
	if again, _ := s.Report("payments", "node1", slices.Values([]Held{reported("aa", "")}), nil, 0); len(again) > 0 {
		t.Errorf("the node reports the same token again: %+v", again[0].Put)
	}

	for _, h := range []Held{reported("aa", ""), reported("aa", UseOCSP), reported("cc", ""), reported("cc", UseCA)} {
		for _, s := range []*State{s, purposeBase(t, reported("aa", ""))} {
			want, _ := s.Report("payments", "node1", slices.Values([]Held{h}), nil, 0)
			if got, _ := s.ReportAgain("payments", "node1", slices.Values([]Held{h}), nil, 0); !reflect.DeepEqual(got, want) {
				t.Errorf("%+v is reported again as %+v, want %+v", h, got, want)
			}
		}
	}

	remove := &ReportKeys{Slot: "payments", Remove: []string{"key-1"}}
	s = play(t, s, step{"node1", daemon1, remove}, step{"node2", daemon2, remove}, reportsKey("node1", reported("bb", "")))
	wantPurpose(t, "deleted and put back", s, UseCA)

	s = play(t, purposeBase(t, reported("", "")), reportsKey("node2", reported("cc", UseCA)))
	wantPurpose(t, "with a CA certificate on one node", s, UseCA)
	wantPurpose(t, "without that node", play(t, s, step{"node1", anna, &RemoveNode{Node: "node2"}}), UseCA)
}

func TestCertificateLoosensPurpose(t *testing.T) {
	keep := step{"node1", daemon1, &KeepCertificate{CertificateRecord{Slot: "payments", Key: "key-1", As: KeptPurpose}}}
	begin := func(act string) step {
		return step{"node1", anna, &BeginAct{ID: "act", Act: act, Object: "slot/payments", Slot: "payments", Permission: MayManageKeys,
			Kinds: ListOf(UseOther), Keys: ListOf(ActKey{Fingerprint: "key-1", Label: "ca-2026"})}}
	}
	wantPurpose(t, "after a request", play(t, purposeBase(t, reported("cc", UseCA)), begin(certificateRequest), keep), UseCA)

	s := play(t, purposeBase(t, reported("cc", UseCA)), begin(certificateImport))
	wantPurpose(t, "before the certificate is stored", s, UseCA)
	s = play(t, s, keep, reportsKey("node1", reported("aa", "")), reportsKey("node2", reported("cc", UseCA)))
	wantPurpose(t, "while a node still has the earlier certificate", s, UseOther)
	wantPurpose(t, "with a new CA certificate", play(t, s, reportsKey("node2", reported("dd", UseCA))), UseCA)
}

func TestSetPurpose(t *testing.T) {
	set := func(label, use string) step {
		return step{"node1", anna, &SetPurpose{Slot: "payments", Key: "key-1", Label: label, Use: use}}
	}
	s := purposeBase(t, reported("", UseCA))
	wantReason(t, "the same purpose", s, set("ca-2026", UseCA), "purpose-same")
	wantReason(t, "another label", s, set("test", UseOther), "purpose-renamed")
	wantReason(t, "against its certificate", play(t, s, reportsKey("node2", reported("cc", UseCA))), set("ca-2026", UseOther), "purpose-certified")
	ruled := play(t, s, step{"node1", anna, &SetPolicy{Act: signingAdd, Needs: 1, Role: Auditor}})
	wantReason(t, "under a policy", ruled, set("ca-2026", UseOther), "needs-approval")
	s = play(t, s, set("ca-2026", UseOther), reportsKey("node2", reported("", "")))
	wantPurpose(t, "after the command", s, UseOther)
}

func TestNewKeyPurpose(t *testing.T) {
	c := pkcs11Client("ejbca", RightCreate)
	s := play(t, purposeBase(t, reported("", UseCA)), step{"node1", anna, &AddSigningClient{Client: c}},
		step{"node1", anna, &SetPolicy{Act: signingAdd, Needs: 1, Role: Auditor}})
	if kind, _ := s.NewKeyPurpose(c); kind != UseCA {
		t.Errorf("by default, its keys are for %q", kind)
	}
	c.NewKeys = UseOther
	if kind, _ := s.NewKeyPurpose(c); kind != UseOther {
		t.Errorf("despite the officer's choice, its keys are for %q", kind)
	}
	change := &ChangeSigningClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute, Rights: c.Rights,
		NewKeys: UseOther, Replaces: s.SigningClients[c.Name].Version}
	wantReason(t, "choosing a less strict purpose", s, step{"node1", anna, change}, "needs-approval")
}
