package cardprompt

import (
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The address of the page on which a custodian's card answers a request: registration, consent to a spare card, hand-over or activation.
// Package slotpages serves that page.

// RequestsPath is followed by the ID of a request for a card.
const RequestsPath = "/cards/requests/"

// Redirect leads to the page on which a card answers a request.
func Redirect(c *base.Call, a card.Asked) error { return c.SeeOther(RequestsPath + a.ID()) }
