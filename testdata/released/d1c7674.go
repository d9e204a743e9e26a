// Code generated from the type information of commit d1c7674. DO NOT EDIT.

package released

import (
	bufio "bufio"
	context "context"
	crypto "crypto"
	crypto_ecdh "crypto/ecdh"
	crypto_ecdsa "crypto/ecdsa"
	crypto_hpke "crypto/hpke"
	crypto_tls "crypto/tls"
	crypto_x509 "crypto/x509"
	encoding_json "encoding/json"
	io "io"
	log_slog "log/slog"
	net "net"
	net_http "net/http"
	net_url "net/url"
	os "os"
	time "time"

	github_com_hashicorp_raft "github.com/hashicorp/raft"
	cluster "github.com/keyferry/keyferry/cluster"
	hsm "github.com/keyferry/keyferry/hsm"
	identity "github.com/keyferry/keyferry/identity"
	node "github.com/keyferry/keyferry/node"
	syncpkg "github.com/keyferry/keyferry/syncpkg"
	webconf "github.com/keyferry/keyferry/webconf"
)

var _ func(err error) bool = node.AboutID
var _ *node.Accounts
var _ func(ctx context.Context, actor cluster.Actor, p node.NewPerson) (password string, err error) = (*new(node.Accounts)).Add
var _ func(ctx context.Context, actor cluster.Actor, account string, name string, cert *crypto_x509.Certificate) error = (*new(node.Accounts)).AddCertificate
var _ func() bool = (*new(node.Accounts)).Any
var _ func(ctx context.Context, actor cluster.Actor, password string) (*node.Enrolment, error) = (*new(node.Accounts)).BeginTOTP
var _ func(cert *crypto_x509.Certificate) string = (*new(node.Accounts)).CertificateAccount
var _ func() [][]byte = (*new(node.Accounts)).CertificateIssuers
var _ func(ctx context.Context, actor cluster.Actor, name string, c node.PersonChange) error = (*new(node.Accounts)).Change
var _ func(ctx context.Context, actor cluster.Actor, old string, password string) error = (*new(node.Accounts)).ChangePassword
var _ func(ctx context.Context, l *node.Login, code string) error = (*new(node.Accounts)).Code
var _ func(ctx context.Context, actor cluster.Actor, password string) error = (*new(node.Accounts)).Confirm
var _ func(ctx context.Context, code string, name string, password string) error = (*new(node.Accounts)).CreateFirst
var _ func(ctx context.Context, actor cluster.Actor, name string, disabled bool) error = (*new(node.Accounts)).Disable
var _ func(ctx context.Context, actor cluster.Actor, account string) error = (*new(node.Accounts)).EndAllSessions
var _ func(ctx context.Context, actor cluster.Actor, account string, node string, id string) error = (*new(node.Accounts)).EndSession
var _ func(ctx context.Context, actor cluster.Actor, e *node.Enrolment, code string) error = (*new(node.Accounts)).FinishTOTP
var _ func(ctx context.Context, actor cluster.Actor, from string) error = (*new(node.Accounts)).Left
var _ func(ctx context.Context, name string, password string, from string) (*node.Login, error) = (*new(node.Accounts)).Login
var _ func(ctx context.Context, cert *crypto_x509.Certificate, from string) (*node.Login, error) = (*new(node.Accounts)).LoginByCertificate
var _ func() (string, error) = (*new(node.Accounts)).NewFirstCode
var _ func() []node.Person = (*new(node.Accounts)).People
var _ func(name string) (node.Person, error) = (*new(node.Accounts)).Person
var _ func(ctx context.Context, name string, password string, from string) error = (*new(node.Accounts)).Prove
var _ func(ctx context.Context, actor cluster.Actor, name string) error = (*new(node.Accounts)).Remove
var _ func(ctx context.Context, actor cluster.Actor, account string, factor string, id string) error = (*new(node.Accounts)).RemoveFactor
var _ func(ctx context.Context, actor cluster.Actor, name string) (password string, err error) = (*new(node.Accounts)).ResetPassword
var _ func(ctx context.Context, account string) (list []node.Session, silent []string) = (*new(node.Accounts)).Sessions
var _ func(ctx context.Context, actor cluster.Actor, name string) error = (*new(node.Accounts)).Unlock
var _ = node.ActionConflict
var _ = node.ActionImport
var _ = node.ActionRefuse
var _ = node.ActionSkip
var _ *node.Activation
var _ []node.CodeFor = (*new(node.Activation)).Codes
var _ []byte = (*new(node.Activation)).Passphrase
var _ string = (*new(node.Activation)).As
var _ []string = (*new(node.Activation)).Nodes
var _ []string = (*new(node.Activation)).Requests
var _ *node.Agreement
var _ bool = (*new(node.Agreement)).Agree
var _ []node.StateOf = (*new(node.Agreement)).Nodes
var _ time.Duration = node.AlertWindow
var _ *node.AppForecast
var _ string = (*new(node.AppForecast)).App
var _ bool = (*new(node.AppForecast)).Stops
var _ string = (*new(node.AppForecast)).Why
var _ func(s *cluster.State, name string, node string) string = node.AppWaits
var _ *node.ApprovalView
var _ func() bool = (*new(node.ApprovalView)).Ready
var _ string = (*new(node.ApprovalView)).ID
var _ string = (*new(node.ApprovalView)).Hash
var _ string = (*new(node.ApprovalView)).Act
var _ string = (*new(node.ApprovalView)).Object
var _ string = (*new(node.ApprovalView)).Detail
var _ string = (*new(node.ApprovalView)).Exactly
var _ string = (*new(node.ApprovalView)).Node
var _ cluster.Actor = (*new(node.ApprovalView)).Asker
var _ time.Time = (*new(node.ApprovalView)).Created
var _ time.Time = (*new(node.ApprovalView)).Expires
var _ cluster.ApprovalState = (*new(node.ApprovalView)).State
var _ int = (*new(node.ApprovalView)).Has
var _ int = (*new(node.ApprovalView)).Needs
var _ []cluster.Vote = (*new(node.ApprovalView)).Votes
var _ time.Time = (*new(node.ApprovalView)).Ended
var _ string = (*new(node.ApprovalView)).Result
var _ bool = (*new(node.ApprovalView)).Repeats
var _ bool = (*new(node.ApprovalView)).Mine
var _ bool = (*new(node.ApprovalView)).Voted
var _ bool = (*new(node.ApprovalView)).MayDecide
var _ *node.Approvals
var _ func(ctx context.Context, actor cluster.Actor, id string, hash string) error = (*new(node.Approvals)).Approve
var _ func(actor cluster.Actor, id string) (node.ApprovalView, error) = (*new(node.Approvals)).Get
var _ func(actor cluster.Actor) []node.ApprovalView = (*new(node.Approvals)).List
var _ func() []node.PolicyView = (*new(node.Approvals)).Policies
var _ func(ctx context.Context, actor cluster.Actor, id string, reason string) error = (*new(node.Approvals)).Reject
var _ func(ctx context.Context, actor cluster.Actor, act string, replaces *uint64) error = (*new(node.Approvals)).RemovePolicy
var _ func(ctx context.Context, actor cluster.Actor, act string, needs int, role string, replaces *uint64) error = (*new(node.Approvals)).SetPolicy
var _ func(ctx context.Context, actor cluster.Actor, id string) error = (*new(node.Approvals)).Withdraw
var _ *node.Apps
var _ func(name string) time.Time = (*new(node.Apps)).Again
var _ func(app cluster.App) []node.CodeFile = (*new(node.Apps)).Files
var _ func() []cluster.App = (*new(node.Apps)).List
var _ func(ctx context.Context, actor cluster.Actor, app cluster.App, replaces *uint64) error = (*new(node.Apps)).Put
var _ func(ctx context.Context, actor cluster.Actor, name string) error = (*new(node.Apps)).Remove
var _ func(ctx context.Context, actor cluster.Actor, name string) (node.RestartResult, error) = (*new(node.Apps)).Restart
var _ func(actor cluster.Actor, name string) (*node.Job, error) = (*new(node.Apps)).RestartJob
var _ func(name string, node string) string = (*new(node.Apps)).Waits
var _ *node.AuditSignatures
var _ string = (*new(node.AuditSignatures)).Node
var _ int = (*new(node.AuditSignatures)).Count
var _ uint64 = (*new(node.AuditSignatures)).Last
var _ time.Time = (*new(node.AuditSignatures)).Time
var _ *node.AuditSigned
var _ string = (*new(node.AuditSigned)).Node
var _ uint64 = (*new(node.AuditSigned)).Seq
var _ time.Time = (*new(node.AuditSigned)).Time
var _ string = (*new(node.AuditSigned)).Error
var _ *node.AuditSigner
var _ string = (*new(node.AuditSigner)).Node
var _ []byte = (*new(node.AuditSigner)).Identity
var _ *node.AuditStatus
var _ uint64 = (*new(node.AuditStatus)).First
var _ uint64 = (*new(node.AuditStatus)).Last
var _ int = (*new(node.AuditStatus)).Entries
var _ uint64 = (*new(node.AuditStatus)).CheckedFrom
var _ uint64 = (*new(node.AuditStatus)).CheckedTo
var _ string = (*new(node.AuditStatus)).Damage
var _ []node.AuditSigned = (*new(node.AuditStatus)).Signed
var _ string = (*new(node.AuditStatus)).SignError
var _ int = (*new(node.AuditStatus)).Alerts
var _ node.SyslogStatus = (*new(node.AuditStatus)).Syslog
var _ *node.AuditVerdict
var _ func() bool = (*new(node.AuditVerdict)).Intact
var _ string = (*new(node.AuditVerdict)).Cluster
var _ string = (*new(node.AuditVerdict)).Name
var _ string = (*new(node.AuditVerdict)).Owner
var _ bool = (*new(node.AuditVerdict)).Anchored
var _ uint64 = (*new(node.AuditVerdict)).First
var _ uint64 = (*new(node.AuditVerdict)).Last
var _ int = (*new(node.AuditVerdict)).Entries
var _ int = (*new(node.AuditVerdict)).Alerts
var _ []node.AuditSignatures = (*new(node.AuditVerdict)).Signed
var _ string = (*new(node.AuditVerdict)).Exporter
var _ time.Time = (*new(node.AuditVerdict)).Exported
var _ []string = (*new(node.AuditVerdict)).Findings
var _ int = (*new(node.AuditVerdict)).More
var _ []string = (*new(node.AuditVerdict)).Notes
var _ *node.Ceremony
var _ string = (*new(node.Ceremony)).Options
var _ identity.State = node.CertExpired
var _ identity.State = node.CertExpiring
var _ identity.State = node.CertForeign
var _ identity.State = node.CertNone
var _ identity.State = node.CertNotYet
var _ *node.CertState
var _ func() bool = (*new(node.CertState)).Good
var _ identity.State = node.CertValid
var _ *node.Certificate
var _ string = (*new(node.Certificate)).Subject
var _ string = (*new(node.Certificate)).Issuer
var _ node.CertState = (*new(node.Certificate)).State
var _ string = (*new(node.Certificate)).Problem
var _ time.Time = (*new(node.Certificate)).NotBefore
var _ time.Time = (*new(node.Certificate)).NotAfter
var _ string = (*new(node.Certificate)).Fingerprint
var _ time.Duration = node.CertificateWarning
var _ *node.Certified
var _ *crypto_x509.Certificate = (*new(node.Certified)).Owner
var _ *crypto_x509.Certificate = (*new(node.Certified)).Identity
var _ = node.Changed
var _ func(code []byte) error = node.CheckCode
var _ func(domain string, consoleURL string) error = node.CheckPasskeyDomain
var _ func(passphrase []byte) error = node.CheckPassphrase
var _ func(password string) error = node.CheckPassword
var _ *node.Choice
var _ string = (*new(node.Choice)).Slot
var _ []string = (*new(node.Choice)).Keys
var _ bool = (*new(node.Choice)).All
var _ []string = (*new(node.Choice)).Nodes
var _ *node.Clock
var _ func() bool = (*new(node.Clock)).Agrees
var _ func(name string, here string) string = (*new(node.Clock)).Of
var _ func(limit time.Duration) bool = (*new(node.Clock)).Past
var _ func() string = (*new(node.Clock)).String
var _ bool = (*new(node.Clock)).Known
var _ time.Duration = (*new(node.Clock)).Ahead
var _ time.Duration = (*new(node.Clock)).Within
var _ time.Duration = node.ClockLimit
var _ *node.CodeFile
var _ string = (*new(node.CodeFile)).Slot
var _ string = (*new(node.CodeFile)).Path
var _ string = (*new(node.CodeFile)).URI
var _ bool = (*new(node.CodeFile)).There
var _ string = (*new(node.CodeFile)).Problem
var _ *node.CodeFor
var _ string = (*new(node.CodeFor)).Slot
var _ string = (*new(node.CodeFor)).Node
var _ []byte = (*new(node.CodeFor)).Code
var _ *node.Config
var _ string = (*new(node.Config)).Name
var _ string = (*new(node.Config)).Dir
var _ string = (*new(node.Config)).Version
var _ string = (*new(node.Config)).PeerListen
var _ string = (*new(node.Config)).PeerAddress
var _ string = (*new(node.Config)).WebURL
var _ string = (*new(node.Config)).PasskeyDomain
var _ []node.ModuleConfig = (*new(node.Config)).Modules
var _ string = (*new(node.Config)).AdminModule
var _ node.SealConfig = (*new(node.Config)).Seal
var _ string = (*new(node.Config)).RestartDir
var _ []string = (*new(node.Config)).Units
var _ node.SyslogConfig = (*new(node.Config)).Syslog
var _ string = (*new(node.Config)).CodesDir
var _ []node.KubernetesConfig = (*new(node.Config)).Kubernetes
var _ []node.WebhookConfig = (*new(node.Config)).Webhooks
var _ []string = (*new(node.Config)).Command
var _ *log_slog.Logger = (*new(node.Config)).Log
var _ bool = (*new(node.Config)).WeakHashes
var _ time.Duration = (*new(node.Config)).ClockLimit
var _ func() time.Time = (*new(node.Config)).Now
var _ int = (*new(node.Config)).Protocol
var _ func(step string) = (*new(node.Config)).Fault
var _ func(place string, write func() error) error = (*new(node.Config)).Write
var _ time.Duration = (*new(node.Config)).SnapshotEvery
var _ *node.Custody
var _ func(ctx context.Context, actor cluster.Actor, a node.Activation) (*node.Job, error) = (*new(node.Custody)).Activate
var _ func(ctx context.Context, actor cluster.Actor, account string, old []byte, passphrase []byte) error = (*new(node.Custody)).Change
var _ func(ctx context.Context, actor cluster.Actor, label string, mode string, code []byte) (string, error) = (*new(node.Custody)).Leave
var _ func() []node.ShareNeed = (*new(node.Custody)).Needs
var _ func(ctx context.Context, actor cluster.Actor, n node.NewCustody) error = (*new(node.Custody)).Publish
var _ func(ctx context.Context, actor cluster.Actor, n node.NewCustody) (string, error) = (*new(node.Custody)).Replace
var _ func(ctx context.Context, actor cluster.Actor, passphrase []byte, replace bool) error = (*new(node.Custody)).SetUp
var _ func(ctx context.Context, actor cluster.Actor, label string) error = (*new(node.Custody)).Withdraw
var _ func(s *cluster.State) []node.HeldCode = node.CustodyMap
var _ *node.DataObject
var _ func() string = (*new(node.DataObject)).Called
var _ string = (*new(node.DataObject)).Application
var _ string = (*new(node.DataObject)).Label
var _ string = (*new(node.DataObject)).ObjectID
var _ int = (*new(node.DataObject)).Size
var _ map[string]node.Presence = (*new(node.DataObject)).Nodes
var _ map[string]string = (*new(node.DataObject)).Reasons
var _ *node.Decided
var _ string = (*new(node.Decided)).Slot
var _ int = (*new(node.Decided)).Keys
var _ []string = (*new(node.Decided)).Nodes
var _ = node.DefaultFacility
var _ node.Presence = node.Differs
var _ func(name string) string = node.EndedRemedy
var _ *node.Enrolment
var _ string = (*new(node.Enrolment)).URI
var _ string = (*new(node.Enrolment)).Secret
var _ [][]bool = (*new(node.Enrolment)).Matrix
var _ *node.Entrance
var _ func() (*crypto_tls.Certificate, error) = (*new(node.Entrance)).Certificate
var _ func(typed string) error = (*new(node.Entrance)).CheckCode
var _ func() (string, error) = (*new(node.Entrance)).Fingerprint
var _ func(name string, account string, password string) error = (*new(node.Entrance)).Found
var _ func(name string, account string, password string, c node.Certified) error = (*new(node.Entrance)).FoundUnder
var _ func(address string, fingerprint string, code string, c *node.Certified) error = (*new(node.Entrance)).Join
var _ func(ctx context.Context, address string) (string, error) = (*new(node.Entrance)).Look
var _ func() (string, error) = (*new(node.Entrance)).NewCode
var _ func() node.Entry = (*new(node.Entrance)).Now
var _ *node.Entry
var _ bool = (*new(node.Entry)).Founding
var _ bool = (*new(node.Entry)).Running
var _ cluster.NodeStatus = (*new(node.Entry)).Stage
var _ string = (*new(node.Entry)).Account
var _ error = (*new(node.Entry)).Err
var _ error = node.ErrCode
var _ error = node.ErrCrowd
var _ error = node.ErrFirstCode
var _ error = node.ErrLogin
var _ error = node.ErrNotMember
var _ error = node.ErrSealed
var _ error = node.ErrSentence
var _ error = node.ErrTooLate
var _ *node.FileVerdict
var _ func() bool = (*new(node.FileVerdict)).Good
var _ string = (*new(node.FileVerdict)).Kind
var _ *syncpkg.Header = (*new(node.FileVerdict)).Header
var _ *syncpkg.Receipt = (*new(node.FileVerdict)).Receipt
var _ string = (*new(node.FileVerdict)).Node
var _ string = (*new(node.FileVerdict)).KeyID
var _ string = (*new(node.FileVerdict)).Owner
var _ string = (*new(node.FileVerdict)).Identity
var _ []string = (*new(node.FileVerdict)).Findings
var _ []string = (*new(node.FileVerdict)).Unjudged
var _ = node.ForLeaving
var _ = node.ForOpening
var _ = node.ForReplacing
var _ = node.ForSwitching
var _ *node.Forecast
var _ func() []string = (*new(node.Forecast)).Closed
var _ func() []string = (*new(node.Forecast)).Stopped
var _ string = (*new(node.Forecast)).Node
var _ string = (*new(node.Forecast)).Sentence
var _ string = (*new(node.Forecast)).Waits
var _ string = (*new(node.Forecast)).Doubt
var _ string = (*new(node.Forecast)).Quorum
var _ []node.SlotForecast = (*new(node.Forecast)).Slots
var _ []node.AppForecast = (*new(node.Forecast)).Apps
var _ *node.ForeseenWay
var _ node.KeyName = (*new(node.ForeseenWay)).Key
var _ string = (*new(node.ForeseenWay)).Node
var _ node.WayState = (*new(node.ForeseenWay)).Now
var _ node.WayState = (*new(node.ForeseenWay)).Then
var _ string = (*new(node.ForeseenWay)).From
var _ bool = (*new(node.ForeseenWay)).Certs
var _ string = (*new(node.ForeseenWay)).Reason
var _ *node.Foresight
var _ string = (*new(node.Foresight)).Slot
var _ cluster.SyncPolicy = (*new(node.Foresight)).Policy
var _ uint64 = (*new(node.Foresight)).Version
var _ map[node.WayState]int = (*new(node.Foresight)).Now
var _ map[node.WayState]int = (*new(node.Foresight)).Then
var _ int = (*new(node.Foresight)).Sealed
var _ []node.ForeseenWay = (*new(node.Foresight)).Ways
var _ int = (*new(node.Foresight)).More
var _ *node.Founded
var _ string = (*new(node.Founded)).Cluster
var _ string = (*new(node.Founded)).Node
var _ string = (*new(node.Founded)).WebURL
var _ string = (*new(node.Founded)).Fingerprint
var _ string = (*new(node.Founded)).Code
var _ *node.Health
var _ string = (*new(node.Health)).Node
var _ string = (*new(node.Health)).Version
var _ time.Time = (*new(node.Health)).Time
var _ bool = (*new(node.Health)).HoldsOwner
var _ bool = (*new(node.Health)).Admin
var _ uint64 = (*new(node.Health)).Index
var _ []string = (*new(node.Health)).Modules
var _ []string = (*new(node.Health)).Sees
var _ bool = (*new(node.Health)).DiskFull
var _ cluster.Reach = (*new(node.Health)).Reach
var _ []node.ShareNeed = (*new(node.Health)).Needs
var _ *node.HeldCode
var _ string = (*new(node.HeldCode)).Slot
var _ string = (*new(node.HeldCode)).Node
var _ string = (*new(node.HeldCode)).Mode
var _ cluster.SeatState = (*new(node.HeldCode)).State
var _ int = (*new(node.HeldCode)).Threshold
var _ []string = (*new(node.HeldCode)).Holders
var _ string = (*new(node.HeldCode)).Protector
var _ int = (*new(node.HeldCode)).Rotate
var _ time.Time = (*new(node.HeldCode)).Due
var _ cluster.CodeFacts = (*new(node.HeldCode)).CodeFacts
var _ *node.Identities
var _ string = (*new(node.Identities)).Cluster
var _ node.Certificate = (*new(node.Identities)).Owner
var _ *node.Certificate = (*new(node.Identities)).Next
var _ []string = (*new(node.Identities)).Awaited
var _ []node.NodeIdentity = (*new(node.Identities)).Nodes
var _ []node.TrustEdge = (*new(node.Identities)).Edges
var _ *node.Identity
var _ func() (*crypto_tls.Certificate, error) = (*new(node.Identity)).Certificate
var _ func() string = (*new(node.Identity)).ClusterName
var _ func() bool = (*new(node.Identity)).HoldsOwner
var _ func() bool = (*new(node.Identity)).Open
var _ func() *crypto_x509.Certificate = (*new(node.Identity)).Owner
var _ func() []*crypto_x509.Certificate = (*new(node.Identity)).Owners
var _ func() error = (*new(node.Identity)).Refused
var _ *node.ImportReport
var _ string = (*new(node.ImportReport)).Package
var _ string = (*new(node.ImportReport)).Slot
var _ int = (*new(node.ImportReport)).Imported
var _ int = (*new(node.ImportReport)).There
var _ int = (*new(node.ImportReport)).Conflicts
var _ int = (*new(node.ImportReport)).Failed
var _ []syncpkg.KeyResult = (*new(node.ImportReport)).Keys
var _ string = (*new(node.ImportReport)).Unkept
var _ bool = (*new(node.ImportReport)).Receipt
var _ []node.RestartResult = (*new(node.ImportReport)).Restarts
var _ *node.Inspection
var _ syncpkg.Header = (*new(node.Inspection)).Header
var _ string = (*new(node.Inspection)).KeyID
var _ bool = (*new(node.Inspection)).Verified
var _ string = (*new(node.Inspection)).Problem
var _ bool = (*new(node.Inspection)).Intact
var _ bool = (*new(node.Inspection)).ForMe
var _ string = (*new(node.Inspection)).Digest
var _ string = (*new(node.Inspection)).Signature
var _ *node.Invitation
var _ func() string = (*new(node.Invitation)).Command
var _ string = (*new(node.Invitation)).Code
var _ string = (*new(node.Invitation)).Fingerprint
var _ string = (*new(node.Invitation)).Address
var _ string = (*new(node.Invitation)).Node
var _ time.Time = (*new(node.Invitation)).Expires
var _ int = (*new(node.Invitation)).Seconds
var _ bool = (*new(node.Invitation)).Certified
var _ func(r *bufio.Reader) bool = node.IsReceipt
var _ func(err error) bool = node.IsRefusal
var _ *node.Job
var _ string = (*new(node.Job)).ID
var _ string = (*new(node.Job)).Kind
var _ string = (*new(node.Job)).Object
var _ cluster.Actor = (*new(node.Job)).Actor
var _ string = (*new(node.Job)).State
var _ time.Time = (*new(node.Job)).Began
var _ time.Time = (*new(node.Job)).Ended
var _ int = (*new(node.Job)).Done
var _ int = (*new(node.Job)).Total
var _ []node.JobLine = (*new(node.Job)).Log
var _ string = (*new(node.Job)).Error
var _ string = (*new(node.Job)).Result
var _ *node.ImportReport = (*new(node.Job)).Report
var _ []node.Opening = (*new(node.Job)).Openings
var _ = node.JobDone
var _ = node.JobFailed
var _ *node.JobLine
var _ time.Time = (*new(node.JobLine)).Time
var _ string = (*new(node.JobLine)).Text
var _ = node.JobRunning
var _ *node.Jobs
var _ func(ctx context.Context, id string) (node.Job, error) = (*new(node.Jobs)).Await
var _ func(id string) (node.Job, error) = (*new(node.Jobs)).Get
var _ func() ([]node.Job, error) = (*new(node.Jobs)).List
var _ func(ctx context.Context, job *node.Job) (node.Job, error) = (*new(node.Jobs)).Wait
var _ *node.KeyCert
var _ []string = (*new(node.KeyCert)).Nodes
var _ string = (*new(node.KeyCert)).SHA256
var _ bool = (*new(node.KeyCert)).Here
var _ string = (*new(node.KeyCert)).Label
var _ string = (*new(node.KeyCert)).Subject
var _ string = (*new(node.KeyCert)).Issuer
var _ string = (*new(node.KeyCert)).Serial
var _ time.Time = (*new(node.KeyCert)).From
var _ time.Time = (*new(node.KeyCert)).Until
var _ bool = (*new(node.KeyCert)).Foreign
var _ string = (*new(node.KeyCert)).Problem
var _ *node.KeyConflict
var _ func() bool = (*new(node.KeyConflict)).Settled
var _ [2]node.KeyDetails = (*new(node.KeyConflict)).Keys
var _ string = (*new(node.KeyConflict)).Label
var _ string = (*new(node.KeyConflict)).ID
var _ string = (*new(node.KeyConflict)).Together
var _ *node.KeyCopy
var _ func(other cluster.Held) bool = (*new(node.KeyCopy)).LacksCerts
var _ string = (*new(node.KeyCopy)).Node
var _ cluster.Held = (*new(node.KeyCopy)).Held
var _ *node.KeyCoverage
var _ func() bool = (*new(node.KeyCoverage)).Complete
var _ string = (*new(node.KeyCoverage)).Slot
var _ node.KeyName = (*new(node.KeyCoverage)).Key
var _ map[string]node.Presence = (*new(node.KeyCoverage)).Nodes
var _ map[string]string = (*new(node.KeyCoverage)).Reasons
var _ map[string]time.Time = (*new(node.KeyCoverage)).Lacking
var _ map[string]string = (*new(node.KeyCoverage)).Others
var _ map[string]node.WayState = (*new(node.KeyCoverage)).Ways
var _ time.Time = (*new(node.KeyCoverage)).Since
var _ []string = (*new(node.KeyCoverage)).Holders
var _ bool = (*new(node.KeyCoverage)).Alone
var _ int = (*new(node.KeyCoverage)).Certs
var _ bool = (*new(node.KeyCoverage)).Differ
var _ *node.KeyDetails
var _ func() bool = (*new(node.KeyDetails)).Complete
var _ node.KeyCoverage = (*new(node.KeyDetails)).KeyCoverage
var _ []node.KeyCopy = (*new(node.KeyDetails)).Copies
var _ []node.Unlike = (*new(node.KeyDetails)).Unlike
var _ []node.KeyCert = (*new(node.KeyDetails)).Beside
var _ string = (*new(node.KeyDetails)).Problem
var _ *node.KeyName
var _ string = (*new(node.KeyName)).ID
var _ string = (*new(node.KeyName)).Label
var _ string = (*new(node.KeyName)).Type
var _ string = (*new(node.KeyName)).Class
var _ string = (*new(node.KeyName)).Fingerprint
var _ *node.Keys
var _ func(ctx context.Context, slot string, one string, other string) (node.KeyConflict, error) = (*new(node.Keys)).Conflict
var _ func() []node.KeyCoverage = (*new(node.Keys)).Coverage
var _ func(ctx context.Context, actor cluster.Actor, slot string, fingerprint string, label string, reason string) error = (*new(node.Keys)).Destroy
var _ func() []cluster.Destruction = (*new(node.Keys)).Destroyed
var _ func(ctx context.Context, slot string, fingerprint string) (node.KeyDetails, error) = (*new(node.Keys)).Details
var _ func(slot string, name string) (string, error) = (*new(node.Keys)).Find
var _ func(ctx context.Context, label string) error = (*new(node.Keys)).Look
var _ func(ctx context.Context, w node.Wanted, wait time.Duration) (node.Readiness, error) = (*new(node.Keys)).Ready
var _ func(ctx context.Context, actor cluster.Actor, slot string, fingerprint string, name string, last bool) error = (*new(node.Keys)).RemoveHere
var _ func(ctx context.Context, actor cluster.Actor, slot string, fingerprint string, n node.NewNames) error = (*new(node.Keys)).Rename
var _ func(ctx context.Context, actor cluster.Actor, slot string, node string, fingerprints []string) error = (*new(node.Keys)).Restore
var _ *node.KubernetesConfig
var _ string = (*new(node.KubernetesConfig)).Name
var _ string = (*new(node.KubernetesConfig)).Server
var _ string = (*new(node.KubernetesConfig)).CAFile
var _ string = (*new(node.KubernetesConfig)).TokenFile
var _ *node.Lack
var _ string = (*new(node.Lack)).Node
var _ string = (*new(node.Lack)).Reason
var _ time.Time = (*new(node.Lack)).Since
var _ *node.LeaseView
var _ string = (*new(node.LeaseView)).ID
var _ cluster.Actor = (*new(node.LeaseView)).Holder
var _ string = (*new(node.LeaseView)).Node
var _ time.Time = (*new(node.LeaseView)).Since
var _ time.Time = (*new(node.LeaseView)).Until
var _ bool = (*new(node.LeaseView)).Yours
var _ string = (*new(node.LeaseView)).TakenFrom
var _ *node.LeftBehind
var _ string = (*new(node.LeftBehind)).Node
var _ time.Time = (*new(node.LeftBehind)).Time
var _ string = (*new(node.LeftBehind)).By
var _ node.Presence = node.LeftOut
var _ *node.Login
var _ func() cluster.Actor = (*new(node.Login)).Actor
var _ func() bool = (*new(node.Login)).NeedsCode
var _ string = (*new(node.Login)).Account
var _ string = (*new(node.Login)).Method
var _ string = (*new(node.Login)).Hash
var _ uint64 = (*new(node.Login)).Epoch
var _ time.Duration = node.LoginTime
var _ *node.Losses
var _ string = (*new(node.Losses)).Node
var _ bool = (*new(node.Losses)).Member
var _ bool = (*new(node.Losses)).Answers
var _ bool = (*new(node.Losses)).Owner
var _ []node.LossesSlot = (*new(node.Losses)).Slots
var _ int = (*new(node.Losses)).Keys
var _ int = (*new(node.Losses)).Alone
var _ []string = (*new(node.Losses)).Apps
var _ *node.LossesSlot
var _ string = (*new(node.LossesSlot)).Slot
var _ int = (*new(node.LossesSlot)).Keys
var _ int = (*new(node.LossesSlot)).Alone
var _ bool = (*new(node.LossesSlot)).Shared
var _ []string = (*new(node.LossesSlot)).Others
var _ *node.LostKey
var _ []string = (*new(node.LostKey)).Nodes
var _ string = (*new(node.LostKey)).Slot
var _ string = (*new(node.LostKey)).Mode
var _ cluster.Held = (*new(node.LostKey)).Key
var _ = node.MaxCertificate
var _ *node.Member
var _ func() *node.LeftBehind = (*new(node.Member)).Apart
var _ func(name string) ([]byte, error) = (*new(node.Member)).Chain
var _ func(ctx context.Context, actor cluster.Actor, node string) error = (*new(node.Member)).DeclareStolen
var _ func() (string, error) = (*new(node.Member)).Fingerprint
var _ func() []node.Forecast = (*new(node.Member)).Forecasts
var _ func() node.Identities = (*new(node.Member)).Identities
var _ func(name string, kid string) (*crypto_ecdsa.PublicKey, error) = (*new(node.Member)).IdentityKey
var _ func() (*crypto_x509.CertificateRequest, error) = (*new(node.Member)).IdentityRequest
var _ func(ctx context.Context, actor cluster.Actor, node string, life time.Duration) (node.Invitation, error) = (*new(node.Member)).Invite
var _ func() error = (*new(node.Member)).Leave
var _ func() *node.LeftBehind = (*new(node.Member)).Left
var _ func(name string) (node.Losses, error) = (*new(node.Member)).Losses
var _ func() string = (*new(node.Member)).Name
var _ func(ctx context.Context, actor cluster.Actor) (r *crypto_x509.CertificateRequest, err error) = (*new(node.Member)).NewKeyRequest
var _ func() *node.Node = (*new(node.Member)).Node
var _ func(ctx context.Context) []node.ModuleView = (*new(node.Member)).Overview
var _ func() []byte = (*new(node.Member)).OwnerPEM
var _ func(ctx context.Context, actor cluster.Actor, by string, passphrase []byte) error = (*new(node.Member)).Protect
var _ func(ctx context.Context, actor cluster.Actor, module string) error = (*new(node.Member)).Reload
var _ func(ctx context.Context, actor cluster.Actor, node string, giveUp bool) error = (*new(node.Member)).Remove
var _ func() time.Time = (*new(node.Member)).Removed
var _ func(ctx context.Context, actor cluster.Actor, pic *crypto_x509.Certificate) error = (*new(node.Member)).RenewIdentity
var _ func(ctx context.Context, actor cluster.Actor, name string, giveUp bool, life time.Duration) (node.Invitation, error) = (*new(node.Member)).Replace
var _ func(ctx context.Context, actor cluster.Actor, pic *crypto_x509.Certificate) error = (*new(node.Member)).ReplaceIdentityKey
var _ func(ctx context.Context, actor cluster.Actor, poc *crypto_x509.Certificate) error = (*new(node.Member)).ReplaceOwner
var _ func(ctx context.Context, actor cluster.Actor, node string, may bool) error = (*new(node.Member)).SetVote
var _ func(ctx context.Context, actor cluster.Actor, record string, key string) error = (*new(node.Member)).SettleStolen
var _ func() *cluster.State = (*new(node.Member)).State
var _ func(ctx context.Context, actor cluster.Actor) error = (*new(node.Member)).Stay
var _ func() error = (*new(node.Member)).StillMember
var _ func(name string) (node.Theft, error) = (*new(node.Member)).Theft
var _ func() []node.Theft = (*new(node.Member)).Thefts
var _ func(ctx context.Context, actor cluster.Actor, hash string) error = (*new(node.Member)).Withdraw
var _ node.Replica = (*new(node.Member)).Cluster
var _ *node.Identity = (*new(node.Member)).Identity
var _ *node.Peers = (*new(node.Member)).Peers
var _ *node.Slots = (*new(node.Member)).Slots
var _ *node.Keys = (*new(node.Member)).Keys
var _ *node.Sync = (*new(node.Member)).Sync
var _ *node.Apps = (*new(node.Member)).Apps
var _ *node.Accounts = (*new(node.Member)).Accounts
var _ *node.Passkeys = (*new(node.Member)).Passkeys
var _ *node.Custody = (*new(node.Member)).Custody
var _ *node.Jobs = (*new(node.Member)).Jobs
var _ *node.Trail = (*new(node.Member)).Trail
var _ *node.Approvals = (*new(node.Member)).Approvals
var _ *node.Trust = (*new(node.Member)).Trust
var _ *node.Settings = (*new(node.Member)).Settings
var _ *node.Syslog = (*new(node.Member)).Syslog
var _ *node.Recovery = (*new(node.Member)).Recovery
var _ = node.MinCode
var _ = node.MinPassphrase
var _ = node.MinPassword
var _ node.Presence = node.Missing
var _ *node.ModuleConfig
var _ string = (*new(node.ModuleConfig)).Name
var _ string = (*new(node.ModuleConfig)).Path
var _ map[string]string = (*new(node.ModuleConfig)).Env
var _ string = (*new(node.ModuleConfig)).InitArgs
var _ *node.ModuleHealth
var _ bool = (*new(node.ModuleHealth)).Up
var _ error = (*new(node.ModuleHealth)).Err
var _ time.Time = (*new(node.ModuleHealth)).Since
var _ *node.ModuleView
var _ string = (*new(node.ModuleView)).Name
var _ string = (*new(node.ModuleView)).Path
var _ bool = (*new(node.ModuleView)).Up
var _ string = (*new(node.ModuleView)).Problem
var _ time.Time = (*new(node.ModuleView)).Since
var _ int = (*new(node.ModuleView)).PID
var _ hsm.Info = (*new(node.ModuleView)).Info
var _ []node.TokenView = (*new(node.ModuleView)).Tokens
var _ []hsm.Ability = (*new(node.ModuleView)).Abilities
var _ time.Time = (*new(node.ModuleView)).Tested
var _ *node.NewCustody
var _ string = (*new(node.NewCustody)).Slot
var _ int = (*new(node.NewCustody)).Threshold
var _ []string = (*new(node.NewCustody)).Holders
var _ []string = (*new(node.NewCustody)).Nodes
var _ func(s *cluster.State, node string, around node.Surroundings) node.Forecast = node.NewForecast
var _ *node.NewNames
var _ string = (*new(node.NewNames)).Label
var _ string = (*new(node.NewNames)).ID
var _ *node.NewPerson
var _ string = (*new(node.NewPerson)).Name
var _ string = (*new(node.NewPerson)).FullName
var _ []cluster.RoleGrant = (*new(node.NewPerson)).Roles
var _ *node.NewSlot
var _ string = (*new(node.NewSlot)).Label
var _ string = (*new(node.NewSlot)).Module
var _ string = (*new(node.NewSlot)).Mode
var _ []byte = (*new(node.NewSlot)).Code
var _ string = (*new(node.NewSlot)).Serial
var _ string = (*new(node.NewSlot)).Sync
var _ *node.Node
var _ func() string = (*new(node.Node)).AdminModule
var _ func() = (*new(node.Node)).Close
var _ func() *node.Entrance = (*new(node.Node)).Entrance
var _ func(ctx context.Context, actor cluster.Actor, name string) (node.Founded, error) = (*new(node.Node)).Found
var _ func(ctx context.Context, actor cluster.Actor, name string, c node.Certified) (node.Founded, error) = (*new(node.Node)).FoundUnder
var _ func(ctx context.Context, address string, fingerprint string, code string) (*node.Member, error) = (*new(node.Node)).Join
var _ func(ctx context.Context, address string, fingerprint string, code string, c node.Certified) (*node.Member, error) = (*new(node.Node)).JoinUnder
var _ func(k node.SessionKeeper) = (*new(node.Node)).KeepSessions
var _ func() (*node.Member, error) = (*new(node.Node)).Member
var _ func() map[string]node.ModuleHealth = (*new(node.Node)).ModuleHealth
var _ func() []string = (*new(node.Node)).Modules
var _ func() string = (*new(node.Node)).Name
var _ func() string = (*new(node.Node)).PeerAddress
var _ func(ctx context.Context) (*crypto_x509.CertificateRequest, error) = (*new(node.Node)).Request
var _ func() node.RestartTargets = (*new(node.Node)).RestartTargets
var _ func() node.SealConfig = (*new(node.Node)).SealConfig
var _ func() node.Sealing = (*new(node.Node)).Sealing
var _ func(ctx context.Context, passphrase []byte) error = (*new(node.Node)).Unseal
var _ func() <-chan struct{} = (*new(node.Node)).Unsealed
var _ func() string = (*new(node.Node)).Version
var _ func() string = (*new(node.Node)).WebURL
var _ *node.NodeIdentity
var _ string = (*new(node.NodeIdentity)).Node
var _ string = (*new(node.NodeIdentity)).Serial
var _ node.Certificate = (*new(node.NodeIdentity)).Certificate
var _ string = (*new(node.NodeIdentity)).Key
var _ bool = (*new(node.NodeIdentity)).HoldsOwner
var _ bool = (*new(node.NodeIdentity)).Asked
var _ bool = (*new(node.NodeIdentity)).Changing
var _ []string = (*new(node.NodeIdentity)).Trusts
var _ []string = (*new(node.NodeIdentity)).TrustedBy
var _ node.Presence = node.NotExtractable
var _ = node.NotOpened
var _ func(ctx context.Context, cfg node.Config) (*node.Node, error) = node.Open
var _ = node.Opened
var _ *node.Opening
var _ string = (*new(node.Opening)).Slot
var _ string = (*new(node.Opening)).Node
var _ string = (*new(node.Opening)).Result
var _ string = (*new(node.Opening)).Detail
var _ node.PackageState = node.PackageExpired
var _ node.PackageState = node.PackageFailed
var _ *node.PackageFilter
var _ func() error = (*new(node.PackageFilter)).Check
var _ string = (*new(node.PackageFilter)).Slot
var _ node.PackageState = (*new(node.PackageFilter)).State
var _ int = (*new(node.PackageFilter)).Most
var _ node.PackageState = node.PackageGone
var _ node.PackageState = node.PackageImported
var _ *node.PackageOn
var _ string = (*new(node.PackageOn)).Node
var _ node.PackageState = (*new(node.PackageOn)).State
var _ bool = (*new(node.PackageOn)).Known
var _ time.Time = (*new(node.PackageOn)).Time
var _ int = (*new(node.PackageOn)).Imported
var _ int = (*new(node.PackageOn)).Present
var _ int = (*new(node.PackageOn)).Failed
var _ int = (*new(node.PackageOn)).Conflicts
var _ string = (*new(node.PackageOn)).Unkept
var _ string = (*new(node.PackageOn)).Reason
var _ string = (*new(node.PackageOn)).Brought
var _ node.PackageState = node.PackageRefused
var _ *node.PackageState
var _ func() []node.PackageState = node.PackageStates
var _ *node.PackageView
var _ func(node string) bool = (*new(node.PackageView)).ImportedOn
var _ string = (*new(node.PackageView)).ID
var _ string = (*new(node.PackageView)).Slot
var _ string = (*new(node.PackageView)).Source
var _ []string = (*new(node.PackageView)).Receivers
var _ int = (*new(node.PackageView)).Keys
var _ int64 = (*new(node.PackageView)).Size
var _ string = (*new(node.PackageView)).SHA256
var _ time.Time = (*new(node.PackageView)).Created
var _ time.Time = (*new(node.PackageView)).Expires
var _ string = (*new(node.PackageView)).By
var _ bool = (*new(node.PackageView)).Auto
var _ node.PackageState = (*new(node.PackageView)).State
var _ string = (*new(node.PackageView)).Detail
var _ []node.PackageOn = (*new(node.PackageView)).On
var _ bool = (*new(node.PackageView)).Here
var _ bool = (*new(node.PackageView)).Mine
var _ bool = (*new(node.PackageView)).ForMe
var _ node.PackageState = node.PackageWaiting
var _ node.PackageState = node.PackageWithdrawn
var _ func(s *cluster.State, kept []node.Staged, me string, now time.Time, f node.PackageFilter) []node.PackageView = node.Packages
var _ func(s string, end bool) (time.Time, error) = node.ParseMoment
var _ *node.Passkeys
var _ func() (*node.Ceremony, error) = (*new(node.Passkeys)).BeginLogin
var _ func(ctx context.Context, actor cluster.Actor, password string, name string) (*node.Ceremony, error) = (*new(node.Passkeys)).BeginRegister
var _ func(ctx context.Context, c *node.Ceremony, answer []byte, from string) (*node.Login, error) = (*new(node.Passkeys)).FinishLogin
var _ func(ctx context.Context, actor cluster.Actor, c *node.Ceremony, answer []byte) error = (*new(node.Passkeys)).FinishRegister
var _ func() error = (*new(node.Passkeys)).Offered
var _ *node.Peers
var _ func(ctx context.Context) node.Agreement = (*new(node.Peers)).Compare
var _ func(name string) node.Seen = (*new(node.Peers)).Seen
var _ *node.Person
var _ string = (*new(node.Person)).Name
var _ string = (*new(node.Person)).FullName
var _ []cluster.RoleGrant = (*new(node.Person)).Roles
var _ bool = (*new(node.Person)).Disabled
var _ bool = (*new(node.Person)).MustChange
var _ time.Time = (*new(node.Person)).Created
var _ string = (*new(node.Person)).By
var _ uint64 = (*new(node.Person)).Version
var _ time.Time = (*new(node.Person)).LastLogin
var _ []string = (*new(node.Person)).Factors
var _ []string = (*new(node.Person)).LockedOn
var _ *node.PersonChange
var _ string = (*new(node.PersonChange)).FullName
var _ []cluster.RoleGrant = (*new(node.PersonChange)).Roles
var _ bool = (*new(node.PersonChange)).Disabled
var _ *uint64 = (*new(node.PersonChange)).Replaces
var _ *node.Plan
var _ func(k node.PlannedKey) string = (*new(node.Plan)).Stays
var _ string = (*new(node.Plan)).Slot
var _ []node.Receiver = (*new(node.Plan)).Receivers
var _ []node.PlannedKey = (*new(node.Plan)).Keys
var _ bool = (*new(node.Plan)).Certificates
var _ *node.PlannedKey
var _ node.KeyName = (*new(node.PlannedKey)).Key
var _ []string = (*new(node.PlannedKey)).For
var _ string = (*new(node.PlannedKey)).Problem
var _ *node.PolicyView
var _ func() int = (*new(node.PolicyView)).Spare
var _ cluster.Policy = (*new(node.PolicyView)).Policy
var _ int = (*new(node.PolicyView)).Could
var _ *node.Presence
var _ func() bool = (*new(node.Presence)).Gap
var _ node.Presence = node.Present
var _ *node.Preview
var _ node.Staged = (*new(node.Preview)).Staged
var _ []node.PreviewKey = (*new(node.Preview)).Keys
var _ int = (*new(node.Preview)).New
var _ int = (*new(node.Preview)).There
var _ int = (*new(node.Preview)).Conflict
var _ int = (*new(node.Preview)).Refused
var _ int = (*new(node.Preview)).Certificates
var _ string = (*new(node.Preview)).Problem
var _ time.Time = (*new(node.Preview)).Imported
var _ []string = (*new(node.Preview)).Apps
var _ string = (*new(node.Preview)).Clock
var _ *node.PreviewKey
var _ node.KeyName = (*new(node.PreviewKey)).Key
var _ string = (*new(node.PreviewKey)).Action
var _ string = (*new(node.PreviewKey)).Why
var _ int = (*new(node.PreviewKey)).Certs
var _ string = (*new(node.PreviewKey)).Usage
var _ func(s *cluster.Settings, key string, text string) error = node.PutSetting
var _ func(b []byte) (*crypto_x509.Certificate, error) = node.ReadCertificate
var _ *node.Readiness
var _ string = (*new(node.Readiness)).Slot
var _ node.KeyName = (*new(node.Readiness)).Key
var _ bool = (*new(node.Readiness)).Ready
var _ int = (*new(node.Readiness)).Wanted
var _ []string = (*new(node.Readiness)).Nodes
var _ []node.Lack = (*new(node.Readiness)).Missing
var _ *node.Receiver
var _ string = (*new(node.Receiver)).Node
var _ int = (*new(node.Receiver)).Lacks
var _ string = (*new(node.Receiver)).Problem
var _ func(s *cluster.State, now time.Time) int = node.RecentAlerts
var _ *node.Recovery
var _ func(actor cluster.Actor) error = (*new(node.Recovery)).Agree
var _ func(actor cluster.Actor, sentence string, behind bool) (cluster.Forced, error) = (*new(node.Recovery)).Force
var _ func(actor cluster.Actor) (node.Remains, error) = (*new(node.Recovery)).Remains
var _ *node.Remains
var _ string = (*new(node.Remains)).Node
var _ string = (*new(node.Remains)).Obstacle
var _ string = (*new(node.Remains)).Further
var _ string = (*new(node.Remains)).Sentence
var _ []node.RemainsNode = (*new(node.Remains)).Nodes
var _ []node.LostKey = (*new(node.Remains)).Lost
var _ time.Time = (*new(node.Remains)).Changed
var _ bool = (*new(node.Remains)).Owner
var _ int = (*new(node.Remains)).Acts
var _ int = (*new(node.Remains)).Approvals
var _ int = (*new(node.Remains)).Packages
var _ []string = (*new(node.Remains)).Agreed
var _ int = (*new(node.Remains)).Has
var _ int = (*new(node.Remains)).Needs
var _ string = (*new(node.Remains)).Role
var _ *node.RemainsNode
var _ string = (*new(node.RemainsNode)).Name
var _ bool = (*new(node.RemainsNode)).Answers
var _ bool = (*new(node.RemainsNode)).Voter
var _ time.Time = (*new(node.RemainsNode)).Last
var _ cluster.Reach = (*new(node.RemainsNode)).Reach
var _ bool = (*new(node.RemainsNode)).More
var _ int = (*new(node.RemainsNode)).Keys
var _ int = (*new(node.RemainsNode)).Alone
var _ node.Presence = node.Removed
var _ *node.Replica
var _ func(ctx context.Context, cmd cluster.Command, actor cluster.Actor) (uint64, error) = (*new(node.Replica)).Apply
var _ func(ctx context.Context, cmd cluster.Command, actor cluster.Actor) error = (*new(node.Replica)).Ask
var _ func() error = (*new(node.Replica)).Close
var _ func(cmd *cluster.ForceRule, actor cluster.Actor) error = (*new(node.Replica)).Force
var _ func(to string) error = (*new(node.Replica)).HandOver
var _ func() (cluster.Reach, error) = (*new(node.Replica)).Reach
var _ func() *cluster.State = (*new(node.Replica)).State
var _ func() cluster.Status = (*new(node.Replica)).Status
var _ func() (*cluster.State, <-chan struct{}) = (*new(node.Replica)).Watch
var _ *node.RestartResult
var _ string = (*new(node.RestartResult)).App
var _ bool = (*new(node.RestartResult)).OK
var _ string = (*new(node.RestartResult)).Detail
var _ time.Time = (*new(node.RestartResult)).Again
var _ *node.RestartTargets
var _ string = (*new(node.RestartTargets)).Dir
var _ []string = (*new(node.RestartTargets)).Units
var _ string = (*new(node.RestartTargets)).Codes
var _ []string = (*new(node.RestartTargets)).Kubernetes
var _ []string = (*new(node.RestartTargets)).Webhooks
var _ func(slot cluster.Slot, seat cluster.Seat) time.Time = node.RotationDue
var _ *node.SealConfig
var _ string = (*new(node.SealConfig)).PassphraseFile
var _ string = (*new(node.SealConfig)).TPM
var _ *node.Sealing
var _ func() string = (*new(node.Sealing)).String
var _ string = (*new(node.Sealing)).Protector
var _ string = (*new(node.Sealing)).Where
var _ string = (*new(node.Sealing)).Risk
var _ string = (*new(node.Sealing)).Sealed
var _ *node.Seen
var _ bool = (*new(node.Seen)).Answers
var _ bool = (*new(node.Seen)).Apart
var _ time.Time = (*new(node.Seen)).Last
var _ string = (*new(node.Seen)).Error
var _ node.Health = (*new(node.Seen)).Health
var _ node.Clock = (*new(node.Seen)).Clock
var _ *node.Session
var _ string = (*new(node.Session)).ID
var _ string = (*new(node.Session)).Node
var _ string = (*new(node.Session)).Account
var _ string = (*new(node.Session)).Method
var _ string = (*new(node.Session)).Address
var _ string = (*new(node.Session)).Browser
var _ time.Time = (*new(node.Session)).Began
var _ time.Time = (*new(node.Session)).Seen
var _ *node.SessionKeeper
var _ func(account string, id string) bool = (*new(node.SessionKeeper)).EndSession
var _ func(account string) []node.Session = (*new(node.SessionKeeper)).Sessions
var _ func() []string = node.SettingKeys
var _ *node.SettingValue
var _ string = (*new(node.SettingValue)).Key
var _ bool = (*new(node.SettingValue)).Set
var _ string = (*new(node.SettingValue)).Value
var _ string = (*new(node.SettingValue)).Unit
var _ string = (*new(node.SettingValue)).Source
var _ time.Duration = (*new(node.SettingValue)).Time
var _ *node.Settings
var _ func(ctx context.Context, actor cluster.Actor, values map[string]string, takeOver bool) error = (*new(node.Settings)).Change
var _ func() time.Duration = (*new(node.Settings)).ClockLimit
var _ func(ctx context.Context, actor cluster.Actor, lease string) error = (*new(node.Settings)).Extend
var _ func() string = (*new(node.Settings)).Notice
var _ func() time.Duration = (*new(node.Settings)).PackageLife
var _ func(ctx context.Context, actor cluster.Actor, lease string) error = (*new(node.Settings)).Release
var _ func(ctx context.Context, actor cluster.Actor, lease string, version uint64, to cluster.Settings) error = (*new(node.Settings)).Save
var _ func() time.Duration = (*new(node.Settings)).SessionIdle
var _ func(ctx context.Context, actor cluster.Actor) error = (*new(node.Settings)).Take
var _ func(ctx context.Context, actor cluster.Actor, from string) error = (*new(node.Settings)).TakeOver
var _ func(actor cluster.Actor) node.SettingsView = (*new(node.Settings)).View
var _ func(values map[string]string) (cluster.Settings, error) = (*new(node.Settings)).With
var _ *node.SettingsView
var _ []node.SettingValue = (*new(node.SettingsView)).Settings
var _ uint64 = (*new(node.SettingsView)).Version
var _ time.Time = (*new(node.SettingsView)).Changed
var _ string = (*new(node.SettingsView)).By
var _ *node.LeaseView = (*new(node.SettingsView)).Lease
var _ *node.Severed
var _ string = (*new(node.Severed)).Trusting
var _ string = (*new(node.Severed)).Trusted
var _ node.TrustEdge = (*new(node.Severed)).Edge
var _ bool = (*new(node.Severed)).Mutual
var _ []node.SeveredSlot = (*new(node.Severed)).Slots
var _ []node.SeveredPackage = (*new(node.Severed)).Packages
var _ int = (*new(node.Severed)).Lacks
var _ int = (*new(node.Severed)).Only
var _ int = (*new(node.Severed)).Got
var _ *node.SeveredPackage
var _ string = (*new(node.SeveredPackage)).ID
var _ string = (*new(node.SeveredPackage)).SHA256
var _ string = (*new(node.SeveredPackage)).Slot
var _ int = (*new(node.SeveredPackage)).Keys
var _ time.Time = (*new(node.SeveredPackage)).Created
var _ time.Time = (*new(node.SeveredPackage)).Expires
var _ *node.SeveredSlot
var _ string = (*new(node.SeveredSlot)).Slot
var _ int = (*new(node.SeveredSlot)).Lacks
var _ int = (*new(node.SeveredSlot)).Only
var _ int = (*new(node.SeveredSlot)).Got
var _ []string = (*new(node.SeveredSlot)).Ways
var _ *node.ShareNeed
var _ string = (*new(node.ShareNeed)).Slot
var _ string = (*new(node.ShareNeed)).Purpose
var _ string = (*new(node.ShareNeed)).Request
var _ []string = (*new(node.ShareNeed)).Splits
var _ int = (*new(node.ShareNeed)).Have
var _ int = (*new(node.ShareNeed)).Threshold
var _ time.Time = (*new(node.ShareNeed)).Until
var _ string = (*new(node.ShareNeed)).Detail
var _ string = (*new(node.ShareNeed)).By
var _ = node.SignatureHeader
var _ node.Presence = node.SlotDown
var _ *node.SlotForecast
var _ string = (*new(node.SlotForecast)).Slot
var _ string = (*new(node.SlotForecast)).Mode
var _ bool = (*new(node.SlotForecast)).Opens
var _ string = (*new(node.SlotForecast)).Why
var _ []string = (*new(node.SlotForecast)).Apps
var _ *node.SlotSync
var _ func() bool = (*new(node.SlotSync)).ByItself
var _ func(h cluster.Held) bool = (*new(node.SlotSync)).Moves
var _ func() string = (*new(node.SlotSync)).Words
var _ string = (*new(node.SlotSync)).Slot
var _ cluster.SyncPolicy = (*new(node.SlotSync)).SyncPolicy
var _ []string = (*new(node.SlotSync)).Takes
var _ map[node.WayState]int = (*new(node.SlotSync)).Ways
var _ []node.DataObject = (*new(node.SlotSync)).Objects
var _ *node.SlotTally
var _ string = (*new(node.SlotTally)).Slot
var _ int = (*new(node.SlotTally)).Wanted
var _ int = (*new(node.SlotTally)).Ready
var _ int = (*new(node.SlotTally)).Waits
var _ map[string]map[node.Presence]int = (*new(node.SlotTally)).On
var _ map[string]int = (*new(node.SlotTally)).Alone
var _ map[node.Presence]time.Duration = (*new(node.SlotTally)).Oldest
var _ int = (*new(node.SlotTally)).Underway
var _ *node.SlotView
var _ string = (*new(node.SlotView)).Label
var _ string = (*new(node.SlotView)).Node
var _ string = (*new(node.SlotView)).Module
var _ string = (*new(node.SlotView)).Serial
var _ string = (*new(node.SlotView)).Mode
var _ cluster.SeatState = (*new(node.SlotView)).State
var _ string = (*new(node.SlotView)).Reason
var _ time.Time = (*new(node.SlotView)).Since
var _ string = (*new(node.SlotView)).By
var _ int = (*new(node.SlotView)).Keys
var _ int = (*new(node.SlotView)).Loose
var _ time.Time = (*new(node.SlotView)).Listed
var _ int = (*new(node.SlotView)).Min
var _ int = (*new(node.SlotView)).Max
var _ time.Time = (*new(node.SlotView)).Tried
var _ cluster.CodeFacts = (*new(node.SlotView)).CodeFacts
var _ *node.Slots
var _ func(ctx context.Context, actor cluster.Actor, label string, code []byte) error = (*new(node.Slots)).Activate
var _ func(ctx context.Context, actor cluster.Actor, label string, old []byte, code []byte) error = (*new(node.Slots)).ChangeCode
var _ func(ctx context.Context, actor cluster.Actor, n node.NewSlot) error = (*new(node.Slots)).Create
var _ func(ctx context.Context, actor cluster.Actor, label string) error = (*new(node.Slots)).Deactivate
var _ func() []node.SlotView = (*new(node.Slots)).Here
var _ func(label string) (node.SlotView, error) = (*new(node.Slots)).One
var _ func(ctx context.Context, actor cluster.Actor, label string, code []byte) error = (*new(node.Slots)).Prepare
var _ func(ctx context.Context, actor cluster.Actor, label string) error = (*new(node.Slots)).Rotate
var _ func(ctx context.Context, actor cluster.Actor, label string, mode string, old []byte, code []byte) error = (*new(node.Slots)).SetMode
var _ func(ctx context.Context, actor cluster.Actor, label string, days int) error = (*new(node.Slots)).SetRotation
var _ func(ctx context.Context, actor cluster.Actor, label string) error = (*new(node.Slots)).TryCode
var _ *node.Staged
var _ func() string = (*new(node.Staged)).Name
var _ string = (*new(node.Staged)).SHA256
var _ int64 = (*new(node.Staged)).Size
var _ string = (*new(node.Staged)).Head
var _ syncpkg.Header = (*new(node.Staged)).Header
var _ string = (*new(node.Staged)).KeyID
var _ time.Time = (*new(node.Staged)).Kept
var _ bool = (*new(node.Staged)).Mine
var _ bool = (*new(node.Staged)).Auto
var _ *node.StateOf
var _ string = (*new(node.StateOf)).Node
var _ uint64 = (*new(node.StateOf)).Index
var _ string = (*new(node.StateOf)).Hash
var _ string = (*new(node.StateOf)).Error
var _ func(list []node.KeyCoverage) node.Summary = node.Summarize
var _ *node.Summary
var _ int = (*new(node.Summary)).Keys
var _ int = (*new(node.Summary)).Everywhere
var _ int = (*new(node.Summary)).Gaps
var _ int = (*new(node.Summary)).Unknown
var _ []string = (*new(node.Summary)).Alone
var _ *node.Surroundings
var _ map[string]node.Seen = (*new(node.Surroundings)).Seen
var _ []string = (*new(node.Surroundings)).Voters
var _ *node.Sync
var _ func(ctx context.Context, actor cluster.Actor, r io.Reader) (syncpkg.Receipt, error) = (*new(node.Sync)).BringReceipt
var _ func(ctx context.Context, actor cluster.Actor, slot string, to []string, keys ...string) (*node.Job, error) = (*new(node.Sync)).Build
var _ func(ctx context.Context, actor cluster.Actor, slot string, to []string, keys ...string) (*node.Job, error) = (*new(node.Sync)).BuildCertificates
var _ func(r io.Reader) (syncpkg.Receipt, error) = (*new(node.Sync)).CheckReceipt
var _ func(s node.Staged) (*os.File, error) = (*new(node.Sync)).File
var _ func(label string, p cluster.SyncPolicy) (node.Foresight, error) = (*new(node.Sync)).Foresee
var _ func(digest string) (node.Staged, error) = (*new(node.Sync)).Get
var _ func(ctx context.Context, actor cluster.Actor, digest string) (*node.Job, error) = (*new(node.Sync)).Import
var _ func(r io.ReadSeeker) (node.Inspection, error) = (*new(node.Sync)).Inspect
var _ func() ([]node.Staged, error) = (*new(node.Sync)).List
var _ func(f node.PackageFilter) ([]node.PackageView, error) = (*new(node.Sync)).Packages
var _ func(slot string, to []string) (node.Plan, error) = (*new(node.Sync)).Plan
var _ func(slot string, to []string) (node.Plan, error) = (*new(node.Sync)).PlanCertificates
var _ func(label string) (node.SlotSync, error) = (*new(node.Sync)).Policy
var _ func(ctx context.Context, actor cluster.Actor, digest string) (node.Preview, error) = (*new(node.Sync)).Preview
var _ func(ctx context.Context, id string, node string) (syncpkg.Receipt, string, error) = (*new(node.Sync)).Receipt
var _ func(ctx context.Context, actor cluster.Actor, c node.Choice) (node.Decided, error) = (*new(node.Sync)).Release
var _ func(ctx context.Context, actor cluster.Actor, c node.Choice) (node.Decided, error) = (*new(node.Sync)).Restore
var _ func(ctx context.Context, actor cluster.Actor, label string, p cluster.SyncPolicy, replaces *uint64) error = (*new(node.Sync)).SetPolicy
var _ func(ctx context.Context, actor cluster.Actor, r io.Reader) (node.Staged, error) = (*new(node.Sync)).Stage
var _ func(id string) bool = (*new(node.Sync)).Untold
var _ func() []node.Waiting = (*new(node.Sync)).Waiting
var _ *node.Syslog
var _ func() node.SyslogStatus = (*new(node.Syslog)).Status
var _ *node.SyslogConfig
var _ string = (*new(node.SyslogConfig)).Address
var _ string = (*new(node.SyslogConfig)).CAFile
var _ string = (*new(node.SyslogConfig)).Certificate
var _ string = (*new(node.SyslogConfig)).Key
var _ string = (*new(node.SyslogConfig)).Facility
var _ map[string]uint8 = node.SyslogFacilities
var _ *node.SyslogStatus
var _ string = (*new(node.SyslogStatus)).Address
var _ bool = (*new(node.SyslogStatus)).Connected
var _ int = (*new(node.SyslogStatus)).Waiting
var _ time.Time = (*new(node.SyslogStatus)).Since
var _ uint64 = (*new(node.SyslogStatus)).Sent
var _ string = (*new(node.SyslogStatus)).Error
var _ time.Time = (*new(node.SyslogStatus)).ErrorTime
var _ func(s *cluster.State, coverage []node.KeyCoverage, now time.Time) []node.SlotTally = node.Tally
var _ *node.Theft
var _ node.Losses = (*new(node.Theft)).Losses
var _ string = (*new(node.Theft)).Protector
var _ []node.TheftKey = (*new(node.Theft)).Held
var _ int = (*new(node.Theft)).Packages
var _ int = (*new(node.Theft)).Invites
var _ time.Time = (*new(node.Theft)).Since
var _ string = (*new(node.Theft)).By
var _ string = (*new(node.Theft)).Record
var _ int = (*new(node.Theft)).Open
var _ *node.TheftKey
var _ string = (*new(node.TheftKey)).Slot
var _ string = (*new(node.TheftKey)).Mode
var _ cluster.Held = (*new(node.TheftKey)).Key
var _ []string = (*new(node.TheftKey)).Others
var _ []string = (*new(node.TheftKey)).Apps
var _ string = (*new(node.TheftKey)).Name
var _ time.Time = (*new(node.TheftKey)).Dealt
var _ string = (*new(node.TheftKey)).By
var _ *node.TokenView
var _ hsm.TokenInfo = (*new(node.TokenView)).TokenInfo
var _ string = (*new(node.TokenView)).Use
var _ string = (*new(node.TokenView)).Slot
var _ string = (*new(node.TokenView)).Problem
var _ *node.Trail
var _ func() (first uint64, last uint64) = (*new(node.Trail)).Checked
var _ func(s *cluster.State, seq uint64) (c cluster.Checkpoint, ok bool, err error) = (*new(node.Trail)).Covering
var _ func() string = (*new(node.Trail)).Damage
var _ func(ctx context.Context, actor cluster.Actor, to io.Writer, since time.Time, until time.Time) error = (*new(node.Trail)).Export
var _ func() error = (*new(node.Trail)).SignError
var _ func() node.AuditStatus = (*new(node.Trail)).Status
var _ func(s *cluster.State, c cluster.Checkpoint) error = (*new(node.Trail)).Verify
var _ *node.Trust
var _ func(ctx context.Context, actor cluster.Actor, trusting string, trusted string, trust bool) error = (*new(node.Trust)).Set
var _ func(trusting string, trusted string) (node.Severed, error) = (*new(node.Trust)).Severed
var _ *node.TrustEdge
var _ string = (*new(node.TrustEdge)).Trusting
var _ string = (*new(node.TrustEdge)).Trusted
var _ time.Time = (*new(node.TrustEdge)).Since
var _ time.Time = (*new(node.TrustEdge)).Removed
var _ string = (*new(node.TrustEdge)).By
var _ node.Presence = node.Unknown
var _ *node.Unlike
var _ func() string = (*new(node.Unlike)).String
var _ string = (*new(node.Unlike)).Attribute
var _ map[string]string = (*new(node.Unlike)).Values
var _ = node.Unreachable
var _ = node.UseAdmin
var _ = node.UseFree
var _ = node.UseNone
var _ = node.UseSlot
var _ func(s *cluster.State, label string) string = node.UsualSync
var _ func(r io.Reader, owner *crypto_x509.Certificate) (*node.AuditVerdict, error) = node.VerifyAudit
var _ func(r io.Reader, owner *crypto_x509.Certificate, pic *crypto_x509.Certificate, now time.Time) (*node.FileVerdict, error) = node.VerifyFile
var _ func(s *cluster.State, p cluster.Package, kept *node.Staged, me string, now time.Time) node.PackageView = node.ViewPackage
var _ *node.WaitError
var _ func() string = (*new(node.WaitError)).Error
var _ time.Time = (*new(node.WaitError)).Until
var _ func(s *cluster.State, actor cluster.Actor, now time.Time) int = node.WaitFor
var _ *node.Waiting
var _ string = (*new(node.Waiting)).Slot
var _ string = (*new(node.Waiting)).Mode
var _ []node.WaitingKey = (*new(node.Waiting)).Releases
var _ []node.WaitingKey = (*new(node.Waiting)).Removed
var _ *node.WaitingKey
var _ node.KeyName = (*new(node.WaitingKey)).Key
var _ []string = (*new(node.WaitingKey)).Nodes
var _ []string = (*new(node.WaitingKey)).From
var _ map[string]time.Time = (*new(node.WaitingKey)).At
var _ string = (*new(node.WaitingKey)).Reason
var _ = node.Waits
var _ *node.Wanted
var _ string = (*new(node.Wanted)).Slot
var _ string = (*new(node.Wanted)).Label
var _ string = (*new(node.Wanted)).ID
var _ int = (*new(node.Wanted)).Nodes
var _ *node.Way
var _ string = (*new(node.Way)).Key
var _ string = (*new(node.Way)).Node
var _ node.WayState = (*new(node.Way)).State
var _ []string = (*new(node.Way)).Senders
var _ bool = (*new(node.Way)).Certs
var _ string = (*new(node.Way)).Package
var _ int = (*new(node.Way)).Tries
var _ time.Time = (*new(node.Way)).Next
var _ string = (*new(node.Way)).Reason
var _ node.WayState = node.WayBlocked
var _ node.WayState = node.WayByHand
var _ node.WayState = node.WayDue
var _ node.WayState = node.WayGoing
var _ node.WayState = node.WayOutside
var _ node.WayState = node.WayReleases
var _ node.WayState = node.WayRemoved
var _ *node.WayState
var _ node.WayState = node.WayWaits
var _ *node.WebhookConfig
var _ string = (*new(node.WebhookConfig)).Name
var _ string = (*new(node.WebhookConfig)).URL
var _ string = (*new(node.WebhookConfig)).CAFile
var _ *cluster.Account
var _ func(role string) bool = (*new(cluster.Account)).Has
var _ string = (*new(cluster.Account)).Name
var _ string = (*new(cluster.Account)).FullName
var _ string = (*new(cluster.Account)).Hash
var _ bool = (*new(cluster.Account)).MustChange
var _ []cluster.RoleGrant = (*new(cluster.Account)).Roles
var _ bool = (*new(cluster.Account)).Disabled
var _ time.Time = (*new(cluster.Account)).Created
var _ string = (*new(cluster.Account)).By
var _ uint64 = (*new(cluster.Account)).Version
var _ cluster.Factors = (*new(cluster.Account)).Factors
var _ uint64 = (*new(cluster.Account)).SessionEpoch
var _ []cluster.Lock = (*new(cluster.Account)).Locks
var _ *cluster.Act
var _ string = (*new(cluster.Act)).ID
var _ string = (*new(cluster.Act)).Node
var _ cluster.Actor = (*new(cluster.Act)).Actor
var _ string = (*new(cluster.Act)).Act
var _ string = (*new(cluster.Act)).Object
var _ time.Time = (*new(cluster.Act)).Started
var _ cluster.SeatState = cluster.Active
var _ *cluster.Actor
var _ func() string = (*new(cluster.Actor)).String
var _ string = (*new(cluster.Actor)).Kind
var _ string = (*new(cluster.Actor)).Name
var _ *cluster.AddCertificate
var _ func() string = (*new(cluster.AddCertificate)).Kind
var _ string = (*new(cluster.AddCertificate)).Name
var _ cluster.ClientCertificate = (*new(cluster.AddCertificate)).Certificate
var _ *cluster.AddInvite
var _ func() string = (*new(cluster.AddInvite)).Kind
var _ string = (*new(cluster.AddInvite)).Hash
var _ string = (*new(cluster.AddInvite)).Node
var _ int = (*new(cluster.AddInvite)).Seconds
var _ *cluster.AddPasskey
var _ func() string = (*new(cluster.AddPasskey)).Kind
var _ string = (*new(cluster.AddPasskey)).Name
var _ cluster.Passkey = (*new(cluster.AddPasskey)).Passkey
var _ *cluster.AdmitNode
var _ func() string = (*new(cluster.AdmitNode)).Kind
var _ string = (*new(cluster.AdmitNode)).Invite
var _ cluster.Node = (*new(cluster.AdmitNode)).Node
var _ = cluster.AlertCodeDiffers
var _ = cluster.AlertDenied
var _ = cluster.AlertGap
var _ = cluster.AlertLockout
var _ = cluster.AlertMisuse
var _ = cluster.AlertSelfApproval
var _ = cluster.AlertTrail
var _ *cluster.Answer
var _ uint64 = (*new(cluster.Answer)).Index
var _ uint64 = (*new(cluster.Answer)).Term
var _ *cluster.Error = (*new(cluster.Answer)).Error
var _ = cluster.AnySlot
var _ *cluster.App
var _ func(node string) bool = (*new(cluster.App)).On
var _ string = (*new(cluster.App)).Name
var _ []string = (*new(cluster.App)).Slots
var _ []string = (*new(cluster.App)).Nodes
var _ []string = (*new(cluster.App)).After
var _ cluster.Restart = (*new(cluster.App)).Restart
var _ cluster.Delivery = (*new(cluster.App)).Delivery
var _ uint64 = (*new(cluster.App)).Version
var _ map[string]cluster.Run = (*new(cluster.App)).Runs
var _ *cluster.Approval
var _ func() bool = (*new(cluster.Approval)).Repeats
var _ func(now time.Time) cluster.ApprovalState = (*new(cluster.Approval)).StateAt
var _ string = (*new(cluster.Approval)).ID
var _ string = (*new(cluster.Approval)).Hash
var _ string = (*new(cluster.Approval)).Kind
var _ string = (*new(cluster.Approval)).Act
var _ string = (*new(cluster.Approval)).Object
var _ string = (*new(cluster.Approval)).Detail
var _ string = (*new(cluster.Approval)).Slot
var _ encoding_json.RawMessage = (*new(cluster.Approval)).Data
var _ string = (*new(cluster.Approval)).Node
var _ cluster.Actor = (*new(cluster.Approval)).Asker
var _ time.Time = (*new(cluster.Approval)).Since
var _ time.Time = (*new(cluster.Approval)).Created
var _ time.Time = (*new(cluster.Approval)).Expires
var _ []cluster.Vote = (*new(cluster.Approval)).Votes
var _ cluster.ApprovalState = (*new(cluster.Approval)).State
var _ time.Time = (*new(cluster.Approval)).Ended
var _ string = (*new(cluster.Approval)).Result
var _ cluster.ApprovalState = cluster.ApprovalExpired
var _ cluster.ApprovalState = cluster.ApprovalFailed
var _ cluster.ApprovalState = cluster.ApprovalRejected
var _ *cluster.ApprovalState
var _ cluster.ApprovalState = cluster.ApprovalUsed
var _ cluster.ApprovalState = cluster.ApprovalWaiting
var _ cluster.ApprovalState = cluster.ApprovalWithdrawn
var _ *cluster.Approve
var _ func() string = (*new(cluster.Approve)).Kind
var _ string = (*new(cluster.Approve)).ID
var _ string = (*new(cluster.Approve)).Hash
var _ = cluster.Auditor
var _ func(s *cluster.State, a cluster.Actor, node string, p cluster.Permission, slot string) error = cluster.Authorize
var _ = cluster.Automatic
var _ *cluster.BeginAct
var _ func() string = (*new(cluster.BeginAct)).Kind
var _ string = (*new(cluster.BeginAct)).ID
var _ string = (*new(cluster.BeginAct)).Act
var _ string = (*new(cluster.BeginAct)).Object
var _ string = (*new(cluster.BeginAct)).Detail
var _ cluster.Permission = (*new(cluster.BeginAct)).Permission
var _ string = (*new(cluster.BeginAct)).Slot
var _ string = (*new(cluster.BeginAct)).Digest
var _ cluster.Code = cluster.Behind
var _ *cluster.BringReceipt
var _ func() string = (*new(cluster.BringReceipt)).Kind
var _ string = (*new(cluster.BringReceipt)).Package
var _ string = (*new(cluster.BringReceipt)).Slot
var _ cluster.Receipt = (*new(cluster.BringReceipt)).Receipt
var _ cluster.SeatState = cluster.Broken
var _ = cluster.ByAccount
var _ = cluster.ByConsole
var _ = cluster.ByCredential
var _ = cluster.ByFile
var _ = cluster.ByHand
var _ = cluster.ByNode
var _ = cluster.ByPassphrase
var _ = cluster.ByTPM
var _ = cluster.CertDigest
var _ func(der []byte) string = cluster.CertificateHash
var _ *cluster.CertifyUnder
var _ func() string = (*new(cluster.CertifyUnder)).Kind
var _ string = (*new(cluster.CertifyUnder)).Owner
var _ []byte = (*new(cluster.CertifyUnder)).Identity
var _ string = (*new(cluster.CertifyUnder)).Key
var _ *cluster.Certs
var _ func() []string = (*new(cluster.Certs)).List
var _ func(cluster string) string = cluster.ChainStart
var _ cluster.Code = cluster.Changed
var _ func(name string) error = cluster.CheckAccountName
var _ func(name string) error = cluster.CheckClusterName
var _ func(name string) error = cluster.CheckFactorName
var _ func(label string) error = cluster.CheckLabel
var _ func(name string) error = cluster.CheckNodeName
var _ func(p cluster.Permission) error = cluster.CheckPermission
var _ func(s cluster.Settings) error = cluster.CheckSettings
var _ func(p cluster.SyncPolicy) error = cluster.CheckSync
var _ *cluster.Checkpoint
var _ string = (*new(cluster.Checkpoint)).Node
var _ uint64 = (*new(cluster.Checkpoint)).Seq
var _ string = (*new(cluster.Checkpoint)).Hash
var _ time.Time = (*new(cluster.Checkpoint)).Time
var _ string = (*new(cluster.Checkpoint)).Signer
var _ string = (*new(cluster.Checkpoint)).Statement
var _ *cluster.ClientCertificate
var _ string = (*new(cluster.ClientCertificate)).Fingerprint
var _ string = (*new(cluster.ClientCertificate)).Subject
var _ []byte = (*new(cluster.ClientCertificate)).Issuer
var _ time.Time = (*new(cluster.ClientCertificate)).NotAfter
var _ string = (*new(cluster.ClientCertificate)).Name
var _ time.Time = (*new(cluster.ClientCertificate)).Created
var _ *cluster.Cluster
var _ func(ctx context.Context, from string, r cluster.Request) cluster.Answer = (*new(cluster.Cluster)).Answer
var _ func(ctx context.Context, cmd cluster.Command, actor cluster.Actor) (uint64, error) = (*new(cluster.Cluster)).Apply
var _ func(ctx context.Context, cmd cluster.Command, actor cluster.Actor) error = (*new(cluster.Cluster)).Ask
var _ func() error = (*new(cluster.Cluster)).Close
var _ func(cmd *cluster.ForceRule, actor cluster.Actor) error = (*new(cluster.Cluster)).Force
var _ func(to string) error = (*new(cluster.Cluster)).HandOver
var _ func() net_http.Handler = (*new(cluster.Cluster)).Handler
var _ func() (cluster.Reach, error) = (*new(cluster.Cluster)).Reach
var _ func(n cluster.Network, bootstrap bool) error = (*new(cluster.Cluster)).Start
var _ func() *cluster.State = (*new(cluster.Cluster)).State
var _ func() cluster.Status = (*new(cluster.Cluster)).Status
var _ func() (*cluster.State, <-chan struct{}) = (*new(cluster.Cluster)).Watch
var _ *cluster.Code
var _ func() string = (*new(cluster.Code)).Error
var _ *cluster.CodeFacts
var _ time.Time = (*new(cluster.CodeFacts)).CodeSince
var _ bool = (*new(cluster.CodeFacts)).CodeRefused
var _ time.Time = (*new(cluster.CodeFacts)).Opened
var _ string = (*new(cluster.CodeFacts)).OpenedBy
var _ *cluster.Command
var _ func() string = (*new(cluster.Command)).Kind
var _ *cluster.Config
var _ string = (*new(cluster.Config)).Dir
var _ *log_slog.Logger = (*new(cluster.Config)).Log
var _ time.Duration = (*new(cluster.Config)).Heartbeat
var _ time.Duration = (*new(cluster.Config)).LeaderWait
var _ int = (*new(cluster.Config)).Protocol
var _ func(step string) = (*new(cluster.Config)).Fault
var _ func(place string, write func() error) error = (*new(cluster.Config)).Write
var _ time.Duration = (*new(cluster.Config)).SnapshotEvery
var _ cluster.Code = cluster.Conflict
var _ *cluster.ConnectNode
var _ func() string = (*new(cluster.ConnectNode)).Kind
var _ cluster.NodeStatus = (*new(cluster.ConnectNode)).Status
var _ cluster.NodeStatus = cluster.Connected
var _ cluster.NodeStatus = cluster.Connecting
var _ *cluster.CreateCluster
var _ func() string = (*new(cluster.CreateCluster)).Kind
var _ string = (*new(cluster.CreateCluster)).ID
var _ string = (*new(cluster.CreateCluster)).Name
var _ []byte = (*new(cluster.CreateCluster)).Owner
var _ cluster.Node = (*new(cluster.CreateCluster)).Node
var _ = cluster.CryptoOfficer
var _ = cluster.CryptoUser
var _ *cluster.Custodian
var _ string = (*new(cluster.Custodian)).Key
var _ []byte = (*new(cluster.Custodian)).Public
var _ string = (*new(cluster.Custodian)).Sealed
var _ time.Time = (*new(cluster.Custodian)).Created
var _ time.Time = (*new(cluster.Custodian)).Changed
var _ *cluster.Datum
var _ string = (*new(cluster.Datum)).Application
var _ string = (*new(cluster.Datum)).Label
var _ string = (*new(cluster.Datum)).ObjectID
var _ int = (*new(cluster.Datum)).Size
var _ string = (*new(cluster.Datum)).Digest
var _ string = (*new(cluster.Datum)).Obstacle
var _ = cluster.DeliverFile
var _ = cluster.DeliverNone
var _ = cluster.DeliverStdin
var _ *cluster.Delivery
var _ func() bool = (*new(cluster.Delivery)).Delivers
var _ string = (*new(cluster.Delivery)).Kind
var _ string = (*new(cluster.Delivery)).Owner
var _ string = (*new(cluster.Delivery)).Group
var _ string = (*new(cluster.Delivery)).Mode
var _ bool = (*new(cluster.Delivery)).Manual
var _ cluster.Code = cluster.Denied
var _ *cluster.DestroyKey
var _ func() string = (*new(cluster.DestroyKey)).Kind
var _ string = (*new(cluster.DestroyKey)).Slot
var _ string = (*new(cluster.DestroyKey)).Key
var _ string = (*new(cluster.DestroyKey)).Label
var _ string = (*new(cluster.DestroyKey)).Reason
var _ *cluster.Destroyed
var _ time.Time = (*new(cluster.Destroyed)).Time
var _ string = (*new(cluster.Destroyed)).Problem
var _ *cluster.Destruction
var _ func() string = (*new(cluster.Destruction)).Name
var _ func() int = (*new(cluster.Destruction)).Open
var _ string = (*new(cluster.Destruction)).Slot
var _ cluster.Held = (*new(cluster.Destruction)).Key
var _ time.Time = (*new(cluster.Destruction)).Time
var _ string = (*new(cluster.Destruction)).By
var _ string = (*new(cluster.Destruction)).Reason
var _ map[string]cluster.Destroyed = (*new(cluster.Destruction)).Nodes
var _ *cluster.DialError
var _ func() string = (*new(cluster.DialError)).Error
var _ func() error = (*new(cluster.DialError)).Unwrap
var _ string = (*new(cluster.DialError)).Node
var _ string = (*new(cluster.DialError)).Address
var _ error = (*new(cluster.DialError)).Err
var _ = cluster.Done
var _ cluster.SeatState = cluster.Down
var _ *cluster.Edge
var _ func() bool = (*new(cluster.Edge)).Holds
var _ string = (*new(cluster.Edge)).Node
var _ time.Time = (*new(cluster.Edge)).Since
var _ time.Time = (*new(cluster.Edge)).Removed
var _ string = (*new(cluster.Edge)).By
var _ *cluster.EndAct
var _ func() string = (*new(cluster.EndAct)).Kind
var _ string = (*new(cluster.EndAct)).ID
var _ string = (*new(cluster.EndAct)).Result
var _ string = (*new(cluster.EndAct)).Detail
var _ *cluster.EndSessions
var _ func() string = (*new(cluster.EndSessions)).Kind
var _ string = (*new(cluster.EndSessions)).Name
var _ *cluster.Entry
var _ func(prev string) string = (*new(cluster.Entry)).Chained
var _ uint64 = (*new(cluster.Entry)).Seq
var _ time.Time = (*new(cluster.Entry)).Time
var _ string = (*new(cluster.Entry)).Node
var _ cluster.Actor = (*new(cluster.Entry)).Actor
var _ string = (*new(cluster.Entry)).Act
var _ string = (*new(cluster.Entry)).Object
var _ string = (*new(cluster.Entry)).Result
var _ string = (*new(cluster.Entry)).Detail
var _ string = (*new(cluster.Entry)).ActID
var _ string = (*new(cluster.Entry)).Alert
var _ string = (*new(cluster.Entry)).Hash
var _ error = cluster.ErrApart
var _ *cluster.Error
var _ func() string = (*new(cluster.Error)).Error
var _ func() error = (*new(cluster.Error)).Unwrap
var _ cluster.Code = (*new(cluster.Error)).Code
var _ string = (*new(cluster.Error)).Message
var _ string = (*new(cluster.Error)).Approval
var _ cluster.Code = cluster.Expired
var _ *cluster.ExtendLease
var _ func() string = (*new(cluster.ExtendLease)).Kind
var _ string = (*new(cluster.ExtendLease)).ID
var _ = cluster.FactorCertificate
var _ = cluster.FactorPasskey
var _ = cluster.FactorTOTP
var _ *cluster.Factors
var _ cluster.TOTP = (*new(cluster.Factors)).TOTP
var _ []cluster.Passkey = (*new(cluster.Factors)).Passkeys
var _ []cluster.ClientCertificate = (*new(cluster.Factors)).Certificates
var _ = cluster.Failed
var _ func(ctx context.Context, address string) (string, error) = cluster.FetchFingerprint
var _ func(der []byte) string = cluster.Fingerprint
var _ *cluster.FingerprintError
var _ func() string = (*new(cluster.FingerprintError)).Error
var _ string = (*new(cluster.FingerprintError)).Address
var _ string = (*new(cluster.FingerprintError)).Want
var _ string = (*new(cluster.FingerprintError)).Got
var _ *cluster.ForceRule
var _ func() string = (*new(cluster.ForceRule)).Kind
var _ string = (*new(cluster.ForceRule)).Generation
var _ []cluster.Vote = (*new(cluster.ForceRule)).Agreed
var _ *cluster.Forced
var _ string = (*new(cluster.Forced)).Generation
var _ string = (*new(cluster.Forced)).Node
var _ time.Time = (*new(cluster.Forced)).Time
var _ string = (*new(cluster.Forced)).By
var _ []string = (*new(cluster.Forced)).Agreed
var _ uint64 = (*new(cluster.Forced)).Index
var _ []cluster.Left = (*new(cluster.Forced)).Left
var _ = cluster.ForwardPath
var _ *cluster.Forwarder
var _ func(ctx context.Context, node string, r cluster.Request) (cluster.Answer, error) = (*new(cluster.Forwarder)).Forward
var _ cluster.Code = cluster.Full
var _ = cluster.Generated
var _ *cluster.Gone
var _ cluster.Held = (*new(cluster.Gone)).Key
var _ time.Time = (*new(cluster.Gone)).At
var _ *cluster.GoneDatum
var _ string = (*new(cluster.GoneDatum)).Digest
var _ time.Time = (*new(cluster.GoneDatum)).At
var _ func(typed string) (string, error) = cluster.HashCode
var _ *cluster.Held
var _ func(other cluster.Held) bool = (*new(cluster.Held)).LacksCerts
var _ string = (*new(cluster.Held)).Fingerprint
var _ string = (*new(cluster.Held)).Class
var _ string = (*new(cluster.Held)).Type
var _ string = (*new(cluster.Held)).ID
var _ string = (*new(cluster.Held)).Label
var _ bool = (*new(cluster.Held)).Extractable
var _ bool = (*new(cluster.Held)).Sensitive
var _ string = (*new(cluster.Held)).Obstacle
var _ int = (*new(cluster.Held)).Certificates
var _ cluster.Certs = (*new(cluster.Held)).Certs
var _ string = (*new(cluster.Held)).Traits
var _ time.Time = (*new(cluster.Held)).Since
var _ cluster.Certs = (*new(cluster.Held)).CertsGone
var _ time.Time = (*new(cluster.Held)).CertsSince
var _ *cluster.Info
var _ string = (*new(cluster.Info)).ID
var _ string = (*new(cluster.Info)).Name
var _ time.Time = (*new(cluster.Info)).Created
var _ []byte = (*new(cluster.Info)).Owner
var _ string = (*new(cluster.Info)).Generation
var _ []byte = (*new(cluster.Info)).Next
var _ [][]byte = (*new(cluster.Info)).Former
var _ cluster.NodeStatus = cluster.Initializing
var _ cluster.Code = cluster.Internal
var _ cluster.Code = cluster.Invalid
var _ *cluster.Inventory
var _ map[string]cluster.Held = (*new(cluster.Inventory)).Keys
var _ time.Time = (*new(cluster.Inventory)).Reported
var _ int = (*new(cluster.Inventory)).Loose
var _ map[string]cluster.Gone = (*new(cluster.Inventory)).Gone
var _ map[string]time.Time = (*new(cluster.Inventory)).Released
var _ map[string]cluster.Datum = (*new(cluster.Inventory)).Data
var _ map[string]cluster.GoneDatum = (*new(cluster.Inventory)).DataGone
var _ string = (*new(cluster.Inventory)).DataProblem
var _ *cluster.Invite
var _ string = (*new(cluster.Invite)).Hash
var _ string = (*new(cluster.Invite)).Node
var _ time.Time = (*new(cluster.Invite)).Created
var _ time.Time = (*new(cluster.Invite)).Expires
var _ string = (*new(cluster.Invite)).By
var _ string = (*new(cluster.Invite)).Used
var _ func(address string, fingerprint string) (*net_http.Client, error) = cluster.JoinClient
var _ func() []string = cluster.KeyFamilies
var _ func(identity *crypto_x509.Certificate) string = cluster.KeyHash
var _ *cluster.Lease
var _ func(now time.Time) bool = (*new(cluster.Lease)).Held
var _ func(actor cluster.Actor, node string) bool = (*new(cluster.Lease)).HeldBy
var _ func() string = (*new(cluster.Lease)).Who
var _ string = (*new(cluster.Lease)).ID
var _ cluster.Actor = (*new(cluster.Lease)).Holder
var _ string = (*new(cluster.Lease)).Node
var _ time.Time = (*new(cluster.Lease)).Since
var _ time.Time = (*new(cluster.Lease)).Until
var _ string = (*new(cluster.Lease)).TakenFrom
var _ *cluster.Actor = (*new(cluster.Lease)).Before
var _ time.Duration = cluster.LeaseTime
var _ *cluster.Left
var _ string = (*new(cluster.Left)).Node
var _ []string = (*new(cluster.Left)).Keys
var _ int = (*new(cluster.Left)).Alone
var _ *cluster.Link
var _ func() *net_http.Client = (*new(cluster.Link)).Client
var _ func() error = (*new(cluster.Link)).Close
var _ func(ctx context.Context, node string, r cluster.Request) (cluster.Answer, error) = (*new(cluster.Link)).Forward
var _ func(ctx context.Context, node string) error = (*new(cluster.Link)).Gone
var _ func(key string) (n int) = (*new(cluster.Link)).Outdated
var _ func() = (*new(cluster.Link)).Recheck
var _ func() = (*new(cluster.Link)).Renew
var _ func(ln net.Listener, peers net_http.Handler, joins net_http.Handler) error = (*new(cluster.Link)).Serve
var _ func(ctx context.Context, node string) (s cluster.Silence, err error) = (*new(cluster.Link)).Silence
var _ func() *net_http.Client = (*new(cluster.Link)).Stranger
var _ func() cluster.Transport = (*new(cluster.Link)).Transport
var _ *cluster.LinkConfig
var _ string = (*new(cluster.LinkConfig)).Cluster
var _ string = (*new(cluster.LinkConfig)).Node
var _ func() []*crypto_x509.Certificate = (*new(cluster.LinkConfig)).Owners
var _ func() (*crypto_tls.Certificate, error) = (*new(cluster.LinkConfig)).Certificate
var _ func() string = (*new(cluster.LinkConfig)).Generation
var _ func(node string) (string, error) = (*new(cluster.LinkConfig)).Address
var _ func(node string, identity *crypto_x509.Certificate) error = (*new(cluster.LinkConfig)).Admit
var _ *log_slog.Logger = (*new(cluster.LinkConfig)).Log
var _ *cluster.Lock
var _ string = (*new(cluster.Lock)).Node
var _ int = (*new(cluster.Lock)).Tries
var _ time.Time = (*new(cluster.Lock)).Since
var _ time.Time = (*new(cluster.Lock)).Until
var _ = cluster.Manual
var _ = cluster.MaxData
var _ = cluster.MaxDataName
var _ = cluster.MaxUnkept
var _ cluster.Permission = cluster.MayActivate
var _ cluster.Permission = cluster.MayAdmit
var _ cluster.Permission = cluster.MayApprove
var _ cluster.Permission = cluster.MayCreateCluster
var _ cluster.Permission = cluster.MayEndAct
var _ cluster.Permission = cluster.MayExportAudit
var _ cluster.Permission = cluster.MayKeepAccount
var _ cluster.Permission = cluster.MayManageAccounts
var _ cluster.Permission = cluster.MayManageApps
var _ cluster.Permission = cluster.MayManageCodes
var _ cluster.Permission = cluster.MayManageKeys
var _ cluster.Permission = cluster.MayManageNodes
var _ cluster.Permission = cluster.MayManagePolicies
var _ cluster.Permission = cluster.MayManageSlots
var _ cluster.Permission = cluster.MayManageTrust
var _ cluster.Permission = cluster.MayReport
var _ cluster.Permission = cluster.MayRestartApps
var _ cluster.Permission = cluster.MaySynchronize
var _ cluster.Permission = cluster.MayTellSeat
var _ cluster.Permission = cluster.MayTendCodes
var _ cluster.Permission = cluster.MayView
var _ cluster.Permission = cluster.MayWithdraw
var _ *cluster.Meta
var _ time.Time = (*new(cluster.Meta)).Time
var _ string = (*new(cluster.Meta)).Node
var _ cluster.Actor = (*new(cluster.Meta)).Actor
var _ string = (*new(cluster.Meta)).Request
var _ = cluster.ModeGroup
var _ = cluster.ModeOwner
var _ cluster.Code = cluster.NeedsApproval
var _ *cluster.Network
var _ string = (*new(cluster.Network)).Node
var _ cluster.Transport = (*new(cluster.Network)).Transport
var _ cluster.Forwarder = (*new(cluster.Network)).Forward
var _ func() cluster.Transport = (*new(cluster.Network)).Another
var _ func(digests []string) cluster.Certs = cluster.NewCerts
var _ func() string = cluster.NewID
var _ func() (code string, hash string) = cluster.NewJoinCode
var _ func(cfg cluster.LinkConfig) (*cluster.Link, error) = cluster.NewLink
var _ cluster.Code = cluster.NoLeader
var _ *cluster.Node
var _ func(key string) bool = (*new(cluster.Node)).Admits
var _ func(key string) bool = (*new(cluster.Node)).Had
var _ string = (*new(cluster.Node)).Name
var _ string = (*new(cluster.Node)).Serial
var _ string = (*new(cluster.Node)).PeerAddress
var _ string = (*new(cluster.Node)).WebURL
var _ string = (*new(cluster.Node)).Version
var _ int = (*new(cluster.Node)).Protocol
var _ []byte = (*new(cluster.Node)).Identity
var _ string = (*new(cluster.Node)).Key
var _ cluster.NodeStatus = (*new(cluster.Node)).Status
var _ time.Time = (*new(cluster.Node)).Joined
var _ string = (*new(cluster.Node)).Protector
var _ bool = (*new(cluster.Node)).NoVote
var _ []cluster.PastIdentity = (*new(cluster.Node)).Past
var _ bool = (*new(cluster.Node)).Changing
var _ []byte = (*new(cluster.Node)).Renewed
var _ *cluster.NodeStatus
var _ func(cluster string, node string) *net_url.URL = cluster.NodeURI
var _ func(typed string) (string, error) = cluster.NormalizeCode
var _ cluster.Code = cluster.NotFound
var _ = cluster.NoteAuditDiffers
var _ = cluster.NoteCodeDiffers
var _ = cluster.NoteLocked
var _ = cluster.NoteLogin
var _ = cluster.NoteLoginRefused
var _ = cluster.NoteLogout
var _ = cluster.NotePackageRefused
var _ = cluster.NoteShareEntered
var _ = cluster.NoteShareExpired
var _ = cluster.NoteShareRefused
var _ = cluster.NoteStays
var _ = cluster.NoteSyslogGap
var _ = cluster.NoteVoteMoved
var _ = cluster.OnApproval
var _ func(cfg cluster.Config) (*cluster.Cluster, error) = cluster.Open
var _ *cluster.Package
var _ func(node string) bool = (*new(cluster.Package)).Awaits
var _ string = (*new(cluster.Package)).ID
var _ string = (*new(cluster.Package)).Slot
var _ string = (*new(cluster.Package)).Source
var _ []string = (*new(cluster.Package)).Receivers
var _ []string = (*new(cluster.Package)).Keys
var _ string = (*new(cluster.Package)).SHA256
var _ string = (*new(cluster.Package)).Head
var _ int64 = (*new(cluster.Package)).Size
var _ time.Time = (*new(cluster.Package)).Created
var _ time.Time = (*new(cluster.Package)).Expires
var _ string = (*new(cluster.Package)).By
var _ bool = (*new(cluster.Package)).Auto
var _ map[string]cluster.Receipt = (*new(cluster.Package)).Receipts
var _ map[string]cluster.Refusal = (*new(cluster.Package)).Refusals
var _ *cluster.Pair
var _ string = (*new(cluster.Pair)).Key
var _ string = (*new(cluster.Pair)).Node
var _ func(s string) ([32]byte, error) = cluster.ParseFingerprint
var _ *cluster.Passkey
var _ func(count uint32) error = (*new(cluster.Passkey)).CheckCount
var _ []byte = (*new(cluster.Passkey)).ID
var _ []byte = (*new(cluster.Passkey)).Key
var _ uint32 = (*new(cluster.Passkey)).Count
var _ bool = (*new(cluster.Passkey)).Synced
var _ string = (*new(cluster.Passkey)).Name
var _ time.Time = (*new(cluster.Passkey)).Created
var _ *cluster.PastIdentity
var _ []byte = (*new(cluster.PastIdentity)).Identity
var _ string = (*new(cluster.PastIdentity)).Key
var _ time.Time = (*new(cluster.PastIdentity)).Until
var _ func(r *net_http.Request) string = cluster.PeerOf
var _ *cluster.Permission
var _ *cluster.Policy
var _ string = (*new(cluster.Policy)).Act
var _ int = (*new(cluster.Policy)).Needs
var _ string = (*new(cluster.Policy)).Role
var _ time.Time = (*new(cluster.Policy)).Set
var _ string = (*new(cluster.Policy)).By
var _ uint64 = (*new(cluster.Policy)).Version
var _ *cluster.PolicyAct
var _ string = (*new(cluster.PolicyAct)).Act
var _ string = (*new(cluster.PolicyAct)).Words
var _ func() []cluster.PolicyAct = cluster.PolicyActs
var _ = cluster.PrivateKey
var _ = cluster.Protocol
var _ *cluster.PutAccount
var _ func() string = (*new(cluster.PutAccount)).Kind
var _ string = (*new(cluster.PutAccount)).Name
var _ string = (*new(cluster.PutAccount)).FullName
var _ []cluster.RoleGrant = (*new(cluster.PutAccount)).Roles
var _ bool = (*new(cluster.PutAccount)).Disabled
var _ bool = (*new(cluster.PutAccount)).New
var _ string = (*new(cluster.PutAccount)).Hash
var _ bool = (*new(cluster.PutAccount)).Temporary
var _ *uint64 = (*new(cluster.PutAccount)).Replaces
var _ *cluster.PutApp
var _ func() string = (*new(cluster.PutApp)).Kind
var _ cluster.App = (*new(cluster.PutApp)).App
var _ *uint64 = (*new(cluster.PutApp)).Replaces
var _ *cluster.PutCustodian
var _ func() string = (*new(cluster.PutCustodian)).Kind
var _ string = (*new(cluster.PutCustodian)).Account
var _ string = (*new(cluster.PutCustodian)).Key
var _ []byte = (*new(cluster.PutCustodian)).Public
var _ string = (*new(cluster.PutCustodian)).Sealed
var _ *cluster.PutSeat
var _ func() string = (*new(cluster.PutSeat)).Kind
var _ string = (*new(cluster.PutSeat)).Slot
var _ cluster.Seat = (*new(cluster.PutSeat)).Seat
var _ string = (*new(cluster.PutSeat)).Sync
var _ *cluster.PutSplit
var _ func() string = (*new(cluster.PutSplit)).Kind
var _ string = (*new(cluster.PutSplit)).Slot
var _ string = (*new(cluster.PutSplit)).Base
var _ cluster.Split = (*new(cluster.PutSplit)).Split
var _ *cluster.Reach
var _ func(o cluster.Reach) bool = (*new(cluster.Reach)).Before
var _ uint64 = (*new(cluster.Reach)).Term
var _ uint64 = (*new(cluster.Reach)).Index
var _ *cluster.Receipt
var _ string = (*new(cluster.Receipt)).Node
var _ time.Time = (*new(cluster.Receipt)).Time
var _ int = (*new(cluster.Receipt)).Imported
var _ int = (*new(cluster.Receipt)).Present
var _ int = (*new(cluster.Receipt)).Failed
var _ int = (*new(cluster.Receipt)).Conflicts
var _ string = (*new(cluster.Receipt)).Why
var _ string = (*new(cluster.Receipt)).Unkept
var _ string = (*new(cluster.Receipt)).Statement
var _ string = (*new(cluster.Receipt)).Brought
var _ string = (*new(cluster.Receipt)).At
var _ *cluster.RecordAct
var _ func() string = (*new(cluster.RecordAct)).Kind
var _ cluster.Actor = (*new(cluster.RecordAct)).Actor
var _ *cluster.BeginAct = (*new(cluster.RecordAct)).Begin
var _ *cluster.EndAct = (*new(cluster.RecordAct)).End
var _ *cluster.RecordNote
var _ func() string = (*new(cluster.RecordNote)).Kind
var _ cluster.Actor = (*new(cluster.RecordNote)).Actor
var _ string = (*new(cluster.RecordNote)).Act
var _ string = (*new(cluster.RecordNote)).Object
var _ string = (*new(cluster.RecordNote)).Result
var _ string = (*new(cluster.RecordNote)).Detail
var _ *cluster.RecordPackage
var _ func() string = (*new(cluster.RecordPackage)).Kind
var _ cluster.Package = (*new(cluster.RecordPackage)).Package
var _ *cluster.RecordReceipt
var _ func() string = (*new(cluster.RecordReceipt)).Kind
var _ string = (*new(cluster.RecordReceipt)).Package
var _ cluster.Receipt = (*new(cluster.RecordReceipt)).Receipt
var _ *cluster.Refusal
var _ string = (*new(cluster.Refusal)).Node
var _ time.Time = (*new(cluster.Refusal)).Time
var _ string = (*new(cluster.Refusal)).Reason
var _ *cluster.RefusePackage
var _ func() string = (*new(cluster.RefusePackage)).Kind
var _ string = (*new(cluster.RefusePackage)).Package
var _ string = (*new(cluster.RefusePackage)).Reason
var _ = cluster.Refused
var _ *cluster.Reject
var _ func() string = (*new(cluster.Reject)).Kind
var _ string = (*new(cluster.Reject)).ID
var _ string = (*new(cluster.Reject)).Reason
var _ *cluster.ReleaseKeys
var _ func() string = (*new(cluster.ReleaseKeys)).Kind
var _ string = (*new(cluster.ReleaseKeys)).Slot
var _ []string = (*new(cluster.ReleaseKeys)).Keys
var _ []string = (*new(cluster.ReleaseKeys)).Nodes
var _ *cluster.ReleaseLease
var _ func() string = (*new(cluster.ReleaseLease)).Kind
var _ string = (*new(cluster.ReleaseLease)).ID
var _ *cluster.RemoveAccount
var _ func() string = (*new(cluster.RemoveAccount)).Kind
var _ string = (*new(cluster.RemoveAccount)).Name
var _ *cluster.RemoveApp
var _ func() string = (*new(cluster.RemoveApp)).Kind
var _ string = (*new(cluster.RemoveApp)).Name
var _ *cluster.RemoveFactor
var _ func() string = (*new(cluster.RemoveFactor)).Kind
var _ string = (*new(cluster.RemoveFactor)).Name
var _ string = (*new(cluster.RemoveFactor)).Factor
var _ string = (*new(cluster.RemoveFactor)).ID
var _ *cluster.RemoveInvite
var _ func() string = (*new(cluster.RemoveInvite)).Kind
var _ string = (*new(cluster.RemoveInvite)).Hash
var _ *cluster.RemoveNode
var _ func() string = (*new(cluster.RemoveNode)).Kind
var _ string = (*new(cluster.RemoveNode)).Node
var _ bool = (*new(cluster.RemoveNode)).GiveUp
var _ bool = (*new(cluster.RemoveNode)).Stolen
var _ *cluster.RemovePolicy
var _ func() string = (*new(cluster.RemovePolicy)).Kind
var _ string = (*new(cluster.RemovePolicy)).Act
var _ *uint64 = (*new(cluster.RemovePolicy)).Replaces
var _ *cluster.RemoveSeat
var _ func() string = (*new(cluster.RemoveSeat)).Kind
var _ string = (*new(cluster.RemoveSeat)).Slot
var _ string = (*new(cluster.RemoveSeat)).Node
var _ bool = (*new(cluster.RemoveSeat)).GiveUp
var _ *cluster.RemoveSplit
var _ func() string = (*new(cluster.RemoveSplit)).Kind
var _ string = (*new(cluster.RemoveSplit)).Slot
var _ string = (*new(cluster.RemoveSplit)).Split
var _ *cluster.ReplaceIdentity
var _ func() string = (*new(cluster.ReplaceIdentity)).Kind
var _ []byte = (*new(cluster.ReplaceIdentity)).Identity
var _ string = (*new(cluster.ReplaceIdentity)).Key
var _ *cluster.ReplaceOwner
var _ func() string = (*new(cluster.ReplaceOwner)).Kind
var _ []byte = (*new(cluster.ReplaceOwner)).Owner
var _ *cluster.ReportData
var _ func() string = (*new(cluster.ReportData)).Kind
var _ string = (*new(cluster.ReportData)).Slot
var _ map[string]cluster.Datum = (*new(cluster.ReportData)).Put
var _ []string = (*new(cluster.ReportData)).Remove
var _ string = (*new(cluster.ReportData)).Problem
var _ *cluster.ReportDestroyed
var _ func() string = (*new(cluster.ReportDestroyed)).Kind
var _ string = (*new(cluster.ReportDestroyed)).Slot
var _ string = (*new(cluster.ReportDestroyed)).Key
var _ string = (*new(cluster.ReportDestroyed)).Problem
var _ *cluster.ReportFactor
var _ func() string = (*new(cluster.ReportFactor)).Kind
var _ string = (*new(cluster.ReportFactor)).Name
var _ string = (*new(cluster.ReportFactor)).Factor
var _ []byte = (*new(cluster.ReportFactor)).ID
var _ uint64 = (*new(cluster.ReportFactor)).Counter
var _ *cluster.ReportKeys
var _ func() string = (*new(cluster.ReportKeys)).Kind
var _ string = (*new(cluster.ReportKeys)).Slot
var _ []cluster.Held = (*new(cluster.ReportKeys)).Put
var _ []string = (*new(cluster.ReportKeys)).Remove
var _ bool = (*new(cluster.ReportKeys)).Complete
var _ int = (*new(cluster.ReportKeys)).Loose
var _ *cluster.ReportLock
var _ func() string = (*new(cluster.ReportLock)).Kind
var _ string = (*new(cluster.ReportLock)).Name
var _ int = (*new(cluster.ReportLock)).Tries
var _ time.Time = (*new(cluster.ReportLock)).Until
var _ *cluster.ReportRun
var _ func() string = (*new(cluster.ReportRun)).Kind
var _ string = (*new(cluster.ReportRun)).App
var _ cluster.Run = (*new(cluster.ReportRun)).Run
var _ *cluster.ReportSeat
var _ func() string = (*new(cluster.ReportSeat)).Kind
var _ string = (*new(cluster.ReportSeat)).Slot
var _ cluster.SeatState = (*new(cluster.ReportSeat)).State
var _ string = (*new(cluster.ReportSeat)).Reason
var _ string = (*new(cluster.ReportSeat)).Receiver
var _ int = (*new(cluster.ReportSeat)).Next
var _ cluster.CodeFacts = (*new(cluster.ReportSeat)).CodeFacts
var _ *cluster.Request
var _ string = (*new(cluster.Request)).ID
var _ string = (*new(cluster.Request)).Kind
var _ cluster.Actor = (*new(cluster.Request)).Actor
var _ encoding_json.RawMessage = (*new(cluster.Request)).Data
var _ *cluster.RequestApproval
var _ func() string = (*new(cluster.RequestApproval)).Kind
var _ string = (*new(cluster.RequestApproval)).ID
var _ string = (*new(cluster.RequestApproval)).Command
var _ encoding_json.RawMessage = (*new(cluster.RequestApproval)).Data
var _ *cluster.ResealedTOTP
var _ []byte = (*new(cluster.ResealedTOTP)).Before
var _ []byte = (*new(cluster.ResealedTOTP)).Salt
var _ []byte = (*new(cluster.ResealedTOTP)).Sealed
var _ *cluster.ResetPassword
var _ func() string = (*new(cluster.ResetPassword)).Kind
var _ string = (*new(cluster.ResetPassword)).Name
var _ string = (*new(cluster.ResetPassword)).Hash
var _ *cluster.Restart
var _ string = (*new(cluster.Restart)).Kind
var _ string = (*new(cluster.Restart)).Target
var _ = cluster.RestartCommand
var _ = cluster.RestartKubernetes
var _ = cluster.RestartNone
var _ = cluster.RestartSystemd
var _ = cluster.RestartWebhook
var _ *cluster.RestoreKeys
var _ func() string = (*new(cluster.RestoreKeys)).Kind
var _ string = (*new(cluster.RestoreKeys)).Slot
var _ string = (*new(cluster.RestoreKeys)).Node
var _ []string = (*new(cluster.RestoreKeys)).Keys
var _ *cluster.RetireIdentity
var _ func() string = (*new(cluster.RetireIdentity)).Kind
var _ string = (*new(cluster.RetireIdentity)).Key
var _ *cluster.Right
var _ cluster.Permission = (*new(cluster.Right)).Permission
var _ []string = (*new(cluster.Right)).Roles
var _ bool = (*new(cluster.Right)).PerSlot
var _ bool = (*new(cluster.Right)).Everyone
var _ bool = (*new(cluster.Right)).Console
var _ func() []cluster.Right = cluster.Rights
var _ *cluster.RoleGrant
var _ func() string = (*new(cluster.RoleGrant)).String
var _ string = (*new(cluster.RoleGrant)).Role
var _ []string = (*new(cluster.RoleGrant)).Slots
var _ func() []string = cluster.Roles
var _ *cluster.Run
var _ time.Time = (*new(cluster.Run)).Time
var _ bool = (*new(cluster.Run)).OK
var _ string = (*new(cluster.Run)).Detail
var _ string = (*new(cluster.Run)).Reason
var _ string = (*new(cluster.Run)).Did
var _ int = (*new(cluster.Run)).Took
var _ int = (*new(cluster.Run)).Try
var _ int = (*new(cluster.Run)).Tries
var _ *cluster.Seat
var _ string = (*new(cluster.Seat)).Node
var _ string = (*new(cluster.Seat)).Module
var _ string = (*new(cluster.Seat)).Serial
var _ string = (*new(cluster.Seat)).Mode
var _ cluster.SeatState = (*new(cluster.Seat)).State
var _ string = (*new(cluster.Seat)).Reason
var _ time.Time = (*new(cluster.Seat)).Since
var _ string = (*new(cluster.Seat)).By
var _ string = (*new(cluster.Seat)).Receiver
var _ int = (*new(cluster.Seat)).MinCode
var _ int = (*new(cluster.Seat)).MaxCode
var _ cluster.CodeFacts = (*new(cluster.Seat)).CodeFacts
var _ int = (*new(cluster.Seat)).Generation
var _ int = (*new(cluster.Seat)).Next
var _ *cluster.SeatState
var _ = cluster.SecretKey
var _ = cluster.SecurityOfficer
var _ *cluster.SetNode
var _ func() string = (*new(cluster.SetNode)).Kind
var _ cluster.Node = (*new(cluster.SetNode)).Node
var _ *cluster.SetPassword
var _ func() string = (*new(cluster.SetPassword)).Kind
var _ string = (*new(cluster.SetPassword)).Hash
var _ *cluster.ResealedTOTP = (*new(cluster.SetPassword)).TOTP
var _ *cluster.SetPolicy
var _ func() string = (*new(cluster.SetPolicy)).Kind
var _ string = (*new(cluster.SetPolicy)).Act
var _ int = (*new(cluster.SetPolicy)).Needs
var _ string = (*new(cluster.SetPolicy)).Role
var _ *uint64 = (*new(cluster.SetPolicy)).Replaces
var _ *cluster.SetRotation
var _ func() string = (*new(cluster.SetRotation)).Kind
var _ string = (*new(cluster.SetRotation)).Slot
var _ int = (*new(cluster.SetRotation)).Days
var _ *cluster.SetSettings
var _ func() string = (*new(cluster.SetSettings)).Kind
var _ string = (*new(cluster.SetSettings)).Lease
var _ uint64 = (*new(cluster.SetSettings)).Replaces
var _ int = (*new(cluster.SetSettings)).ClockLimit
var _ int = (*new(cluster.SetSettings)).SessionIdle
var _ int = (*new(cluster.SetSettings)).PackageLife
var _ string = (*new(cluster.SetSettings)).Notice
var _ *cluster.SetSync
var _ func() string = (*new(cluster.SetSync)).Kind
var _ string = (*new(cluster.SetSync)).Slot
var _ cluster.SyncPolicy = (*new(cluster.SetSync)).Sync
var _ *uint64 = (*new(cluster.SetSync)).Replaces
var _ *cluster.SetTOTP
var _ func() string = (*new(cluster.SetTOTP)).Kind
var _ string = (*new(cluster.SetTOTP)).Name
var _ []byte = (*new(cluster.SetTOTP)).Salt
var _ []byte = (*new(cluster.SetTOTP)).Sealed
var _ uint64 = (*new(cluster.SetTOTP)).Step
var _ *cluster.SetTrust
var _ func() string = (*new(cluster.SetTrust)).Kind
var _ string = (*new(cluster.SetTrust)).Trusting
var _ string = (*new(cluster.SetTrust)).Trusted
var _ bool = (*new(cluster.SetTrust)).Trust
var _ *cluster.SetVote
var _ func() string = (*new(cluster.SetVote)).Kind
var _ string = (*new(cluster.SetVote)).Node
var _ bool = (*new(cluster.SetVote)).May
var _ *cluster.Settings
var _ func() string = (*new(cluster.Settings)).Words
var _ int = (*new(cluster.Settings)).ClockLimit
var _ int = (*new(cluster.Settings)).SessionIdle
var _ int = (*new(cluster.Settings)).PackageLife
var _ string = (*new(cluster.Settings)).Notice
var _ time.Time = (*new(cluster.Settings)).Set
var _ string = (*new(cluster.Settings)).By
var _ uint64 = (*new(cluster.Settings)).Version
var _ *cluster.SettleStolen
var _ func() string = (*new(cluster.SettleStolen)).Kind
var _ string = (*new(cluster.SettleStolen)).Record
var _ string = (*new(cluster.SettleStolen)).Key
var _ *cluster.Share
var _ string = (*new(cluster.Share)).Account
var _ int = (*new(cluster.Share)).Index
var _ string = (*new(cluster.Share)).Key
var _ []byte = (*new(cluster.Share)).Sealed
var _ string = (*new(cluster.Share)).Check
var _ = cluster.Shared
var _ *cluster.SignAudit
var _ func() string = (*new(cluster.SignAudit)).Kind
var _ uint64 = (*new(cluster.SignAudit)).Seq
var _ string = (*new(cluster.SignAudit)).Hash
var _ string = (*new(cluster.SignAudit)).Signer
var _ string = (*new(cluster.SignAudit)).Statement
var _ *cluster.Signer
var _ string = (*new(cluster.Signer)).Node
var _ []byte = (*new(cluster.Signer)).Identity
var _ *cluster.Silence
var _ bool = (*new(cluster.Silence)).Silent
var _ bool = (*new(cluster.Silence)).Active
var _ uint64 = (*new(cluster.Silence)).Log
var _ uint64 = (*new(cluster.Silence)).Term
var _ uint64 = (*new(cluster.Silence)).Committed
var _ = cluster.SilencePath
var _ *cluster.Slot
var _ func(node string) bool = (*new(cluster.Slot)).Due
var _ func(n int) (cluster.Split, bool) = (*new(cluster.Slot)).Generation
var _ func() (cluster.Split, bool) = (*new(cluster.Slot)).Newest
var _ string = (*new(cluster.Slot)).Label
var _ time.Time = (*new(cluster.Slot)).Created
var _ map[string]cluster.Seat = (*new(cluster.Slot)).Seats
var _ int = (*new(cluster.Slot)).RotateEvery
var _ time.Time = (*new(cluster.Slot)).RotateSince
var _ []cluster.Split = (*new(cluster.Slot)).Custody
var _ cluster.SyncPolicy = (*new(cluster.Slot)).Sync
var _ *cluster.Split
var _ func() []string = (*new(cluster.Split)).Holders
var _ func(account string) (cluster.Share, bool) = (*new(cluster.Split)).Share
var _ string = (*new(cluster.Split)).ID
var _ int = (*new(cluster.Split)).Generation
var _ int = (*new(cluster.Split)).Threshold
var _ []cluster.Share = (*new(cluster.Split)).Shares
var _ string = (*new(cluster.Split)).Check
var _ []string = (*new(cluster.Split)).Nodes
var _ time.Time = (*new(cluster.Split)).Created
var _ string = (*new(cluster.Split)).By
var _ = cluster.Started
var _ *cluster.State
var _ func(node string, identity *crypto_x509.Certificate) error = (*new(cluster.State)).Admits
var _ func(votes []cluster.Vote, actor cluster.Actor, node string) (has int, needs int, role string) = (*new(cluster.State)).Agreement
var _ func(a cluster.Approval, actor cluster.Actor, node string) bool = (*new(cluster.State)).AskedBy
var _ func() []string = (*new(cluster.State)).Awaited
var _ func(key string) bool = (*new(cluster.State)).Barred
var _ func(fingerprint string) string = (*new(cluster.State)).CertificateOwner
var _ func(hash string, node string, key string, now time.Time) error = (*new(cluster.State)).CheckInvite
var _ func(p cluster.Policy) int = (*new(cluster.State)).CouldApprove
var _ func(act string) bool = (*new(cluster.State)).CoveredAct
var _ func(slot string, fp string) (cluster.Destruction, bool) = (*new(cluster.State)).Destruction
var _ func(trusting string, trusted string) (cluster.Edge, bool) = (*new(cluster.State)).Edge
var _ func(seq uint64) (cluster.Entry, bool) = (*new(cluster.State)).EntryAt
var _ func() bool = (*new(cluster.State)).GuardsTravel
var _ func() string = (*new(cluster.State)).Hash
var _ func(nodes []string) map[string][]cluster.StolenKey = (*new(cluster.State)).HeldOnlyBy
var _ func(slot string, account string, p cluster.Split) error = (*new(cluster.State)).Holds
var _ func(key string) (rv1 cluster.Forced, rv2 bool) = (*new(cluster.State)).LeftBehind
var _ func(slot string, p cluster.Split) (n int) = (*new(cluster.State)).Live
var _ func(a cluster.Approval, actor cluster.Actor) error = (*new(cluster.State)).MayDecide
var _ func() []string = (*new(cluster.State)).Older
var _ func(id []byte) string = (*new(cluster.State)).PasskeyOwner
var _ func() int = (*new(cluster.State)).Protocol
var _ func(v any) = (*new(cluster.State)).Spare
var _ func(slot string, keys []string, now time.Time) cluster.Trips = (*new(cluster.State)).Trips
var _ func(trusting string) []string = (*new(cluster.State)).TrustedBy
var _ func(trusting string, trusted string) bool = (*new(cluster.State)).Trusts
var _ func(a cluster.Approval) (has int, needs int) = (*new(cluster.State)).Votes
var _ uint64 = (*new(cluster.State)).Index
var _ cluster.Info = (*new(cluster.State)).Cluster
var _ map[string]cluster.Node = (*new(cluster.State)).Nodes
var _ map[string][]cluster.Edge = (*new(cluster.State)).Trust
var _ map[string]cluster.Invite = (*new(cluster.State)).Invites
var _ map[string]cluster.Slot = (*new(cluster.State)).Slots
var _ map[string]map[string]cluster.Inventory = (*new(cluster.State)).Keys
var _ map[string]cluster.Package = (*new(cluster.State)).Packages
var _ map[string]cluster.Account = (*new(cluster.State)).Accounts
var _ map[string]cluster.App = (*new(cluster.State)).Apps
var _ map[string]cluster.Policy = (*new(cluster.State)).Policies
var _ map[string]cluster.Approval = (*new(cluster.State)).Approvals
var _ map[string]cluster.Act = (*new(cluster.State)).Acts
var _ []cluster.Entry = (*new(cluster.State)).Audit
var _ map[string]cluster.Custodian = (*new(cluster.State)).Custodians
var _ string = (*new(cluster.State)).AuditBase
var _ []cluster.Checkpoint = (*new(cluster.State)).Checkpoints
var _ map[string]cluster.Signer = (*new(cluster.State)).Signers
var _ cluster.Settings = (*new(cluster.State)).Settings
var _ cluster.Lease = (*new(cluster.State)).Lease
var _ map[string]cluster.Destruction = (*new(cluster.State)).Destroyed
var _ []cluster.Forced = (*new(cluster.State)).Forced
var _ map[string]cluster.Stolen = (*new(cluster.State)).Stolen
var _ *cluster.Status
var _ string = (*new(cluster.Status)).Node
var _ string = (*new(cluster.Status)).Role
var _ string = (*new(cluster.Status)).Leader
var _ bool = (*new(cluster.Status)).Quorum
var _ uint64 = (*new(cluster.Status)).Term
var _ uint64 = (*new(cluster.Status)).Applied
var _ time.Time = (*new(cluster.Status)).LastContact
var _ []string = (*new(cluster.Status)).Voters
var _ []string = (*new(cluster.Status)).Standbys
var _ *cluster.Stolen
var _ func() int = (*new(cluster.Stolen)).Open
var _ string = (*new(cluster.Stolen)).Node
var _ time.Time = (*new(cluster.Stolen)).Time
var _ string = (*new(cluster.Stolen)).By
var _ []string = (*new(cluster.Stolen)).Barred
var _ []string = (*new(cluster.Stolen)).Serials
var _ string = (*new(cluster.Stolen)).Protector
var _ map[string]cluster.StolenKey = (*new(cluster.Stolen)).Keys
var _ int = (*new(cluster.Stolen)).Held
var _ *cluster.StolenKey
var _ func() string = (*new(cluster.StolenKey)).Name
var _ string = (*new(cluster.StolenKey)).Slot
var _ string = (*new(cluster.StolenKey)).Mode
var _ cluster.Held = (*new(cluster.StolenKey)).Key
var _ time.Time = (*new(cluster.StolenKey)).Dealt
var _ string = (*new(cluster.StolenKey)).By
var _ *cluster.SyncPolicy
var _ func() bool = (*new(cluster.SyncPolicy)).ByItself
var _ func(h cluster.Held) bool = (*new(cluster.SyncPolicy)).Moves
var _ func(node string) bool = (*new(cluster.SyncPolicy)).Takes
var _ func() string = (*new(cluster.SyncPolicy)).Words
var _ string = (*new(cluster.SyncPolicy)).Mode
var _ []string = (*new(cluster.SyncPolicy)).Nodes
var _ []string = (*new(cluster.SyncPolicy)).Types
var _ int = (*new(cluster.SyncPolicy)).Most
var _ bool = (*new(cluster.SyncPolicy)).Seal
var _ int = (*new(cluster.SyncPolicy)).Ready
var _ bool = (*new(cluster.SyncPolicy)).Data
var _ time.Time = (*new(cluster.SyncPolicy)).Set
var _ string = (*new(cluster.SyncPolicy)).By
var _ uint64 = (*new(cluster.SyncPolicy)).Version
var _ *cluster.TOTP
var _ []byte = (*new(cluster.TOTP)).Salt
var _ []byte = (*new(cluster.TOTP)).Sealed
var _ uint64 = (*new(cluster.TOTP)).LastStep
var _ time.Time = (*new(cluster.TOTP)).Created
var _ *cluster.TakeLease
var _ func() string = (*new(cluster.TakeLease)).Kind
var _ string = (*new(cluster.TakeLease)).ID
var _ *cluster.TakeOverLease
var _ func() string = (*new(cluster.TakeOverLease)).Kind
var _ string = (*new(cluster.TakeOverLease)).ID
var _ string = (*new(cluster.TakeOverLease)).From
var _ cluster.Actor = (*new(cluster.TakeOverLease)).Holder
var _ func() []string = cluster.TrailActs
var _ *cluster.Transport
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress, args *github_com_hashicorp_raft.AppendEntriesRequest, resp *github_com_hashicorp_raft.AppendEntriesResponse) error = (*new(cluster.Transport)).AppendEntries
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress) (github_com_hashicorp_raft.AppendPipeline, error) = (*new(cluster.Transport)).AppendEntriesPipeline
var _ func() error = (*new(cluster.Transport)).Close
var _ func() <-chan github_com_hashicorp_raft.RPC = (*new(cluster.Transport)).Consumer
var _ func([]byte) github_com_hashicorp_raft.ServerAddress = (*new(cluster.Transport)).DecodePeer
var _ func(id github_com_hashicorp_raft.ServerID, addr github_com_hashicorp_raft.ServerAddress) []byte = (*new(cluster.Transport)).EncodePeer
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress, args *github_com_hashicorp_raft.InstallSnapshotRequest, resp *github_com_hashicorp_raft.InstallSnapshotResponse, data io.Reader) error = (*new(cluster.Transport)).InstallSnapshot
var _ func() github_com_hashicorp_raft.ServerAddress = (*new(cluster.Transport)).LocalAddr
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress, args *github_com_hashicorp_raft.RequestPreVoteRequest, resp *github_com_hashicorp_raft.RequestPreVoteResponse) error = (*new(cluster.Transport)).RequestPreVote
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress, args *github_com_hashicorp_raft.RequestVoteRequest, resp *github_com_hashicorp_raft.RequestVoteResponse) error = (*new(cluster.Transport)).RequestVote
var _ func(cb func(rpc github_com_hashicorp_raft.RPC)) = (*new(cluster.Transport)).SetHeartbeatHandler
var _ func(id github_com_hashicorp_raft.ServerID, target github_com_hashicorp_raft.ServerAddress, args *github_com_hashicorp_raft.TimeoutNowRequest, resp *github_com_hashicorp_raft.TimeoutNowResponse) error = (*new(cluster.Transport)).TimeoutNow
var _ *cluster.Trip
var _ string = (*new(cluster.Trip)).Package
var _ int = (*new(cluster.Trip)).Tries
var _ time.Time = (*new(cluster.Trip)).Last
var _ string = (*new(cluster.Trip)).Reason
var _ *cluster.Trips
var _ func(node string, fp string, since time.Time) (trip cluster.Trip) = (*new(cluster.Trips)).To
var _ func(lacks func(node string, fp string) bool) map[string]int = (*new(cluster.Trips)).Waiting
var _ cluster.Code = cluster.Uncertain
var _ *cluster.UnlockAccount
var _ func() string = (*new(cluster.UnlockAccount)).Kind
var _ string = (*new(cluster.UnlockAccount)).Name
var _ cluster.Code = cluster.Upgrade
var _ *cluster.Vote
var _ string = (*new(cluster.Vote)).Account
var _ time.Time = (*new(cluster.Vote)).Since
var _ string = (*new(cluster.Vote)).Node
var _ time.Time = (*new(cluster.Vote)).Time
var _ *cluster.Watcher
var _ func(ctx context.Context, node string) error = (*new(cluster.Watcher)).Gone
var _ func(ctx context.Context, node string) (cluster.Silence, error) = (*new(cluster.Watcher)).Silence
var _ *cluster.Withdraw
var _ func() string = (*new(cluster.Withdraw)).Kind
var _ string = (*new(cluster.Withdraw)).ID
var _ *hsm.Ability
var _ string = (*new(hsm.Ability)).Name
var _ bool = (*new(hsm.Ability)).OK
var _ string = (*new(hsm.Ability)).Note
var _ *hsm.AddressArgs
var _ uint64 = (*new(hsm.AddressArgs)).Session
var _ hsm.Receiver = (*new(hsm.AddressArgs)).Receiver
var _ *hsm.AgreeArgs
var _ string = (*new(hsm.AgreeArgs)).Serial
var _ hsm.Ref = (*new(hsm.AgreeArgs)).Ref
var _ []byte = (*new(hsm.AgreeArgs)).Point
var _ *hsm.Arrived
var _ []byte = (*new(hsm.Arrived)).Proof
var _ bool = (*new(hsm.Arrived)).Final
var _ *hsm.Error = (*new(hsm.Arrived)).Err
var _ hsm.Code = hsm.BadInput
var _ hsm.Code = hsm.BadWrapped
var _ *hsm.BytesReply
var _ []byte = (*new(hsm.BytesReply)).Bytes
var _ hsm.Mechanism = hsm.CMAC
var _ *hsm.Certificate
var _ hsm.Ref = (*new(hsm.Certificate)).Ref
var _ []byte = (*new(hsm.Certificate)).ID
var _ string = (*new(hsm.Certificate)).Label
var _ []byte = (*new(hsm.Certificate)).DER
var _ *hsm.Changed
var _ bool = (*new(hsm.Changed)).Gone
var _ int = (*new(hsm.Changed)).Removed
var _ *hsm.Error = (*new(hsm.Changed)).Err
var _ *hsm.Error = (*new(hsm.Changed)).Left
var _ = hsm.CheckText
var _ = hsm.ChildConn
var _ = hsm.ChildLock
var _ *hsm.Class
var _ *hsm.Code
var _ func() string = (*new(hsm.Code)).Error
var _ func() string = (*new(hsm.Code)).String
var _ *hsm.CodeArgs
var _ string = (*new(hsm.CodeArgs)).Serial
var _ []byte = (*new(hsm.CodeArgs)).Code
var _ hsm.Code = hsm.CodeLength
var _ hsm.Code = hsm.CodeLocked
var _ hsm.Code = hsm.CodeNotSet
var _ func(err error) hsm.Code = hsm.CodeOf
var _ *hsm.Config
var _ string = (*new(hsm.Config)).Name
var _ string = (*new(hsm.Config)).Path
var _ map[string]string = (*new(hsm.Config)).Env
var _ string = (*new(hsm.Config)).InitArgs
var _ []string = (*new(hsm.Config)).Command
var _ string = (*new(hsm.Config)).Lock
var _ *log_slog.Logger = (*new(hsm.Config)).Log
var _ time.Duration = (*new(hsm.Config)).Patience
var _ func(hsm.Event) = (*new(hsm.Config)).Changed
var _ func(op string, call func() error) error = (*new(hsm.Config)).Fault
var _ *hsm.Data
var _ func() error = (*new(hsm.Data)).Check
var _ func(other hsm.Data) bool = (*new(hsm.Data)).Same
var _ []byte = (*new(hsm.Data)).Application
var _ []byte = (*new(hsm.Data)).ObjectID
var _ []byte = (*new(hsm.Data)).Label
var _ int = (*new(hsm.Data)).Size
var _ []byte = (*new(hsm.Data)).Value
var _ hsm.Code = hsm.Device
var _ hsm.Code = hsm.Down
var _ hsm.Mechanism = hsm.ECDSA
var _ hsm.Mechanism = hsm.EdDSA
var _ *hsm.Effort
var _ time.Duration = (*new(hsm.Effort)).Time
var _ time.Duration = (*new(hsm.Effort)).CPU
var _ *hsm.Empty
var _ *hsm.EndArgs
var _ uint64 = (*new(hsm.EndArgs)).Session
var _ *hsm.Envelope
var _ hsm.Ref = (*new(hsm.Envelope)).Transport
var _ []byte = (*new(hsm.Envelope)).Ephemeral
var _ []byte = (*new(hsm.Envelope)).Context
var _ []byte = (*new(hsm.Envelope)).PackageKey
var _ *hsm.Error
var _ func() string = (*new(hsm.Error)).Error
var _ func(target error) bool = (*new(hsm.Error)).Is
var _ hsm.Code = (*new(hsm.Error)).Code
var _ string = (*new(hsm.Error)).Object
var _ string = (*new(hsm.Error)).Detail
var _ uint = (*new(hsm.Error)).RV
var _ *hsm.Event
var _ bool = (*new(hsm.Event)).Up
var _ string = (*new(hsm.Event)).Serial
var _ error = (*new(hsm.Event)).Err
var _ *hsm.Export
var _ func(ctx context.Context, to hsm.Receiver) ([]byte, error) = (*new(hsm.Export)).Address
var _ func() = (*new(hsm.Export)).Close
var _ func(ctx context.Context, keys []hsm.Ref) ([]hsm.Wrapped, error) = (*new(hsm.Export)).Wrap
var _ []byte = (*new(hsm.Export)).Ephemeral
var _ *hsm.ExportReply
var _ uint64 = (*new(hsm.ExportReply)).Session
var _ []byte = (*new(hsm.ExportReply)).Ephemeral
var _ *hsm.GenerateArgs
var _ string = (*new(hsm.GenerateArgs)).Serial
var _ hsm.KeySpec = (*new(hsm.GenerateArgs)).Spec
var _ *hsm.GlanceReply
var _ uint64 = (*new(hsm.GlanceReply)).Generation
var _ hsm.Effort = (*new(hsm.GlanceReply)).Effort
var _ hsm.Mechanism = hsm.HMACSHA256
var _ *hsm.Import
var _ func() = (*new(hsm.Import)).Close
var _ func(ctx context.Context, challenge []byte, keys []hsm.Incoming) ([]hsm.Arrived, error) = (*new(hsm.Import)).Unwrap
var _ *hsm.ImportArgs
var _ string = (*new(hsm.ImportArgs)).Serial
var _ hsm.Ref = (*new(hsm.ImportArgs)).Transport
var _ []byte = (*new(hsm.ImportArgs)).Ephemeral
var _ []byte = (*new(hsm.ImportArgs)).Context
var _ []byte = (*new(hsm.ImportArgs)).PackageKey
var _ *hsm.Incoming
var _ func() string = (*new(hsm.Incoming)).Kind
var _ func() string = (*new(hsm.Incoming)).Name
var _ func() (crypto.PublicKey, error) = (*new(hsm.Incoming)).PublicKey
var _ hsm.Key = (*new(hsm.Incoming)).Key
var _ []byte = (*new(hsm.Incoming)).Blob
var _ []hsm.Certificate = (*new(hsm.Incoming)).Certificates
var _ *hsm.Info
var _ string = (*new(hsm.Info)).Manufacturer
var _ string = (*new(hsm.Info)).Description
var _ string = (*new(hsm.Info)).Version
var _ string = (*new(hsm.Info)).Cryptoki
var _ string = (*new(hsm.Info)).Profile
var _ bool = (*new(hsm.Info)).Overlooks
var _ []hsm.TokenInfo = (*new(hsm.Info)).Tokens
var _ *hsm.InitTokenArgs
var _ string = (*new(hsm.InitTokenArgs)).Label
var _ []byte = (*new(hsm.InitTokenArgs)).OfficerCode
var _ []byte = (*new(hsm.InitTokenArgs)).Code
var _ *hsm.InitTokenReply
var _ hsm.TokenInfo = (*new(hsm.InitTokenReply)).Token
var _ hsm.Code = hsm.Internal
var _ *hsm.Key
var _ func() string = (*new(hsm.Key)).Kind
var _ func() string = (*new(hsm.Key)).Name
var _ func() (crypto.PublicKey, error) = (*new(hsm.Key)).PublicKey
var _ hsm.Ref = (*new(hsm.Key)).Ref
var _ hsm.Class = (*new(hsm.Key)).Class
var _ string = (*new(hsm.Key)).Type
var _ int = (*new(hsm.Key)).Bits
var _ string = (*new(hsm.Key)).Curve
var _ []byte = (*new(hsm.Key)).ID
var _ string = (*new(hsm.Key)).Label
var _ string = (*new(hsm.Key)).Alias
var _ []byte = (*new(hsm.Key)).Public
var _ []byte = (*new(hsm.Key)).Check
var _ hsm.Usage = (*new(hsm.Key)).Usage
var _ bool = (*new(hsm.Key)).Sensitive
var _ bool = (*new(hsm.Key)).Extractable
var _ bool = (*new(hsm.Key)).AlwaysAuth
var _ bool = (*new(hsm.Key)).WrapTrusted
var _ bool = (*new(hsm.Key)).Local
var _ []uint32 = (*new(hsm.Key)).Mechanisms
var _ time.Time = (*new(hsm.Key)).Start
var _ time.Time = (*new(hsm.Key)).End
var _ []byte = (*new(hsm.Key)).Subject
var _ bool = (*new(hsm.Key)).PublicObject
var _ hsm.Usage = (*new(hsm.Key)).PublicUsage
var _ *hsm.KeySpec
var _ string = (*new(hsm.KeySpec)).Type
var _ int = (*new(hsm.KeySpec)).Bits
var _ string = (*new(hsm.KeySpec)).Curve
var _ []byte = (*new(hsm.KeySpec)).ID
var _ string = (*new(hsm.KeySpec)).Label
var _ hsm.Usage = (*new(hsm.KeySpec)).Usage
var _ bool = (*new(hsm.KeySpec)).Extractable
var _ *hsm.KeysArgs
var _ string = (*new(hsm.KeysArgs)).Serial
var _ []hsm.Key = (*new(hsm.KeysArgs)).Keys
var _ *hsm.KeysReply
var _ []hsm.Changed = (*new(hsm.KeysReply)).Keys
var _ time.Duration = hsm.Lingering
var _ = hsm.LockPassed
var _ = hsm.MaxBatch
var _ = hsm.MaxCertificate
var _ = hsm.MaxCode
var _ = hsm.MaxData
var _ = hsm.MaxFrame
var _ = hsm.MaxLabel
var _ = hsm.MaxMechanisms
var _ = hsm.MaxSign
var _ = hsm.MaxWrapped
var _ *hsm.Mechanism
var _ *hsm.Module
var _ func() = (*new(hsm.Module)).Close
var _ func(ctx context.Context) (hsm.Info, error) = (*new(hsm.Module)).Info
var _ func(ctx context.Context, label string, officerCode []byte, code []byte) (hsm.TokenInfo, error) = (*new(hsm.Module)).InitToken
var _ func() string = (*new(hsm.Module)).Name
var _ func() int = (*new(hsm.Module)).PID
var _ func(ctx context.Context) error = (*new(hsm.Module)).Restart
var _ func(serial string) *hsm.Token = (*new(hsm.Module)).Token
var _ hsm.Code = hsm.ModuleNotLoaded
var _ hsm.Code = hsm.NoFreeSlot
var _ hsm.Code = hsm.NoKey
var _ hsm.Code = hsm.NoPublicKey
var _ hsm.Code = hsm.NoToken
var _ hsm.Code = hsm.NotExtractable
var _ hsm.Code = hsm.NotLoggedIn
var _ hsm.Code = hsm.NotProved
var _ *hsm.Objects
var _ uint64 = (*new(hsm.Objects)).Generation
var _ bool = (*new(hsm.Objects)).Unchanged
var _ []hsm.Key = (*new(hsm.Objects)).Keys
var _ []hsm.Certificate = (*new(hsm.Objects)).Certificates
var _ []hsm.Data = (*new(hsm.Objects)).Data
var _ int = (*new(hsm.Objects)).Loose
var _ hsm.Unkept = (*new(hsm.Objects)).Unkept
var _ hsm.Effort = (*new(hsm.Objects)).Effort
var _ *hsm.ObjectsArgs
var _ string = (*new(hsm.ObjectsArgs)).Serial
var _ uint64 = (*new(hsm.ObjectsArgs)).Generation
var _ bool = (*new(hsm.ObjectsArgs)).Fresh
var _ = hsm.OpAddress
var _ = hsm.OpAgree
var _ = hsm.OpDestroy
var _ = hsm.OpEnd
var _ = hsm.OpExport
var _ = hsm.OpGenerate
var _ = hsm.OpGlance
var _ = hsm.OpImport
var _ = hsm.OpInfo
var _ = hsm.OpInitToken
var _ = hsm.OpLogin
var _ = hsm.OpLogout
var _ = hsm.OpObjects
var _ = hsm.OpOpen
var _ = hsm.OpPublic
var _ = hsm.OpRemove
var _ = hsm.OpRename
var _ = hsm.OpSeal
var _ = hsm.OpSelfTest
var _ = hsm.OpSetCode
var _ = hsm.OpSign
var _ = hsm.OpStore
var _ = hsm.OpStoreData
var _ = hsm.OpSweep
var _ = hsm.OpTouch
var _ = hsm.OpUnwrap
var _ = hsm.OpWrap
var _ *hsm.OpenArgs
var _ string = (*new(hsm.OpenArgs)).Path
var _ string = (*new(hsm.OpenArgs)).InitArgs
var _ uint64 = (*new(hsm.OpenArgs)).Epoch
var _ *hsm.OpenedReply
var _ uint64 = (*new(hsm.OpenedReply)).Session
var _ func(names []string) (hsm.Usage, error) = hsm.ParseUsage
var _ hsm.Class = hsm.PrivateKey
var _ func(key hsm.Key, challenge []byte) (hsm.Mechanism, []byte, error) = hsm.ProofInput
var _ *hsm.PublicKey
var _ hsm.Ref = (*new(hsm.PublicKey)).Ref
var _ []byte = (*new(hsm.PublicKey)).ID
var _ string = (*new(hsm.PublicKey)).Label
var _ []byte = (*new(hsm.PublicKey)).DER
var _ *hsm.PublicObjects
var _ []hsm.PublicKey = (*new(hsm.PublicObjects)).Keys
var _ []hsm.Certificate = (*new(hsm.PublicObjects)).Certificates
var _ hsm.Mechanism = hsm.RSAPKCS1
var _ hsm.Mechanism = hsm.RSAPSSSHA256
var _ hsm.Mechanism = hsm.RSAPSSSHA384
var _ hsm.Mechanism = hsm.RSAPSSSHA512
var _ *hsm.Receiver
var _ []byte = (*new(hsm.Receiver)).Transport
var _ []byte = (*new(hsm.Receiver)).Context
var _ time.Duration = hsm.Recent
var _ *hsm.Ref
var _ uint64 = (*new(hsm.Ref)).Epoch
var _ uint = (*new(hsm.Ref)).Handle
var _ *hsm.RefArgs
var _ string = (*new(hsm.RefArgs)).Serial
var _ hsm.Ref = (*new(hsm.RefArgs)).Ref
var _ *hsm.RenameArgs
var _ string = (*new(hsm.RenameArgs)).Serial
var _ hsm.Key = (*new(hsm.RenameArgs)).Key
var _ []byte = (*new(hsm.RenameArgs)).ID
var _ string = (*new(hsm.RenameArgs)).Label
var _ = hsm.Scheme
var _ hsm.Class = hsm.SecretKey
var _ *hsm.SelfTestReply
var _ []hsm.Ability = (*new(hsm.SelfTestReply)).Abilities
var _ func(conn io.ReadWriter, handle func(op string, decode func(any) error) (any, error)) error = hsm.Serve
var _ *hsm.SetCodeArgs
var _ string = (*new(hsm.SetCodeArgs)).Serial
var _ []byte = (*new(hsm.SetCodeArgs)).Old
var _ []byte = (*new(hsm.SetCodeArgs)).New
var _ *hsm.SignArgs
var _ string = (*new(hsm.SignArgs)).Serial
var _ hsm.Ref = (*new(hsm.SignArgs)).Ref
var _ hsm.Mechanism = (*new(hsm.SignArgs)).Mechanism
var _ []byte = (*new(hsm.SignArgs)).Data
var _ hsm.Code = hsm.Stale
var _ func(cfg hsm.Config) *hsm.Module = hsm.Start
var _ *hsm.StoreArgs
var _ string = (*new(hsm.StoreArgs)).Serial
var _ []hsm.Certificate = (*new(hsm.StoreArgs)).Certificates
var _ *hsm.StoreDataArgs
var _ string = (*new(hsm.StoreDataArgs)).Serial
var _ []hsm.Data = (*new(hsm.StoreDataArgs)).Data
var _ *hsm.SweepArgs
var _ string = (*new(hsm.SweepArgs)).Serial
var _ [][]byte = (*new(hsm.SweepArgs)).IDs
var _ time.Duration = (*new(hsm.SweepArgs)).Settle
var _ *hsm.SweepReply
var _ int = (*new(hsm.SweepReply)).Removed
var _ hsm.Code = hsm.Timeout
var _ *hsm.Token
var _ func(key hsm.Key) (crypto_ecdh.KeyExchanger, error) = (*new(hsm.Token)).Agreement
var _ func() (code []byte, held bool) = (*new(hsm.Token)).Code
var _ func(ctx context.Context, object hsm.Ref) error = (*new(hsm.Token)).Destroy
var _ func(ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) = (*new(hsm.Token)).DestroyKeys
var _ func(ctx context.Context) (*hsm.Export, error) = (*new(hsm.Token)).Export
var _ func() = (*new(hsm.Token)).Forget
var _ func(ctx context.Context, spec hsm.KeySpec) (hsm.Key, error) = (*new(hsm.Token)).Generate
var _ func(ctx context.Context, generation uint64) (hsm.Objects, error) = (*new(hsm.Token)).Glance
var _ func(code []byte) (open bool, same bool) = (*new(hsm.Token)).Holds
var _ func(ctx context.Context, e hsm.Envelope) (*hsm.Import, error) = (*new(hsm.Token)).Import
var _ func(ctx context.Context, code []byte, fresh bool) error = (*new(hsm.Token)).Login
var _ func(ctx context.Context, code []byte, entered time.Time) error = (*new(hsm.Token)).LoginSince
var _ func(ctx context.Context) error = (*new(hsm.Token)).Logout
var _ func(ctx context.Context, generation uint64, fresh bool) (hsm.Objects, error) = (*new(hsm.Token)).Objects
var _ func(key hsm.Key, challenge []byte) ([]byte, error) = (*new(hsm.Token)).Prove
var _ func(ctx context.Context) (hsm.PublicObjects, error) = (*new(hsm.Token)).Public
var _ func(ctx context.Context, key hsm.Key, id []byte, label string) error = (*new(hsm.Token)).Rename
var _ func(ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) = (*new(hsm.Token)).Seal
var _ func(ctx context.Context) ([]hsm.Ability, error) = (*new(hsm.Token)).SelfTest
var _ func(ctx context.Context, old []byte, code []byte) error = (*new(hsm.Token)).SetCode
var _ func(key hsm.Key) (crypto.Signer, error) = (*new(hsm.Token)).Signer
var _ func(ctx context.Context, certs []hsm.Certificate) error = (*new(hsm.Token)).StoreCertificates
var _ func(ctx context.Context, data []hsm.Data) error = (*new(hsm.Token)).StoreData
var _ func(ctx context.Context, ids [][]byte, settle time.Duration) (int, error) = (*new(hsm.Token)).Sweep
var _ func(ctx context.Context, code []byte) error = (*new(hsm.Token)).TryCode
var _ string = (*new(hsm.Token)).Serial
var _ *hsm.TokenArgs
var _ string = (*new(hsm.TokenArgs)).Serial
var _ *hsm.TokenInfo
var _ string = (*new(hsm.TokenInfo)).Serial
var _ string = (*new(hsm.TokenInfo)).Label
var _ string = (*new(hsm.TokenInfo)).Manufacturer
var _ string = (*new(hsm.TokenInfo)).Model
var _ string = (*new(hsm.TokenInfo)).Hardware
var _ string = (*new(hsm.TokenInfo)).Firmware
var _ uint = (*new(hsm.TokenInfo)).SlotID
var _ bool = (*new(hsm.TokenInfo)).Initialized
var _ bool = (*new(hsm.TokenInfo)).CodeSet
var _ bool = (*new(hsm.TokenInfo)).CodeCountLow
var _ bool = (*new(hsm.TokenInfo)).CodeFinalTry
var _ bool = (*new(hsm.TokenInfo)).CodeLocked
var _ int = (*new(hsm.TokenInfo)).MinCode
var _ int = (*new(hsm.TokenInfo)).MaxCode
var _ bool = (*new(hsm.TokenInfo)).LoggedIn
var _ *hsm.TouchArgs
var _ []string = (*new(hsm.TouchArgs)).Serials
var _ *hsm.Unkept
var _ bool = (*new(hsm.Unkept)).Usages
var _ bool = (*new(hsm.Unkept)).Dates
var _ bool = (*new(hsm.Unkept)).Data
var _ hsm.Code = hsm.Unsupported
var _ *hsm.UnwrapArgs
var _ uint64 = (*new(hsm.UnwrapArgs)).Session
var _ []byte = (*new(hsm.UnwrapArgs)).Challenge
var _ []hsm.Incoming = (*new(hsm.UnwrapArgs)).Keys
var _ *hsm.UnwrapReply
var _ []hsm.Arrived = (*new(hsm.UnwrapReply)).Keys
var _ *hsm.Usage
var _ func() []string = (*new(hsm.Usage)).Names
var _ func() string = (*new(hsm.Usage)).String
var _ hsm.Usage = hsm.UseDecrypt
var _ hsm.Usage = hsm.UseDerive
var _ hsm.Usage = hsm.UseEncrypt
var _ hsm.Usage = hsm.UseSign
var _ hsm.Usage = hsm.UseSignRecover
var _ hsm.Usage = hsm.UseUnwrap
var _ hsm.Usage = hsm.UseVerify
var _ hsm.Usage = hsm.UseWrap
var _ func(public []byte, challenge []byte, proof []byte) error = hsm.VerifyProof
var _ *hsm.WrapArgs
var _ uint64 = (*new(hsm.WrapArgs)).Session
var _ []hsm.Ref = (*new(hsm.WrapArgs)).Keys
var _ *hsm.WrapReply
var _ []hsm.Wrapped = (*new(hsm.WrapReply)).Keys
var _ *hsm.Wrapped
var _ []byte = (*new(hsm.Wrapped)).Blob
var _ *hsm.Error = (*new(hsm.Wrapped)).Err
var _ hsm.Code = hsm.WrongCode
var _ = identity.AdminLabel
var _ func(r *crypto_x509.CertificateRequest, poc *crypto_x509.Certificate, owner crypto.Signer, now time.Time) ([]byte, error) = identity.Certificate
var _ *identity.Certified
var _ identity.State = (*new(identity.Certified)).State
var _ string = (*new(identity.Certified)).Subject
var _ string = (*new(identity.Certified)).Issuer
var _ string = (*new(identity.Certified)).Fingerprint
var _ time.Time = (*new(identity.Certified)).NotBefore
var _ time.Time = (*new(identity.Certified)).NotAfter
var _ func(pic *crypto_x509.Certificate, poc *crypto_x509.Certificate, serial string, key crypto.PublicKey, now time.Time) error = identity.CheckFor
var _ func(pic *crypto_x509.Certificate, poc *crypto_x509.Certificate, now time.Time) (*crypto_ecdsa.PublicKey, error) = identity.CheckIdentity
var _ func(what string, name string) error = identity.CheckName
var _ func(poc *crypto_x509.Certificate, now time.Time) error = identity.CheckOwner
var _ *identity.Choice
var _ int = (*new(identity.Choice)).Number
var _ string = (*new(identity.Choice)).Serial
var _ string = (*new(identity.Choice)).Name
var _ func(list string, among []identity.Choice) ([]int, error) = identity.Choose
var _ func(ctx context.Context, here []*identity.Device, r *crypto_x509.CertificateRequest) error = identity.Claims
var _ func(text []byte) ([]*crypto_x509.Certificate, error) = identity.DecodeChain
var _ func(text []byte) (*crypto_x509.CertificateRequest, error) = identity.DecodeRequest
var _ *identity.Device
var _ func(ctx context.Context, pic *crypto_x509.Certificate, now time.Time) error = (*new(identity.Device)).Accepts
var _ func(ctx context.Context, name string) (*crypto_x509.CertificateRequest, error) = (*new(identity.Device)).Ask
var _ func(ctx context.Context, r *crypto_x509.CertificateRequest, now time.Time) (*crypto_x509.Certificate, error) = (*new(identity.Device)).Certify
var _ func(ctx context.Context, itself bool, now time.Time) error = (*new(identity.Device)).CheckCA
var _ func(ctx context.Context) (*crypto_x509.Certificate, error) = (*new(identity.Device)).Identity
var _ func(ctx context.Context, code []byte) error = (*new(identity.Device)).Login
var _ func(ctx context.Context, name string, now time.Time) (*crypto_x509.Certificate, error) = (*new(identity.Device)).MakeOwner
var _ func(ctx context.Context) (*crypto_x509.Certificate, error) = (*new(identity.Device)).Owner
var _ func(ctx context.Context, name string, now time.Time) (*crypto_x509.Certificate, error) = (*new(identity.Device)).SelfSign
var _ func(ctx context.Context, pic *crypto_x509.Certificate, now time.Time) error = (*new(identity.Device)).StoreIdentity
var _ func(ctx context.Context, poc *crypto_x509.Certificate, now time.Time) error = (*new(identity.Device)).StoreOwner
var _ func(ctx context.Context, now time.Time) identity.View = (*new(identity.Device)).View
var _ int = (*new(identity.Device)).Number
var _ string = (*new(identity.Device)).Serial
var _ func(ctx context.Context, m *hsm.Module, label string) ([]*identity.Device, error) = identity.Devices
var _ func(r *crypto_x509.CertificateRequest) []byte = identity.EncodeRequest
var _ func(ctx context.Context, token *hsm.Token, id string, curve string, usage hsm.Usage) (*identity.Key, error) = identity.EnsureKey
var _ error = identity.ErrPOCPending
var _ *identity.Exchanger
var _ func() crypto_ecdh.Curve = (*new(identity.Exchanger)).Curve
var _ func(peer *crypto_ecdh.PublicKey) (secret []byte, err error) = (*new(identity.Exchanger)).ECDH
var _ func() (*identity.Exchanger, error) = (*new(identity.Exchanger)).Exchanger
var _ func() crypto.PublicKey = (*new(identity.Exchanger)).Public
var _ func() *crypto_ecdh.PublicKey = (*new(identity.Exchanger)).PublicKey
var _ func(rand io.Reader, digest []byte, opts crypto.SignerOpts) (signature []byte, err error) = (*new(identity.Exchanger)).Sign
var _ *identity.Key = (*new(identity.Exchanger)).Key
var _ identity.State = identity.Expired
var _ identity.State = identity.Expiring
var _ time.Duration = identity.ExpiringBefore
var _ func(ctx context.Context, token *hsm.Token, id string) (hsm.Key, error) = identity.FindKey
var _ func(c *crypto_x509.Certificate) string = identity.Fingerprint
var _ = identity.IdentityID
var _ time.Duration = identity.IdentityLife
var _ func(ctx context.Context, m *hsm.Module, label string, code []byte) (serial string, err error) = identity.InitToken
var _ identity.State = identity.Invalid
var _ func(id []byte) bool = identity.IsOwn
var _ func(ctx context.Context, token *hsm.Token, ownerID string, poc *crypto_x509.Certificate, identityID string, pic *crypto_x509.Certificate) error = identity.Keep
var _ *identity.Kept
var _ string = (*new(identity.Kept)).Serial
var _ string = (*new(identity.Kept)).Name
var _ bool = (*new(identity.Kept)).Requested
var _ identity.Certified = (*new(identity.Kept)).PIC
var _ string = (*new(identity.Kept)).Problem
var _ *identity.Key
var _ func() (*identity.Exchanger, error) = (*new(identity.Key)).Exchanger
var _ func() crypto.PublicKey = (*new(identity.Key)).Public
var _ func(rand io.Reader, digest []byte, opts crypto.SignerOpts) (signature []byte, err error) = (*new(identity.Key)).Sign
var _ func(uri *net_url.URL, name string, hosts []string, public crypto.PublicKey, pic *crypto_x509.Certificate, identity crypto.Signer, now time.Time) ([]byte, error) = identity.Leaf
var _ time.Duration = identity.LeafLife
var _ time.Duration = identity.LeafRenew
var _ func(id string) string = identity.Next
var _ identity.State = identity.None
var _ identity.State = identity.NotYetValid
var _ func(dir string) (*identity.Store, error) = identity.OpenStore
var _ func(name string, owner crypto.Signer, now time.Time) ([]byte, error) = identity.OwnerCertificate
var _ = identity.OwnerID
var _ time.Duration = identity.OwnerLife
var _ identity.State = identity.PIKPending
var _ identity.State = identity.POCPending
var _ func(der []byte) (*crypto_x509.CertificateRequest, error) = identity.ParseRequest
var _ func(path string) (*crypto_x509.Certificate, error) = identity.ReadCertificate
var _ func(path string) (*crypto_x509.CertificateRequest, error) = identity.ReadRequest
var _ func(name string, serial string, identity crypto.Signer) ([]byte, error) = identity.Request
var _ identity.State = identity.Revoked
var _ func(a crypto.PublicKey, b crypto.PublicKey) bool = identity.SameKey
var _ = identity.SealID
var _ func(name string, serial string, identity crypto.Signer, now time.Time) ([]byte, error) = identity.SelfSigned
var _ func(ctx context.Context, token *hsm.Token, ownerID string, poc *crypto_x509.Certificate, identityID string, pic *crypto_x509.Certificate) error = identity.Settle
var _ func(c *crypto_x509.Certificate, s identity.State) identity.Certified = identity.Show
var _ func(name string, hosts []string, key crypto.Signer, now time.Time) ([]byte, error) = identity.Start
var _ time.Duration = identity.StartLife
var _ *identity.State
var _ func() bool = (*new(identity.State)).Good
var _ func(c *crypto_x509.Certificate, now time.Time) identity.State = identity.StateOf
var _ *identity.Store
var _ func(serial string) (*crypto_x509.Certificate, error) = (*new(identity.Store)).Certificate
var _ func(serial string) string = (*new(identity.Store)).CertificatePath
var _ func(poc *crypto_x509.Certificate) error = (*new(identity.Store)).CheckOwner
var _ func(now time.Time) ([]identity.Kept, error) = (*new(identity.Store)).List
var _ func() (*crypto_x509.Certificate, error) = (*new(identity.Store)).Owner
var _ func() string = (*new(identity.Store)).OwnerPath
var _ func(serial string, pic *crypto_x509.Certificate) error = (*new(identity.Store)).PutCertificate
var _ func(poc *crypto_x509.Certificate) error = (*new(identity.Store)).PutOwner
var _ func(r *crypto_x509.CertificateRequest) error = (*new(identity.Store)).PutRequest
var _ func(serial string) (*crypto_x509.CertificateRequest, error) = (*new(identity.Store)).Request
var _ func(serial string) string = (*new(identity.Store)).RequestPath
var _ = identity.TransportID
var _ identity.State = identity.Valid
var _ *identity.View
var _ int = (*new(identity.View)).Number
var _ string = (*new(identity.View)).Serial
var _ string = (*new(identity.View)).Name
var _ bool = (*new(identity.View)).POK
var _ identity.Certified = (*new(identity.View)).POC
var _ bool = (*new(identity.View)).PIK
var _ identity.Certified = (*new(identity.View)).PIC
var _ bool = (*new(identity.View)).Renewing
var _ []string = (*new(identity.View)).Trusts
var _ string = (*new(identity.View)).Problem
var _ func(path string, chain ...*crypto_x509.Certificate) error = identity.WriteCertificates
var _ syncpkg.Result = syncpkg.AlreadyThere
var _ *syncpkg.AuditCheckpoint
var _ string = (*new(syncpkg.AuditCheckpoint)).Cluster
var _ string = (*new(syncpkg.AuditCheckpoint)).Node
var _ uint64 = (*new(syncpkg.AuditCheckpoint)).Seq
var _ string = (*new(syncpkg.AuditCheckpoint)).Hash
var _ time.Time = (*new(syncpkg.AuditCheckpoint)).Time
var _ *syncpkg.AuditEnd
var _ string = (*new(syncpkg.AuditEnd)).Cluster
var _ string = (*new(syncpkg.AuditEnd)).Node
var _ uint64 = (*new(syncpkg.AuditEnd)).First
var _ uint64 = (*new(syncpkg.AuditEnd)).Last
var _ int = (*new(syncpkg.AuditEnd)).Checkpoints
var _ string = (*new(syncpkg.AuditEnd)).Hash
var _ string = (*new(syncpkg.AuditEnd)).SHA256
var _ time.Time = (*new(syncpkg.AuditEnd)).Time
var _ *syncpkg.Body
var _ int64 = (*new(syncpkg.Body)).Size
var _ string = (*new(syncpkg.Body)).SHA256
var _ *syncpkg.Certificate
var _ string = (*new(syncpkg.Certificate)).Label
var _ []byte = (*new(syncpkg.Certificate)).DER
var _ func(keys []syncpkg.Key) syncpkg.Content = syncpkg.Certificates
var _ func(r io.Reader, now time.Time, trust syncpkg.Trust) (*syncpkg.Head, error) = syncpkg.Check
var _ = syncpkg.CheckText
var _ = syncpkg.ClassPrivate
var _ = syncpkg.ClassSecret
var _ syncpkg.Result = syncpkg.Conflict
var _ *syncpkg.Content
var _ func(receiver string) ([]byte, bool) = (*new(syncpkg.Content)).PackageKey
var _ string = (*new(syncpkg.Content)).Scheme
var _ []byte = (*new(syncpkg.Content)).Ephemeral
var _ []syncpkg.PackageKey = (*new(syncpkg.Content)).PackageKeys
var _ []syncpkg.Key = (*new(syncpkg.Content)).Keys
var _ = syncpkg.CurveP256
var _ = syncpkg.CurveP384
var _ = syncpkg.CurveP521
var _ syncpkg.Kind = syncpkg.ErrContent
var _ syncpkg.Kind = syncpkg.ErrDigest
var _ syncpkg.Kind = syncpkg.ErrExpired
var _ syncpkg.Kind = syncpkg.ErrMalformed
var _ syncpkg.Kind = syncpkg.ErrNotReceiver
var _ syncpkg.Kind = syncpkg.ErrNotYetValid
var _ syncpkg.Kind = syncpkg.ErrSignature
var _ syncpkg.Kind = syncpkg.ErrTooLarge
var _ syncpkg.Kind = syncpkg.ErrTruncated
var _ syncpkg.Kind = syncpkg.ErrUnseal
var _ syncpkg.Kind = syncpkg.ErrUnsupported
var _ syncpkg.Kind = syncpkg.ErrUntrusted
var _ *syncpkg.Error
var _ func() string = (*new(syncpkg.Error)).Error
var _ func() []error = (*new(syncpkg.Error)).Unwrap
var _ syncpkg.Kind = (*new(syncpkg.Error)).Kind
var _ error = (*new(syncpkg.Error)).Err
var _ syncpkg.Result = syncpkg.Failed
var _ = syncpkg.FormatVersion
var _ *syncpkg.Head
var _ func(r io.Reader) error = (*new(syncpkg.Head)).CheckBody
var _ func() string = (*new(syncpkg.Head)).Digest
var _ func(key *crypto_ecdsa.PublicKey) error = (*new(syncpkg.Head)).Verify
var _ syncpkg.Header = (*new(syncpkg.Head)).Header
var _ string = (*new(syncpkg.Head)).KeyID
var _ []byte = (*new(syncpkg.Head)).Raw
var _ *syncpkg.Header
var _ func(receiver string, transport []byte, ephemeral []byte) [32]byte = (*new(syncpkg.Header)).Context
var _ string = (*new(syncpkg.Header)).ID
var _ string = (*new(syncpkg.Header)).Cluster
var _ string = (*new(syncpkg.Header)).Source
var _ string = (*new(syncpkg.Header)).Slot
var _ []string = (*new(syncpkg.Header)).Receivers
var _ int = (*new(syncpkg.Header)).Keys
var _ time.Time = (*new(syncpkg.Header)).Created
var _ time.Time = (*new(syncpkg.Header)).Expires
var _ string = (*new(syncpkg.Header)).Suite
var _ syncpkg.Body = (*new(syncpkg.Header)).Body
var _ syncpkg.Result = syncpkg.Imported
var _ = syncpkg.KEMMLKEM1024P384
var _ = syncpkg.KEMP521
var _ *syncpkg.Key
var _ func() string = (*new(syncpkg.Key)).Fingerprint
var _ func() error = (*new(syncpkg.Key)).Validate
var _ func() error = (*new(syncpkg.Key)).ValidateCertificates
var _ string = (*new(syncpkg.Key)).Class
var _ string = (*new(syncpkg.Key)).Type
var _ int = (*new(syncpkg.Key)).Bits
var _ string = (*new(syncpkg.Key)).Curve
var _ string = (*new(syncpkg.Key)).ID
var _ string = (*new(syncpkg.Key)).Label
var _ []byte = (*new(syncpkg.Key)).Public
var _ []byte = (*new(syncpkg.Key)).Check
var _ []string = (*new(syncpkg.Key)).Usage
var _ []uint32 = (*new(syncpkg.Key)).Mechanisms
var _ bool = (*new(syncpkg.Key)).Sensitive
var _ bool = (*new(syncpkg.Key)).Extractable
var _ string = (*new(syncpkg.Key)).StartDate
var _ string = (*new(syncpkg.Key)).EndDate
var _ []byte = (*new(syncpkg.Key)).Subject
var _ *syncpkg.PublicObject = (*new(syncpkg.Key)).PublicObject
var _ []syncpkg.Certificate = (*new(syncpkg.Key)).Certificates
var _ []byte = (*new(syncpkg.Key)).Wrapped
var _ *syncpkg.KeyResult
var _ string = (*new(syncpkg.KeyResult)).Fingerprint
var _ string = (*new(syncpkg.KeyResult)).ID
var _ string = (*new(syncpkg.KeyResult)).Label
var _ syncpkg.Result = (*new(syncpkg.KeyResult)).Result
var _ *syncpkg.Proof = (*new(syncpkg.KeyResult)).Proof
var _ string = (*new(syncpkg.KeyResult)).Error
var _ *syncpkg.Kind
var _ func() string = (*new(syncpkg.Kind)).Error
var _ = syncpkg.MaxAuditStatement
var _ = syncpkg.MaxBody
var _ = syncpkg.MaxCertificate
var _ = syncpkg.MaxCertificates
var _ = syncpkg.MaxChallenge
var _ = syncpkg.MaxCluster
var _ = syncpkg.MaxHead
var _ = syncpkg.MaxID
var _ = syncpkg.MaxKeys
var _ = syncpkg.MaxLabel
var _ = syncpkg.MaxMechanisms
var _ = syncpkg.MaxNode
var _ = syncpkg.MaxProof
var _ = syncpkg.MaxPublic
var _ = syncpkg.MaxRSABits
var _ = syncpkg.MaxReason
var _ = syncpkg.MaxReceipt
var _ = syncpkg.MaxReceiverKeys
var _ = syncpkg.MaxReceivers
var _ = syncpkg.MaxSeals
var _ = syncpkg.MaxSecret
var _ time.Duration = syncpkg.MaxSkew
var _ = syncpkg.MaxSlot
var _ = syncpkg.MaxSubject
var _ = syncpkg.MaxValues
var _ = syncpkg.MaxWrapped
var _ = syncpkg.MinChallenge
var _ = syncpkg.MinRSABits
var _ = syncpkg.MinWrapped
var _ func() string = syncpkg.NewID
var _ func(key crypto_hpke.PublicKey) syncpkg.SealKey = syncpkg.NewSealKey
var _ func(r io.Reader, o syncpkg.Opener) (*syncpkg.Package, error) = syncpkg.Open
var _ *syncpkg.Opener
var _ string = (*new(syncpkg.Opener)).Receiver
var _ time.Time = (*new(syncpkg.Opener)).Now
var _ syncpkg.Trust = (*new(syncpkg.Opener)).Trust
var _ crypto_hpke.PrivateKey = (*new(syncpkg.Opener)).Private
var _ *syncpkg.Package
var _ *syncpkg.Head = (*new(syncpkg.Package)).Head
var _ syncpkg.Content = (*new(syncpkg.Package)).Content
var _ *syncpkg.PackageKey
var _ string = (*new(syncpkg.PackageKey)).Receiver
var _ []byte = (*new(syncpkg.PackageKey)).Wrapped
var _ *syncpkg.Proof
var _ string = (*new(syncpkg.Proof)).Kind
var _ bool = (*new(syncpkg.Proof)).Final
var _ []byte = (*new(syncpkg.Proof)).Challenge
var _ []byte = (*new(syncpkg.Proof)).Value
var _ = syncpkg.ProofMAC
var _ = syncpkg.ProofSignature
var _ *syncpkg.PublicObject
var _ []string = (*new(syncpkg.PublicObject)).Usage
var _ func(r *bufio.Reader) (*syncpkg.Head, error) = syncpkg.ReadHead
var _ *syncpkg.Receipt
var _ string = (*new(syncpkg.Receipt)).Cluster
var _ string = (*new(syncpkg.Receipt)).Package
var _ string = (*new(syncpkg.Receipt)).SHA256
var _ string = (*new(syncpkg.Receipt)).Node
var _ string = (*new(syncpkg.Receipt)).Slot
var _ time.Time = (*new(syncpkg.Receipt)).Time
var _ []syncpkg.KeyResult = (*new(syncpkg.Receipt)).Keys
var _ *syncpkg.ReceiverKeys
var _ func() (syncpkg.Recipient, error) = (*new(syncpkg.ReceiverKeys)).Recipient
var _ string = (*new(syncpkg.ReceiverKeys)).Cluster
var _ string = (*new(syncpkg.ReceiverKeys)).Node
var _ string = (*new(syncpkg.ReceiverKeys)).Slot
var _ string = (*new(syncpkg.ReceiverKeys)).Scheme
var _ []byte = (*new(syncpkg.ReceiverKeys)).Transport
var _ syncpkg.SealKey = (*new(syncpkg.ReceiverKeys)).Seal
var _ time.Time = (*new(syncpkg.ReceiverKeys)).Created
var _ time.Time = (*new(syncpkg.ReceiverKeys)).NotAfter
var _ *syncpkg.Recipient
var _ string = (*new(syncpkg.Recipient)).Node
var _ crypto_hpke.PublicKey = (*new(syncpkg.Recipient)).Key
var _ *syncpkg.Result
var _ = syncpkg.SchemeCertificates
var _ = syncpkg.SchemeECDHP521
var _ func(h syncpkg.Header, c syncpkg.Content, to []syncpkg.Recipient, signer crypto.Signer) ([]byte, error) = syncpkg.Seal
var _ *syncpkg.SealKey
var _ func() (crypto_hpke.PublicKey, error) = (*new(syncpkg.SealKey)).PublicKey
var _ uint16 = (*new(syncpkg.SealKey)).KEM
var _ []byte = (*new(syncpkg.SealKey)).Public
var _ func(c syncpkg.AuditCheckpoint, signer crypto.Signer) (string, error) = syncpkg.SignAuditCheckpoint
var _ func(e syncpkg.AuditEnd, signer crypto.Signer) (string, error) = syncpkg.SignAuditEnd
var _ func(r syncpkg.Receipt, signer crypto.Signer) (string, error) = syncpkg.SignReceipt
var _ func(rk syncpkg.ReceiverKeys, signer crypto.Signer) (string, error) = syncpkg.SignReceiverKeys
var _ func(body []byte, signer crypto.Signer) (string, error) = syncpkg.SignWebhook
var _ = syncpkg.Suite
var _ func(key *crypto_ecdsa.PublicKey) (string, error) = syncpkg.Thumbprint
var _ *syncpkg.Trust
var _ = syncpkg.TypeAES
var _ = syncpkg.TypeEC
var _ = syncpkg.TypeEd25519
var _ = syncpkg.TypeGeneric
var _ = syncpkg.TypeRSA
var _ func(jws string, trust syncpkg.Trust) (syncpkg.AuditCheckpoint, error) = syncpkg.VerifyAuditCheckpoint
var _ func(jws string, trust syncpkg.Trust) (syncpkg.AuditEnd, error) = syncpkg.VerifyAuditEnd
var _ func(jws string, trust syncpkg.Trust) (syncpkg.Receipt, error) = syncpkg.VerifyReceipt
var _ func(jws string, trust syncpkg.Trust, now time.Time) (syncpkg.ReceiverKeys, error) = syncpkg.VerifyReceiverKeys
var _ *webconf.Config
var _ *node.Node = (*new(webconf.Config)).Node
var _ *log_slog.Logger = (*new(webconf.Config)).Log
var _ func(ctx context.Context, c net.Conn) context.Context = webconf.ConnContext
var _ func(ln net.Listener) net.Listener = webconf.Crowd
var _ func(cfg webconf.Config) (*webconf.Server, error) = webconf.New
var _ *webconf.Server
var _ func() net_http.Handler = (*new(webconf.Server)).API
var _ func(ctx context.Context, _ net.Conn) context.Context = (*new(webconf.Server)).ConsoleContext
var _ func() = (*new(webconf.Server)).EndStreams
var _ func() *net_http.Server = (*new(webconf.Server)).HTTPServer
var _ func() net_http.Handler = (*new(webconf.Server)).Handler
var _ func() net_http.Handler = (*new(webconf.Server)).Metrics
var _ func() *crypto_tls.Config = (*new(webconf.Server)).TLS
var _ map[node.AppForecast]bool
var _ map[node.Approvals]bool
var _ map[node.AuditSignatures]bool
var _ map[node.AuditSigned]bool
var _ map[node.Certificate]bool
var _ map[node.Certified]bool
var _ map[node.Clock]bool
var _ map[node.CodeFile]bool
var _ map[node.Entry]bool
var _ map[node.ForeseenWay]bool
var _ map[node.Founded]bool
var _ map[node.Invitation]bool
var _ map[node.JobLine]bool
var _ map[node.KeyCopy]bool
var _ map[node.KeyName]bool
var _ map[node.KubernetesConfig]bool
var _ map[node.Lack]bool
var _ map[node.LeaseView]bool
var _ map[node.LeftBehind]bool
var _ map[node.ModuleHealth]bool
var _ map[node.NewNames]bool
var _ map[node.Opening]bool
var _ map[node.PackageFilter]bool
var _ map[node.PackageOn]bool
var _ map[node.Passkeys]bool
var _ map[node.PolicyView]bool
var _ map[node.PreviewKey]bool
var _ map[node.RemainsNode]bool
var _ map[node.RestartResult]bool
var _ map[node.SealConfig]bool
var _ map[node.Sealing]bool
var _ map[node.Session]bool
var _ map[node.SettingValue]bool
var _ map[node.Settings]bool
var _ map[node.SeveredPackage]bool
var _ map[node.SlotView]bool
var _ map[node.StateOf]bool
var _ map[node.Syslog]bool
var _ map[node.SyslogConfig]bool
var _ map[node.SyslogStatus]bool
var _ map[node.TokenView]bool
var _ map[node.Trust]bool
var _ map[node.TrustEdge]bool
var _ map[node.WaitError]bool
var _ map[node.Wanted]bool
var _ map[node.WebhookConfig]bool
var _ map[cluster.Act]bool
var _ map[cluster.Actor]bool
var _ map[cluster.AddInvite]bool
var _ map[cluster.Answer]bool
var _ map[cluster.Approve]bool
var _ map[cluster.BeginAct]bool
var _ map[cluster.BringReceipt]bool
var _ map[cluster.Checkpoint]bool
var _ map[cluster.CodeFacts]bool
var _ map[cluster.ConnectNode]bool
var _ map[cluster.Datum]bool
var _ map[cluster.Delivery]bool
var _ map[cluster.DestroyKey]bool
var _ map[cluster.Destroyed]bool
var _ map[cluster.DialError]bool
var _ map[cluster.Edge]bool
var _ map[cluster.EndAct]bool
var _ map[cluster.EndSessions]bool
var _ map[cluster.Entry]bool
var _ map[cluster.Error]bool
var _ map[cluster.ExtendLease]bool
var _ map[cluster.FingerprintError]bool
var _ map[cluster.Gone]bool
var _ map[cluster.GoneDatum]bool
var _ map[cluster.Held]bool
var _ map[cluster.Invite]bool
var _ map[cluster.Lease]bool
var _ map[cluster.Lock]bool
var _ map[cluster.Meta]bool
var _ map[cluster.Pair]bool
var _ map[cluster.Policy]bool
var _ map[cluster.PolicyAct]bool
var _ map[cluster.PutSeat]bool
var _ map[cluster.Reach]bool
var _ map[cluster.Receipt]bool
var _ map[cluster.RecordAct]bool
var _ map[cluster.RecordNote]bool
var _ map[cluster.RecordReceipt]bool
var _ map[cluster.Refusal]bool
var _ map[cluster.RefusePackage]bool
var _ map[cluster.Reject]bool
var _ map[cluster.ReleaseLease]bool
var _ map[cluster.RemoveAccount]bool
var _ map[cluster.RemoveApp]bool
var _ map[cluster.RemoveFactor]bool
var _ map[cluster.RemoveInvite]bool
var _ map[cluster.RemoveNode]bool
var _ map[cluster.RemovePolicy]bool
var _ map[cluster.RemoveSeat]bool
var _ map[cluster.RemoveSplit]bool
var _ map[cluster.ReportDestroyed]bool
var _ map[cluster.ReportLock]bool
var _ map[cluster.ReportRun]bool
var _ map[cluster.ReportSeat]bool
var _ map[cluster.ResetPassword]bool
var _ map[cluster.Restart]bool
var _ map[cluster.RetireIdentity]bool
var _ map[cluster.Run]bool
var _ map[cluster.Seat]bool
var _ map[cluster.SetPassword]bool
var _ map[cluster.SetPolicy]bool
var _ map[cluster.SetRotation]bool
var _ map[cluster.SetSettings]bool
var _ map[cluster.SetTrust]bool
var _ map[cluster.SetVote]bool
var _ map[cluster.Settings]bool
var _ map[cluster.SettleStolen]bool
var _ map[cluster.SignAudit]bool
var _ map[cluster.Silence]bool
var _ map[cluster.StolenKey]bool
var _ map[cluster.TakeLease]bool
var _ map[cluster.TakeOverLease]bool
var _ map[cluster.Trip]bool
var _ map[cluster.UnlockAccount]bool
var _ map[cluster.Vote]bool
var _ map[cluster.Withdraw]bool
var _ map[hsm.Ability]bool
var _ map[hsm.Changed]bool
var _ map[hsm.Effort]bool
var _ map[hsm.Empty]bool
var _ map[hsm.EndArgs]bool
var _ map[hsm.Error]bool
var _ map[hsm.Event]bool
var _ map[hsm.GlanceReply]bool
var _ map[hsm.Import]bool
var _ map[hsm.InitTokenReply]bool
var _ map[hsm.ObjectsArgs]bool
var _ map[hsm.OpenArgs]bool
var _ map[hsm.OpenedReply]bool
var _ map[hsm.Ref]bool
var _ map[hsm.RefArgs]bool
var _ map[hsm.SweepReply]bool
var _ map[hsm.Token]bool
var _ map[hsm.TokenArgs]bool
var _ map[hsm.TokenInfo]bool
var _ map[hsm.Unkept]bool
var _ map[identity.Certified]bool
var _ map[identity.Choice]bool
var _ map[identity.Device]bool
var _ map[identity.Exchanger]bool
var _ map[identity.Kept]bool
var _ map[identity.Store]bool
var _ map[syncpkg.AuditCheckpoint]bool
var _ map[syncpkg.AuditEnd]bool
var _ map[syncpkg.Body]bool
var _ map[syncpkg.Error]bool
var _ map[syncpkg.KeyResult]bool
var _ map[syncpkg.Recipient]bool
