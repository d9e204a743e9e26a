package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/views"
)

func TestVanishedCertificates(t *testing.T) {
	bare := func(node string) step {
		h := testHeld("ksk")
		h.Certs = ""
		h.Certificates = 0
		h.Summaries = model.List[model.CertificateSummary]{}
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "zones", Put: []model.Held{h}, Deleted: []string{"ksk"}}}
	}

	gone := func(more ...step) []step {
		return slices.Concat([]step{bare("node1"), bare("node2"), bare("node3")}, more)
	}

	confirm := step{"node1", anna, &commands.ConfirmLoss{Slot: "zones", Keys: []string{"ksk"}, Reason: "a test", Certificates: true}}
	for name, c := range map[string]struct {
		steps []step
		want  int
	}{
		"a node still has it":      {gone()[:2], 0},
		"gone everywhere":          {gone(), 1},
		"gone with a copy":         {append(gone()[:2], deletes("node3", "ksk")), 1},
		"gone with a node":         {append(gone()[:2], step{"node1", anna, &commands.RemoveNode{Node: "node3"}}), 1},
		"back":                     {gone(lists("node2", "ksk")), 0},
		"confirmed":                {gone(confirm), 0},
		"confirmed, back and gone": {gone(confirm, lists("node2", "ksk"), bare("node2")), 1},
		"the key is destroyed":     {gone(step{"node1", anna, &commands.DestroyKey{Slot: "zones", Key: "ksk", Label: "ca-2026"}}), 0},
		"a person has decided":     {slices.Insert(gone(), 1, step{"node1", anna, &commands.ConfirmDeletions{Slot: "zones", Keys: []string{"ksk"}}}), 0},
	} {
		s := play(t, zones(t, "ksk"), c.steps...)
		if got := s.VanishedCertificates(); len(got) != c.want {
			t.Errorf("%s: %+v", name, got)
		}
		if after, err := try(t, s, confirm); (err == nil) != (c.want > 0) || (err == nil && len(after.Destroyed) > 0) {
			t.Errorf("%s: confirming the loss: %v", name, err)
		}
		if hidden := views.Hiding(s, []string{"zones"}).Uncertified; len(hidden) > 0 {
			t.Errorf("%s: an isolated slot shows %+v", name, hidden)
		}
	}
}

// An offline node must not delay the alert for a certificate that it will remove when it is back.
func TestOrderedRemovalCountsAsDone(t *testing.T) {
	h := model.Held{Certs: "0a", Summaries: model.ListOf(model.CertificateSummary{SHA256: "0a"}, model.CertificateSummary{SHA256: "0b", Foreign: true})}
	if !h.Certified(nil) || !h.Certified(map[string]model.CertificateOrder{"0a": {DER: []byte{1}}}) || h.Certified(map[string]model.CertificateOrder{"0a": {}}) {
		t.Error("only an order without DER takes the certificate")
	}
}
