package forwardpages

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The sending end of a forwarded request. The node of the login passes a request for /on/NODE/PATH to that node, and shows the answer in its
// own layout. The other node may be compromised, so its HTML and its links go through a forward.Confinement first.

// relay answers /on/NODE/PATH with that node's response to PATH.
func relay(c *base.Call) error {
	req := c.Request()
	node := c.Param("node")
	path, ok := strings.CutPrefix(req.URL.EscapedPath(), paths.On(node, ""))
	there, err := url.ParseRequestURI(path)
	if _, member := c.Member.State().Nodes[node]; !member || !ok || err != nil {
		return httperr.NotFound("there is no node %q in this cluster", base.Clipped(node, 60))
	}

	there.RawQuery = req.URL.RawQuery
	r := c.Console.RouteOf(req.Method, path)
	switch {
	// This node shows the page itself if it is the one that is named, or if the page is not forwardable.
	case req.Method == http.MethodGet && (node == c.Member.Name() || !r.Forwards()):
		return c.SeeOther(base.LocalPath(there.RequestURI()))
	case node == c.Member.Name(): // status 307 makes the browser send the form again
		return c.Redirect(http.StatusTemporaryRedirect, base.LocalPath(there.RequestURI()))
	}

	if err := c.CheckConfirmed(r.Permission); err != nil && r.Forwards() { // the other node would only refuse
		return err
	}

	c.OnNode = node
	if !r.Forwards() {
		return showRelayError(c, there, acts.Refuse("this form cannot be sent through another node"))
	}

	httpserve.LimitBody(c, r.Body)
	if !r.ReadsForm() {
		return relayTo(c, node, there)
	}

	if err := c.BufferForm(); err != nil {
		return err
	}
	return c.AnswerOnce(func() error { return relayTo(c, node, there) })
}

// relayTo passes the request to a node, and shows its answer.
func relayTo(c *base.Call, node string, there *url.URL) error {
	c.ExtendDeadline(base.UploadTime)
	answer, file, err := c.Forward(node, c.RequestFor(there.RequestURI()), c.Request().Body)
	switch {
	case err != nil:
		return showRelayError(c, there, err)
	case file != nil:
		return relayFile(c, file)
	}
	return relayAnswer(c, answer, confinement(c.Console, node, there))
}

func confinement(s *base.Console, node string, page *url.URL) forward.Confinement {
	return forward.Confinement{Prefix: paths.On(node, ""), Base: page, Icons: s.Static.URL("icons.svg"),
		There: func(path string) bool { return s.RouteOf(http.MethodGet, path).Forwards() }}
}

// relayFile sends a download. Whatever it contains, the browser does not show it.
func relayFile(c *base.Call, file *forward.File) error {
	defer file.Close()
	httpserve.Attach(c, cmp.Or(acts.Line(file.Name), "download"))
	if file.Size >= 0 {
		c.Response().Header().Set("Content-Length", strconv.FormatInt(file.Size, 10))
	}
	if err := c.Stream(http.StatusOK, "application/octet-stream", file); err != nil {
		c.Console.Log.Warn("a download from another node was cut off", "node", c.OnNode, "error", err)
		panic(http.ErrAbortHandler) // so that the browser sees that the file is incomplete
	}
	return nil
}

// relayAnswer shows the answer of another node in this node's frame.
func relayAnswer(c *base.Call, a forward.Answer, confine forward.Confinement) error {
	next := cmp.Or(confine.Link(a.Redirect), "/")
	speaker := ""
	if a.Redirect != "" { // the next page may be this node's, also after a further redirect
		speaker = c.OnNode + ": "
	}

	for _, text := range forward.Lines(a.Warnings) {
		c.Warn(speaker + text)
	}

	for _, text := range forward.Lines(a.Notes) {
		if err := c.Flash(speaker + text); err != nil {
			return err
		}
	}

	if a.Status != http.StatusOK && (a.Status < 400 || a.Status > 599) {
		a.Status = http.StatusBadGateway
	}

	switch {
	case a.Redirect != "":
		return c.SeeOther(next)
	case a.Page == nil:
		return c.ShowError(httperr.Response{Status: a.Status, Message: a.Error})
	}

	d, err := c.Console.Views.RenderLayout(sanitizePage(c, a.Page, confine))
	if err != nil {
		return err
	}
	return c.Send(a.Status, d)
}

// sanitizePage returns the sanitized form of another node's page.
func sanitizePage(c *base.Call, from *forward.Page, confine forward.Confinement) base.RenderedPage {
	p := base.Page{Name: from.Name, Title: withoutNode(from.Title, c.OnNode), Nav: from.Nav, Guide: from.Guide, Form: &base.Form{Name: from.Form}}
	if c.Request().Method == http.MethodGet {
		p.Live = from.Live
		p.Refresh = max(0, from.Refresh)
	}
	// This is the only script that another node may ask for, because it works within the page. The others call this node or an authenticator.
	if from.Script == base.ImportKeyScript {
		p.Script = base.ImportKeyScript
	}

	for _, step := range from.Crumbs {
		p.Crumbs = append(p.Crumbs, base.Crumb{Text: step.Text, Path: confine.Link(step.Path)})
	}

	for _, e := range from.Errors {
		p.Form.Errors = append(p.Form.Errors, base.FieldError(e))
	}
	p.Frame = c.Frame(p)
	return base.RenderedPage{Page: p, Lead: confine.HTML(from.Lead), Actions: confine.HTML(from.Actions), Content: confine.HTML(from.Content)}
}

// withoutNode shortens a title such as "Jobs on node2", because the frame adds the node to each page of another node.
func withoutNode(title, node string) string {
	return strings.TrimSuffix(strings.TrimSuffix(title, " on "+node), " of "+node)
}

// showRelayError explains why there is no answer from another node.
func showRelayError(c *base.Call, there *url.URL, err error) error {
	status := http.StatusServiceUnavailable
	switch {
	case errors.Is(err, forward.ErrOffline), errors.Is(err, forward.ErrLost):
		c.Console.Log.Debug("another node has not answered", "node", c.OnNode, "error", err)
	case acts.IsRefusal(err):
		status = http.StatusConflict
	default:
		return err
	}

	title := "Nothing was done"
	page := "/"
	if c.Request().Method == http.MethodGet {
		title = "Not available"
		page = there.RequestURI()
	} else if errors.Is(err, forward.ErrLost) {
		title = "Outcome unknown"
	}

	row := NewResultRow(c.Glance(), forward.ResultOf(c.OnNode, forward.Answer{}, err), page)
	return c.ShowWithStatus(status, ResultsOf(title, ResultsView{Rows: []resultRow{row}, Single: true}))
}
