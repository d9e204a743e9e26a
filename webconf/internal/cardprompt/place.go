package cardprompt

import (
	"net/http"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The places where a card is read, as values of the parameter "at".
const (
	desk   = "desk"
	onNode = "node"
)

// prefersDesk reports whether the user has last chosen a reader at their desk. A cookie keeps that choice until the browser is closed,
// because most tasks take several cards or requests, and each has another page.
func prefersDesk(c *base.Call) bool {
	name := c.Console.Sessions.CookieName() + "-reader"
	if at := c.QueryParam("at"); at == desk || at == onNode {
		c.SetCookie(&http.Cookie{Name: name, Value: at, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
		return at == desk
	}

	chosen, err := c.Cookie(name)
	return err == nil && chosen.Value == desk
}
