// This file decides what a request for a slot leaves out, for all interfaces. A preset says what a new slot is for, such as a root CA,
// and implies its settings. Where a safe default is not possible, the request is refused, and never gets a weaker slot.

package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
)

// PreviewSlot returns what a request would find and get by default. It changes nothing.
func (m *Member) PreviewSlot(ctx context.Context, r slots.Request) (slots.Return, error) {
	r.Label = strings.TrimSpace(r.Label)
	s := m.State()
	_, exists := s.Slots[r.Label]

	preview := m.Slots.Return(ctx, r.NewSlot)
	preview.New = !exists && preview.Serial == ""
	preview.Nodes = r.UsualNodes(s, m.Name(), preview.New)
	if r.For == "" {
		return preview, nil
	}

	preset, known := presets.Named(r.For)
	if !known {
		return preview, acts.Refuse("a slot cannot be for %q: choose one of %s", acts.Clipped(r.For), strings.Join(presets.Names(), ", "))
	}
	preview.Proposal = new(m.propose(preset, r.NewSlot, preview))
	return preview, nil
}

// propose returns the settings of a preset for the label and serial number in n.
func (m *Member) propose(preset presets.Preset, n slots.NewSlot, preview slots.Return) presets.Proposal {
	s := m.State()
	// The cluster already knows the slot or the token, so its settings stay.
	if slot := s.Labeled(n.Label); slot.Label != "" || preview.Serial != "" {
		var kept presets.Proposal
		// A generated code would let this node activate the slot without people, which its other tokens may not allow.
		if preset.Mode == model.Manual {
			kept.Mode = preset.Mode
		}
		if presets.Of(slot) != preset.Name {
			kept.Notes = []string{"The cluster already knows this slot or token, so its synchronization and purposes stay."}
		}
		return kept
	}

	proposal := preset.Propose(presets.Facts{Adopted: n.Serial != "", SyncCovered: s.GuardsTravel(), ModeCovered: s.Covers(n.Label, "slot.set-mode")})

	// Each node's token needs its own approval. Requests that were made before the slot existed cannot be used afterwards.
	if s.Covers("", "slot.create") && len(s.Nodes) > 1 {
		proposal.Notes = append(proposal.Notes, "A policy covers new tokens. Create the slot on one node first: that outdates the requests for the others.")
	}
	return proposal
}

// CreateSlot gives this node its token of a request. The caller asks the other nodes of the request afterwards.
func (m *Member) CreateSlot(ctx context.Context, caller callers.Caller, r slots.Request) error {
	defer clear(r.Code)
	r.Label = strings.TrimSpace(r.Label)
	if err := model.CheckLabel(r.Label); err != nil {
		return acts.Refusing(err)
	}

	preview, err := m.PreviewSlot(ctx, r)
	if err != nil {
		return err
	}

	r = m.withDefaults(r, preview)
	if preview.New {
		err = m.checkNewSlot(ctx, r)
	} else {
		err = cmp.Or(checkFurtherToken(m.State().Slots[r.Label], r, time.Now()), m.checkManualToken(r, preview))
	}
	if err != nil {
		return err
	}

	if err := m.Slots.Create(ctx, caller, r.NewSlot); err != nil {
		return err
	}
	if preview.New && r.NonExtractable {
		return m.sealFutureKeys(ctx, caller, r.Label)
	}
	return nil
}

// withDefaults fills in the settings that a request leaves out.
func (m *Member) withDefaults(r slots.Request, preview slots.Return) slots.Request {
	s := m.State()
	if p := preview.Proposal; p != nil {
		r.Mode = cmp.Or(r.Mode, p.Mode)
		r.Sync = cmp.Or(r.Sync, p.Sync)
		if r.Uses == nil { // an empty list asks for no restriction
			r.Uses = p.Uses
		}
	}

	r.Mode = cmp.Or(r.Mode, preview.Mode, slots.ProposedMode(s.Slots[r.Label], m.Name(), r.Serial != ""))
	if r.Serial == "" && !preview.KeepsCode { // for an existing token, the default depends on its keys
		r.Sync = cmp.Or(r.Sync, slots.UsualSync(s, r.Label))
	}
	if len(r.Nodes) == 0 {
		r.Nodes = preview.Nodes
	}

	final := r
	if earlier := s.Labeled(r.Label); earlier.Label != "" { // a removed slot comes back with its own purposes
		final.Uses = earlier.Settings.Uses
	}
	r.Domain = (preview.New || r.WithDomain != nil) && final.WantsDomain()
	r.DomainNodes = r.Nodes
	return r
}

// checkNewSlot refuses a new slot whose keys would be less safe than the request may expect.
func (m *Member) checkNewSlot(ctx context.Context, r slots.Request) error {
	hasCode := len(m.State().Backup.KeyLock()) > 0
	switch {
	case !hasCode && !r.NoBackup:
		return acts.Refuse("slot %q was not created, because its keys would be in no backup: a security officer must first create the recovery code, "+
			"with \"keyferry backup code\" or under Backups. If the keys need no backup, say so (--no-backup)", acts.Clipped(r.Label))
	case r.NonExtractable && r.Serial != "":
		return acts.Refuse("the keys of an existing token are not made non-extractable unseen: take it over, then use \"keyferry slots sync\"")
	case !r.Domain:
		return nil
	case !hasCode:
		return acts.Refuse("slot %q was not created, because its key domain needs a recovery code first: run \"keyferry backup code\". "+
			"Without a key domain (--domain=false), anyone with the authentication code can take the keys", acts.Clipped(r.Label))
	case r.WithDomain != nil:
		return nil
	case slices.Contains(r.Uses, model.UseEscrow):
		return acts.Refuse("a slot for CA keys gets a key domain, in which escrow is not possible: use two slots, or choose no key domain (--domain=false)")
	}

	// A domain is final, and a node knows only its own self-tests.
	if others := m.nodesWithOtherHSMs(ctx, r); len(others) > 0 {
		return acts.Refuse("slot %q was not created, because it gets a key domain, and the HSM of %s is of another kind than that of %s. "+
			"If \"keyferry hsm show\" says there that it can keep one, choose the key domain (--domain). "+
			"Otherwise select fewer nodes (--node), non-extractable keys (--non-extractable) or no key domain (--domain=false)",
			acts.Clipped(r.Label), text.And(others), m.Name())
	}
	return nil
}

// domainTime is how long the first node of a slot may need to create its key domain, on a distant HSM.
const domainTime = 2 * time.Minute

// checkFurtherToken refuses to extend a slot that lacks the key domain of the request's preset.
func checkFurtherToken(slot model.Slot, r slots.Request, now time.Time) error {
	if len(slot.Seats) == 0 || slot.Domain.ID != "" || slot.Sync.SealsKeyPairs() || !r.PresetWantsDomain() {
		return nil
	}

	message := fmt.Sprintf("slot %q exists without the key domain that a slot for %s gets. To add this node anyway, say so (--domain=false)", r.Label, r.For)
	if now.Sub(slot.Created) < domainTime { // the same command may be running on another node, so a further attempt can succeed
		return acts.Refusing(&model.Error{Code: model.Changed, Message: message})
	}
	return acts.Refuse("%s", message)
}

// nodesWithOtherHSMs lists the nodes of a request that have reported HSMs, but none of the kind that this node uses for it.
func (m *Member) nodesWithOtherHSMs(ctx context.Context, r slots.Request) (nodes []string) {
	if len(r.Nodes) < 2 {
		return nil
	}

	module := cmp.Or(r.Module, cmp.Or(m.Node().Modules()...))
	var own string
	kinds := map[string][]string{}
	for _, h := range m.HSMs.List(ctx, true).HSMs {
		if h.Manufacturer == "" {
			continue
		}
		kinds[h.Node] = append(kinds[h.Node], kindOfHSM(h))
		if h.Node == m.Name() && h.Module == module {
			own = kindOfHSM(h)
		}
	}

	for _, node := range r.Nodes {
		if own != "" && len(kinds[node]) > 0 && !slices.Contains(kinds[node], own) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func kindOfHSM(h hsms.HSM) string { return h.Manufacturer + "\n" + h.Model }

// sealFutureKeys has the keys of a new slot made non-extractable once they are copied and backed up.
func (m *Member) sealFutureKeys(ctx context.Context, caller callers.Caller, label string) error {
	policy := m.State().Slots[label].Sync
	policy.Seal = true
	if err := m.Sync.SetPolicy(ctx, caller, label, policy, nil); err != nil {
		return fmt.Errorf("the slot was created, but its keys stay extractable until \"keyferry slots sync --non-extractable\" has succeeded: %w", err)
	}
	return nil
}
