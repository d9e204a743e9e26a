package auditpages

import (
	"html/template"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/pki/signatures"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Routes returns the routes of the audit log.
func Routes() []base.Route {
	return []base.Route{
		base.Get("/audit", model.MayView, auditPage),
		base.Get(csvPath, model.MayView, auditCSV),
		base.Get("/audit/export", model.MayExportAudit, exportAuditPage),
		base.Post("/audit/export", model.MayExportAudit, exportAudit),
		base.Get(signaturePath, model.MayView, signaturePage),
		base.Post(signaturePath, model.MayView, findSignature).Limit(signatures.MaxFile),
		base.Get(paths.Minutes, model.MayView, minutesPage),
		base.Get(paths.Attendance, model.MayActivate, attendancePage),
		base.Post(paths.Attendance, model.MayActivate, recordAttendance),

		base.Get("/audit/:seq", model.MayView, auditEntryPage),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"alertMark":   alertMark,
		"actionsPath": actionsPath,
		"historyPath": historyPath,
		"objectNoun":  objectNoun,
		"objectWords": objectWords,
	}
}
