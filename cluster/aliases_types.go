package cluster

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// The released types of the state machine, which lives in internal/cluster/fsm. They are here for other modules; add none.

type (
	// APIToken is [fsm.APIToken].
	APIToken = fsm.APIToken
	// Acceptance is [fsm.Acceptance].
	Acceptance = fsm.Acceptance
	// Account is [fsm.Account].
	Account = fsm.Account
	// Act is [fsm.Act].
	Act = fsm.Act
	// ActKey is [fsm.ActKey].
	ActKey = fsm.ActKey
	// ActRevocation is [fsm.ActRevocation].
	ActRevocation = fsm.ActRevocation
	// Actor is [fsm.Actor].
	Actor = fsm.Actor
	// App is [fsm.App].
	App = fsm.App
	// Approval is [fsm.Approval].
	Approval = fsm.Approval
	// ApprovalState is [fsm.ApprovalState].
	ApprovalState = fsm.ApprovalState
	// Audience is [fsm.Audience].
	Audience = fsm.Audience
	// BackedUp is [fsm.BackedUp].
	BackedUp = fsm.BackedUp
	// Backup is [fsm.Backup].
	Backup = fsm.Backup
	// BackupCard is [fsm.BackupCard].
	BackupCard = fsm.BackupCard
	// BackupCards is [fsm.BackupCards].
	BackupCards = fsm.BackupCards
	// BackupPlan is [fsm.BackupPlan].
	BackupPlan = fsm.BackupPlan
	// BackupPoint is [fsm.BackupPoint].
	BackupPoint = fsm.BackupPoint
	// BackupRun is [fsm.BackupRun].
	BackupRun = fsm.BackupRun
	// BackupState is [fsm.BackupState].
	BackupState = fsm.BackupState
	// CRL is [fsm.CRL].
	CRL = fsm.CRL
	// CRLPart is [fsm.CRLPart].
	CRLPart = fsm.CRLPart
	// CRLRef is [fsm.CRLRef].
	CRLRef = fsm.CRLRef
	// CRLSettings is [fsm.CRLSettings].
	CRLSettings = fsm.CRLSettings
	// Capacity is [fsm.Capacity].
	Capacity = fsm.Capacity
	// CardShare is [fsm.CardShare].
	CardShare = fsm.CardShare
	// CarriedKey is [fsm.CarriedKey].
	CarriedKey = fsm.CarriedKey
	// CarriedSeal is [fsm.CarriedSeal].
	CarriedSeal = fsm.CarriedSeal
	// CertificateOrder is [fsm.CertificateOrder].
	CertificateOrder = fsm.CertificateOrder
	// CertificateRecord is [fsm.CertificateRecord].
	CertificateRecord = fsm.CertificateRecord
	// CertificateRecords is [fsm.CertificateRecords].
	CertificateRecords = fsm.CertificateRecords
	// CertificateSummary is [fsm.CertificateSummary].
	CertificateSummary = fsm.CertificateSummary
	// Certs is [fsm.Certs].
	Certs = fsm.Certs
	// Checkpoint is [fsm.Checkpoint].
	Checkpoint = fsm.Checkpoint
	// ClientCertificate is [fsm.ClientCertificate].
	ClientCertificate = fsm.ClientCertificate
	// ClientContact is [fsm.ClientContact].
	ClientContact = fsm.ClientContact
	// ClientCopy is [fsm.ClientCopy].
	ClientCopy = fsm.ClientCopy
	// Code is [fsm.Code].
	Code = fsm.Code
	// CodeFacts is [fsm.CodeFacts].
	CodeFacts = fsm.CodeFacts
	// Command is [fsm.Command].
	Command = fsm.Command
	// Contact is [fsm.Contact].
	Contact = fsm.Contact
	// CopiedShare is [fsm.CopiedShare].
	CopiedShare = fsm.CopiedShare
	// Copies is [fsm.Copies].
	Copies = fsm.Copies
	// Credential is [fsm.Credential].
	Credential = fsm.Credential
	// CredentialRule is [fsm.CredentialRule].
	CredentialRule = fsm.CredentialRule
	// Custodian is [fsm.Custodian].
	Custodian = fsm.Custodian
	// CustodianCard is [fsm.CustodianCard].
	CustodianCard = fsm.CustodianCard
	// Datum is [fsm.Datum].
	Datum = fsm.Datum
	// Delivery is [fsm.Delivery].
	Delivery = fsm.Delivery
	// Destination is [fsm.Destination].
	Destination = fsm.Destination
	// Destroyed is [fsm.Destroyed].
	Destroyed = fsm.Destroyed
	// Destruction is [fsm.Destruction].
	Destruction = fsm.Destruction
	// Dismissal is [fsm.Dismissal].
	Dismissal = fsm.Dismissal
	// Domain is [fsm.Domain].
	Domain = fsm.Domain
	// Drill is [fsm.Drill].
	Drill = fsm.Drill
	// DrillFailure is [fsm.DrillFailure].
	DrillFailure = fsm.DrillFailure
	// DrilledBackups is [fsm.DrilledBackups].
	DrilledBackups = fsm.DrilledBackups
	// EarlierKey is [fsm.EarlierKey].
	EarlierKey = fsm.EarlierKey
	// Edge is [fsm.Edge].
	Edge = fsm.Edge
	// Ender is [fsm.Ender].
	Ender = fsm.Ender
	// EnrollmentCode is [fsm.EnrollmentCode].
	EnrollmentCode = fsm.EnrollmentCode
	// Entry is [fsm.Entry].
	Entry = fsm.Entry
	// Error is [fsm.Error].
	Error = fsm.Error
	// Escrow is [fsm.Escrow].
	Escrow = fsm.Escrow
	// EscrowCheck is [fsm.EscrowCheck].
	EscrowCheck = fsm.EscrowCheck
	// EscrowResult is [fsm.EscrowResult].
	EscrowResult = fsm.EscrowResult
	// EscrowVerdict is [fsm.EscrowVerdict].
	EscrowVerdict = fsm.EscrowVerdict
	// Escrowed is [fsm.Escrowed].
	Escrowed = fsm.Escrowed
	// Event is [fsm.Event].
	Event = fsm.Event
	// Factors is [fsm.Factors].
	Factors = fsm.Factors
	// Fate is [fsm.Fate].
	Fate = fsm.Fate
	// Forced is [fsm.Forced].
	Forced = fsm.Forced
	// Former is [fsm.Former].
	Former = fsm.Former
	// FormerKey is [fsm.FormerKey].
	FormerKey = fsm.FormerKey
	// FormerToken is [fsm.FormerToken].
	FormerToken = fsm.FormerToken
	// FoundKey is [fsm.FoundKey].
	FoundKey = fsm.FoundKey
	// FromBackup is [fsm.FromBackup].
	FromBackup = fsm.FromBackup
	// Given is [fsm.Given].
	Given = fsm.Given
	// Gone is [fsm.Gone].
	Gone = fsm.Gone
	// GoneDatum is [fsm.GoneDatum].
	GoneDatum = fsm.GoneDatum
	// Held is [fsm.Held].
	Held = fsm.Held
	// Info is [fsm.Info].
	Info = fsm.Info
	// Inventory is [fsm.Inventory].
	Inventory = fsm.Inventory
	// Invite is [fsm.Invite].
	Invite = fsm.Invite
	// IssuedCertificate is [fsm.IssuedCertificate].
	IssuedCertificate = fsm.IssuedCertificate
	// KeyChange is [fsm.KeyChange].
	KeyChange = fsm.KeyChange
	// KeyLoss is [fsm.KeyLoss].
	KeyLoss = fsm.KeyLoss
	// KeyMarkID is [fsm.KeyMarkID].
	KeyMarkID = fsm.KeyMarkID
	// KeyNames is [fsm.KeyNames].
	KeyNames = fsm.KeyNames
	// LatestCopy is [fsm.LatestCopy].
	LatestCopy = fsm.LatestCopy
	// Lease is [fsm.Lease].
	Lease = fsm.Lease
	// Left is [fsm.Left].
	Left = fsm.Left
	// List is [fsm.List].
	List[T string | ActKey | CertificateSummary] = fsm.List[T]
	// Lock is [fsm.Lock].
	Lock = fsm.Lock
	// LostKey is [fsm.LostKey].
	LostKey = fsm.LostKey
	// LostOutbound is [fsm.LostOutbound].
	LostOutbound = fsm.LostOutbound
	// LostSetup is [fsm.LostSetup].
	LostSetup = fsm.LostSetup
	// LostSlot is [fsm.LostSlot].
	LostSlot = fsm.LostSlot
	// Machine is [fsm.Machine].
	Machine = fsm.Machine
	// MachineCertificate is [fsm.MachineCertificate].
	MachineCertificate = fsm.MachineCertificate
	// MasterKey is [fsm.MasterKey].
	MasterKey = fsm.MasterKey
	// Meta is [fsm.Meta].
	Meta = fsm.Meta
	// NewestBackup is [fsm.NewestBackup].
	NewestBackup = fsm.NewestBackup
	// Node is [fsm.Node].
	Node = fsm.Node
	// NodeStatus is [fsm.NodeStatus].
	NodeStatus = fsm.NodeStatus
	// Notice is [fsm.Notice].
	Notice = fsm.Notice
	// NoticeRecipient is [fsm.NoticeRecipient].
	NoticeRecipient = fsm.NoticeRecipient
	// Notices is [fsm.Notices].
	Notices = fsm.Notices
	// Objects is [fsm.Objects].
	Objects = fsm.Objects
	// Officer is [fsm.Officer].
	Officer = fsm.Officer
	// Package is [fsm.Package].
	Package = fsm.Package
	// Pair is [fsm.Pair].
	Pair = fsm.Pair
	// Partition is [fsm.Partition].
	Partition = fsm.Partition
	// Passkey is [fsm.Passkey].
	Passkey = fsm.Passkey
	// PastIdentity is [fsm.PastIdentity].
	PastIdentity = fsm.PastIdentity
	// Pending is [fsm.Pending].
	Pending = fsm.Pending
	// PendingAPIToken is [fsm.PendingAPIToken].
	PendingAPIToken = fsm.PendingAPIToken
	// Permission is [fsm.Permission].
	Permission = fsm.Permission
	// Policy is [fsm.Policy].
	Policy = fsm.Policy
	// PolicyAct is [fsm.PolicyAct].
	PolicyAct = fsm.PolicyAct
	// Preview is [fsm.Preview].
	Preview = fsm.Preview
	// Receipt is [fsm.Receipt].
	Receipt = fsm.Receipt
	// Recheck is [fsm.Recheck].
	Recheck = fsm.Recheck
	// Recipient is [fsm.Recipient].
	Recipient = fsm.Recipient
	// RecoveryCode is [fsm.RecoveryCode].
	RecoveryCode = fsm.RecoveryCode
	// Refusal is [fsm.Refusal].
	Refusal = fsm.Refusal
	// RefusedOrder is [fsm.RefusedOrder].
	RefusedOrder = fsm.RefusedOrder
	// RemovedCertificate is [fsm.RemovedCertificate].
	RemovedCertificate = fsm.RemovedCertificate
	// Requirement is [fsm.Requirement].
	Requirement = fsm.Requirement
	// ResealedTOTP is [fsm.ResealedTOTP].
	ResealedTOTP = fsm.ResealedTOTP
	// Restart is [fsm.Restart].
	Restart = fsm.Restart
	// Restored is [fsm.Restored].
	Restored = fsm.Restored
	// Restorers is [fsm.Restorers].
	Restorers = fsm.Restorers
	// Restoring is [fsm.Restoring].
	Restoring = fsm.Restoring
	// Restrictions is [fsm.Restrictions].
	Restrictions = fsm.Restrictions
	// Reviewer is [fsm.Reviewer].
	Reviewer = fsm.Reviewer
	// Revocation is [fsm.Revocation].
	Revocation = fsm.Revocation
	// Right is [fsm.Right].
	Right = fsm.Right
	// RoleGrant is [fsm.RoleGrant].
	RoleGrant = fsm.RoleGrant
	// Rollback is [fsm.Rollback].
	Rollback = fsm.Rollback
	// Run is [fsm.Run].
	Run = fsm.Run
	// Saved is [fsm.Saved].
	Saved = fsm.Saved
	// Scope is [fsm.Scope].
	Scope = fsm.Scope
	// SealedDomain is [fsm.SealedDomain].
	SealedDomain = fsm.SealedDomain
	// Seat is [fsm.Seat].
	Seat = fsm.Seat
	// SeatState is [fsm.SeatState].
	SeatState = fsm.SeatState
	// Settings is [fsm.Settings].
	Settings = fsm.Settings
	// Share is [fsm.Share].
	Share = fsm.Share
	// Signature is [fsm.Signature].
	Signature = fsm.Signature
	// Signed is [fsm.Signed].
	Signed = fsm.Signed
	// SignedCRL is [fsm.SignedCRL].
	SignedCRL = fsm.SignedCRL
	// SignedKey is [fsm.SignedKey].
	SignedKey = fsm.SignedKey
	// Signer is [fsm.Signer].
	Signer = fsm.Signer
	// SigningClient is [fsm.SigningClient].
	SigningClient = fsm.SigningClient
	// Slot is [fsm.Slot].
	Slot = fsm.Slot
	// SlotShare is [fsm.SlotShare].
	SlotShare = fsm.SlotShare
	// SpareSeal is [fsm.SpareSeal].
	SpareSeal = fsm.SpareSeal
	// Split is [fsm.Split].
	Split = fsm.Split
	// State is [fsm.State].
	State = fsm.State
	// Stolen is [fsm.Stolen].
	Stolen = fsm.Stolen
	// StolenKey is [fsm.StolenKey].
	StolenKey = fsm.StolenKey
	// StoredAt is [fsm.StoredAt].
	StoredAt = fsm.StoredAt
	// StoredBackup is [fsm.StoredBackup].
	StoredBackup = fsm.StoredBackup
	// SyncPolicy is [fsm.SyncPolicy].
	SyncPolicy = fsm.SyncPolicy
	// TOTP is [fsm.TOTP].
	TOTP = fsm.TOTP
	// Tested is [fsm.Tested].
	Tested = fsm.Tested
	// Trip is [fsm.Trip].
	Trip = fsm.Trip
	// Trips is [fsm.Trips].
	Trips = fsm.Trips
	// Turn is [fsm.Turn].
	Turn = fsm.Turn
	// Unmet is [fsm.Unmet].
	Unmet = fsm.Unmet
	// Vacancy is [fsm.Vacancy].
	Vacancy = fsm.Vacancy
	// Vanished is [fsm.Vanished].
	Vanished = fsm.Vanished
	// Views is [fsm.Views].
	Views = fsm.Views
	// Vote is [fsm.Vote].
	Vote = fsm.Vote
	// Wrapping is [fsm.Wrapping].
	Wrapping = fsm.Wrapping
	// WrappingKey is [fsm.WrappingKey].
	WrappingKey = fsm.WrappingKey
)
