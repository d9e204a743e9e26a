package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// The audit trail is a hash chain: each entry's Hash covers the entry and the Hash before it, the first
// one the cluster's id. AUDIT.md describes the bytes, so that other programs can compute them.

func applySignAudit(c *commands.SignAudit, s *state.State, m model.Meta) error {
	e, ok := s.EntryAt(c.Seq)
	if !ok {
		return model.Refuse("no-entry", c.Seq)
	}
	if e.Hash != c.Hash {
		return model.Refuse("trail-differs", m.Node, c.Seq)
	}
	for _, other := range s.Checkpoints {
		if other.Node == m.Node && other.Seq >= c.Seq {
			return model.Refuse("trail-signed", m.Node, other.Seq)
		}
	}
	node := s.Nodes[m.Node]
	if c.Signer != model.CertificateHash(node.Identity) {
		return model.Refuse("trail-signed-before", m.Node)
	}
	if len(s.Checkpoints) >= model.MaxCheckpoints {
		thinCheckpoints(s)
	}
	s.Checkpoints = append(s.Checkpoints, model.Checkpoint{Node: m.Node, Seq: c.Seq, Hash: c.Hash, Time: m.Time,
		Signer: model.CertificateHash(node.Identity), Statement: c.Statement})
	if hash := model.CertificateHash(node.Identity); s.Signers[hash].Node == "" {
		s.Signers = cow.With(s.Signers, hash, model.Signer{Node: m.Node, Identity: node.Identity})
	}
	return nil
}

// thinCheckpoints makes room: first goes what no kept entry needs, then every second one of the older
// half. A later signature covers all that an earlier one did; what is lost is that it was so by then. Each
// node's newest stays.
func thinCheckpoints(s *state.State) {
	newest := make(map[string]uint64, len(s.Nodes))
	for _, c := range s.Checkpoints {
		newest[c.Node] = max(newest[c.Node], c.Seq)
	}
	first := uint64(0)
	if len(s.Audit) > 0 {
		first = s.Audit[0].Seq
	}
	kept := make([]model.Checkpoint, 0, model.MaxCheckpoints)
	for i, c := range s.Checkpoints {
		dispensable := c.Seq < first || i < model.MaxCheckpoints/2 && i%2 == 1
		if !dispensable || c.Seq == newest[c.Node] {
			kept = append(kept, c)
		}
	}
	signers := make(map[string]model.Signer, len(s.Signers))
	for _, c := range kept {
		signers[c.Signer] = s.Signers[c.Signer]
	}
	s.Checkpoints, s.Signers = kept, signers
}
