package webconf

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/webconf/paths"
)

// relay answers /on/NODE/PATH with that node's response to PATH.
func relay(c *call) error {
	req, node := c.Request(), c.Param("node")
	path, ok := strings.CutPrefix(req.URL.EscapedPath(), paths.On(node, ""))
	there, err := url.ParseRequestURI(path)
	if _, member := c.m.State().Nodes[node]; !member || !ok || err != nil {
		return httperr.NotFound("there is no node %q in this cluster", clipped(node, 60))
	}
	there.RawQuery = req.URL.RawQuery
	r := c.srv.routeOf(req.Method, path)
	switch {
	case req.Method == http.MethodGet && (node == c.m.Name() || !r.forwards()):
		return c.redirect(localPath(there.RequestURI()))
	case node == c.m.Name():
		return c.Redirect(http.StatusTemporaryRedirect, localPath(there.RequestURI()))
	}
	c.on = node
	if !r.forwards() {
		return c.showRelayError(there, acts.Refuse("this form cannot be sent through another node"))
	}
	httpserve.LimitBody(c, r.body)
	if r.readsForm() {
		if _, err := httpserve.BufferBody(c); err != nil {
			return err
		}
	}
	c.patience(uploadTime)
	answer, file, err := c.forward(node, c.requestFor(there.RequestURI()), req.Body)
	switch {
	case err != nil:
		return c.showRelayError(there, err)
	case file != nil:
		return c.relayFile(file)
	}
	return c.relayAnswer(answer, c.srv.confinement(node, there))
}

// requestFor returns this request with another address.
func (c *call) requestFor(uri string) forward.Request {
	return forward.Request{Method: c.Request().Method, URI: uri, ContentType: c.Request().Header.Get("Content-Type")}
}

// forward sends a request to another node, on behalf of the logged-in user.
func (c *call) forward(node string, q forward.Request, body io.Reader) (forward.Answer, *forward.File, error) {
	req, login := c.Request(), c.session.Data
	if !c.m.Peers.AnswersNow(req.Context(), node) {
		return forward.Answer{}, nil, forward.ErrOffline
	}
	q.Review = c.review
	q.Login = forward.Login{Account: login.Account, Hash: login.Hash, Epoch: login.Epoch, Origin: c.origin()}
	return c.m.Forward.Send(req.Context(), node, q, body)
}

func (s *Server) confinement(node string, page *url.URL) forward.Confinement {
	return forward.Confinement{Prefix: paths.On(node, ""), Base: page, Icons: s.static.url("icons.svg"),
		There: func(path string) bool { return s.routeOf(http.MethodGet, path).forwards() }}
}

// relayFile sends a download. Whatever it contains, the browser does not show it.
func (c *call) relayFile(file *forward.File) error {
	defer file.Close()
	httpserve.Attach(c, cmp.Or(acts.Line(file.Name), "download"))
	if file.Size >= 0 {
		c.Response().Header().Set("Content-Length", strconv.FormatInt(file.Size, 10))
	}
	if err := c.Stream(http.StatusOK, "application/octet-stream", file); err != nil {
		c.srv.log.Warn("a download from another node was cut off", "node", c.on, "error", err)
		panic(http.ErrAbortHandler) // so that the browser sees that the file is incomplete
	}
	return nil
}

// relayAnswer shows the answer of another node in this node's frame.
func (c *call) relayAnswer(a forward.Answer, confine forward.Confinement) error {
	next, speaker := cmp.Or(confine.Link(a.Redirect), "/"), ""
	if a.Redirect != "" { // the next page may be this node's, also after a further redirect
		speaker = c.on + ": "
	}
	for _, text := range forward.Lines(a.Warnings) {
		c.warn(speaker + text)
	}
	for _, text := range forward.Lines(a.Notes) {
		if err := c.flash(speaker + text); err != nil {
			return err
		}
	}
	if a.Status != http.StatusOK && (a.Status < 400 || a.Status > 599) {
		a.Status = http.StatusBadGateway
	}
	switch {
	case a.Redirect != "":
		return c.redirect(next)
	case a.Page == nil:
		return c.showError(httperr.Response{Status: a.Status, Message: a.Error})
	}
	d, err := c.srv.views.renderLayout(c.sanitizePage(a.Page, confine))
	if err != nil {
		return err
	}
	return c.send(a.Status, d)
}

// sanitizePage returns the sanitized form of another node's page.
func (c *call) sanitizePage(from *forward.Page, confine forward.Confinement) renderedPage {
	p := page{Name: from.Name, Title: withoutNode(from.Title, c.on), Nav: from.Nav, Guide: from.Guide, Form: &form{Name: from.Form}}
	if c.Request().Method == http.MethodGet {
		p.Live, p.Refresh = from.Live, max(0, from.Refresh)
	}
	if from.Script == importKeyScript { // it works only within the page; the others call this node, or an authenticator
		p.Script = importKeyScript
	}
	for _, step := range from.Crumbs {
		p.Crumbs = append(p.Crumbs, crumb{step.Text, confine.Link(step.Path)})
	}
	for _, e := range from.Errors {
		p.Form.Errors = append(p.Form.Errors, fieldError(e))
	}
	p.frame = c.frame(p)
	return renderedPage{page: p, Lead: confine.HTML(from.Lead), Actions: confine.HTML(from.Actions), Content: confine.HTML(from.Content)}
}

// withoutNode shortens a title such as "Jobs on node2", because the frame adds the node to each page of another node.
func withoutNode(title, node string) string {
	return strings.TrimSuffix(strings.TrimSuffix(title, " on "+node), " of "+node)
}

// showRelayError explains why there is no answer from another node.
func (c *call) showRelayError(there *url.URL, err error) error {
	status := http.StatusServiceUnavailable
	switch {
	case errors.Is(err, forward.ErrOffline), errors.Is(err, forward.ErrLost):
		c.srv.log.Debug("another node has not answered", "node", c.on, "error", err)
	case errors.Is(err, forward.ErrOlder), acts.IsRefusal(err):
		status = http.StatusConflict
	default:
		return err
	}
	title, page := "Nothing was done", "/"
	if c.Request().Method == http.MethodGet {
		title, page = "Not available", there.RequestURI()
	} else if errors.Is(err, forward.ErrLost) {
		title = "Outcome unknown"
	}
	row := newResultRow(c.glance(), forward.ResultOf(c.on, forward.Answer{}, err), page)
	return c.render(status, resultsOf(title, resultsView{Rows: []resultRow{row}, Single: true}))
}
