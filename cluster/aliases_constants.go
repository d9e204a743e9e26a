package cluster

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// The released constants of the state machine, which lives in internal/cluster/fsm. They are here for other modules; add none.

const (
	// APITokens is [fsm.APITokens].
	APITokens = fsm.APITokens
	// AccountDisabled is [fsm.AccountDisabled].
	AccountDisabled = fsm.AccountDisabled
	// ActImportCRL is [fsm.ActImportCRL].
	ActImportCRL = fsm.ActImportCRL
	// ActSignCRL is [fsm.ActSignCRL].
	ActSignCRL = fsm.ActSignCRL
	// Active is [fsm.Active].
	Active = fsm.Active
	// Agreements is [fsm.Agreements].
	Agreements = fsm.Agreements
	// AlertCodeDiffers is [fsm.AlertCodeDiffers].
	AlertCodeDiffers = fsm.AlertCodeDiffers
	// AlertDenied is [fsm.AlertDenied].
	AlertDenied = fsm.AlertDenied
	// AlertEscrow is [fsm.AlertEscrow].
	AlertEscrow = fsm.AlertEscrow
	// AlertForged is [fsm.AlertForged].
	AlertForged = fsm.AlertForged
	// AlertGap is [fsm.AlertGap].
	AlertGap = fsm.AlertGap
	// AlertLockout is [fsm.AlertLockout].
	AlertLockout = fsm.AlertLockout
	// AlertLoss is [fsm.AlertLoss].
	AlertLoss = fsm.AlertLoss
	// AlertMisuse is [fsm.AlertMisuse].
	AlertMisuse = fsm.AlertMisuse
	// AlertSelfApproval is [fsm.AlertSelfApproval].
	AlertSelfApproval = fsm.AlertSelfApproval
	// AlertTrail is [fsm.AlertTrail].
	AlertTrail = fsm.AlertTrail
	// AllAccounts is [fsm.AllAccounts].
	AllAccounts = fsm.AllAccounts
	// AnySlot is [fsm.AnySlot].
	AnySlot = fsm.AnySlot
	// ApprovalExpired is [fsm.ApprovalExpired].
	ApprovalExpired = fsm.ApprovalExpired
	// ApprovalFailed is [fsm.ApprovalFailed].
	ApprovalFailed = fsm.ApprovalFailed
	// ApprovalRejected is [fsm.ApprovalRejected].
	ApprovalRejected = fsm.ApprovalRejected
	// ApprovalUsed is [fsm.ApprovalUsed].
	ApprovalUsed = fsm.ApprovalUsed
	// ApprovalWaiting is [fsm.ApprovalWaiting].
	ApprovalWaiting = fsm.ApprovalWaiting
	// ApprovalWithdrawn is [fsm.ApprovalWithdrawn].
	ApprovalWithdrawn = fsm.ApprovalWithdrawn
	// Auditor is [fsm.Auditor].
	Auditor = fsm.Auditor
	// Automatic is [fsm.Automatic].
	Automatic = fsm.Automatic
	// BackupCurrent is [fsm.BackupCurrent].
	BackupCurrent = fsm.BackupCurrent
	// BackupNone is [fsm.BackupNone].
	BackupNone = fsm.BackupNone
	// BackupOperator is [fsm.BackupOperator].
	BackupOperator = fsm.BackupOperator
	// BackupOutdated is [fsm.BackupOutdated].
	BackupOutdated = fsm.BackupOutdated
	// BackupOutdatedLocal is [fsm.BackupOutdatedLocal].
	BackupOutdatedLocal = fsm.BackupOutdatedLocal
	// Behind is [fsm.Behind].
	Behind = fsm.Behind
	// Broken is [fsm.Broken].
	Broken = fsm.Broken
	// ByAccount is [fsm.ByAccount].
	ByAccount = fsm.ByAccount
	// ByClient is [fsm.ByClient].
	ByClient = fsm.ByClient
	// ByConsole is [fsm.ByConsole].
	ByConsole = fsm.ByConsole
	// ByCredential is [fsm.ByCredential].
	ByCredential = fsm.ByCredential
	// ByDevice is [fsm.ByDevice].
	ByDevice = fsm.ByDevice
	// ByFile is [fsm.ByFile].
	ByFile = fsm.ByFile
	// ByHand is [fsm.ByHand].
	ByHand = fsm.ByHand
	// ByNode is [fsm.ByNode].
	ByNode = fsm.ByNode
	// ByPassphrase is [fsm.ByPassphrase].
	ByPassphrase = fsm.ByPassphrase
	// ByTPM is [fsm.ByTPM].
	ByTPM = fsm.ByTPM
	// CardsForBackups is [fsm.CardsForBackups].
	CardsForBackups = fsm.CardsForBackups
	// CertDigest is [fsm.CertDigest].
	CertDigest = fsm.CertDigest
	// Changed is [fsm.Changed].
	Changed = fsm.Changed
	// ClusterRestored is [fsm.ClusterRestored].
	ClusterRestored = fsm.ClusterRestored
	// CodeLife is [fsm.CodeLife].
	CodeLife = fsm.CodeLife
	// Conflict is [fsm.Conflict].
	Conflict = fsm.Conflict
	// Connected is [fsm.Connected].
	Connected = fsm.Connected
	// Connecting is [fsm.Connecting].
	Connecting = fsm.Connecting
	// CopyLife is [fsm.CopyLife].
	CopyLife = fsm.CopyLife
	// CryptoOfficer is [fsm.CryptoOfficer].
	CryptoOfficer = fsm.CryptoOfficer
	// CryptoUser is [fsm.CryptoUser].
	CryptoUser = fsm.CryptoUser
	// DeliverFile is [fsm.DeliverFile].
	DeliverFile = fsm.DeliverFile
	// DeliverNone is [fsm.DeliverNone].
	DeliverNone = fsm.DeliverNone
	// DeliverStdin is [fsm.DeliverStdin].
	DeliverStdin = fsm.DeliverStdin
	// Denied is [fsm.Denied].
	Denied = fsm.Denied
	// DomainOffer is [fsm.DomainOffer].
	DomainOffer = fsm.DomainOffer
	// Done is [fsm.Done].
	Done = fsm.Done
	// DoubtTrait is [fsm.DoubtTrait].
	DoubtTrait = fsm.DoubtTrait
	// Down is [fsm.Down].
	Down = fsm.Down
	// Encryptions is [fsm.Encryptions].
	Encryptions = fsm.Encryptions
	// EndedByAPIToken is [fsm.EndedByAPIToken].
	EndedByAPIToken = fsm.EndedByAPIToken
	// EndedByClient is [fsm.EndedByClient].
	EndedByClient = fsm.EndedByClient
	// EndedByDeletion is [fsm.EndedByDeletion].
	EndedByDeletion = fsm.EndedByDeletion
	// EndedByFailure is [fsm.EndedByFailure].
	EndedByFailure = fsm.EndedByFailure
	// EndedByLoss is [fsm.EndedByLoss].
	EndedByLoss = fsm.EndedByLoss
	// EndedByPerson is [fsm.EndedByPerson].
	EndedByPerson = fsm.EndedByPerson
	// Ends is [fsm.Ends].
	Ends = fsm.Ends
	// EnrollmentCodes is [fsm.EnrollmentCodes].
	EnrollmentCodes = fsm.EnrollmentCodes
	// Enrollments is [fsm.Enrollments].
	Enrollments = fsm.Enrollments
	// EscrowFailed is [fsm.EscrowFailed].
	EscrowFailed = fsm.EscrowFailed
	// EscrowSelfVerified is [fsm.EscrowSelfVerified].
	EscrowSelfVerified = fsm.EscrowSelfVerified
	// EscrowUnverified is [fsm.EscrowUnverified].
	EscrowUnverified = fsm.EscrowUnverified
	// EscrowVerified is [fsm.EscrowVerified].
	EscrowVerified = fsm.EscrowVerified
	// Expired is [fsm.Expired].
	Expired = fsm.Expired
	// FactorCertificate is [fsm.FactorCertificate].
	FactorCertificate = fsm.FactorCertificate
	// FactorPasskey is [fsm.FactorPasskey].
	FactorPasskey = fsm.FactorPasskey
	// FactorTOTP is [fsm.FactorTOTP].
	FactorTOTP = fsm.FactorTOTP
	// Failed is [fsm.Failed].
	Failed = fsm.Failed
	// ForcedRecovery is [fsm.ForcedRecovery].
	ForcedRecovery = fsm.ForcedRecovery
	// FreezeWithin is [fsm.FreezeWithin].
	FreezeWithin = fsm.FreezeWithin
	// Full is [fsm.Full].
	Full = fsm.Full
	// Generated is [fsm.Generated].
	Generated = fsm.Generated
	// Initializing is [fsm.Initializing].
	Initializing = fsm.Initializing
	// Internal is [fsm.Internal].
	Internal = fsm.Internal
	// Invalid is [fsm.Invalid].
	Invalid = fsm.Invalid
	// Invitations is [fsm.Invitations].
	Invitations = fsm.Invitations
	// ItemAccounts is [fsm.ItemAccounts].
	ItemAccounts = fsm.ItemAccounts
	// ItemBackup is [fsm.ItemBackup].
	ItemBackup = fsm.ItemBackup
	// ItemCRLs is [fsm.ItemCRLs].
	ItemCRLs = fsm.ItemCRLs
	// ItemCards is [fsm.ItemCards].
	ItemCards = fsm.ItemCards
	// ItemChanges is [fsm.ItemChanges].
	ItemChanges = fsm.ItemChanges
	// ItemClients is [fsm.ItemClients].
	ItemClients = fsm.ItemClients
	// ItemCode is [fsm.ItemCode].
	ItemCode = fsm.ItemCode
	// ItemDestinations is [fsm.ItemDestinations].
	ItemDestinations = fsm.ItemDestinations
	// ItemKeys is [fsm.ItemKeys].
	ItemKeys = fsm.ItemKeys
	// ItemModules is [fsm.ItemModules].
	ItemModules = fsm.ItemModules
	// ItemNodes is [fsm.ItemNodes].
	ItemNodes = fsm.ItemNodes
	// ItemOwner is [fsm.ItemOwner].
	ItemOwner = fsm.ItemOwner
	// ItemPeople is [fsm.ItemPeople].
	ItemPeople = fsm.ItemPeople
	// ItemProtection is [fsm.ItemProtection].
	ItemProtection = fsm.ItemProtection
	// ItemRecipients is [fsm.ItemRecipients].
	ItemRecipients = fsm.ItemRecipients
	// ItemSlots is [fsm.ItemSlots].
	ItemSlots = fsm.ItemSlots
	// KeptCurrent is [fsm.KeptCurrent].
	KeptCurrent = fsm.KeptCurrent
	// KeptEarlier is [fsm.KeptEarlier].
	KeptEarlier = fsm.KeptEarlier
	// KeptIssued is [fsm.KeptIssued].
	KeptIssued = fsm.KeptIssued
	// KeptLatest is [fsm.KeptLatest].
	KeptLatest = fsm.KeptLatest
	// KeptPurpose is [fsm.KeptPurpose].
	KeptPurpose = fsm.KeptPurpose
	// KeptRemoved is [fsm.KeptRemoved].
	KeptRemoved = fsm.KeptRemoved
	// KeptRequest is [fsm.KeptRequest].
	KeptRequest = fsm.KeptRequest
	// KeyMarkSize is [fsm.KeyMarkSize].
	KeyMarkSize = fsm.KeyMarkSize
	// LeaseTime is [fsm.LeaseTime].
	LeaseTime = fsm.LeaseTime
	// LevelCertified is [fsm.LevelCertified].
	LevelCertified = fsm.LevelCertified
	// LevelHighest is [fsm.LevelHighest].
	LevelHighest = fsm.LevelHighest
	// LevelSoftware is [fsm.LevelSoftware].
	LevelSoftware = fsm.LevelSoftware
	// MACs is [fsm.MACs].
	MACs = fsm.MACs
	// Manual is [fsm.Manual].
	Manual = fsm.Manual
	// MaxActKeys is [fsm.MaxActKeys].
	MaxActKeys = fsm.MaxActKeys
	// MaxCRLDays is [fsm.MaxCRLDays].
	MaxCRLDays = fsm.MaxCRLDays
	// MaxCRLSize is [fsm.MaxCRLSize].
	MaxCRLSize = fsm.MaxCRLSize
	// MaxConfirmedKeys is [fsm.MaxConfirmedKeys].
	MaxConfirmedKeys = fsm.MaxConfirmedKeys
	// MaxCopies is [fsm.MaxCopies].
	MaxCopies = fsm.MaxCopies
	// MaxCustodianCards is [fsm.MaxCustodianCards].
	MaxCustodianCards = fsm.MaxCustodianCards
	// MaxData is [fsm.MaxData].
	MaxData = fsm.MaxData
	// MaxDataName is [fsm.MaxDataName].
	MaxDataName = fsm.MaxDataName
	// MaxEscrowResults is [fsm.MaxEscrowResults].
	MaxEscrowResults = fsm.MaxEscrowResults
	// MaxImported is [fsm.MaxImported].
	MaxImported = fsm.MaxImported
	// MaxIssued is [fsm.MaxIssued].
	MaxIssued = fsm.MaxIssued
	// MaxKeptChain is [fsm.MaxKeptChain].
	MaxKeptChain = fsm.MaxKeptChain
	// MaxKeptSize is [fsm.MaxKeptSize].
	MaxKeptSize = fsm.MaxKeptSize
	// MaxKeyMarks is [fsm.MaxKeyMarks].
	MaxKeyMarks = fsm.MaxKeyMarks
	// MaxMachineName is [fsm.MaxMachineName].
	MaxMachineName = fsm.MaxMachineName
	// MaxNoticeChanges is [fsm.MaxNoticeChanges].
	MaxNoticeChanges = fsm.MaxNoticeChanges
	// MaxNotices is [fsm.MaxNotices].
	MaxNotices = fsm.MaxNotices
	// MaxOrdered is [fsm.MaxOrdered].
	MaxOrdered = fsm.MaxOrdered
	// MaxRecipients is [fsm.MaxRecipients].
	MaxRecipients = fsm.MaxRecipients
	// MaxRevocations is [fsm.MaxRevocations].
	MaxRevocations = fsm.MaxRevocations
	// MaxSerial is [fsm.MaxSerial].
	MaxSerial = fsm.MaxSerial
	// MaxSignedKeys is [fsm.MaxSignedKeys].
	MaxSignedKeys = fsm.MaxSignedKeys
	// MaxStoredFiles is [fsm.MaxStoredFiles].
	MaxStoredFiles = fsm.MaxStoredFiles
	// MaxSummaries is [fsm.MaxSummaries].
	MaxSummaries = fsm.MaxSummaries
	// MaxTestedKeys is [fsm.MaxTestedKeys].
	MaxTestedKeys = fsm.MaxTestedKeys
	// MaxUnkept is [fsm.MaxUnkept].
	MaxUnkept = fsm.MaxUnkept
	// MaxUnmet is [fsm.MaxUnmet].
	MaxUnmet = fsm.MaxUnmet
	// MayActivate is [fsm.MayActivate].
	MayActivate = fsm.MayActivate
	// MayAdmit is [fsm.MayAdmit].
	MayAdmit = fsm.MayAdmit
	// MayApprove is [fsm.MayApprove].
	MayApprove = fsm.MayApprove
	// MayCreateCluster is [fsm.MayCreateCluster].
	MayCreateCluster = fsm.MayCreateCluster
	// MayDrill is [fsm.MayDrill].
	MayDrill = fsm.MayDrill
	// MayEndAct is [fsm.MayEndAct].
	MayEndAct = fsm.MayEndAct
	// MayExportAudit is [fsm.MayExportAudit].
	MayExportAudit = fsm.MayExportAudit
	// MayKeepAccount is [fsm.MayKeepAccount].
	MayKeepAccount = fsm.MayKeepAccount
	// MayMakeBackups is [fsm.MayMakeBackups].
	MayMakeBackups = fsm.MayMakeBackups
	// MayManageAccounts is [fsm.MayManageAccounts].
	MayManageAccounts = fsm.MayManageAccounts
	// MayManageApps is [fsm.MayManageApps].
	MayManageApps = fsm.MayManageApps
	// MayManageBackups is [fsm.MayManageBackups].
	MayManageBackups = fsm.MayManageBackups
	// MayManageCodes is [fsm.MayManageCodes].
	MayManageCodes = fsm.MayManageCodes
	// MayManageEscrow is [fsm.MayManageEscrow].
	MayManageEscrow = fsm.MayManageEscrow
	// MayManageKeys is [fsm.MayManageKeys].
	MayManageKeys = fsm.MayManageKeys
	// MayManageNodes is [fsm.MayManageNodes].
	MayManageNodes = fsm.MayManageNodes
	// MayManagePolicies is [fsm.MayManagePolicies].
	MayManagePolicies = fsm.MayManagePolicies
	// MayManageSlots is [fsm.MayManageSlots].
	MayManageSlots = fsm.MayManageSlots
	// MayManageTrust is [fsm.MayManageTrust].
	MayManageTrust = fsm.MayManageTrust
	// MayRecover is [fsm.MayRecover].
	MayRecover = fsm.MayRecover
	// MayReport is [fsm.MayReport].
	MayReport = fsm.MayReport
	// MayRestartApps is [fsm.MayRestartApps].
	MayRestartApps = fsm.MayRestartApps
	// MayRevokeTokens is [fsm.MayRevokeTokens].
	MayRevokeTokens = fsm.MayRevokeTokens
	// MaySynchronize is [fsm.MaySynchronize].
	MaySynchronize = fsm.MaySynchronize
	// MayTellSeat is [fsm.MayTellSeat].
	MayTellSeat = fsm.MayTellSeat
	// MayTendCodes is [fsm.MayTendCodes].
	MayTendCodes = fsm.MayTendCodes
	// MayView is [fsm.MayView].
	MayView = fsm.MayView
	// MayWithdraw is [fsm.MayWithdraw].
	MayWithdraw = fsm.MayWithdraw
	// ModeGroup is [fsm.ModeGroup].
	ModeGroup = fsm.ModeGroup
	// ModeOwner is [fsm.ModeOwner].
	ModeOwner = fsm.ModeOwner
	// NeedsApproval is [fsm.NeedsApproval].
	NeedsApproval = fsm.NeedsApproval
	// NoAccounts is [fsm.NoAccounts].
	NoAccounts = fsm.NoAccounts
	// NoLeader is [fsm.NoLeader].
	NoLeader = fsm.NoLeader
	// NodeRemoved is [fsm.NodeRemoved].
	NodeRemoved = fsm.NodeRemoved
	// NodeStolen is [fsm.NodeStolen].
	NodeStolen = fsm.NodeStolen
	// NotExtractable is [fsm.NotExtractable].
	NotExtractable = fsm.NotExtractable
	// NotFound is [fsm.NotFound].
	NotFound = fsm.NotFound
	// NoteAuditDiffers is [fsm.NoteAuditDiffers].
	NoteAuditDiffers = fsm.NoteAuditDiffers
	// NoteCodeDiffers is [fsm.NoteCodeDiffers].
	NoteCodeDiffers = fsm.NoteCodeDiffers
	// NoteForged is [fsm.NoteForged].
	NoteForged = fsm.NoteForged
	// NoteForwarded is [fsm.NoteForwarded].
	NoteForwarded = fsm.NoteForwarded
	// NoteLocked is [fsm.NoteLocked].
	NoteLocked = fsm.NoteLocked
	// NoteLogin is [fsm.NoteLogin].
	NoteLogin = fsm.NoteLogin
	// NoteLoginRefused is [fsm.NoteLoginRefused].
	NoteLoginRefused = fsm.NoteLoginRefused
	// NoteLogout is [fsm.NoteLogout].
	NoteLogout = fsm.NoteLogout
	// NotePackageRefused is [fsm.NotePackageRefused].
	NotePackageRefused = fsm.NotePackageRefused
	// NoteShareEntered is [fsm.NoteShareEntered].
	NoteShareEntered = fsm.NoteShareEntered
	// NoteShareExpired is [fsm.NoteShareExpired].
	NoteShareExpired = fsm.NoteShareExpired
	// NoteShareRefused is [fsm.NoteShareRefused].
	NoteShareRefused = fsm.NoteShareRefused
	// NoteStays is [fsm.NoteStays].
	NoteStays = fsm.NoteStays
	// NoteSyslogGap is [fsm.NoteSyslogGap].
	NoteSyslogGap = fsm.NoteSyslogGap
	// NoteVoteMoved is [fsm.NoteVoteMoved].
	NoteVoteMoved = fsm.NoteVoteMoved
	// NoteWrongCard is [fsm.NoteWrongCard].
	NoteWrongCard = fsm.NoteWrongCard
	// NoteWrongEnrollment is [fsm.NoteWrongEnrollment].
	NoteWrongEnrollment = fsm.NoteWrongEnrollment
	// NoteWrongToConfirm is [fsm.NoteWrongToConfirm].
	NoteWrongToConfirm = fsm.NoteWrongToConfirm
	// NoteWrongToDrill is [fsm.NoteWrongToDrill].
	NoteWrongToDrill = fsm.NoteWrongToDrill
	// NoteWrongToOpen is [fsm.NoteWrongToOpen].
	NoteWrongToOpen = fsm.NoteWrongToOpen
	// ObstacleCertificates is [fsm.ObstacleCertificates].
	ObstacleCertificates = fsm.ObstacleCertificates
	// OnApproval is [fsm.OnApproval].
	OnApproval = fsm.OnApproval
	// Passwords is [fsm.Passwords].
	Passwords = fsm.Passwords
	// PendingRequests is [fsm.PendingRequests].
	PendingRequests = fsm.PendingRequests
	// PrivateKey is [fsm.PrivateKey].
	PrivateKey = fsm.PrivateKey
	// Protocol is [fsm.Protocol].
	Protocol = fsm.Protocol
	// ProtocolCRLs is [fsm.ProtocolCRLs].
	ProtocolCRLs = fsm.ProtocolCRLs
	// ProtocolDrillTokens is [fsm.ProtocolDrillTokens].
	ProtocolDrillTokens = fsm.ProtocolDrillTokens
	// ProtocolExpected is [fsm.ProtocolExpected].
	ProtocolExpected = fsm.ProtocolExpected
	// ProtocolFreeze is [fsm.ProtocolFreeze].
	ProtocolFreeze = fsm.ProtocolFreeze
	// ProtocolJudged is [fsm.ProtocolJudged].
	ProtocolJudged = fsm.ProtocolJudged
	// ProtocolLatest is [fsm.ProtocolLatest].
	ProtocolLatest = fsm.ProtocolLatest
	// ProtocolLongCRLs is [fsm.ProtocolLongCRLs].
	ProtocolLongCRLs = fsm.ProtocolLongCRLs
	// ProtocolMLDSA is [fsm.ProtocolMLDSA].
	ProtocolMLDSA = fsm.ProtocolMLDSA
	// ProtocolOutbound is [fsm.ProtocolOutbound].
	ProtocolOutbound = fsm.ProtocolOutbound
	// ProtocolPurposes is [fsm.ProtocolPurposes].
	ProtocolPurposes = fsm.ProtocolPurposes
	// ProtocolRecords is [fsm.ProtocolRecords].
	ProtocolRecords = fsm.ProtocolRecords
	// ProtocolRemoved is [fsm.ProtocolRemoved].
	ProtocolRemoved = fsm.ProtocolRemoved
	// ProtocolSecrets is [fsm.ProtocolSecrets].
	ProtocolSecrets = fsm.ProtocolSecrets
	// ProtocolSetup is [fsm.ProtocolSetup].
	ProtocolSetup = fsm.ProtocolSetup
	// ProtocolSummaries is [fsm.ProtocolSummaries].
	ProtocolSummaries = fsm.ProtocolSummaries
	// ProtocolUnmet is [fsm.ProtocolUnmet].
	ProtocolUnmet = fsm.ProtocolUnmet
	// ProtocolVerified is [fsm.ProtocolVerified].
	ProtocolVerified = fsm.ProtocolVerified
	// ProtocolWrongSecrets is [fsm.ProtocolWrongSecrets].
	ProtocolWrongSecrets = fsm.ProtocolWrongSecrets
	// ReasonHold is [fsm.ReasonHold].
	ReasonHold = fsm.ReasonHold
	// ReasonRelease is [fsm.ReasonRelease].
	ReasonRelease = fsm.ReasonRelease
	// RecoveryCodes is [fsm.RecoveryCodes].
	RecoveryCodes = fsm.RecoveryCodes
	// Refused is [fsm.Refused].
	Refused = fsm.Refused
	// RelatedCertificate is [fsm.RelatedCertificate].
	RelatedCertificate = fsm.RelatedCertificate
	// RelatedPackage is [fsm.RelatedPackage].
	RelatedPackage = fsm.RelatedPackage
	// RestartCommand is [fsm.RestartCommand].
	RestartCommand = fsm.RestartCommand
	// RestartKubernetes is [fsm.RestartKubernetes].
	RestartKubernetes = fsm.RestartKubernetes
	// RestartNone is [fsm.RestartNone].
	RestartNone = fsm.RestartNone
	// RestartSystemd is [fsm.RestartSystemd].
	RestartSystemd = fsm.RestartSystemd
	// RestartWebhook is [fsm.RestartWebhook].
	RestartWebhook = fsm.RestartWebhook
	// RightAES is [fsm.RightAES].
	RightAES = fsm.RightAES
	// RightCertificates is [fsm.RightCertificates].
	RightCertificates = fsm.RightCertificates
	// RightCreate is [fsm.RightCreate].
	RightCreate = fsm.RightCreate
	// RightDecrypt is [fsm.RightDecrypt].
	RightDecrypt = fsm.RightDecrypt
	// RightDelete is [fsm.RightDelete].
	RightDelete = fsm.RightDelete
	// RightDerive is [fsm.RightDerive].
	RightDerive = fsm.RightDerive
	// RightHMAC is [fsm.RightHMAC].
	RightHMAC = fsm.RightHMAC
	// RightRename is [fsm.RightRename].
	RightRename = fsm.RightRename
	// RightSign is [fsm.RightSign].
	RightSign = fsm.RightSign
	// RightSingleCopies is [fsm.RightSingleCopies].
	RightSingleCopies = fsm.RightSingleCopies
	// RightWrap is [fsm.RightWrap].
	RightWrap = fsm.RightWrap
	// SecondFactors is [fsm.SecondFactors].
	SecondFactors = fsm.SecondFactors
	// SecretKey is [fsm.SecretKey].
	SecretKey = fsm.SecretKey
	// SecurityOfficer is [fsm.SecurityOfficer].
	SecurityOfficer = fsm.SecurityOfficer
	// SelectedAccounts is [fsm.SelectedAccounts].
	SelectedAccounts = fsm.SelectedAccounts
	// Sessions is [fsm.Sessions].
	Sessions = fsm.Sessions
	// Shared is [fsm.Shared].
	Shared = fsm.Shared
	// SigningCerts is [fsm.SigningCerts].
	SigningCerts = fsm.SigningCerts
	// SigningTokens is [fsm.SigningTokens].
	SigningTokens = fsm.SigningTokens
	// Started is [fsm.Started].
	Started = fsm.Started
	// Stays is [fsm.Stays].
	Stays = fsm.Stays
	// Suspended is [fsm.Suspended].
	Suspended = fsm.Suspended
	// TestFailed is [fsm.TestFailed].
	TestFailed = fsm.TestFailed
	// TestMissing is [fsm.TestMissing].
	TestMissing = fsm.TestMissing
	// TestOpened is [fsm.TestOpened].
	TestOpened = fsm.TestOpened
	// TestVerified is [fsm.TestVerified].
	TestVerified = fsm.TestVerified
	// TurnNext is [fsm.TurnNext].
	TurnNext = fsm.TurnNext
	// TurnNow is [fsm.TurnNow].
	TurnNow = fsm.TurnNow
	// TurnSafe is [fsm.TurnSafe].
	TurnSafe = fsm.TurnSafe
	// TurnWait is [fsm.TurnWait].
	TurnWait = fsm.TurnWait
	// Uncertain is [fsm.Uncertain].
	Uncertain = fsm.Uncertain
	// Unwrappings is [fsm.Unwrappings].
	Unwrappings = fsm.Unwrappings
	// Upgrade is [fsm.Upgrade].
	Upgrade = fsm.Upgrade
	// UseCA is [fsm.UseCA].
	UseCA = fsm.UseCA
	// UseEscrow is [fsm.UseEscrow].
	UseEscrow = fsm.UseEscrow
	// UseNewCA is [fsm.UseNewCA].
	UseNewCA = fsm.UseNewCA
	// UseNewOCSP is [fsm.UseNewOCSP].
	UseNewOCSP = fsm.UseNewOCSP
	// UseNewOther is [fsm.UseNewOther].
	UseNewOther = fsm.UseNewOther
	// UseOCSP is [fsm.UseOCSP].
	UseOCSP = fsm.UseOCSP
	// UseOther is [fsm.UseOther].
	UseOther = fsm.UseOther
	// VanishedDeleted is [fsm.VanishedDeleted].
	VanishedDeleted = fsm.VanishedDeleted
	// VanishedWithNode is [fsm.VanishedWithNode].
	VanishedWithNode = fsm.VanishedWithNode
	// VanishedWithToken is [fsm.VanishedWithToken].
	VanishedWithToken = fsm.VanishedWithToken
	// Wrappings is [fsm.Wrappings].
	Wrappings = fsm.Wrappings
)

// RevocationReasons is a copy of [fsm.RevocationReasons], which never changes.
var RevocationReasons = fsm.RevocationReasons
