// Package auditcmd has the command "audit", which lists, exports and verifies the audit log. Files are named after its verbs.
package auditcmd
