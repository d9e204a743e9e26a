package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// apply makes the change of a command in s, a shallow copy that it may change but whose maps and slices it must not. After an error,
// the copy is thrown away. The command stays as it is: authorization applies it, too.
//
// The result must be the same on every node for all time. So it depends only on the State and the Meta, and on no clock, randomness,
// file, order of a map, or library whose verdict may differ between versions.
func apply(cmd commands.Command, s *state.State, m model.Meta) error {
	switch c := cmd.(type) {
	case *commands.AbandonKey:
		return applyAbandonKey(c, s, m)
	case *commands.AcceptKey:
		return applyAcceptKey(c, s, m)
	case *commands.AcceptRisk:
		return applyAcceptRisk(c, s, m)
	case *commands.ActivateMaster:
		return applyActivateMaster(c, s, m)
	case *commands.AddCertificate:
		return applyAddCertificate(c, s, m)
	case *commands.AddCustodianCard:
		return applyAddCustodianCard(c, s, m)
	case *commands.AddInvite:
		return applyAddInvite(c, s, m)
	case *commands.AddMaster:
		return applyAddMaster(c, s, m)
	case *commands.AddPasskey:
		return applyAddPasskey(c, s, m)
	case *commands.AddClient:
		return applyAddClient(c, s, m)
	case *commands.AdmitNode:
		return applyAdmitNode(c, s, m)
	case *commands.AdmitSeat:
		return applyAdmitSeat(c, s)
	case *commands.AdoptExported:
		return applyAdoptExported(c, s, m)
	case *commands.AdoptPolicySet:
		return applyAdoptPolicySet(c, s, m)
	case *commands.Approve:
		return applyApprove(c, s, m)
	case *commands.BeginAct:
		return applyBeginAct(c, s, m)
	case *commands.BindAccount:
		return applyBindAccount(c, s, m)
	case *commands.BringReceipt:
		return applyBringReceipt(c, s, m)
	case *commands.CarryBackup:
		return applyCarryBackup(c, s, m)
	case *commands.CarrySeat:
		return applyCarrySeat(c, s, m)
	case *commands.CertifyUnder:
		return applyCertifyUnder(c, s, m)
	case *commands.ChangeClient:
		return applyChangeClient(c, s)
	case *commands.CloseExport:
		return applyCloseExport(c, s, m)
	case *commands.CloseClient:
		return applyCloseClient(c, s, m)
	case *commands.ConfirmCRL:
		return applyConfirmCRL(c, s, m)
	case *commands.ConfirmDeletions:
		return applyConfirmDeletions(c, s, m)
	case *commands.ConfirmLoss:
		return applyConfirmLoss(c, s, m)
	case *commands.ConnectNode:
		return applyConnectNode(c, s, m)
	case *commands.CreateAPIToken:
		return applyCreateAPIToken(c, s, m)
	case *commands.CreateCluster:
		return applyCreateCluster(c, s, m)
	case *commands.DestroyKey:
		return applyDestroyKey(c, s, m)
	case *commands.DismissItem:
		return applyDismissItem(c, s, m)
	case *commands.DropEscrowed:
		return applyDropEscrowed(c, s)
	case *commands.EndAct:
		return applyEndAct(c, s, m)
	case *commands.EndPeriod:
		return applyEndPeriod(c, s, m)
	case *commands.EndSessions:
		return applyEndSessions(c, s, m)
	case *commands.EnrollClient:
		return applyEnrollClient(c, s, m)
	case *commands.ExpectKeys:
		return applyExpectKeys(c, s, m)
	case *commands.ExtendLease:
		return applyExtendLease(s, m)
	case *commands.FinishRestore:
		return applyFinishRestore(s, m)
	case *commands.FollowDeletion:
		return applyFollowDeletion(c, s, m)
	case *commands.ForceRule:
		return applyForceRule(c, s, m)
	case *commands.ForgetCarried:
		return applyForgetCarried(c, s)
	case *commands.ForgetDestroyed:
		return applyForgetDestroyed(c, s)
	case *commands.ForgetSlot:
		return applyForgetSlot(c, s, m)
	case *commands.FreezeKey:
		return applyFreezeKey(c, s, m)
	case *commands.HandOverCard:
		return applyHandOverCard(c, s, m)
	case *commands.ImportCRL:
		return applyImportCRL(c, s, m)
	case *commands.IssueClientCode:
		return applyIssueClientCode(c, s, m)
	case *commands.KeepCertificate:
		return applyKeepCertificate(c, s, m)
	case *commands.KeepKeys:
		return applyKeepKeys(c, s, m)
	case *commands.LapseRisk:
		return applyLapseRisk(c, s)
	case *commands.LeavePolicySet:
		return applyLeavePolicySet(c, s)
	case *commands.LeaveSlot:
		return applyLeaveSlot(c, s, m)
	case *commands.OpenExport:
		return applyOpenExport(c, s, m)
	case *commands.OpenClient:
		return applyOpenClient(c, s, m)
	case *commands.OrderAttributes:
		return applyOrderAttributes(c, s, m)
	case *commands.OrderCertificate:
		return applyOrderCertificate(c, s, m)
	case *commands.ProtectBackups:
		return applyProtectBackups(c, s, m)
	case *commands.PutAccount:
		return applyPutAccount(c, s, m)
	case *commands.PutApp:
		return applyPutApp(c, s, m)
	case *commands.PutBackupCard:
		return applyPutBackupCard(c, s, m)
	case *commands.PutCustodian:
		return applyPutCustodian(c, s, m)
	case *commands.PutEscrowed:
		return applyPutEscrowed(c, s, m)
	case *commands.PutSeat:
		return applyPutSeat(c, s, m)
	case *commands.PutSplit:
		return applyPutSplit(c, s, m)
	case *commands.RecordAct:
		return applyRecordAct(c, s, m)
	case *commands.RecordDrill:
		return applyRecordDrill(c, s, m)
	case *commands.RecordImportKey:
		return applyRecordImportKey(c, s, m)
	case *commands.RecordIssued:
		return applyRecordIssued(c, s, m)
	case *commands.RecordNote:
		return applyRecordNote(c, s, m)
	case *commands.RecordNotices:
		return applyRecordNotices(c, s)
	case *commands.RecordPackage:
		return applyRecordPackage(c, s, m)
	case *commands.RecordReceipt:
		return applyRecordReceipt(c, s, m)
	case *commands.RefusePackage:
		return applyRefusePackage(c, s, m)
	case *commands.Reject:
		return applyReject(c, s, m)
	case *commands.ReleaseKeys:
		return applyReleaseKeys(c, s, m)
	case *commands.ReleaseLease:
		return applyReleaseLease(s, m)
	case *commands.RelockOfficers:
		return applyRelockOfficers(c, s, m)
	case *commands.RemoveAccount:
		return applyRemoveAccount(c, s, m)
	case *commands.RemoveApp:
		return applyRemoveApp(c, s, m)
	case *commands.RemoveBackupCard:
		return applyRemoveBackupCard(c, s)
	case *commands.RemoveCustodianCard:
		return applyRemoveCustodianCard(c, s, m)
	case *commands.RemoveDestination:
		return applyRemoveDestination(c, s)
	case *commands.RemoveFactor:
		return applyRemoveFactor(c, s, m)
	case *commands.RemoveInvite:
		return applyRemoveInvite(c, s)
	case *commands.RemoveMaster:
		return applyRemoveMaster(c, s)
	case *commands.RemoveNode:
		return applyRemoveNode(c, s, m)
	case *commands.RemovePolicy:
		return applyRemovePolicy(c, s)
	case *commands.RemoveProvider:
		return applyRemoveProvider(s, m)
	case *commands.RemoveRecipient:
		return applyRemoveRecipient(c, s)
	case *commands.RemoveSeat:
		return applyRemoveSeat(c, s, m)
	case *commands.RemoveSplit:
		return applyRemoveSplit(c, s)
	case *commands.RenewClient:
		return applyRenewClient(c, s, m)
	case *commands.ReplaceIdentity:
		return applyReplaceIdentity(c, s, m)
	case *commands.ReplaceOwner:
		return applyReplaceOwner(c, s)
	case *commands.ReportAgent:
		return applyReportAgent(c, s, m)
	case *commands.ReportBackedUp:
		return applyReportBackedUp(c, s, m)
	case *commands.ReportBackups:
		return applyReportBackups(c, s, m)
	case *commands.ReportCRL:
		return applyReportCRL(c, s)
	case *commands.ReportContacts:
		return applyReportContacts(c, s, m)
	case *commands.ReportCopies:
		return applyReportCopies(c, s, m)
	case *commands.ReportData:
		return applyReportData(c, s, m)
	case *commands.ReportDestroyed:
		return applyReportDestroyed(c, s, m)
	case *commands.ReportEscrowed:
		return applyReportEscrowed(c, s, m)
	case *commands.ReportFactor:
		return applyReportFactor(c, s)
	case *commands.ReportGroups:
		return applyReportGroups(c, s, m)
	case *commands.ReportImportKeys:
		return applyReportImportKeys(c, s, m)
	case *commands.ReportKeyAgain:
		return applyReportKeyAgain(c, s)
	case *commands.ReportKeys:
		return applyReportKeys(c, s, m)
	case *commands.ReportLock:
		return applyReportLock(c, s, m)
	case *commands.ReportOrders:
		return applyReportOrders(c, s, m)
	case *commands.ReportProved:
		return applyReportProved(c, s, m)
	case *commands.ReportReturn:
		return applyReportReturn(c, s, m)
	case *commands.ReportRollback:
		return applyReportRollback(c, s, m)
	case *commands.ReportRun:
		return applyReportRun(c, s, m)
	case *commands.ReportSeat:
		return applyReportSeat(c, s, m)
	case *commands.ReportSigned:
		return applyReportSigned(c, s, m)
	case *commands.ReportTested:
		return applyReportTested(c, s, m)
	case *commands.ReportUnmet:
		return applyReportUnmet(c, s, m)
	case *commands.ReportUses:
		return applyReportUses(c, s, m)
	case *commands.RequestApproval:
		return applyRequestApproval(c, s, m)
	case *commands.ReserveCRL:
		return applyReserveCRL(c, s, m)
	case *commands.ResetPassword:
		return applyResetPassword(c, s, m)
	case *commands.RestoreKeys:
		return applyRestoreKeys(c, s, m)
	case *commands.ReopenClient:
		return applyReopenClient(c, s)
	case *commands.RetireIdentity:
		return applyRetireIdentity(c, s, m)
	case *commands.RevokeAPIToken:
		return applyRevokeAPIToken(c, s, m)
	case *commands.RevokeCertificate:
		return applyRevokeCertificate(c, s, m)
	case *commands.RevokeClient:
		return applyRevokeClient(c, s, m)
	case *commands.SetBackupPlan:
		return applySetBackupPlan(c, s)
	case *commands.SetCRL:
		return applySetCRL(c, s)
	case *commands.SetDestination:
		return applySetDestination(c, s, m)
	case *commands.SetDomain:
		return applySetDomain(c, s, m)
	case *commands.SetEscrowSlot:
		return applySetEscrowSlot(c, s, m)
	case *commands.SetIsolation:
		return applySetIsolation(c, s)
	case *commands.SetLevel:
		return applySetLevel(c, s)
	case *commands.SetNode:
		return applySetNode(c, s, m)
	case *commands.SetSlotSettings:
		return applySetSlotSettings(c, s, m)
	case *commands.SetFirstKey:
		return applySetFirstKey(c, s)
	case *commands.SetPassword:
		return applySetPassword(c, s, m)
	case *commands.SetPolicy:
		return applySetPolicy(c, s, m)
	case *commands.SetProvider:
		return applySetProvider(c, s, m)
	case *commands.SetPurpose:
		return applySetPurpose(c, s, m)
	case *commands.SetRecipient:
		return applySetRecipient(c, s, m)
	case *commands.SetRecoveryCode:
		return applySetRecoveryCode(c, s, m)
	case *commands.SetRotation:
		return applySetRotation(c, s, m)
	case *commands.SetSettings:
		return applySetSettings(c, s, m)
	case *commands.SetSync:
		return applySetSync(c, s, m)
	case *commands.SetTOTP:
		return applySetTOTP(c, s, m)
	case *commands.SetTrust:
		return applySetTrust(c, s, m)
	case *commands.SetVote:
		return applySetVote(c, s)
	case *commands.SetWrappingKey:
		return applySetWrappingKey(c, s, m)
	case *commands.SettleStolen:
		return applySettleStolen(c, s, m)
	case *commands.SignAudit:
		return applySignAudit(c, s, m)
	case *commands.StageCRL:
		return applyStageCRL(c, s, m)
	case *commands.StoreCRL:
		return applyStoreCRL(c, s, m)
	case *commands.TakeLease:
		return applyTakeLease(c, s, m)
	case *commands.TakeOverLease:
		return applyTakeOverLease(c, s, m)
	case *commands.TakeTurn:
		return applyTakeTurn(c, s, m)
	case *commands.UnlockAccount:
		return applyUnlockAccount(c, s, m)
	case *commands.UnwatchCRL:
		return applyUnwatchCRL(c, s)
	case *commands.WatchCRL:
		return applyWatchCRL(c, s)
	case *commands.Withdraw:
		return applyWithdraw(c, s, m)
	case *commands.WithdrawRisk:
		return applyWithdrawRisk(c, s)
	case *commands.WithdrawDestruction:
		return applyWithdrawDestruction(c, s)
	}
	panic("fsm: the command " + cmd.Kind() + " has no effect")
}

// checkConditions refuses a command that takes more than its permission, depending on what it changes. It runs before policies are checked,
// so that nobody approves a command that would be refused.
func checkConditions(cmd commands.Command, s *state.State, m model.Meta) error {
	switch c := cmd.(type) { // these try their change on a copy of s
	case *commands.AddClient:
		return addClientAllowed(c, s, m)
	case *commands.AdoptPolicySet:
		return adoptPolicySetAllowed(c, s, m)
	case *commands.BeginAct:
		return beginActAllowed(c, s, m)
	case *commands.SetPolicy:
		return setPolicyAllowed(c, s, m)
	}
	return rules.CheckConditions(cmd, s, m)
}
