package webconf

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
)

// remoteRoutes lead to other nodes, and show what came back.
func remoteRoutes() []route {
	return []route{
		{get, "/on/:node/*", cluster.MayView, relay, none},
		{post, "/on/:node/*", cluster.MayView, relay, maxBackup},
		{get, "/results/:id", cluster.MayView, resultsPage, none},
		{get, "/repeat/:id", cluster.MayView, repeatPage, none},
	}
}

// forwardable lists the routes that a user who is logged in on another node can use, besides those in selectable: pages that show what
// only this node knows, and their forms. Root on that node can use them as any user. So never add one that logs in, changes an
// account, approves, shows a secret, or changes the recovery code, the owner, who controls the cluster, or what opens the node key.
var forwardable = []string{
	"GET /hsm", "POST /hsm/reload", "GET /hsm/modules", "GET /hsm/new-module", "POST /hsm/new-module",
	"GET /hsm/modules/:module", "POST /hsm/modules/:module", "POST /hsm/modules/:module/remove",
	"GET /protection",

	"GET /add-slots", "POST /add-slots",
	"GET /new-slot", "GET /slots/:label/token", "GET /slots/:label/forget", "POST /slots/:label/forget", "POST /slots/:label/admit",
	"POST /slots/:label/level", "POST /slots/:label/uses", "POST /slots/:label/rotation",
	"GET /slots/:label/mode", "GET /slots/:label/activate", "GET /slots/:label/test", "GET /slots/:label/remove",
	"GET /slots/:label/deactivate", "GET /slots/:label/code", "GET /slots/:label/rotate",
	"GET /slots/:label/wrapping-key", "POST /slots/:label/wrapping-key",
	"GET /slots/:label/domain", "POST /slots/:label/domain", "GET /slots/:label/domain/cards/:id", "POST /slots/:label/domain/cards/:id",

	"GET /certificates",
	"GET /slots/:label/new-key", "POST /slots/:label/new-key", "GET /slots/:label/import-key", "POST /slots/:label/import-key",
	"GET /coverage/:label/:fingerprint", "GET /coverage/:label/:fingerprint/certificate", "POST /coverage/:label/:fingerprint/certificate",
	"POST /coverage/:label/:fingerprint/certificate/preview", "POST /coverage/:label/:fingerprint/certificate/request.csr",
	"POST /coverage/:label/:fingerprint/certificate/import", "POST /coverage/:label/:fingerprint/certificate/put-back",
	"POST /coverage/:label/:fingerprint/certificate/loss",
	"POST /coverage/:label/:fingerprint/certificate/sign", "POST /coverage/:label/:fingerprint/certificate/sign/preview",
	"GET /coverage/:label/:fingerprint/certificate/:file", "GET /coverage/:label/:fingerprint/certificate/kept/:file",
	"GET " + crlRoute, "POST " + crlRoute, "GET " + crlRoute + "/revoke", "POST " + crlRoute + "/revoke", "GET " + crlRoute + "/sign", "POST " + crlRoute + "/sign",
	"POST " + crlRoute + "/import", "POST " + crlRoute + "/confirm", "GET " + crlRoute + "/list.crl", "GET " + crlRoute + "/list.pem",
	"GET /coverage/:label/:fingerprint/rename", "POST /coverage/:label/:fingerprint/rename",
	"GET /coverage/:label/:fingerprint/conflict/:other", "POST /coverage/:label/:fingerprint/conflict/:other/rename",
	"POST /coverage/:label/:fingerprint/conflict/:other/remove",

	"GET /sync", "GET /sync/packages", "GET /sync/packages.csv", "POST /sync/packages", "POST /sync/certificates", "POST /sync/uploads",
	"GET /sync/packages/:digest", "GET /sync/packages/:digest/file",
	"POST /sync/release", "POST /sync/restore", "POST /sync/keep", "POST /sync/follow",

	"POST /backups/file", "POST " + testDestinationPath,
	"GET " + restorePath, "POST " + restorePath, "GET " + restorePath + "/:id", "POST " + restorePath + "/:id", "POST " + restorePath + "/:id/card",
	"GET " + flowPath, "POST " + flowPath, "POST " + flowPath + "/files", "POST " + flowPath + "/card", "POST " + flowPath + "/stop",
	"GET /slots/:label/restore-code", "POST /slots/:label/restore-code",
	"GET /backups/drills", "POST /backups/drills", "GET " + drillCardsPath + ":id", "POST " + drillCardsPath + ":id",
	"POST /escrow/master-keys", "POST /escrow/keys/:fingerprint/recover", "POST /coverage/:label/:fingerprint/escrow",

	"GET /applications/:name", "POST /applications/:name", "POST /applications/:name/remove", "POST /applications/:name/restart",
	"GET /identity", "GET /identity/request.csr", "GET /identity/renew", "POST /identity/renew",
	"GET /identity/keys", "POST /identity/keys/request", "POST /identity/keys/node",
	"GET /jobs", "GET /jobs/:id", "GET /repeat/:id",
}

// A selectableForm is a form that can act on several nodes.
type selectableForm struct {
	title string   // of its results; the label of the slot follows
	plain []string // its fields that are not secret, and are filled in again
}

// selectable lists the routes whose forms can have the template "onnodes".
var selectable = map[string]selectableForm{
	"POST /new-slot":                   {"Create slot", []string{"for", "label", "module", "mode", "sync", "domain", "use", "replace_code", "open_alone", "send_keys"}},
	"POST /slots/:label/activate":      {"Activate slot", []string{namePrefix + "code"}},
	"POST /slots/:label/deactivate":    {"Deactivate slot", []string{"backup"}},
	"POST /slots/:label/code":          {"Change the authentication code of slot", nil},
	"POST /slots/:label/mode":          {"Change the mode of slot", []string{"mode", namePrefix + "old"}},
	"POST /slots/:label/rotate":        {"Replace the authentication code of slot", nil},
	"POST /slots/:label/try":           {"Check the authentication code of slot", nil},
	"POST /slots/:label/test":          {"Test slot", nil},
	"POST /slots/:label/prepare":       {"Enter the current authentication code of slot", nil},
	"POST /slots/:label/custody/leave": {"Ask the custodians to leave shared mode of slot", []string{"mode"}},
	"POST /slots/:label/remove":        {"Remove slot", nil},
	"POST /backups":                    {"Back up now", nil},

	"POST " + destinationRoute + "/test": {"Test destination", nil},
	"POST /sync/packages/:digest/import": {"Import package", nil},
}

// askFirst lists the selectable forms that may first answer with a question about all selected nodes.
var askFirst = map[string]func(c *call, nodes []string) (asked bool, err error){"POST /slots/:label/remove": askBeforeRemoval}

func (r route) key() string { return r.method + " " + r.path }

// forwards reports whether other nodes can forward requests to a route.
func (r route) forwards() bool {
	_, selects := selectable[r.key()]
	return selects || slices.Contains(forwardable, r.key())
}

// routeOf returns the route of the console for an escaped path, or the zero route.
func (s *Server) routeOf(method, path string) route {
	ec := s.forwarded.NewContext(nil, nil)
	s.forwarded.Router().Find(method, path, ec)
	return s.routes[method+" "+ec.Path()]
}
