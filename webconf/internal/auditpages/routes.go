package auditpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the audit log.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/audit", cluster.MayView, auditPage),
		base.Get("/audit/export", cluster.MayExportAudit, exportAuditPage),
		base.Post("/audit/export", cluster.MayExportAudit, exportAudit),

		base.Get("/audit/:seq", cluster.MayView, auditEntryPage),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"alertMark":   alertMark,
		"objectNoun":  objectNoun,
		"objectWords": objectWords,
	}
}
