package base

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A Route is one thing that can be asked. Its constructors require a permission, and its methods declare its other properties.
type Route struct {
	Method     string
	Path       string
	Permission model.Permission
	Handle     func(*Call) error
	Body       int64 // bytes that the request's body may have

	forwarded bool           // see Forwardable
	selection selectableForm // see Selectable
	act       string         // see Performs
	lengthy   bool           // see Lengthy
	startsJob bool           // see StartsJob
	exemption string         // see Unreviewed
	addsKey   bool           // see AddsLoginKey
	prepares  bool           // see Prepares
}

// Permissions of routes that no role is about.
const (
	Public   model.Permission = "public"    // anybody; in the API also before the node is a member
	LoggedIn model.Permission = "logged in" // whoever has a session, about that session
	Started  model.Permission = "started"   // whoever has entered the one-time code of a node that belongs to no cluster
)

// A selectableForm is a form that can act on several nodes.
type selectableForm struct {
	title string   // of its results; the label of the slot follows
	plain []string // its fields that are not secret, and are filled in again
}

// Get returns the route of a page or a file.
func Get(path string, permission model.Permission, handle func(*Call) error) Route {
	return Route{Method: http.MethodGet, Path: path, Permission: permission, Handle: handle}
}

// Head returns the route for the headers of a file.
func Head(path string, permission model.Permission, handle func(*Call) error) Route {
	return Route{Method: http.MethodHead, Path: path, Permission: permission, Handle: handle}
}

// Post returns the route of a form of up to MaxForm bytes.
func Post(path string, permission model.Permission, handle func(*Call) error) Route {
	return Route{Method: http.MethodPost, Path: path, Permission: permission, Handle: handle, Body: MaxForm}
}

// Limit sets the size of the largest body. From MaxUpload on, the handler reads the body as it comes, and it is never held in memory.
func (r Route) Limit(bytes int64) Route {
	r.Body = bytes
	return r
}

// Forwardable opens a route to users who are logged in on another node. It is for pages that show what only this node knows, and their
// forms. Root on that node can use the route as any user. So never declare it for one that logs in, changes an account, approves, shows a
// secret, or changes the recovery code, the owner or who controls the cluster, or can weaken the protection of the node key.
func (r Route) Forwardable() Route {
	r.forwarded = true
	return r
}

// Selectable lets a form act on the nodes that are selected in its template "onnodes", and so makes it forwardable.
// title is that of the results. plain names the fields that are not secret, and are filled in again.
func (r Route) Selectable(title string, plain ...string) Route {
	r.selection = selectableForm{title: title, plain: plain}
	return r.Forwardable()
}

// Performs names the act that the audit log records for a selectable form. It names the job, and shows when an interrupted one is complete.
func (r Route) Performs(act string) Route {
	r.act = act
	return r
}

// Act returns what Performs has declared.
func (r Route) Act() string { return r.act }

// Lengthy declares that a selectable form can take minutes on each node. The browser then sees its progress.
func (r Route) Lengthy() Route {
	r.lengthy = true
	return r
}

// StartsJob declares that the handler of a form starts a job itself, and calls Call.StartedJob.
func (r Route) StartsJob() Route {
	r.startsJob = true
	return r
}

// Unreviewed exempts a form from the review of consequences, for a reason. A loss is still refused until the user accepts its ID.
func (r Route) Unreviewed(reason string) Route {
	r.exemption = reason
	return r
}

// Exemption returns why a form gets no review, or "".
func (r Route) Exemption() string { return r.exemption }

// Prepares declares that a form only prepares an action, which a later form carries out. If the user has confirmed the review here, that
// form asks again only if the consequences have changed.
func (r Route) Prepares() Route {
	r.prepares = true
	return r
}

// AddsLoginKey declares that a route serves to add a passkey or certificate. A session that lacks a required one can use it for the first.
func (r Route) AddsLoginKey() Route {
	r.addsKey = true
	return r
}

// Key returns the method and the path, as in "GET /slots".
func (r Route) Key() string { return r.Method + " " + r.Path }

// Forwards reports whether other nodes can forward requests to a route.
func (r Route) Forwards() bool { return r.forwarded }

// Selects reports whether the form of a route can act on several nodes.
func (r Route) Selects() bool { return r.selection.title != "" }

// ReadsForm reports whether the body is a form that is read completely before the handler runs.
func (r Route) ReadsForm() bool { return r.Body > 0 && r.Body < MaxUpload }

// WithObject returns a handler that first finds the object which the path names.
func WithObject[T any](find func(*Call) (T, error), handle func(*Call, T) error) func(*Call) error {
	return func(c *Call) error {
		object, err := find(c)
		if err != nil {
			return err
		}
		return handle(c, object)
	}
}

// WithList returns a handler that first reads the order, filter and page of the list at a path.
func WithList(path string, handle func(*Call, listing.Request) error) func(*Call) error {
	return WithObject(func(c *Call) (listing.Request, error) { return c.Listing(path) }, handle)
}

// Throttled counts each request to a handler as a guess from its address.
func Throttled(handle func(*Call) error) func(*Call) error {
	return func(c *Call) error {
		if !c.Console.Tries.Allow(c.RealIP()) {
			return ErrTooFast
		}
		return handle(c)
	}
}

// FileOf returns a handler that sends the file of an operation of the API.
func FileOf[Q any](op api.Op[Q, api.File]) func(*Call) error {
	return func(c *Call) error { return c.Console.API.ServeFile(c.Context, c.Member, c.Caller(), op.Operation) }
}
