package base

import (
	"io"
	"strings"

	"github.com/keyferry/keyferry/node/members/forward"
)

// RequestFor returns this request with another address.
func (c *Call) RequestFor(uri string) forward.Request {
	return forward.Request{Method: c.Request().Method, URI: uri, ContentType: c.Request().Header.Get("Content-Type")}
}

// Forward sends a request to another node, on behalf of the logged-in user.
func (c *Call) Forward(node string, q forward.Request, body io.Reader) (forward.Answer, *forward.File, error) {
	req := c.Request()
	login := c.Session.Data
	if !c.Member.Peers.AnswersNow(req.Context(), node) {
		return forward.Answer{}, nil, forward.ErrOffline
	}
	q.Review = c.Review
	q.Login = forward.Login{Account: login.Account, Hash: login.Hash, Epoch: login.Epoch, Origin: c.Origin(), ProviderOnly: login.ProviderOnly}
	return c.Member.Forward.Send(req.Context(), node, q, body)
}

// sendForm sends the form of this request to another node, as a form without a selection.
func (c *Call) sendForm(node string) (forward.Answer, error) {
	return c.AskNode(node, c.RequestFor(c.Request().URL.RequestURI()), strings.NewReader(withoutSelection(c.Request().PostForm).Encode()))
}

// AskNode is Forward for a request that is not answered with a file.
func (c *Call) AskNode(node string, q forward.Request, body io.Reader) (forward.Answer, error) {
	answer, file, err := c.Forward(node, q, body)
	if file != nil {
		file.Close()
	}
	return answer, err
}
