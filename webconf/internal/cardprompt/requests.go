package cardprompt

import (
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// This file has the steps in which a custodian's card answers: registration, consent to a spare, hand-over and activation.

// RequestsPath is followed by the ID of a request for a card.
const RequestsPath = "/cards/requests/"

// Redirect leads to the page on which a card answers a request.
func Redirect(c *base.Call, a card.Asked) error { return c.SeeOther(RequestsPath + a.ID()) }
