package webconf

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/people"
	"github.com/unrolled/secure"
)

// started is for whoever has entered the one-time code of a node that belongs to no cluster.
const started cluster.Permission = "started"

// startRoutes is all that the console of a node is while it belongs to no cluster.
func startRoutes() []route {
	return slices.Concat(restoreRoutes(), guideRoutes(), []route{
		getRoute("/static/:hash/:file", public, staticFile),
		postRoute("/theme", public, setPreference),
		getRoute("/", public, startPage),
		postRoute("/start", public, throttled(enterStart)),
		postRoute("/request", started, startRequest),
		getRoute("/found", started, foundPage),
		postRoute("/found", started, found),
		getRoute("/join", started, joinPage),
		postRoute("/join/look", started, lookAtMember),
		postRoute("/join/invitation", started, joinInvited),
		postRoute("/join", started, join),
		getRoute("/leave", public, leaveStart),
	})
}

type newKey struct{}

// ConsoleContext, as the ConnContext of the console's http.Server, remembers whether the node was new when a
// browser connected. Such a connection has shown the certificate of the first start, so it goes on with those
// pages until the browser has been told of the other certificate and leaves.
func (s *Server) ConsoleContext(ctx context.Context, _ net.Conn) context.Context {
	_, err := s.node.Member()
	return context.WithValue(ctx, newKey{}, errors.Is(err, node.ErrNotMember))
}

// forNew tells whether a request gets the pages of a new node.
func (s *Server) forNew(r *http.Request) bool {
	if was, ok := r.Context().Value(newKey{}).(bool); ok {
		return was
	}
	_, err := s.node.Member()
	return errors.Is(err, node.ErrNotMember)
}

// startHandler serves a new node. It does not tell browsers to insist on TLS (RFC 6797): one that did would
// let nobody past the certificate of a node that starts anew.
func (s *Server) startHandler() http.Handler {
	h := headers()
	h.STSSeconds = 0
	return secure.New(h).Handler(s.router(startRoutes(), (*call).fromStart, startError))
}

// TLS serves the certificate that the node has in its cluster, or one of its own while it belongs to none. It never
// serves the console's certificate from files.
func (s *Server) TLS() *tls.Config {
	c := &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1"}, // as net/http would add, but also for who is asked
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			m, err := s.node.Member()
			if err != nil {
				return nil, err
			}
			return m.Identity.Certificate()
		},
	}
	c.GetConfigForClient = s.configForClient(c)
	return c
}

// startTLS is for the connections of a new node. Sessions are not resumed: a browser that did would go on
// believing in this certificate and not look at the next one.
func (s *Server) startTLS(base *tls.Config) *tls.Config {
	c := base.Clone()
	c.GetConfigForClient, c.SessionTicketsDisabled = nil, true
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.node.Entrance().Certificate() }
	return c
}

// startState is what a session of the first start holds.
type startState struct {
	entered     bool   // the code was right
	address     string // of the member to join through
	fingerprint string // that it showed
	requested   string // SHA-256 of the key for which a certificate was requested
	joining     *form  // the form of the attempt to join, without its secrets, until its failure was shown
	left        bool   // the browser has been told of the other certificate
}

// errNoCode says that the one-time code was not entered in this browser, or too long ago.
var errNoCode = errors.New("enter the setup code first")

// fromStart finds the session of a request to a new node.
func (c *call) fromStart() error {
	session, err := c.srv.starts.Open(c.Request())
	if err != nil {
		return err
	}
	c.start, c.started = session, session.Data.entered
	return nil
}

func (c *call) saveStart() error { return c.start.Save(c.Response(), c.Request()) }

// startError answers errors of a new node.
func startError(c *call, err error) {
	if errors.Is(err, errNoCode) && !c.Response().Committed {
		err = c.redirect("/")
		if err == nil {
			return
		}
	}
	errorPage(c, err)
}

type startView struct {
	Node, Version, Peer, Web, Module string
	Fingerprint                      string // of the certificate that the browser shows now; empty behind a proxy
	Entered                          bool
	Entry                            node.Entry
	Failed                           string // why the last attempt ended
	Life                             string
	Requested                        string // SHA-256 of the key in the request, once that was made
}

type doneView struct {
	Node, Cluster, Account string
	Fingerprint            string // of the certificate that the browser gets next; empty if that does not change
	Founding, Running      bool
	Warning                string // what was not done
}

// startPage is where the first start stands: the code, the choice, the progress, or the end.
func startPage(c *call) error { return showStart(c, newForm("start", nil)) }

func showStart(c *call, f *form) error {
	e := c.srv.node.Entrance()
	now := e.Now()
	switch {
	case c.m != nil && c.start.Data.left:
		return showLeaving(c)
	case c.started && now.Running:
		return showEntering(c, now)
	case c.m != nil:
		return showDone(c, now)
	case c.alone != nil && !errors.Is(c.alone, node.ErrNotMember):
		return c.alone
	case c.started && c.start.Data.joining != nil && now.Err != nil && !now.Founding && !now.Restoring:
		return showFailedJoin(c, now.Err)
	}
	v := startView{Node: c.srv.node.Name(), Version: c.srv.node.Version(), Peer: c.srv.node.PeerAddress(), Web: c.srv.node.WebURL(), Module: c.srv.node.AdminModule(),
		Entered: c.started, Entry: now, Life: words.Span(authn.DefaultSessionIdle)}
	if c.started {
		v.Requested = c.start.Data.requested
	}
	if c.started && now.Err != nil {
		v.Failed = words.Sentence(httperr.Expose(now.Err).Error())
	}
	var err error
	if v.Fingerprint, err = c.shownFingerprint(); err != nil {
		return err
	}
	return c.show(page{Name: "start", Title: "This node does not belong to a cluster yet", Form: f, Data: v})
}

type enteringView struct {
	node.Entry
	Fingerprint string // of the certificate that new connections get; empty while it is the first start's
	Keeps       bool   // the browser gets the same certificate as before
}

func showEntering(c *call, e node.Entry) error {
	v, title := enteringView{Entry: e, Keeps: c.keepsCertificate()}, "Joining the cluster"
	switch {
	case e.Founding:
		title = "Creating the cluster"
	case e.Restoring:
		title = "Restoring the cluster"
	}
	if c.m != nil {
		v.Fingerprint, _ = c.m.Fingerprint() // the page is good without
	}
	return c.show(page{Name: "entering", Title: title, Refresh: 2, Data: v})
}

func showDone(c *call, now node.Entry) error {
	v := doneView{Node: c.srv.node.Name(), Cluster: c.m.Identity.ClusterName(), Running: now.Running}
	if c.started { // what only the one who began it is told
		v.Founding, v.Account = now.Founding, now.Account
		if now.Err != nil {
			v.Warning = words.Sentence(httperr.Expose(now.Err).Error())
		}
	}
	if !c.keepsCertificate() {
		var err error
		if v.Fingerprint, err = c.m.Fingerprint(); err != nil {
			return err
		}
	}
	return c.show(page{Name: "entered", Title: "This node is now in cluster " + v.Cluster, Data: v})
}

// enterStart takes the one-time code, once, and continues with what the form has chosen.
func enterStart(c *call) error {
	f := c.readForm("start", "code", "invitation")
	if c.m != nil || c.started {
		return c.redirect("/")
	}
	if err := c.srv.node.Entrance().CheckCode(f.secret("code")); err != nil {
		c.srv.log.Warn("the setup code was refused", "from", c.RealIP())
		return c.again(f, "code", err, showStart)
	}
	c.start.Data.entered = true
	if err := c.saveStart(); err != nil {
		return err
	}
	switch c.started = true; {
	case f.text("next") == "found":
		return c.redirect("/found")
	case f.secret("invitation") != "":
		return joinInvited(c)
	}
	return c.redirect("/")
}

type foundView struct{ Node string }

func foundPage(c *call) error { return showFound(c, newForm("found", nil)) }

func showFound(c *call, f *form) error {
	if c.m != nil {
		return c.redirect("/")
	}
	return c.show(page{Name: "found", Title: "Create a cluster", Crumbs: startCrumbs(), Form: f, Data: foundView{c.srv.node.Name()}})
}

func startCrumbs() []crumb { return []crumb{{"First start", "/"}} }

// found begins to make a cluster with its first administrator. The code was entered before, so there is no
// second one.
func found(c *call) error {
	f, under := c.readCertified("found", "password", "again", "admin_code")
	name, account := f.text("cluster"), f.text("name")
	if err := cluster.CheckClusterName(name); err != nil {
		f.fail("cluster", "%s", words.Sentence(err.Error()))
	}
	if err := cluster.CheckAccountName(account); err != nil {
		f.fail("name", "%s", words.Sentence(err.Error()))
	}
	if err := people.CheckPassword(f.secret("password")); err != nil {
		f.fail("password", "%s", words.Sentence(err.Error()))
	}
	if f.twice("password", "again", "password"); f.ok() {
		c.takeAdmin(f)
	}
	if !f.ok() {
		return showFound(c, f)
	}
	var err error
	if under != nil {
		err = c.srv.node.Entrance().FoundUnder(name, account, f.secret("password"), *under)
	} else {
		err = c.srv.node.Entrance().Found(name, account, f.secret("password"))
	}
	if err != nil {
		return err
	}
	return c.redirect("/")
}

// takeAdmin has the node use the token that a form names, if it does, for its identity.
func (c *call) takeAdmin(f *form) {
	token := f.text("admin_token")
	if token == "" {
		return
	}
	if err := c.srv.node.TakeAdmin(c.Request().Context(), token, f.code("admin_code")); err != nil {
		field := "admin_token"
		if isWrongCode(err) {
			field = "admin_code"
		}
		f.fail(field, "%s", words.Sentence(httperr.Expose(err).Error()))
	}
}

type joinView struct {
	Node    string
	Address string // that was looked at; empty before
	Seen    string // the fingerprint that it showed, without its end
	End     int    // how many digits are kept back
}

// endDigits are how many digits of a fingerprint a person fetches from the other console. They are not shown
// here, so they cannot be entered without going there.
const endDigits = 8

func joinPage(c *call) error {
	return showJoin(c, newForm("look", map[string]string{"address": c.start.Data.address}))
}

// showJoin shows the ways to join or, for the form "join", the fingerprint to compare.
func showJoin(c *call, f *form) error {
	if c.m != nil {
		return c.redirect("/")
	}
	v := joinView{Node: c.srv.node.Name(), End: endDigits}
	title := "Join a cluster"
	if f.Name == "join" {
		v.Address, v.Seen, title = c.start.Data.address, withoutEnd(c.start.Data.fingerprint), "Is this your cluster?"
	}
	return c.show(page{Name: "join", Title: title, Crumbs: startCrumbs(), Form: f, Data: v})
}

// withoutEnd is a fingerprint whose last digits are kept back.
func withoutEnd(fingerprint string) string {
	return fingerprint[:max(0, len(fingerprint)-endDigits*3/2+1)]
}

// sameEnd compares what a person typed with a fingerprint: its last digits, or all of it.
func sameEnd(typed, fingerprint string) bool {
	plain := strings.NewReplacer(":", "", "-", "", " ", "").Replace
	typed, fingerprint = strings.ToUpper(plain(typed)), plain(fingerprint)
	return len(typed) == endDigits && strings.HasSuffix(fingerprint, typed) || typed == fingerprint
}

// lookAtMember fetches the fingerprint of the node at an address. Nothing is sent to it.
func lookAtMember(c *call) error {
	f := c.readForm("look")
	address := f.text("address")
	fingerprint, err := c.srv.node.Entrance().Look(c.Request().Context(), address)
	if err != nil {
		return c.again(f, "address", err, showJoin)
	}
	c.start.Data.address, c.start.Data.fingerprint = address, fingerprint
	if err := c.saveStart(); err != nil {
		return err
	}
	return showJoin(c, newForm("join", nil))
}

// join begins to join, once somebody has compared the fingerprint.
func join(c *call) error {
	f, under := c.readCertified("join", "code", "admin_code")
	address, fingerprint := c.start.Data.address, c.start.Data.fingerprint
	if fingerprint == "" {
		return c.redirect("/join")
	}
	if !sameEnd(f.text("end"), fingerprint) {
		f.fail("end", "These are not the last digits of the fingerprint of %s. Check the invitation. If they still differ, this is not the right node: stop here and find out which machine uses this address.", address)
	}
	return c.beginJoin(f, "code", node.Invitation{Address: address, Fingerprint: fingerprint, Code: f.secret("code")}, under)
}

// joinInvited begins to join with a pasted invitation. That has the whole fingerprint, so nobody needs to compare it.
func joinInvited(c *call) error {
	f, under := c.readCertified("invited", "invitation", "code", "admin_code")
	i, err := node.ParseInvitation(f.secret("invitation"))
	if err != nil {
		return c.again(f, "invitation", err, showJoin)
	}
	return c.beginJoin(f, "invitation", i, under)
}

// beginJoin begins to join, unless the form has an error. field has the code.
func (c *call) beginJoin(f *form, field string, i node.Invitation, under *node.Certified) error {
	if f.ok() {
		c.takeAdmin(f)
	}
	if !f.ok() {
		return showJoin(c, f)
	}
	if err := c.srv.node.Entrance().Join(i.Address, i.Fingerprint, i.Code, under); err != nil {
		return c.again(f, field, err, showJoin)
	}
	c.start.Data.joining = &form{Name: f.Name, Values: f.Values, status: http.StatusOK}
	if err := c.saveStart(); err != nil {
		return err
	}
	return c.redirect("/")
}

// showFailedJoin shows the form of a failed attempt again. It does so once, so that the other ways to start stay within reach.
func showFailedJoin(c *call, cause error) error {
	f := *c.start.Data.joining
	f.fail("", "This node did not join the cluster. %s", words.Sentence(httperr.Expose(cause).Error()))
	c.start.Data.joining = nil
	if err := c.saveStart(); err != nil {
		return err
	}
	return showJoin(c, &f)
}

// leaveStart ends the connection, so that the browser makes a new one and meets the other certificate. The
// pages before it must not: their style would not load any more. A redirect would be quicker than the end of
// the connection and come by it again, so a page goes on in a moment; and if the browser has more such
// connections, each ends like this one.
func leaveStart(c *call) error {
	if c.m == nil {
		return c.redirect("/")
	}
	if c.started { // a stranger's session is not kept
		c.start.Data.left = true
		if err := c.saveStart(); err != nil {
			return err
		}
	}
	return showLeaving(c)
}

func showLeaving(c *call) error {
	c.Response().Header().Set("Connection", "close")
	return c.show(page{Name: "leaving", Title: "One moment"})
}
