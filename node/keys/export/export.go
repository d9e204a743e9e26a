// Package export gives keys to other systems, wrapped for their RSA public keys. The state machine decides whether a key may leave, and
// records the recipient before the HSM wraps it. See DESIGN.md.
package export

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

// Exports opens, closes and carries out exports on one node.
type Exports struct {
	h     *acts.Host
	slots Slots
}

// Slots are the open tokens of the node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // fails if the slot is not open
}

// New returns the exports of a node.
func New(h *acts.Host, slots Slots) *Exports { return &Exports{h: h, slots: slots} }

// An Overview lists what may leave the cluster, and what has left it.
type Overview struct {
	Open     []model.Export   `json:"open"`
	Exported []model.Exported `json:"exported"`       // oldest first
	Gaps     []string         `json:"gaps,omitempty"` // why records may be missing: one text for each time that the cluster has lost changes
}

// List returns the exports in the view of an actor.
func (x *Exports) List(view *state.State) Overview {
	return Overview{Open: state.OpenExports(view, x.h.Now()), Exported: state.ExportedKeys(view, ""), Gaps: histories.Warnings(view, "Records of exports")}
}

// An Opening is the request to open an export.
type Opening struct {
	Slot      string
	Keys      []string // labels, IDs or fingerprints
	Recipient string
	PublicKey []byte // a file that keywrap.ParseRecipient takes
	Seconds   int
	Reason    string
}

// Open opens an export, or asks for its approval.
func (x *Exports) Open(ctx context.Context, caller callers.Caller, o Opening) (model.Export, error) {
	recipient, err := keywrap.ParseRecipient(o.PublicKey)
	if err != nil {
		return model.Export{}, model.About("public_key", model.Errorf(model.Invalid, "%v", err))
	}

	cmd := &commands.OpenExport{Slot: o.Slot, Recipient: o.Recipient, Public: recipient.DER, Seconds: o.Seconds, Reason: o.Reason}
	for _, name := range o.Keys {
		fp, err := x.findKey(ctx, caller.Actor, o.Slot, name)
		if err == nil {
			err = Check(x.h.State(), o.Slot, fp)
		}
		if err != nil {
			return model.Export{}, model.About("keys", err)
		}
		cmd.Keys = append(cmd.Keys, fp)
	}
	cmd.Keys = slices.Compact(slices.Sorted(slices.Values(cmd.Keys)))

	if err := x.h.Apply(ctx, cmd, caller); err != nil {
		return model.Export{}, err
	}
	for _, e := range x.h.State().Exports {
		if e.Slot == o.Slot && e.Fingerprint == recipient.Fingerprint {
			return e, nil
		}
	}
	return model.Export{}, model.Errorf(model.Changed, "the export was opened, but has already ended: open it again")
}

// Close closes the exports of a slot for a recipient, or for all if its name is empty.
func (x *Exports) Close(ctx context.Context, caller callers.Caller, slot, recipient string) error {
	return x.h.Apply(ctx, &commands.CloseExport{Slot: slot, Recipient: recipient}, caller)
}

// Check returns why a key of a slot cannot be exported, or nil. Beyond the cluster's rules, some token must be able to wrap it.
func Check(s *state.State, slot, fp string) error {
	if err := state.CheckExportable(s, slot, fp); err != nil {
		return acts.Refusing(err)
	}

	var refusal error
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		key, has := s.Keys[slot][node].List().Lookup(fp)
		switch {
		case !has:
		case key.Obstacle == "":
			return nil
		default:
			refusal = acts.Refuse("the key %q cannot be exported: %s", acts.Clipped(key.Label), coverage.ObstacleWords(key.Obstacle))
		}
	}
	return refusal
}

// findKey returns the fingerprint of a key. The cluster does not list Keyferry's own keys, so the token is asked before one is called unknown.
func (x *Exports) findKey(ctx context.Context, actor model.Actor, slot, name string) (string, error) {
	view := x.h.StateFor(actor)
	fp, err := coverage.FindKey(view, slot, name)
	if _, visible := view.Slots[slot]; visible && errors.Is(err, model.NotFound) && x.isOwn(ctx, slot, name) {
		return "", acts.Refuse("the key %q cannot be exported: it is Keyferry's own, and protects other keys", name)
	}
	return fp, err
}

func (x *Exports) isOwn(ctx context.Context, slot, label string) bool {
	token, err := x.slots.Token(slot)
	if err != nil {
		return false
	}
	objects, err := token.Objects(ctx, 0, false)
	return err == nil && slices.ContainsFunc(objects.Keys, func(k hsm.Key) bool { return identity.IsOwn(k.ID) && k.Label == label })
}
