package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
)

// A preset says what a new slot is for, such as a root CA, and implies its settings. This file leaves out those that would not work
// in this cluster. That mostly concerns the key domain: a wrapping key that all tokens of a slot share, and outside which its keys cannot
// be wrapped.

// ProposeSlot returns the settings of a preset for the label, module and serial number in n. It changes nothing.
func (m *Member) ProposeSlot(ctx context.Context, actor model.Actor, preset string, n slots.NewSlot) (presets.Proposal, error) {
	p, known := presets.Named(preset)
	if !known {
		return presets.Proposal{}, acts.Refuse("a slot cannot be for %q: choose one of %s", acts.Clipped(preset), strings.Join(presets.Names(), ", "))
	}

	s := m.State()
	slot := s.Labeled(strings.TrimSpace(n.Label))
	// The cluster already knows the slot or the token, so its settings stay, and only the mode is proposed. Return only looks that up.
	if slot.Label != "" || m.Slots.Return(ctx, n).Serial != "" {
		var kept presets.Proposal
		// A generated code would let this node activate the slot without people, which its other tokens may not allow.
		if p.Mode == model.Manual {
			kept.Mode = p.Mode
		}
		if presets.Of(slot) != p.Name {
			kept.Notes = []string{"The cluster already knows this slot or token, so its synchronization, key domain and purposes stay."}
		}
		return kept, nil
	}

	facts := presets.Facts{Adopted: n.Serial != "", SyncCovered: s.GuardsTravel(), NoUses: m.Slots.UsesObstacle(actor)}
	facts.ModeCovered = s.Covers(n.Label, "slot.set-mode")
	if p.Domain {
		facts.NoDomain = m.doubtOfDomain(ctx, n.Module)
	}

	// A further token whose code a person has chosen gets no keys until a security officer admits it, and so would not get the domain
	// key at its creation either. The text completes the note "No key domain is proposed: …".
	officer := state.Authorize(s, actor, m.Name(), model.MayManageCodes, "") == nil
	if p.Mode == model.Manual && len(s.Nodes) > 1 && !officer {
		facts.NoDomain = cmp.Or(facts.NoDomain, "for that, somebody who is also a security officer should create the slot")
	}

	proposal := p.Propose(facts)

	// Each node's token needs its own approval. Requests that were made before the slot existed cannot be used afterwards.
	if s.Covers("", "slot.create") && len(s.Nodes) > 1 {
		proposal.Notes = append(proposal.Notes, "A policy covers new tokens. Create the slot on one node first: that outdates the requests for the others.")
	}
	return proposal, nil
}

// doubtOfDomain returns why a key domain is not known to work on a module, or "". A domain is final, and a node knows only its own
// self-tests, so each other node must have the same kind of HSM.
func (m *Member) doubtOfDomain(ctx context.Context, module string) string {
	s := m.State()
	if len(s.Backup.KeyLock()) == 0 { // the domain key is kept for a restore, wrapped so that the recovery code opens it
		return "it needs a recovery code first"
	}

	module = cmp.Or(module, cmp.Or(m.Node().Modules()...))
	if !slices.ContainsFunc(m.Overview(ctx), func(v modules.View) bool {
		return v.Name == module && slices.ContainsFunc(v.Abilities, func(a hsm.Ability) bool { return a.Name == hsm.KeepDomain && a.OK })
	}) {
		return fmt.Sprintf("module %s has not passed the test for it", acts.Clipped(module))
	}

	all := m.HSMs.List(ctx, true).HSMs
	own := slices.IndexFunc(all, func(h hsms.HSM) bool { return h.Node == m.Name() && h.Module == module })
	for name := range s.Nodes {
		if own < 0 || !slices.ContainsFunc(all, func(h hsms.HSM) bool {
			return h.Node == name && h.Manufacturer == all[own].Manufacturer && h.Model == all[own].Model
		}) {
			return "not all nodes are known to have the same kind of HSM"
		}
	}
	return ""
}
