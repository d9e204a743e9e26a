package rules

import "github.com/keyferry/keyferry/cluster/commands"

func endActRules(c *commands.EndAct) Rules               { return scriptable(ofKey(c.Key), noEffects) }
func recordActRules(c *commands.RecordAct) Rules         { return report(noScope) }
func reportUsesRules(c *commands.ReportUses) Rules       { return report(noScope) }
func signAuditRules(c *commands.SignAudit) Rules         { return report(noScope) }
func recordNoteRules(c *commands.RecordNote) Rules       { return report(noScope) }
func recordNoticesRules(c *commands.RecordNotices) Rules { return report(noScope) }
