package daemonpages

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// recoveryCodePath is the page to which the first login in a new cluster leads.
const recoveryCodePath = "/backups/code"

// SetupRoutes returns the routes with which a new node creates or joins a cluster, and those of the guides.
func SetupRoutes() []base.Route {
	return slices.Concat(guideRoutes(), []base.Route{
		base.Get("/", base.Public, startPage),
		base.Post("/start", base.Public, base.Throttled(enterStart)),
		base.Post("/request", base.Started, startRequest),
		base.Get("/found", base.Started, foundPage),
		base.Post("/found", base.Started, found),
		base.Get("/join", base.Started, joinPage),
		base.Post("/join/look", base.Started, lookAtMember),
		base.Post("/join/invitation", base.Started, joinInvited),
		base.Post("/join", base.Started, join),
		base.Get("/leave", base.Public, leaveStart),
		base.Get(recoveryCodePath, base.Public, startPage), // for a browser that still has a connection from before
	})
}

// StartError answers errors of a new node.
func StartError(c *base.Call, err error) {
	if errors.Is(err, base.ErrNoCode) && !c.Response().Committed {
		err = c.SeeOther("/")
		if err == nil {
			return
		}
	}
	base.ErrorPage(c, err)
}

// A StartView is the data of the first page of a new node.
type StartView struct {
	Node, Version, Peer, Web, Module string
	Fingerprint                      string // of the certificate that the browser shows now; empty behind a proxy
	Entered                          bool
	Entry                            node.Entry
	Failed                           string // why the last attempt ended
	Life                             string
	Requested                        string // SHA-256 of the key in the request, once that was made
}

// A DoneView is the data of the page that says that the node has become a member.
type DoneView struct {
	Node, Cluster, Account string
	Fingerprint            string // of the certificate that the browser gets next; empty if that does not change
	Founding, Running      bool
	Warning                string // what was not done
}

// startPage is where the first start stands: the code, the choice, the progress, or the end.
func startPage(c *base.Call) error { return showStart(c, base.NewForm("start", nil)) }

func showStart(c *base.Call, f *base.Form) error {
	e := c.Console.Node.Entrance()
	now := e.Now()
	switch {
	case c.Member != nil && c.Start.Data.Left:
		return showLeaving(c)
	case c.Started && now.Running:
		return showEntering(c, now)
	case c.Member != nil:
		return showDone(c, now)
	case c.NoMember != nil && !errors.Is(c.NoMember, node.ErrNotMember):
		return c.NoMember
	case c.Started && c.Start.Data.Joining != nil && now.Err != nil && !now.Founding && !now.Restoring:
		return showFailedJoin(c, now.Err)
	}
	v := StartView{Node: c.Console.Node.Name(), Version: c.Console.Node.Version(), Peer: c.Console.Node.PeerAddress(), Web: c.Console.Node.WebURL(),
		Module:  c.Console.Node.AdminModule(),
		Entered: c.Started, Entry: now, Life: words.Span(authn.DefaultSessionIdle)}
	if c.Started {
		v.Requested = c.Start.Data.Requested
	}
	if c.Started && now.Err != nil {
		v.Failed = words.Sentence(httperr.Expose(now.Err).Error())
	}
	var err error
	if v.Fingerprint, err = c.ShownFingerprint(); err != nil {
		return err
	}
	return c.Show(base.Page{Name: "start", Title: "This node does not belong to a cluster yet", Form: f, Data: v})
}

// An EnteringView is the data of the page that shows the node becoming a member.
type EnteringView struct {
	node.Entry
	Fingerprint string // of the certificate that new connections get; empty while it is the first start's
	Keeps       bool   // the browser gets the same certificate as before
}

func showEntering(c *base.Call, e node.Entry) error {
	v, title := EnteringView{Entry: e, Keeps: c.KeepsCertificate()}, "Joining the cluster"
	switch {
	case e.Founding:
		title = "Creating the cluster"
	case e.Restoring:
		title = "Restoring the cluster"
	}
	if c.Member != nil {
		v.Fingerprint, _ = c.Member.Fingerprint() // the page is good without
	}
	return c.Show(base.Page{Name: "entering", Title: title, Refresh: 2, Data: v})
}

func showDone(c *base.Call, now node.Entry) error {
	v := DoneView{Node: c.Console.Node.Name(), Cluster: c.Member.Identity.ClusterName(), Running: now.Running}
	if c.Started { // what only the one who began it is told
		v.Founding, v.Account = now.Founding, now.Account
		if now.Unprotected != "" {
			v.Warning = "The stored codes of this node are not protected: " + now.Unprotected + "."
		}
		if now.Err != nil {
			v.Warning = words.Sentence(httperr.Expose(now.Err).Error())
		}
	}
	if !c.KeepsCertificate() {
		var err error
		if v.Fingerprint, err = c.Member.Fingerprint(); err != nil {
			return err
		}
	}
	return c.Show(base.Page{Name: "entered", Title: "This node is now in cluster " + v.Cluster, Data: v})
}

// enterStart takes the one-time code, once, and continues with what the form has chosen.
func enterStart(c *base.Call) error {
	f := c.ReadForm("start", "code", "invitation")
	if c.Member != nil || c.Started {
		return c.SeeOther("/")
	}
	if err := c.Console.Node.Entrance().CheckCode(f.Secret("code")); err != nil {
		c.Console.Log.Warn("the setup code was refused", "from", c.RealIP())
		return c.ShowAgain(f, "code", err, showStart)
	}
	c.Start.Data.Entered = true
	if err := c.SaveStart(); err != nil {
		return err
	}
	switch c.Started = true; {
	case f.Text("next") == "found":
		return c.SeeOther("/found")
	case f.Secret("invitation") != "":
		return joinInvited(c)
	}
	return c.SeeOther("/")
}

// A FoundView is the data of the form that creates a cluster.
type FoundView struct {
	Node    string
	NoTPM   string // why no TPM can be chosen
	LostTPM string
}

// foundPage proposes the TPM: slots need the recovery code, so their codes will be in backups.
func foundPage(c *base.Call) error {
	return showFound(c, base.NewForm("found", map[string]string{"tpm": "yes"}))
}

func showFound(c *base.Call, f *base.Form) error {
	if c.Member != nil {
		return c.SeeOther("/")
	}
	v := FoundView{Node: c.Console.Node.Name(), NoTPM: c.Console.Node.Sealing().NoTPM, LostTPM: nodekey.LostTPM}
	return c.Show(base.Page{Name: "found", Title: "Create a cluster", Crumbs: base.StartCrumbs(), Form: f, Data: v})
}

// found begins to make a cluster with its first administrator. The code was entered before, so there is no
// second one.
func found(c *base.Call) error {
	f, under := readCertified(c, "found", "password", "again", "admin_code")
	name, account := f.Text("cluster"), f.Text("name")
	if err := model.CheckClusterName(name); err != nil {
		f.Fail("cluster", "%s", words.Sentence(err.Error()))
	}
	if err := model.CheckAccountName(account); err != nil {
		f.Fail("name", "%s", words.Sentence(err.Error()))
	}
	if err := people.CheckPassword(f.Secret("password")); err != nil {
		f.Fail("password", "%s", words.Sentence(err.Error()))
	}
	if f.Twice("password", "again", "password"); f.OK() {
		takeAdmin(c, f)
	}
	if !f.OK() {
		return showFound(c, f)
	}

	founding := node.Founding{Name: name, Account: account, Password: f.Secret("password"),
		Offline: f.Text("offline") != "", TPM: f.Text("tpm") != "", Under: under}
	if err := c.Console.Node.Entrance().Found(founding); err != nil {
		return err
	}
	return c.SeeOther("/")
}

// takeAdmin has the node use the token that a form names, if it does, for its identity.
func takeAdmin(c *base.Call, f *base.Form) {
	token := f.Text("admin_token")
	if token == "" {
		return
	}
	if err := c.Console.Node.TakeAdmin(c.Request().Context(), token, f.Code("admin_code")); err != nil {
		field := "admin_token"
		if base.IsWrongCode(err) {
			field = "admin_code"
		}
		f.Fail(field, "%s", words.Sentence(httperr.Expose(err).Error()))
	}
}

// A JoinView is the data of the form that joins a cluster.
type JoinView struct {
	Node    string
	Address string // that was looked at; empty before
	Seen    string // the fingerprint that it showed, without its end
	End     int    // how many digits are kept back
}

// EndDigits are how many digits of a fingerprint a person fetches from the other console. They are not shown
// here, so they cannot be entered without going there.
const EndDigits = 8

func joinPage(c *base.Call) error {
	return showJoin(c, base.NewForm("look", map[string]string{"address": c.Start.Data.Address}))
}

// showJoin shows the ways to join or, for the form "join", the fingerprint to compare.
func showJoin(c *base.Call, f *base.Form) error {
	if c.Member != nil {
		return c.SeeOther("/")
	}
	v := JoinView{Node: c.Console.Node.Name(), End: EndDigits}
	title := "Join a cluster"
	if f.Name == "join" {
		v.Address, v.Seen, title = c.Start.Data.Address, withoutEnd(c.Start.Data.Fingerprint), "Is this your cluster?"
	}
	return c.Show(base.Page{Name: "join", Title: title, Crumbs: base.StartCrumbs(), Form: f, Data: v})
}

// withoutEnd is a fingerprint whose last digits are kept back.
func withoutEnd(fingerprint string) string {
	return fingerprint[:max(0, len(fingerprint)-EndDigits*3/2+1)]
}

// sameEnd compares what a person typed with a fingerprint: its last digits, or all of it.
func sameEnd(typed, fingerprint string) bool {
	plain := strings.NewReplacer(":", "", "-", "", " ", "").Replace
	typed, fingerprint = strings.ToUpper(plain(typed)), plain(fingerprint)
	return len(typed) == EndDigits && strings.HasSuffix(fingerprint, typed) || typed == fingerprint
}

// lookAtMember fetches the fingerprint of the node at an address. Nothing is sent to it.
func lookAtMember(c *base.Call) error {
	f := c.ReadForm("look")
	address := f.Text("address")
	fingerprint, err := c.Console.Node.Entrance().Look(c.Request().Context(), address)
	if err != nil {
		return c.ShowAgain(f, "address", err, showJoin)
	}
	c.Start.Data.Address, c.Start.Data.Fingerprint = address, fingerprint
	if err := c.SaveStart(); err != nil {
		return err
	}
	return showJoin(c, base.NewForm("join", nil))
}

// join begins to join, once somebody has compared the fingerprint.
func join(c *base.Call) error {
	f, under := readCertified(c, "join", "code", "admin_code")
	address, fingerprint := c.Start.Data.Address, c.Start.Data.Fingerprint
	if fingerprint == "" {
		return c.SeeOther("/join")
	}
	if !sameEnd(f.Text("end"), fingerprint) {
		f.Fail("end",
			"These are not the last digits of the fingerprint of %s. Check the invitation. If they still differ, this is not the right node: stop here and find out which machine uses this address.", address)
	}
	return beginJoin(c, f, "code", node.Invitation{Address: address, Fingerprint: fingerprint, Code: f.Secret("code")}, under)
}

// joinInvited begins to join with a pasted invitation. That has the whole fingerprint, so nobody needs to compare it.
func joinInvited(c *base.Call) error {
	f, under := readCertified(c, "invited", "invitation", "code", "admin_code")
	i, err := node.ParseInvitation(f.Secret("invitation"))
	if err != nil {
		return c.ShowAgain(f, "invitation", err, showJoin)
	}
	return beginJoin(c, f, "invitation", i, under)
}

// beginJoin begins to join, unless the form has an error. field has the code.
func beginJoin(c *base.Call, f *base.Form, field string, i node.Invitation, under *node.Certified) error {
	if f.OK() {
		takeAdmin(c, f)
	}
	if !f.OK() {
		return showJoin(c, f)
	}
	i.Rehearsal = f.Text("rehearsal") != ""
	if err := c.Console.Node.Entrance().JoinInvited(i, under); err != nil {
		return c.ShowAgain(f, field, err, showJoin)
	}
	c.Start.Data.Joining = &base.Form{Name: f.Name, Values: f.Values, Status: http.StatusOK}
	if err := c.SaveStart(); err != nil {
		return err
	}
	return c.SeeOther("/")
}

// showFailedJoin shows the form of a failed attempt again. It does so once, so that the other ways to start stay within reach.
func showFailedJoin(c *base.Call, cause error) error {
	f := *c.Start.Data.Joining
	f.Fail("", "This node did not join the cluster. %s", words.Sentence(httperr.Expose(cause).Error()))
	c.Start.Data.Joining = nil
	if err := c.SaveStart(); err != nil {
		return err
	}
	return showJoin(c, &f)
}

// leaveStart ends the connection, so that the browser makes a new one and meets the other certificate. The
// pages before it must not: their style would not load any more. A redirect would be quicker than the end of
// the connection and come by it again, so a page goes on in a moment; and if the browser has more such
// connections, each ends like this one.
func leaveStart(c *base.Call) error {
	if c.Member == nil {
		return c.SeeOther("/")
	}
	if c.Started { // a stranger's session is not kept
		c.Start.Data.Left = true
		if err := c.SaveStart(); err != nil {
			return err
		}
	}
	return showLeaving(c)
}

func showLeaving(c *base.Call) error {
	c.Response().Header().Set("Connection", "close")

	next := "/"
	if c.Started && c.Console.Node.Entrance().Now().Founding {
		next = recoveryCodePath
	}
	return c.Show(base.Page{Name: "leaving", Title: "One moment", Data: next})
}
