package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
)

// These operations are socket-only, because cards are credentials and no API token may change those.

// CreateCardRequest starts the registration of a smart card. The holder gives the text in "request" to
// "keyferry card answer", and the same caller sends the answer to AddCard on this node within an hour.
var CreateCardRequest = declare[backups.CardRequest](Spec{
	Name: "CreateCardRequest", Summary: "Begin to register a smart card",
	Method: post, Path: "/backups/cards/request", May: model.MayManageBackups,
}, CardHolder{Holder: "Anna Berg"})

// A CardHolder is the person who has a smart card.
type CardHolder struct {
	Holder string `json:"holder"` // The name of the person, who needs no account.
}

// AddCard registers the smart card that has answered CreateCardRequest. The card opens nothing
// until it is chosen with UseCards.
var AddCard = declare[backups.View](Spec{
	Name: "AddCard", Summary: "Register a smart card",
	Method: post, Path: "/backups/cards", May: model.MayManageBackups,
}, exampleCardAnswer)

// A CardAnswer is a smart card's answer to a request.
type CardAnswer struct {
	Answer string `json:"answer"` // The text that "keyferry card answer" has printed.
}

// UseCards chooses the smart cards that, together with the recovery code, open the keys in new
// backups. The cards need not be present. This cannot be undone: the recovery code alone never
// opens those keys again.
var UseCards = declare[backups.View](Spec{
	Name: "UseCards", Summary: "Choose the smart cards that protect backups",
	Method: put, Path: "/backups/cards", May: model.MayManageBackups,
	Risky: []string{"backup cards use"},
}, UseCardsRequest{Need: 2, Cards: []string{"Anna Berg", "Bob", "Carla"}})

// UseCardsRequest is the request of UseCards.
type UseCardsRequest struct {
	// How many holders are needed. It cannot be lower than before. Several cards of one person count as one.
	Need  int      `json:"need"`
	Cards []string `json:"cards"` // The check value or the holder of each card.
}

// CreateCardCopyRequest starts to copy the shares of a smart card to a spare, which is registered for
// the same holder. The original answers the text in "request" with "keyferry card answer", and the same
// caller sends the answer to CopyCard on this node within an hour.
var CreateCardCopyRequest = declare[backups.CardRequest](Spec{
	Name: "CreateCardCopyRequest", Summary: "Begin to copy a smart card to a spare",
	Method: post, Path: "/backups/cards/copy/request", May: model.MayManageBackups,
}, CardCopy{Card: "3f2a91c407bed655", Spare: exampleSpareCard.Card})

// CardCopy is the request of CreateCardCopyRequest.
type CardCopy struct {
	Card  string `json:"card"`  // The check value of the original.
	Spare string `json:"spare"` // The check value of the spare.

	// The "lock" in the manifest of each further backup that the spare must open. Backups in the node's destinations need none.
	Locks [][]byte `json:"locks,omitempty"`
}

// CopyCard accepts the answer to CreateCardCopyRequest. The spare then opens the backups that its
// original opens, and both count as one card.
var CopyCard = declare[backups.View](Spec{
	Name: "CopyCard", Summary: "Copy a smart card to a spare",
	Method: post, Path: "/backups/cards/copy", May: model.MayManageBackups,
}, exampleCardAnswer)

// DownloadSpareFile sends the file that is kept with a spare card. With it, the spare opens older
// backups even if the cluster and all later backups are lost. The file is no secret.
var DownloadSpareFile = declare[File](Spec{
	Name: "DownloadSpareFile", Summary: "Download the file of a spare card",
	Method: get, Path: "/backups/cards/:card/file", May: model.MayManageBackups,
	Produces: "application/octet-stream",
}, exampleSpareCard)

// SpareCardRef names a spare card.
type SpareCardRef struct {
	Card string `path:"card" json:"-"` // The check value of the spare.
}

var exampleSpareCard = SpareCardRef{Card: "5f3a9c0177e2b4d8"}

// SetCardHolder records that another person now has a smart card.
var SetCardHolder = declare[backups.View](Spec{
	Name: "SetCardHolder", Summary: "Change the holder of a smart card",
	Method: post, Path: "/backups/cards/holder", May: model.MayManageBackups,
}, SetCardHolderRequest{Card: "Bob", Holder: "Carla"})

// SetCardHolderRequest is the request of SetCardHolder.
type SetCardHolderRequest struct {
	Card   string `json:"card"`   // The check value or the current holder of the card.
	Holder string `json:"holder"` // The name of the new holder.
}

// RemoveCard removes a smart card that does not open the keys in new backups.
var RemoveCard = declare[backups.View](Spec{
	Name: "RemoveCard", Summary: "Remove a smart card",
	Method: post, Path: "/backups/cards/remove", May: model.MayManageBackups,
	Risky: []string{"backup cards remove"},
}, RemoveCardRequest{Card: "Bob"})

// RemoveCardRequest is the request of RemoveCard.
type RemoveCardRequest struct {
	Card   string `json:"card"`            // The check value or the holder of the card.
	Holder string `json:"holder,omitzero"` // Accepted for compatibility, and ignored.
}

var exampleCardAnswer = CardAnswer{Answer: "example-answer"}
