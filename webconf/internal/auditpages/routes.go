package auditpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/pki/signatures"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the audit log.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/audit", fsm.MayView, auditPage),
		base.Get(csvPath, fsm.MayView, auditCSV),
		base.Get("/audit/export", fsm.MayExportAudit, exportAuditPage),
		base.Post("/audit/export", fsm.MayExportAudit, exportAudit),
		base.Get(signaturePath, fsm.MayView, signaturePage),
		base.Post(signaturePath, fsm.MayView, findSignature).Limit(signatures.MaxFile),

		base.Get("/audit/:seq", fsm.MayView, auditEntryPage),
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
