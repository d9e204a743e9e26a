// Package paths has the addresses of the pages that belong to one thing: a slot, a key, an account.
package paths

import (
	"html/template"
	"net/url"
	"strconv"
	"strings"
)

// On is a page as another node shows it, reached through the node of the login. For that node itself, it leads to path.
func On(node, path string) string { return "/on/" + url.PathEscape(node) + path }

// Slot is the page of a slot.
func Slot(label string) string { return "/slots/" + url.PathEscape(label) }

// SlotToken is the page of a node's token in a slot, on that node.
func SlotToken(label string) string { return Slot(label) + "/token" }

func SlotSync(label string) string { return Slot(label) + "/sync" }

func Custody(label string) string { return Slot(label) + "/custody" }

// Card is the page of the smart card with a check value.
func Card(check string) string { return "/cards/" + strings.ReplaceAll(check, " ", "") }

func Key(label, fingerprint string) string {
	return "/coverage/" + url.PathEscape(label) + "/" + url.PathEscape(fingerprint)
}

func Certificate(slot, fingerprint string) string { return Key(slot, fingerprint) + "/certificate" }

// Readiness is the page that lists what is open before production.
const Readiness = "/readiness"

// AddSlots is the page on which a node creates the slots that other nodes have.
const AddSlots = "/add-slots"

// WatchedCRLs is the page of the revocation lists that are signed elsewhere.
const WatchedCRLs = "/watched-crls"

// CRL is the page of a CA key's revocation list.
func CRL(slot, fingerprint string) string { return Key(slot, fingerprint) + "/crl" }

// Conflict is the page of two keys of a slot that have a name in common.
func Conflict(slot, fingerprint, other string) string {
	return Key(slot, fingerprint) + "/conflict/" + other
}

func Destroy(slot, fingerprint string) string { return Key(slot, fingerprint) + "/destroy" }

// The list of keys, the same with a column for each node, and with the keys that were destroyed.
const (
	Keys          = "/keys"
	KeysByNode    = Keys + "?view=nodes"
	DestroyedKeys = Keys + "?show=destroyed"
)

// The list of slots, and the same page with one of its other parts open.
const (
	Slots           = "/slots"
	Activation      = Slots + "?open=activation"
	CodeHolders     = Slots + "?open=codes#codes"
	RestartForecast = Slots + "?open=restart#restart"
)

// Roles is the list of people with the table of roles open.
const Roles = "/people?open=roles#roles"

const Alerts = "/alerts"

const Approvals = "/approvals"

// Waiting is the former address of the keys on the page of approvals.
const Waiting = "/sync/waiting"

const Notifications = "/notifications"

func Package(digest string) string { return "/sync/packages/" + url.PathEscape(digest) }

func Receipt(id, nodeName string) string {
	return "/sync/receipts/" + url.PathEscape(id) + "/" + url.PathEscape(nodeName)
}

func Application(name string) string { return "/applications/" + url.PathEscape(name) }

func SigningClient(name string) string { return "/signing-clients/" + url.PathEscape(name) }

// Module is the page of a registered PKCS#11 module.
func Module(name string) string { return "/hsm/modules/" + url.PathEscape(name) }

// Node is the page of a node of the cluster.
func Node(name string) string { return "/cluster/nodes/" + url.PathEscape(name) }

func Job(id string) string { return "/jobs/" + url.PathEscape(id) }

func Approval(id string) string { return "/approvals/" + url.PathEscape(id) }

func AuditEntry(seq uint64) string { return "/audit/" + strconv.FormatUint(seq, 10) }

func Person(name string) string { return "/people/" + url.PathEscape(name) }

func Login(name string) string { return Person(name) + "/login" }

func Chain(name string) string { return "/identity/nodes/" + url.PathEscape(name) + "/chain.pem" }

// IdentityKey is the page of a node's identity key with a thumbprint. The node may have replaced that key since.
func IdentityKey(node, kid string) string {
	return "/cluster/nodes/" + url.PathEscape(node) + "/identity.jwk?kid=" + url.QueryEscape(kid)
}

func Trust(trusting, trusted string) string {
	return "/identity/trust/" + url.PathEscape(trusting) + "/" + url.PathEscape(trusted)
}

const Escrow = "/escrow"

const Drills = "/backups/drills"

// Minutes is the page with the minutes of a ceremony, and Attendance the form for who is present.
const (
	Minutes    = "/audit/minutes"
	Attendance = "/audit/attendance"
)

// Backups is the page of backups, and BackupsPending the same for what the next automatic backup will contain.
const (
	Backups        = "/backups"
	Destinations   = Backups + "/destinations"
	BackupsPending = Backups + "#coverage"
)

func Drill(id string) string { return Drills + "/" + url.PathEscape(id) }

// Functions holds the functions of this package that templates can call.
var Functions = template.FuncMap{
	"on":              On,
	"chainPath":       Chain,
	"identityKeyPath": IdentityKey,
	"auditPath":       AuditEntry,
	"approvalPath":    Approval,
	"personPath":      Person,
	"cardPath":        Card,
	"slotPath":        Slot,
	"modulePath":      Module,
	"nodePath":        Node,
	"packagePath":     Package,
	"jobPath":         Job,
	"applicationPath": Application,
	"clientPath":      SigningClient,
	"keyPath":         Key,
	"receiptPath":     Receipt,
	"drillPath":       Drill,
}

// Checklist is the page that finishes the restore of a cluster.
const Checklist = "/backups/checklist"

// Vanished lists the keys whose last copy is gone without a decision.
const Vanished = "/coverage/vanished"

// Domain is the page of a slot's key domain.
func Domain(label string) string { return Slot(label) + "/domain" }
