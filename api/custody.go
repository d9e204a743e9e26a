package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// ListHeldCodes returns who has the code of each token, how old it is, and when it was last used to activate the slot.
var ListHeldCodes = declare[[]custody.HeldCode](Spec{
	Name: "ListHeldCodes", Summary: "Show who has which authentication code",
	Method: get, Path: "/custody", May: model.MayView, Reach: Network,
}, Page{})

// GetCustody returns the custodians of a slot.
var GetCustody = declare[Custody](Spec{
	Name: "GetCustody", Summary: "Get the custodians of a slot",
	Method: get, Path: "/slots/:slot/custody", May: model.MayView, Reach: Network,
}, exampleSlot)

// Custody describes the custodians who share the newest code of a slot.
type Custody struct {
	Slot         string   `json:"slot"`                    // The label of the slot.
	Generation   int      `json:"generation"`              // Increases with each new code. It is 0 if the slot has no custodians.
	Threshold    int      `json:"threshold"`               // How many custodians are needed to activate the slot.
	Holders      []string `json:"holders"`                 // The accounts of the custodians.
	Cards        bool     `json:"cards,omitempty"`         // Whether each of them needs a smart card.
	Live         int      `json:"live"`                    // How many of them can still use their share.
	Due          []string `json:"due"`                     // The nodes whose tokens have not taken the new code yet.
	WithoutCards []string `json:"without_cards,omitempty"` // If cards are required: the nodes whose tokens still open without them.
	Request      string   `json:"request,omitempty"`       // The ID of the change that the custodians were just asked to agree to.
}

// SetCustody creates a new code for a slot and splits it among custodians. Each token takes the code
// once enough of them have taken part. Tokens in manual mode need PrepareCustody first.
var SetCustody = declare[Custody](Spec{
	Name: "SetCustody", Summary: "Set the custodians of a slot",
	Method: post, Path: "/slots/:slot/custody", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots custodians"},
}, SetCustodyRequest{SlotRef: exampleSlot, Threshold: 2, Holders: []string{"alice", "bob", "carol"}})

// SetCustodyRequest is the request of SetCustody.
type SetCustodyRequest struct {
	SlotRef
	// How many custodians are needed to activate the slot. The default is as many as before, and at least 2; it must be fewer than all.
	Threshold int `json:"threshold,omitzero"`

	Holders []string `json:"holders"`          // The accounts of the custodians. Each must have a smart card or a custodian passphrase. A card is preferred.
	Nodes   []string `json:"nodes,omitzero"`   // The nodes whose tokens take the new code. The default is all that have the slot.
	Cards   *bool    `json:"cards,omitzero"`   // Whether each custodian needs a smart card. Then one can be enough. The default is to keep that as it is.
	Replace bool     `json:"replace,omitzero"` // Keep the code and the nodes, and ask the current custodians to agree that these replace them.
}

// PrepareCustody gives this node the current code of a manual slot, so that the code of its new custodians
// can replace it. The node keeps it in memory for up to an hour.
var PrepareCustody = declare[Custody](Spec{
	Name: "PrepareCustody", Summary: "Enter the current authentication code for new custodians",
	Method: post, Path: "/slots/:slot/prepare", May: model.MayActivate, Reach: Network,
}, CodeRequest{SlotRef: exampleSlot, Code: exampleCode})

// WithdrawCustody cancels a new shared code that no token has taken yet.
var WithdrawCustody = declare[Custody](Spec{
	Name: "WithdrawCustody", Summary: "Cancel a new shared authentication code",
	Method: post, Path: "/slots/:slot/custody/withdraw", May: model.MayManageCodes, Reach: Network,
}, exampleSlot)

// LeaveCustody asks the custodians of a slot to agree that this node's token gets a code of its own again.
// The change is made once enough of them have agreed to the request in the response.
var LeaveCustody = declare[Custody](Spec{
	Name: "LeaveCustody", Summary: "Ask custodians to agree to another mode",
	Method: post, Path: "/slots/:slot/custody/leave", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots mode"},
}, LeaveCustodyRequest{SlotRef: exampleSlot, Mode: model.Generated})

// LeaveCustodyRequest is the request of LeaveCustody.
type LeaveCustodyRequest struct {
	SlotRef
	Mode string `json:"mode"`         // The new mode: "generated" or "manual".
	New  []byte `json:"new,omitzero"` // The new code, for manual mode.
}

// ListCustodians returns the accounts that have a custodian passphrase or a smart card, ordered by name.
var ListCustodians = declare[[]Custodian](Spec{
	Name: "ListCustodians", Summary: "List custodians",
	Method: get, Path: "/custodians", May: model.MayView, Reach: Network,
}, Page{})

// A Custodian is an account that can have shares of codes.
type Custodian struct {
	Account string   `json:"account"`         // The name of the account.
	Created string   `json:"created"`         // When it became a custodian, as text for display.
	Changed string   `json:"changed"`         // When its passphrase was last set, as text for display. It is empty if it has none.
	Cards   []string `json:"cards,omitempty"` // The check values of its smart cards.
	Slots   []string `json:"slots"`           // The slots of which it has a usable share.
}

// ListCustodianNeeds returns the actions that are waiting for custodians, on all nodes that answer.
var ListCustodianNeeds = declare[[]CustodianNeed](Spec{
	Name: "ListCustodianNeeds", Summary: "Show what is waiting for custodians",
	Method: get, Path: "/custodians/needs", May: model.MayView, Reach: Network,
}, None{})

// A CustodianNeed is an action that waits for custodians.
type CustodianNeed struct {
	Node string `json:"node"` // The node that is waiting.
	acts.ShareNeed
}

// SetCustodianPassphrase makes an account a custodian, or changes its passphrase. Either the current
// passphrase or the password of the account authenticates the request.
var SetCustodianPassphrase = declare[SetCustodianPassphraseResponse](Spec{
	Name: "SetCustodianPassphrase", Summary: "Set a custodian passphrase",
	Method: put, Path: "/custodians/:name", May: model.MayActivate,
}, SetCustodianPassphraseRequest{Account: "alice", Password: []byte("example-password"), New: []byte("example passphrase of a custodian")})

// SetCustodianPassphraseRequest is the request of SetCustodianPassphrase.
type SetCustodianPassphraseRequest struct {
	Account  string `path:"name" json:"-"`     // The name of the account.
	Password []byte `json:"password,omitzero"` // The password of the account. It is needed without the current passphrase.
	Old      []byte `json:"old,omitzero"`      // The current passphrase. With it, the account keeps its shares.
	New      []byte `json:"new"`               // The new passphrase.
	Replace  bool   `json:"replace,omitzero"`  // Replace a forgotten passphrase. The account loses all its shares.
}

// SetCustodianPassphraseResponse is the response of SetCustodianPassphrase.
type SetCustodianPassphraseResponse struct {
	Account string `json:"account"` // The name of the account.
}
