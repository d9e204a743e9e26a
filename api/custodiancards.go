package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// ListCards returns the smart cards that are registered for custodians or for backups, and removed ones that still have a share.
var ListCards = declare[[]custody.Card](Spec{
	Name: "ListCards", Summary: "List smart cards",
	Method: get, Path: "/cards", May: model.MayView, Reach: Network,
}, None{})

// CreateCustodianCardRequest starts the registration of a smart card for an account. Its password authenticates the request.
// Give the text in "request" to "keyferry card answer", and send the answer to AddCustodianCard on this node within an hour.
var CreateCustodianCardRequest = declare[backups.CardRequest](Spec{
	Name: "CreateCustodianCardRequest", Summary: "Begin to register a custodian's smart card",
	Method: post, Path: "/custodians/:name/cards/request", May: model.MayActivate,
}, CustodianPassword{Account: "alice", Password: []byte("example-password")})

// CustodianPassword is the request of CreateCustodianCardRequest.
type CustodianPassword struct {
	Account  string `path:"name" json:"-"` // The name of the account.
	Password []byte `json:"password"`      // The password of the account.

	Passphrase []byte `json:"passphrase,omitzero"` // Its custodian passphrase, if it has one and no card yet.
}

// AddCustodianCard registers the smart card that has answered CreateCustodianCardRequest. If the account has a card
// already, the new one is a spare: the response then has a second request, which a registered card must answer.
var AddCustodianCard = declare[AddCustodianCardResponse](Spec{
	Name: "AddCustodianCard", Summary: "Register a custodian's smart card",
	Method: post, Path: "/custodians/:name/cards", May: model.MayActivate, MaxBody: MaxKeyList,
}, AddCustodianCardRequest{Account: "alice", CardAnswer: exampleCardAnswer})

// AddCustodianCardRequest is the request of AddCustodianCard.
type AddCustodianCardRequest struct {
	Account string `path:"name" json:"-"` // The name of the account.
	CardAnswer
}

// AddCustodianCardResponse is the response of AddCustodianCard.
type AddCustodianCardResponse struct {
	Card string               `json:"card"`           // The check value of the new card.
	Next *backups.CardRequest `json:"next,omitempty"` // If set, the card is not registered until a registered card has answered this.
}

// RemoveCustodianCard ends the registration of a custodian's smart card, for example a lost one. Slots
// of which it has a share need a new code. Registering the card again undoes this.
var RemoveCustodianCard = declare[custody.Card](Spec{
	Name: "RemoveCustodianCard", Summary: "Remove a custodian's smart card",
	Method: post, Path: "/cards/remove", May: model.MayManageAccounts,
	Risky: []string{"custodians cards remove"},
}, CardRef{Card: exampleCard})

// A CardRef names a smart card.
type CardRef struct {
	Card string `json:"card"` // The check value of the card.
}

// CreateHandOverRequest starts to hand a smart card over to another person, with the shares that it opens.
// Let it answer the request, and send the answer to HandOverCard on this node within an hour. Then change its PIN.
var CreateHandOverRequest = declare[backups.CardRequest](Spec{
	Name: "CreateHandOverRequest", Summary: "Begin to hand a smart card over",
	Method: post, Path: "/cards/hand-over/request", May: model.MayManageCodes,
}, HandOverRequest{CardRef: CardRef{Card: exampleCard}, Account: "carol"})

// HandOverRequest is the request of CreateHandOverRequest.
type HandOverRequest struct {
	CardRef
	Account string `json:"account,omitzero"` // For a custodian's card: the account of the new holder, which must have no card yet.
	Holder  string `json:"holder,omitzero"`  // For a card that is registered for backups: the name of the new holder.
}

// HandOverCard records the new holder of the smart card that has answered CreateHandOverRequest.
var HandOverCard = declare[custody.Card](Spec{
	Name: "HandOverCard", Summary: "Hand a smart card over",
	Method: post, Path: "/cards/hand-over", May: model.MayManageCodes,
}, exampleCardAnswer)

// CreateShareRequest asks a custodian's smart card for the shares that nodes are waiting for. Give the text in
// "request" to "keyferry card answer", and send the answer to ActivateSlots on this node within 15 minutes.
var CreateShareRequest = declare[backups.CardRequest](Spec{
	Name: "CreateShareRequest", Summary: "Begin to activate slots with a smart card",
	Method: post, Path: "/activate/request", May: model.MayActivate,
}, ShareRequest{Account: "alice"})

// ShareRequest is the request of CreateShareRequest.
type ShareRequest struct {
	Account  string   `json:"account"`           // The account of the custodian.
	Nodes    []string `json:"nodes,omitzero"`    // The nodes on which to activate slots. The default is all.
	Requests []string `json:"requests,omitzero"` // The IDs of changes that the custodian agrees to, from ListCustodianNeeds.
}

const exampleCard = "3f2a 91c4 07be d655"
