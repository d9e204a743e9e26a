package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// CheckConditions refuses a command that takes more than its permission, as far as the State tells that without a trial. It runs
// before policies are checked, so that nobody requests or approves a command that would be refused.
func CheckConditions(cmd commands.Command, s *state.State, m model.Meta) error {
	switch c := cmd.(type) {
	case *commands.AddCertificate:
		return addCertificateAllowed(c, s, m)
	case *commands.AddInvite:
		return s.RefuseIfOffline()
	case *commands.AddPasskey:
		return addPasskeyAllowed(c, s, m)
	case *commands.AdmitSeat:
		return admitSeatAllowed(c, s)
	case *commands.AdoptPolicySet:
		return adoptPolicySetAllowed(c, s)
	case *commands.BindAccount:
		return bindAccountAllowed(c, s, m)
	case *commands.ChangeClient:
		return changeClientAllowed(c, s, m)
	case *commands.ConfirmCRL:
		return confirmCRLAllowed(c, s)
	case *commands.ConfirmLoss:
		return confirmLossAllowed(c, s, m)
	case *commands.CreateAPIToken:
		return createAPITokenAllowed(c, s, m)
	case *commands.DestroyKey:
		return destroyKeyAllowed(c, s, m)
	case *commands.ExtendLease:
		return s.CheckLease(c.ID, m)
	case *commands.IssueClientCode:
		return issueClientCodeAllowed(c, s, m)
	case *commands.LeavePolicySet:
		return leavePolicySetAllowed(c, s)
	case *commands.OpenExport:
		return openExportAllowed(c, s, m)
	case *commands.OpenClient:
		return openClientAllowed(c, s, m)
	case *commands.PutAccount:
		return putAccountAllowed(c, s, m)
	case *commands.PutApp:
		return putAppAllowed(c, s, m)
	case *commands.PutSplit:
		return s.CheckDisclosure(c.Slot)
	case *commands.ReleaseLease:
		return s.CheckLease(c.ID, m)
	case *commands.ReopenClient:
		return reopenClientAllowed(c, s, m)
	case *commands.ResetPassword:
		return linkAllowed(c.Link, s)
	case *commands.RevokeCertificate:
		return revokeCertificateAllowed(c, s)
	case *commands.SetCRL:
		return setCRLAllowed(c, s, m)
	case *commands.SetFirstKey:
		return setFirstKeyAllowed(c, s, m)
	case *commands.SetPurpose:
		return setPurposeAllowed(c, s, m)
	case *commands.SetSettings:
		return s.CheckLease(c.Lease, m) // before the version is compared: who has lost the lease is told who has it
	case *commands.SetTOTP:
		return checkLocal(s, c.Name)
	}
	return nil
}
