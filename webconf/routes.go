package webconf

import (
	"html/template"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
	"github.com/keyferry/keyferry/webconf/internal/forwardpages"
	"github.com/keyferry/keyferry/webconf/internal/hsmpages"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// consoleRoutes returns every page and form of a node that belongs to a cluster.
func consoleRoutes() []base.Route {
	return slices.Concat(
		base.Routes(),
		alertpages.Routes(),
		auditpages.Routes(),
		backuppages.Routes(),
		certpages.Routes(),
		clientpages.Routes(),
		daemonpages.Routes(),
		forwardpages.Routes(),
		hsmpages.Routes(),
		keypages.Routes(),
		nodepages.Routes(),
		peoplepages.Routes(),
		slotpages.Routes(),
	)
}

// startRoutes returns all that the console of a node is while it belongs to no cluster.
func startRoutes() []base.Route {
	return slices.Concat(base.Routes(), daemonpages.SetupRoutes(), backuppages.SetupRoutes())
}

// templateFunctions returns what the features add to the functions of templates. All pages share them.
func templateFunctions() template.FuncMap {
	all := template.FuncMap{}
	maps.Copy(all, alertpages.Functions())
	maps.Copy(all, auditpages.Functions())
	maps.Copy(all, backuppages.Functions())
	maps.Copy(all, certpages.Functions())
	maps.Copy(all, clientpages.Functions())
	maps.Copy(all, keypages.Functions())
	maps.Copy(all, peoplepages.Functions())
	maps.Copy(all, slotpages.Functions())
	return all
}
