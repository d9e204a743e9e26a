package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// reported is key-1 as a node finds it: with a certificate that has the digits and states the use, or without one.
func reported(digits, use string) model.Held {
	h := testHeld("key-1")
	h.Certs = model.Certs(strings.Repeat(digits, model.CertDigestLength/2))
	h.Stored = digits
	h.Use = use
	if digits == "" {
		h.Certificates = 0
	}
	if use == model.UseCA && digits != "" {
		h.Summaries = model.ListOf(model.CertificateSummary{SHA256: strings.Repeat(digits, 32), CA: true})
	}
	return h
}

func reportsKey(node string, h model.Held) step {
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "payments", Put: []model.Held{h}, Complete: true}}
}

// purposeBase has key-1 on two nodes.
func purposeBase(t *testing.T, h model.Held) *state.State {
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3),
		[]step{person("vera", model.RoleGrant{Role: model.Auditor}),
			{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}}, {"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
			reportsKey("node1", h), reportsKey("node2", h)})...)
}

func wantPurpose(t *testing.T, when string, s *state.State, want string) {
	t.Helper()
	if got := s.KeyKind("payments", "key-1"); got != want {
		t.Errorf("%s: the purpose is %q, want %q", when, got, want)
	}
}

func TestReportsOnlyTightenPurposes(t *testing.T) {
	s := purposeBase(t, reported("", model.UseCA))
	s = play(t, s, reportsKey("node1", reported("aa", "")), reportsKey("node2", reported("aa", "")))
	wantPurpose(t, "with another key's certificate", s, model.UseCA)
	if again, _ := s.Report("payments", "node1", slices.Values([]model.Held{reported("aa", "")}), nil, 0); len(again) > 0 {
		t.Errorf("the node reports the same token again: %+v", again[0].Put)
	}

	for _, h := range []model.Held{reported("aa", ""), reported("aa", model.UseOCSP), reported("cc", ""), reported("cc", model.UseCA)} {
		for _, s := range []*state.State{s, purposeBase(t, reported("aa", ""))} {
			want, _ := s.Report("payments", "node1", slices.Values([]model.Held{h}), nil, 0)
			if got, _ := s.ReportAgain("payments", "node1", slices.Values([]model.Held{h}), nil, 0); !reflect.DeepEqual(got, want) {
				t.Errorf("%+v is reported again as %+v, want %+v", h, got, want)
			}
		}
	}

	remove := &commands.ReportKeys{Slot: "payments", Remove: []string{"key-1"}}
	s = play(t, s, step{"node1", daemon1, remove}, step{"node2", daemon2, remove}, reportsKey("node1", reported("bb", "")))
	wantPurpose(t, "deleted and put back", s, model.UseCA)

	s = play(t, purposeBase(t, reported("", "")), reportsKey("node2", reported("cc", model.UseCA)))
	wantPurpose(t, "with a CA certificate on one node", s, model.UseCA)
	wantPurpose(t, "without that node", play(t, s, step{"node1", anna, &commands.RemoveNode{Node: "node2"}}), model.UseCA)
}

func TestCertificateLoosensPurpose(t *testing.T) {
	keep := step{"node1", daemon1, &commands.KeepCertificate{Record: model.CertificateRecord{Slot: "payments", Key: "key-1", As: model.KeptPurpose}}}
	begin := func(act string) step {
		return step{"node1", anna, &commands.BeginAct{ID: "act", Act: act, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys,
			Kinds: model.ListOf(model.UseOther), Keys: model.ListOf(model.ActKey{Fingerprint: "key-1", Label: "ca-2026"})}}
	}
	wantPurpose(t, "after a request", play(t, purposeBase(t, reported("cc", model.UseCA)), begin(commands.ActCertificateRequest), keep), model.UseCA)

	s := play(t, purposeBase(t, reported("cc", model.UseCA)), begin(commands.ActCertificateImport))
	wantPurpose(t, "before the certificate is stored", s, model.UseCA)
	s = play(t, s, keep, reportsKey("node1", reported("aa", "")), reportsKey("node2", reported("cc", model.UseCA)))
	wantPurpose(t, "while a node still has the earlier certificate", s, model.UseOther)
	wantPurpose(t, "with a new CA certificate", play(t, s, reportsKey("node2", reported("dd", model.UseCA))), model.UseCA)
}

func TestSetPurpose(t *testing.T) {
	set := func(label, use string) step {
		return step{"node1", anna, &commands.SetPurpose{Slot: "payments", Key: "key-1", Label: label, Use: use}}
	}
	s := purposeBase(t, reported("", model.UseCA))
	wantReason(t, "the same purpose", s, set("ca-2026", model.UseCA), "purpose-same")
	wantReason(t, "another label", s, set("test", model.UseOther), "purpose-renamed")
	wantReason(t, "against its certificate", play(t, s, reportsKey("node2", reported("cc", model.UseCA))), set("ca-2026", model.UseOther), "purpose-certified")
	ruled := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	wantReason(t, "under a policy", ruled, set("ca-2026", model.UseOther), "needs-approval")
	s = play(t, s, set("ca-2026", model.UseOther), reportsKey("node2", reported("", "")))
	wantPurpose(t, "after the command", s, model.UseOther)
}

func TestNewKeyPurpose(t *testing.T) {
	c := pkcs11Client("ejbca", model.RightCreate)
	s := play(t, purposeBase(t, reported("", model.UseCA)), step{"node1", anna, &commands.AddClient{Client: c}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	if kind, _ := s.NewKeyPurpose(c); kind != model.UseCA {
		t.Errorf("by default, its keys are for %q", kind)
	}
	c.NewKeys = model.UseOther
	if kind, _ := s.NewKeyPurpose(c); kind != model.UseOther {
		t.Errorf("despite the officer's choice, its keys are for %q", kind)
	}
	change := &commands.ChangeClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute, Rights: c.Rights,
		NewKeys: model.UseOther, Replaces: s.Clients[c.Name].Version}
	wantReason(t, "choosing a less strict purpose", s, step{"node1", anna, change}, "needs-approval")
}
