package node

import (
	"bufio"
	"crypto/x509"
	"io"
	"time"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/settings"
	"github.com/keyferry/keyferry/node/slots"
)

// Aliases for released names that are defined in subpackages.

type (
	Accounts         = people.Accounts
	Activation       = custody.Activation
	AppForecast      = coverage.AppForecast
	ApprovalView     = approvals.View
	Approvals        = approvals.Approvals
	Apps             = apps.Apps
	AuditSignatures  = audit.Signatures
	AuditSigned      = audit.AuditSigned
	AuditSigner      = audit.Signer
	AuditStatus      = audit.AuditStatus
	AuditVerdict     = audit.Verdict
	Ceremony         = people.Ceremony
	Choice           = keysync.Choice
	Clock            = acts.Clock
	CodeFile         = apps.CodeFile
	CodeFor          = custody.CodeFor
	Custody          = custody.Custody
	DataObject       = keysync.DataObject
	Decided          = keysync.Decided
	Enrolment        = people.Enrolment
	FileVerdict      = keysync.FileVerdict
	Forecast         = coverage.Forecast
	ForeseenWay      = keysync.ForeseenWay
	Foresight        = keysync.Foresight
	Health           = acts.Health
	HeldCode         = custody.HeldCode
	ImportReport     = acts.ImportReport
	Inspection       = keysync.Inspection
	Job              = acts.Job
	JobLine          = acts.JobLine
	Jobs             = acts.Jobs
	KeyCert          = coverage.KeyCert
	KeyConflict      = coverage.KeyConflict
	KeyCopy          = coverage.KeyCopy
	KeyCoverage      = coverage.KeyCoverage
	KeyDetails       = coverage.KeyDetails
	KeyName          = coverage.KeyName
	Keys             = inventory.Keys
	KubernetesConfig = apps.KubernetesConfig
	Lack             = coverage.Lack
	LeaseView        = settings.Lease
	Login            = people.Login
	Losses           = coverage.Losses
	LossesSlot       = coverage.LossesSlot
	LostKey          = recovery.LostKey
	ModuleHealth     = modules.Health
	ModuleView       = modules.View
	NewCustody       = custody.NewCustody
	NewNames         = inventory.NewNames
	NewPerson        = people.NewPerson
	NewSlot          = slots.NewSlot
	Opening          = acts.Opening
	PackageFilter    = coverage.PackageFilter
	PackageOn        = coverage.PackageOn
	PackageState     = coverage.PackageState
	PackageView      = coverage.PackageView
	Passkeys         = people.Passkeys
	Person           = people.Person
	PersonChange     = people.PersonChange
	Plan             = coverage.Plan
	PlannedKey       = coverage.PlannedKey
	PolicyView       = approvals.PolicyView
	Presence         = coverage.Presence
	Preview          = keysync.Preview
	PreviewKey       = keysync.PreviewKey
	Readiness        = coverage.Readiness
	Receiver         = coverage.Receiver
	Recovery         = recovery.Recovery
	Remains          = recovery.Remains
	RemainsNode      = recovery.RemainsNode
	Replica          = acts.Replica
	RestartResult    = acts.RestartResult
	SealConfig       = nodekey.SealConfig
	Sealing          = nodekey.Sealing
	Seen             = acts.Seen
	Session          = people.Session
	SessionKeeper    = people.SessionKeeper
	SettingValue     = settings.Value
	Settings         = settings.Settings
	SettingsView     = settings.View
	Severed          = coverage.Severed
	SeveredPackage   = coverage.SeveredPackage
	SeveredSlot      = coverage.SeveredSlot
	ShareNeed        = acts.ShareNeed
	SlotForecast     = coverage.SlotForecast
	SlotSync         = keysync.SlotSync
	SlotTally        = coverage.SlotTally
	SlotView         = slots.View
	Slots            = slots.Slots
	Staged           = coverage.Staged
	Summary          = coverage.Summary
	Surroundings     = coverage.Surroundings
	Sync             = keysync.Sync
	Syslog           = audit.Syslog
	SyslogConfig     = audit.SyslogConfig
	SyslogStatus     = audit.SyslogStatus
	Theft            = coverage.Theft
	TheftKey         = coverage.TheftKey
	TokenView        = modules.TokenView
	Trail            = audit.Trail
	TrustEdge        = coverage.TrustEdge
	Unlike           = coverage.Unlike
	WaitError        = people.WaitError
	Waiting          = keysync.Waiting
	WaitingKey       = keysync.WaitingKey
	Wanted           = coverage.Wanted
	Way              = coverage.Way
	WayState         = coverage.WayState
	WebhookConfig    = apps.WebhookConfig
)

const (
	ActionConflict   = keysync.ActionConflict
	ActionImport     = keysync.ActionImport
	ActionRefuse     = keysync.ActionRefuse
	ActionSkip       = keysync.ActionSkip
	AlertWindow      = audit.AlertWindow
	Changed          = acts.Changed
	DefaultFacility  = audit.DefaultFacility
	Differs          = coverage.Differs
	ForLeaving       = acts.ForLeaving
	ForOpening       = acts.ForOpening
	ForReplacing     = acts.ForReplacing
	ForSwitching     = acts.ForSwitching
	JobDone          = acts.JobDone
	JobFailed        = acts.JobFailed
	JobRunning       = acts.JobRunning
	LeftOut          = coverage.LeftOut
	LoginTime        = people.LoginTime
	MaxCertificate   = people.MaxCertificate
	MinPassphrase    = nodekey.MinPassphrase
	MinPassword      = people.MinPassword
	Missing          = coverage.Missing
	NotExtractable   = coverage.NotExtractable
	NotOpened        = acts.NotOpened
	Opened           = acts.Opened
	PackageExpired   = coverage.PackageExpired
	PackageFailed    = coverage.PackageFailed
	PackageGone      = coverage.PackageGone
	PackageImported  = coverage.PackageImported
	PackageRefused   = coverage.PackageRefused
	PackageWaiting   = coverage.PackageWaiting
	PackageWithdrawn = coverage.PackageWithdrawn
	Present          = coverage.Present
	Removed          = coverage.Removed
	SignatureHeader  = apps.SignatureHeader
	SlotDown         = coverage.SlotDown
	Unknown          = coverage.Unknown
	Unreachable      = acts.Unreachable
	UseAdmin         = modules.UseAdmin
	UseFree          = modules.UseFree
	UseNone          = modules.UseNone
	UseSlot          = modules.UseSlot
	Waits            = acts.Waits
	WayBlocked       = coverage.WayBlocked
	WayByHand        = coverage.WayByHand
	WayDue           = coverage.WayDue
	WayGoing         = coverage.WayGoing
	WayOutside       = keysync.WayOutside
	WayReleases      = coverage.WayReleases
	WayRemoved       = coverage.WayRemoved
	WayWaits         = coverage.WayWaits
)

var (
	ErrCode          = people.ErrCode
	ErrCrowd         = people.ErrCrowd
	ErrLogin         = people.ErrLogin
	ErrSealed        = nodekey.ErrSealed
	ErrSentence      = recovery.ErrSentence
	ErrTooLate       = people.ErrTooLate
	SyslogFacilities = audit.SyslogFacilities
)

// AboutID is inventory.AboutID.
func AboutID(err error) bool { return inventory.AboutID(err) }

// AppWaits is apps.AppWaits.
func AppWaits(s *fsm.State, name string, node string) string { return apps.AppWaits(s, name, node) }

// CheckPasskeyDomain is people.CheckPasskeyDomain.
func CheckPasskeyDomain(domain string, consoleURL string) error {
	return people.CheckPasskeyDomain(domain, consoleURL)
}

// CheckPassphrase is nodekey.CheckPassphrase.
func CheckPassphrase(passphrase []byte) error { return nodekey.CheckPassphrase(passphrase) }

// CheckPassword is people.CheckPassword.
func CheckPassword(password string) error { return people.CheckPassword(password) }

// CustodyMap is custody.CustodyMap.
func CustodyMap(s *fsm.State) []HeldCode { return custody.CustodyMap(s) }

// IsReceipt is keysync.IsReceipt.
func IsReceipt(r *bufio.Reader) bool { return keysync.IsReceipt(r) }

// IsRefusal is acts.IsRefusal.
func IsRefusal(err error) bool { return acts.IsRefusal(err) }

// NewForecast is coverage.NewForecast.
func NewForecast(s *fsm.State, node string, around Surroundings) Forecast {
	return coverage.NewForecast(s, node, around)
}

// PackageStates is coverage.PackageStates.
func PackageStates() []PackageState { return coverage.PackageStates() }

// Packages is coverage.Packages.
func Packages(s *fsm.State, kept []Staged, me string, now time.Time, f PackageFilter) []PackageView {
	return coverage.Packages(s, kept, me, now, f)
}

// ParseMoment is audit.ParseMoment.
func ParseMoment(s string, end bool) (time.Time, error) { return audit.ParseMoment(s, end) }

// PutSetting is settings.Put.
func PutSetting(s *fsm.Settings, key string, text string) error {
	return settings.Put(s, key, text)
}

// ReadCertificate is people.ReadCertificate.
func ReadCertificate(b []byte) (*x509.Certificate, error) { return people.ReadCertificate(b) }

// RecentAlerts is audit.RecentAlerts.
func RecentAlerts(s *fsm.State, now time.Time) int { return audit.RecentAlerts(s, now) }

// RotationDue is slots.RotationDue.
func RotationDue(slot fsm.Slot, seat fsm.Seat) time.Time {
	return slots.RotationDue(slot, seat)
}

// SettingKeys is settings.Keys.
func SettingKeys() []string { return settings.Keys() }

// Summarize is coverage.Summarize.
func Summarize(list []KeyCoverage) Summary { return coverage.Summarize(list) }

// Tally is coverage.Tally.
func Tally(s *fsm.State, list []KeyCoverage, now time.Time) []SlotTally {
	return coverage.Tally(s, list, now)
}

// UsualSync is slots.UsualSync.
func UsualSync(s *fsm.State, label string) string { return slots.UsualSync(s, label) }

// VerifyAudit is audit.Verify.
func VerifyAudit(r io.Reader, owner *x509.Certificate) (*AuditVerdict, error) {
	return audit.Verify(r, owner)
}

// VerifyFile is keysync.VerifyFile.
func VerifyFile(r io.Reader, owner *x509.Certificate, pic *x509.Certificate, now time.Time) (*FileVerdict, error) {
	return keysync.VerifyFile(r, owner, pic, now)
}

// ViewPackage is coverage.ViewPackage.
func ViewPackage(s *fsm.State, p fsm.Package, kept *Staged, me string, now time.Time) PackageView {
	return coverage.ViewPackage(s, p, kept, me, now)
}

// WaitFor is approvals.WaitFor.
func WaitFor(s *fsm.State, actor fsm.Actor, now time.Time) int {
	return approvals.WaitFor(s, actor, now)
}
