package api

import "github.com/keyferry/keyferry/cluster/model"

// StateUnknown is the state of a token whose node does not answer. It is never stored.
const StateUnknown model.SeatState = "unknown"

// A LastState is what an offline node reported last of one of its tokens. It may no longer hold.
type LastState struct {
	Slot  string          `json:"slot"`  // The label of the slot.
	Node  string          `json:"node"`  // The name of the node.
	State model.SeatState `json:"state"` // The state of the token at that time.
}
