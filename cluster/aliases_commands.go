package cluster

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// The released commands of the state machine, which lives in internal/cluster/fsm. They are here for other modules; add none.

type (
	// AbandonKey is [fsm.AbandonKey].
	AbandonKey = fsm.AbandonKey
	// AcceptKey is [fsm.AcceptKey].
	AcceptKey = fsm.AcceptKey
	// ActivateMaster is [fsm.ActivateMaster].
	ActivateMaster = fsm.ActivateMaster
	// AddCertificate is [fsm.AddCertificate].
	AddCertificate = fsm.AddCertificate
	// AddCustodianCard is [fsm.AddCustodianCard].
	AddCustodianCard = fsm.AddCustodianCard
	// AddInvite is [fsm.AddInvite].
	AddInvite = fsm.AddInvite
	// AddMaster is [fsm.AddMaster].
	AddMaster = fsm.AddMaster
	// AddPasskey is [fsm.AddPasskey].
	AddPasskey = fsm.AddPasskey
	// AddSigningClient is [fsm.AddSigningClient].
	AddSigningClient = fsm.AddSigningClient
	// AdmitNode is [fsm.AdmitNode].
	AdmitNode = fsm.AdmitNode
	// AdmitSeat is [fsm.AdmitSeat].
	AdmitSeat = fsm.AdmitSeat
	// Approve is [fsm.Approve].
	Approve = fsm.Approve
	// BeginAct is [fsm.BeginAct].
	BeginAct = fsm.BeginAct
	// BringReceipt is [fsm.BringReceipt].
	BringReceipt = fsm.BringReceipt
	// CarrySeat is [fsm.CarrySeat].
	CarrySeat = fsm.CarrySeat
	// CertifyUnder is [fsm.CertifyUnder].
	CertifyUnder = fsm.CertifyUnder
	// ChangeSigningClient is [fsm.ChangeSigningClient].
	ChangeSigningClient = fsm.ChangeSigningClient
	// ConfirmCRL is [fsm.ConfirmCRL].
	ConfirmCRL = fsm.ConfirmCRL
	// ConfirmDeletions is [fsm.ConfirmDeletions].
	ConfirmDeletions = fsm.ConfirmDeletions
	// ConfirmLoss is [fsm.ConfirmLoss].
	ConfirmLoss = fsm.ConfirmLoss
	// ConnectNode is [fsm.ConnectNode].
	ConnectNode = fsm.ConnectNode
	// CreateAPIToken is [fsm.CreateAPIToken].
	CreateAPIToken = fsm.CreateAPIToken
	// CreateCluster is [fsm.CreateCluster].
	CreateCluster = fsm.CreateCluster
	// DestroyKey is [fsm.DestroyKey].
	DestroyKey = fsm.DestroyKey
	// DismissItem is [fsm.DismissItem].
	DismissItem = fsm.DismissItem
	// DropEscrowed is [fsm.DropEscrowed].
	DropEscrowed = fsm.DropEscrowed
	// EndAct is [fsm.EndAct].
	EndAct = fsm.EndAct
	// EndSessions is [fsm.EndSessions].
	EndSessions = fsm.EndSessions
	// EnrollClient is [fsm.EnrollClient].
	EnrollClient = fsm.EnrollClient
	// ExtendLease is [fsm.ExtendLease].
	ExtendLease = fsm.ExtendLease
	// FinishRestore is [fsm.FinishRestore].
	FinishRestore = fsm.FinishRestore
	// FollowDeletion is [fsm.FollowDeletion].
	FollowDeletion = fsm.FollowDeletion
	// ForceRule is [fsm.ForceRule].
	ForceRule = fsm.ForceRule
	// ForgetDestroyed is [fsm.ForgetDestroyed].
	ForgetDestroyed = fsm.ForgetDestroyed
	// ForgetSlot is [fsm.ForgetSlot].
	ForgetSlot = fsm.ForgetSlot
	// FreezeKey is [fsm.FreezeKey].
	FreezeKey = fsm.FreezeKey
	// HandOverCard is [fsm.HandOverCard].
	HandOverCard = fsm.HandOverCard
	// ImportCRL is [fsm.ImportCRL].
	ImportCRL = fsm.ImportCRL
	// IssueClientCode is [fsm.IssueClientCode].
	IssueClientCode = fsm.IssueClientCode
	// KeepCertificate is [fsm.KeepCertificate].
	KeepCertificate = fsm.KeepCertificate
	// KeepKeys is [fsm.KeepKeys].
	KeepKeys = fsm.KeepKeys
	// LeaveSlot is [fsm.LeaveSlot].
	LeaveSlot = fsm.LeaveSlot
	// OrderCertificate is [fsm.OrderCertificate].
	OrderCertificate = fsm.OrderCertificate
	// ProtectBackups is [fsm.ProtectBackups].
	ProtectBackups = fsm.ProtectBackups
	// PutAccount is [fsm.PutAccount].
	PutAccount = fsm.PutAccount
	// PutApp is [fsm.PutApp].
	PutApp = fsm.PutApp
	// PutBackupCard is [fsm.PutBackupCard].
	PutBackupCard = fsm.PutBackupCard
	// PutCustodian is [fsm.PutCustodian].
	PutCustodian = fsm.PutCustodian
	// PutEscrowed is [fsm.PutEscrowed].
	PutEscrowed = fsm.PutEscrowed
	// PutSeat is [fsm.PutSeat].
	PutSeat = fsm.PutSeat
	// PutSplit is [fsm.PutSplit].
	PutSplit = fsm.PutSplit
	// RecordAct is [fsm.RecordAct].
	RecordAct = fsm.RecordAct
	// RecordDrill is [fsm.RecordDrill].
	RecordDrill = fsm.RecordDrill
	// RecordIssued is [fsm.RecordIssued].
	RecordIssued = fsm.RecordIssued
	// RecordNote is [fsm.RecordNote].
	RecordNote = fsm.RecordNote
	// RecordNotices is [fsm.RecordNotices].
	RecordNotices = fsm.RecordNotices
	// RecordPackage is [fsm.RecordPackage].
	RecordPackage = fsm.RecordPackage
	// RecordReceipt is [fsm.RecordReceipt].
	RecordReceipt = fsm.RecordReceipt
	// RefusePackage is [fsm.RefusePackage].
	RefusePackage = fsm.RefusePackage
	// Reject is [fsm.Reject].
	Reject = fsm.Reject
	// ReleaseKeys is [fsm.ReleaseKeys].
	ReleaseKeys = fsm.ReleaseKeys
	// ReleaseLease is [fsm.ReleaseLease].
	ReleaseLease = fsm.ReleaseLease
	// RemoveAccount is [fsm.RemoveAccount].
	RemoveAccount = fsm.RemoveAccount
	// RemoveApp is [fsm.RemoveApp].
	RemoveApp = fsm.RemoveApp
	// RemoveBackupCard is [fsm.RemoveBackupCard].
	RemoveBackupCard = fsm.RemoveBackupCard
	// RemoveCustodianCard is [fsm.RemoveCustodianCard].
	RemoveCustodianCard = fsm.RemoveCustodianCard
	// RemoveDestination is [fsm.RemoveDestination].
	RemoveDestination = fsm.RemoveDestination
	// RemoveFactor is [fsm.RemoveFactor].
	RemoveFactor = fsm.RemoveFactor
	// RemoveInvite is [fsm.RemoveInvite].
	RemoveInvite = fsm.RemoveInvite
	// RemoveMaster is [fsm.RemoveMaster].
	RemoveMaster = fsm.RemoveMaster
	// RemoveNode is [fsm.RemoveNode].
	RemoveNode = fsm.RemoveNode
	// RemovePolicy is [fsm.RemovePolicy].
	RemovePolicy = fsm.RemovePolicy
	// RemoveRecipient is [fsm.RemoveRecipient].
	RemoveRecipient = fsm.RemoveRecipient
	// RemoveSeat is [fsm.RemoveSeat].
	RemoveSeat = fsm.RemoveSeat
	// RemoveSplit is [fsm.RemoveSplit].
	RemoveSplit = fsm.RemoveSplit
	// RenewClient is [fsm.RenewClient].
	RenewClient = fsm.RenewClient
	// ReplaceIdentity is [fsm.ReplaceIdentity].
	ReplaceIdentity = fsm.ReplaceIdentity
	// ReplaceOwner is [fsm.ReplaceOwner].
	ReplaceOwner = fsm.ReplaceOwner
	// ReportBackedUp is [fsm.ReportBackedUp].
	ReportBackedUp = fsm.ReportBackedUp
	// ReportBackups is [fsm.ReportBackups].
	ReportBackups = fsm.ReportBackups
	// ReportContacts is [fsm.ReportContacts].
	ReportContacts = fsm.ReportContacts
	// ReportCopies is [fsm.ReportCopies].
	ReportCopies = fsm.ReportCopies
	// ReportData is [fsm.ReportData].
	ReportData = fsm.ReportData
	// ReportDestroyed is [fsm.ReportDestroyed].
	ReportDestroyed = fsm.ReportDestroyed
	// ReportEscrowed is [fsm.ReportEscrowed].
	ReportEscrowed = fsm.ReportEscrowed
	// ReportFactor is [fsm.ReportFactor].
	ReportFactor = fsm.ReportFactor
	// ReportKeyAgain is [fsm.ReportKeyAgain].
	ReportKeyAgain = fsm.ReportKeyAgain
	// ReportKeys is [fsm.ReportKeys].
	ReportKeys = fsm.ReportKeys
	// ReportLock is [fsm.ReportLock].
	ReportLock = fsm.ReportLock
	// ReportOrders is [fsm.ReportOrders].
	ReportOrders = fsm.ReportOrders
	// ReportRollback is [fsm.ReportRollback].
	ReportRollback = fsm.ReportRollback
	// ReportRun is [fsm.ReportRun].
	ReportRun = fsm.ReportRun
	// ReportSeat is [fsm.ReportSeat].
	ReportSeat = fsm.ReportSeat
	// ReportSigned is [fsm.ReportSigned].
	ReportSigned = fsm.ReportSigned
	// ReportTested is [fsm.ReportTested].
	ReportTested = fsm.ReportTested
	// ReportUnmet is [fsm.ReportUnmet].
	ReportUnmet = fsm.ReportUnmet
	// RequestApproval is [fsm.RequestApproval].
	RequestApproval = fsm.RequestApproval
	// ReserveCRL is [fsm.ReserveCRL].
	ReserveCRL = fsm.ReserveCRL
	// ResetPassword is [fsm.ResetPassword].
	ResetPassword = fsm.ResetPassword
	// RestoreKeys is [fsm.RestoreKeys].
	RestoreKeys = fsm.RestoreKeys
	// ResumeSigningClient is [fsm.ResumeSigningClient].
	ResumeSigningClient = fsm.ResumeSigningClient
	// RetireIdentity is [fsm.RetireIdentity].
	RetireIdentity = fsm.RetireIdentity
	// RevokeAPIToken is [fsm.RevokeAPIToken].
	RevokeAPIToken = fsm.RevokeAPIToken
	// RevokeCertificate is [fsm.RevokeCertificate].
	RevokeCertificate = fsm.RevokeCertificate
	// RevokeSigningClient is [fsm.RevokeSigningClient].
	RevokeSigningClient = fsm.RevokeSigningClient
	// SetBackupPlan is [fsm.SetBackupPlan].
	SetBackupPlan = fsm.SetBackupPlan
	// SetCRL is [fsm.SetCRL].
	SetCRL = fsm.SetCRL
	// SetDestination is [fsm.SetDestination].
	SetDestination = fsm.SetDestination
	// SetDomain is [fsm.SetDomain].
	SetDomain = fsm.SetDomain
	// SetEscrowSlot is [fsm.SetEscrowSlot].
	SetEscrowSlot = fsm.SetEscrowSlot
	// SetIsolation is [fsm.SetIsolation].
	SetIsolation = fsm.SetIsolation
	// SetLevel is [fsm.SetLevel].
	SetLevel = fsm.SetLevel
	// SetNode is [fsm.SetNode].
	SetNode = fsm.SetNode
	// SetPartition is [fsm.SetPartition].
	SetPartition = fsm.SetPartition
	// SetPassword is [fsm.SetPassword].
	SetPassword = fsm.SetPassword
	// SetPolicy is [fsm.SetPolicy].
	SetPolicy = fsm.SetPolicy
	// SetPurpose is [fsm.SetPurpose].
	SetPurpose = fsm.SetPurpose
	// SetRecipient is [fsm.SetRecipient].
	SetRecipient = fsm.SetRecipient
	// SetRecoveryCode is [fsm.SetRecoveryCode].
	SetRecoveryCode = fsm.SetRecoveryCode
	// SetRotation is [fsm.SetRotation].
	SetRotation = fsm.SetRotation
	// SetSettings is [fsm.SetSettings].
	SetSettings = fsm.SetSettings
	// SetSync is [fsm.SetSync].
	SetSync = fsm.SetSync
	// SetTOTP is [fsm.SetTOTP].
	SetTOTP = fsm.SetTOTP
	// SetTrust is [fsm.SetTrust].
	SetTrust = fsm.SetTrust
	// SetVote is [fsm.SetVote].
	SetVote = fsm.SetVote
	// SetWrappingKey is [fsm.SetWrappingKey].
	SetWrappingKey = fsm.SetWrappingKey
	// SettleStolen is [fsm.SettleStolen].
	SettleStolen = fsm.SettleStolen
	// SignAudit is [fsm.SignAudit].
	SignAudit = fsm.SignAudit
	// StageCRL is [fsm.StageCRL].
	StageCRL = fsm.StageCRL
	// StoreCRL is [fsm.StoreCRL].
	StoreCRL = fsm.StoreCRL
	// TakeLease is [fsm.TakeLease].
	TakeLease = fsm.TakeLease
	// TakeOverLease is [fsm.TakeOverLease].
	TakeOverLease = fsm.TakeOverLease
	// TakeTurn is [fsm.TakeTurn].
	TakeTurn = fsm.TakeTurn
	// UnlockAccount is [fsm.UnlockAccount].
	UnlockAccount = fsm.UnlockAccount
	// Withdraw is [fsm.Withdraw].
	Withdraw = fsm.Withdraw
	// WithdrawDestruction is [fsm.WithdrawDestruction].
	WithdrawDestruction = fsm.WithdrawDestruction
)
