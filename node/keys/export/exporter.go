package export

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// CheckExporter returns the refusal that an actor on a node would get for exporting a key under an open export, or nil.
func CheckExporter(s *state.State, actor model.Actor, node string, e model.Export, fp string, now time.Time) error {
	act := &commands.BeginAct{Object: "slot/" + e.Slot, Slot: e.Slot, Keys: model.ListOf(model.ActKey{Fingerprint: fp}), Recipient: e.Fingerprint}
	return s.MayExport(act, model.Meta{Actor: actor, Node: node, Time: now})
}
