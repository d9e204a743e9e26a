// This file defines how the state of a token is shown to pages, commands and the API.

package slots

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A View is the current state of this node's token in a slot.
type View struct {
	Label  string          `json:"label"`
	Node   string          `json:"node"`
	Module string          `json:"module"` // the name of the PKCS#11 module
	Serial string          `json:"serial"` // the serial number of the token
	Mode   string          `json:"mode"`   // who has the code: the node (model.Generated), users (model.Manual) or custodians (model.Shared)
	State  model.SeatState `json:"state"`
	Reason string          `json:"reason,omitempty"`    // why it is in this state
	Since  time.Time       `json:"since"`               // when the slot was activated, if it is active
	By     string          `json:"by,omitempty"`        // who opened it
	Keys   int             `json:"keys"`                // the number of keys on the token, as of Listed
	Loose  int             `json:"loose,omitempty"`     // the number of incomplete objects on the token
	Listed time.Time       `json:"listed,omitzero"`     // when the cluster last learned which keys are there
	Min    int             `json:"min_code"`            // the minimum length of the token's code
	Max    int             `json:"max_code"`            // the maximum length of the token's code
	Tried  time.Time       `json:"code_tried,omitzero"` // when the token last accepted the stored code
	Waits  bool            `json:"waits,omitempty"`     // no keys are copied to or from the token until it is admitted: see Admit

	Custodians bool `json:"waits_for_custodians,omitempty"` // it takes part once the custodians have given it their code
	SharedCode bool `json:"code_shared,omitempty"`          // it refuses the stored code, and waits for a later one that custodians share

	Fixed     bool               `json:"code_fixed,omitempty"` // only the tools of the HSM can change its code
	FixedKeys bool               `json:"keys_fixed,omitempty"` // its module cannot rename keys
	Named     string             `json:"code_named,omitempty"` // "user" or "key": its code begins with the name of a user, or the number of a key
	Same      model.List[string] `json:"same_token,omitzero"`  // other nodes that see the same token: a new code has to be entered there, too
	Unnoticed string             `json:"unnoticed,omitempty"`  // why changes by other programs may not be listed

	Unsupported int `json:"unsupported,omitempty"` // the number of objects that Keyferry cannot read, and leaves alone; only the token's node knows it

	OwnKeys bool `json:"-"` // such objects are usual on this device
	model.CodeFacts
}

// AuthMode returns the mode to show. The record keeps the old one until the token has accepted the code of the custodians.
func (v View) AuthMode() string {
	if v.SharedCode {
		return model.Shared
	}
	return ModeOf(v.Mode, v.CodeFacts)
}

// SeatView returns what the cluster knows of a token, apart from its keys.
func SeatView(s model.Seat) View {
	return View{Module: s.Module, Serial: s.Serial, Mode: s.Mode, State: s.State, Reason: s.Reason, Min: s.MinCode, Max: s.MaxCode, Waits: s.Waits,
		SharedCode: s.CodeRefused && s.Next > 0, CodeFacts: s.CodeFacts}
}
