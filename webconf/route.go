package webconf

import (
	"net/http"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/console/listing"
)

// A route is one thing that can be asked. Its constructors require a permission, and its methods declare its other properties.
type route struct {
	method     string
	path       string
	permission cluster.Permission
	handle     func(*call) error
	body       int64 // bytes that the request's body may have

	forwarded bool           // see forwardable
	selection selectableForm // see selectable
	ask       question       // see askFirst
	confirmed []review.Kind  // see confirms
}

// Permissions of routes that no role is about.
const (
	public   cluster.Permission = "public"    // anybody; in the API also before the node is a member
	loggedIn cluster.Permission = "logged in" // whoever has a session, about that session
)

// A selectableForm is a form that can act on several nodes.
type selectableForm struct {
	title string   // of its results; the label of the slot follows
	plain []string // its fields that are not secret, and are filled in again
}

// A question may answer a form with a page about all selected nodes, and reports whether it has done so.
type question func(c *call, nodes []string) (asked bool, err error)

// getRoute returns the route of a page or a file.
func getRoute(path string, permission cluster.Permission, handle func(*call) error) route {
	return route{method: http.MethodGet, path: path, permission: permission, handle: handle}
}

// headRoute returns the route for the headers of a file.
func headRoute(path string, permission cluster.Permission, handle func(*call) error) route {
	return route{method: http.MethodHead, path: path, permission: permission, handle: handle}
}

// postRoute returns the route of a form of up to maxForm bytes.
func postRoute(path string, permission cluster.Permission, handle func(*call) error) route {
	return route{method: http.MethodPost, path: path, permission: permission, handle: handle, body: maxForm}
}

// limit sets the size of the largest body. From maxUpload on, the handler reads the body as it comes, and it is never held in memory.
func (r route) limit(bytes int64) route {
	r.body = bytes
	return r
}

// forwardable opens a route to users who are logged in on another node. It is for pages that show what only this node knows, and their
// forms. Root on that node can use the route as any user. So never declare it for one that logs in, changes an account, approves, shows a
// secret, or changes the recovery code, the owner, who controls the cluster, or what opens the node key.
func (r route) forwardable() route {
	r.forwarded = true
	return r
}

// selectable lets a form act on the nodes that are selected in its template "onnodes", and so makes it forwardable.
// title is that of the results. plain names the fields that are not secret, and are filled in again.
func (r route) selectable(title string, plain ...string) route {
	r.selection = selectableForm{title: title, plain: plain}
	return r.forwardable()
}

// askFirst lets a selectable form answer with a question about all selected nodes, before it acts on any.
func (r route) askFirst(ask question) route {
	r.ask = ask
	return r
}

// confirms declares the kinds of consequences that the form's own page shows. The review leaves them out, so that nobody is asked twice.
func (r route) confirms(kinds ...review.Kind) route {
	r.confirmed = kinds
	return r
}

// key returns the method and the path, as in "GET /slots".
func (r route) key() string { return r.method + " " + r.path }

// forwards reports whether other nodes can forward requests to a route.
func (r route) forwards() bool { return r.forwarded }

// selects reports whether the form of a route can act on several nodes.
func (r route) selects() bool { return r.selection.title != "" }

// readsForm reports whether the body is a form that is read completely before the handler runs.
func (r route) readsForm() bool { return r.body > 0 && r.body < maxUpload }

// withObject returns a handler that first finds the object which the path names.
func withObject[T any](find func(*call) (T, error), handle func(*call, T) error) func(*call) error {
	return func(c *call) error {
		object, err := find(c)
		if err != nil {
			return err
		}
		return handle(c, object)
	}
}

// withList returns a handler that first reads the order, filter and page of the list at a path.
func withList(path string, handle func(*call, listing.Request) error) func(*call) error {
	return withObject(func(c *call) (listing.Request, error) { return c.listing(path) }, handle)
}
