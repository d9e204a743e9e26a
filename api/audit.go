package api

import (
	"io"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/minutes"
	"github.com/keyferry/keyferry/pki/signatures"
)

// ListAuditEntries returns entries of the audit log, the newest first. If there are more, the Link
// header has the address of the next page. It covers the newest 90,000 to 100,000 entries; ExportAudit has all.
var ListAuditEntries = declare[[]AuditEntry](Spec{
	Name: "ListAuditEntries", Summary: "List entries of the audit log",
	Method: get, Path: "/audit", May: model.MayView, Reach: Network,
}, ListAuditEntriesRequest{Limit: 20, AuditFilter: AuditFilter{Result: model.Refused}})

// An AuditEntry is an entry of the audit log in a list.
type AuditEntry struct {
	model.Entry
	// The entry that records the removal of the actor's account, if that was removed. A later account with its name is another person.
	AccountRemoved uint64 `json:"account_removed,omitempty"`
}

// ListAuditEntriesRequest is the request of ListAuditEntries.
type ListAuditEntriesRequest struct {
	Limit  uint64 `query:"limit" json:"-"`  // The maximum number of entries to return, from 1 to 1000. The default is 100.
	Before uint64 `query:"before" json:"-"` // Only entries with a lower sequence number.
	AuditFilter
}

// An AuditFilter selects the entries that match all of its fields. For the record of a use, times are those of the use.
type AuditFilter struct {
	Text   string `query:"text" json:"-"`   // Only entries that contain this text, in upper or lower case.
	Who    string `query:"who" json:"-"`    // Only entries by the person or node with this name, the API token with this ID, or an actor such as account/anna.
	By     string `query:"by" json:"-"`     // Only entries by people (login or command line), programs (API token or client) or nodes (automatic).
	Client string `query:"client" json:"-"` // Only what the client with this name has done, and what was done with it.
	Node   string `query:"node" json:"-"`   // Only entries of this node.
	Act    string `query:"act" json:"-"`    // Only this action, such as slot.activate.
	Result string `query:"result" json:"-"` // Only this result: started, done, refused or failed.
	Alerts string `query:"alerts" json:"-"` // With any value, such as 1: only security alerts.
	Since  string `query:"since" json:"-"`  // Only since this RFC 3339 time, or this day in UTC, such as 2026-03-01.
	Until  string `query:"until" json:"-"`  // Only until this RFC 3339 time, or the end of this day in UTC.
}

// FindSignature returns the audit entries of the signatures in a file. Only clients with a record have such entries. It covers the
// newest 90,000 to 100,000 entries, changes nothing, and does not verify the signatures.
var FindSignature = declare[SignatureSearch](Spec{
	Name: "FindSignature", Summary: "Find a signature in the audit log",
	Method: post, Path: "/audit/signature", May: model.MayView, Reach: Network, MaxBody: signatures.MaxFile,
}, SignatureFile{})

// A SignatureFile is a request whose body has a signature.
type SignatureFile struct {
	// A signature, certificate, CRL, certificate request, PKCS #7 signature or JWS: binary, hexadecimal, base64 or PEM.
	File io.Reader `body:"application/octet-stream" json:"-"`
}

// A SignatureSearch is the result of a search for the signatures in a file.
type SignatureSearch struct {
	Signatures []string      `json:"signatures"` // What each signature in the file was read as.
	Missing    int           `json:"missing"`    // How many of them have no entry.
	Entries    []model.Entry `json:"entries"`    // The entries of the others, the newest first; at most 1000.
	// What the search could not cover, as sentences. If there are any, a missing signature may still have been created by a client.
	Gaps []string `json:"gaps"`
}

// GetAuditStatus returns how far this node has checked the audit log, and how far each node has signed it.
var GetAuditStatus = declare[audit.AuditStatus](Spec{
	Name: "GetAuditStatus", Summary: "Get the status of the audit log",
	Method: get, Path: "/audit/status", May: model.MayView, Reach: Network,
}, None{})

// GetMinutes returns the minutes of a ceremony: what people have done with a slot or an offline machine,
// without a pause of more than eight hours. They are made from the audit log.
var GetMinutes = declare[minutes.Minutes](Spec{
	Name: "GetMinutes", Summary: "Get the minutes of a ceremony",
	Method: get, Path: "/audit/minutes", May: model.MayView, Reach: Network,
}, MinutesRequest{Slot: "demo-ca"})

// MinutesRequest is the request of GetMinutes.
type MinutesRequest struct {
	Slot  string `query:"slot" json:"-"`  // The slot of the ceremony. On an offline machine, the default is the whole machine.
	Entry uint64 `query:"entry" json:"-"` // The last ceremony that began at or before this audit entry. The default is the latest.
}

// RecordAttendance records who is present at a ceremony, on the caller's word.
var RecordAttendance = declare[None](Spec{
	Name: "RecordAttendance", Summary: "Record who is present at a ceremony",
	Method: post, Path: "/audit/attendance", May: model.MayActivate, Reach: Network,
}, Attendance{Slot: "demo-ca", Names: []string{"Anna Adler", "Bert Berg, witness"}})

// Attendance is the request of RecordAttendance.
type Attendance struct {
	Slot  string   `json:"slot,omitempty"` // The slot of the ceremony. On an offline machine, the default is the whole machine.
	Names []string `json:"names"`          // One for each person, without semicolons; at most 480 bytes in all.
}

// ExportAudit returns the audit log as JSON lines, with the signatures of the nodes. The export is
// recorded in the log. It includes the entries in the node's files, and is refused if some of those
// in its range are missing. Check the file with "keyferry audit verify",
// which also detects one that was cut off.
var ExportAudit = declare[File](Spec{
	Name: "ExportAudit", Summary: "Export the audit log",
	Method: post, Path: "/audit/export", May: model.MayExportAudit, Reach: Network, Produces: "application/jsonl",
}, ExportAuditRequest{Since: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)})

// ExportAuditRequest is the request of ExportAudit.
type ExportAuditRequest struct {
	Since time.Time `json:"since,omitzero"` // The time of the first entry. The default is the oldest that is kept.
	Until time.Time `json:"until,omitzero"` // The time of the last entry. The default is the newest.
}

// ImportAuditFile verifies a file with old entries of the audit log, and stores it on this node.
// Importing it again changes nothing.
var ImportAuditFile = declare[audit.File](Spec{
	Name: "ImportAuditFile", Summary: "Import a file of the audit log",
	Method: post, Path: "/audit/files", May: model.MayManageNodes, MaxBody: audit.MaxFile,
}, AuditFile{})

// An AuditFile is a request whose body is a file of the audit log.
type AuditFile struct {
	File io.Reader `body:"application/gzip" json:"-"` // The file, as it is in the directory "audit" of a node.
}

// AcceptAuditGap records that the entries which are missing on this node are lost. Its exports then begin after them.
var AcceptAuditGap = declare[None](Spec{
	Name: "AcceptAuditGap", Summary: "Accept a gap in the audit log",
	Method: post, Path: "/audit/accept-gap", May: model.MayManageNodes,
}, AcceptAuditGapRequest{Last: 20000})

// AcceptAuditGapRequest is the request of AcceptAuditGap.
type AcceptAuditGapRequest struct {
	Last uint64 `json:"last"` // The last entry that is missing, as GetAuditStatus reports it.
}
