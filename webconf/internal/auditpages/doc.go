// Package auditpages has the pages of the audit log: the list, an entry with its signature, and the export.
package auditpages
