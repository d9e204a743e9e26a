package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// CheckConditions refuses a command that takes more than its permission, as far as the State tells that without a trial.
func CheckConditions(cmd commands.Command, s *state.State, m model.Meta) error {
	switch c := cmd.(type) {
	case *commands.AddCertificate:
		return addCertificateAllowed(c, s, m)
	case *commands.AddInvite:
		return addInviteAllowed(c, s, m)
	case *commands.AddPasskey:
		return addPasskeyAllowed(c, s, m)
	case *commands.AdmitSeat:
		return admitSeatAllowed(c, s, m)
	case *commands.AdoptPolicySet:
		return adoptPolicySetAllowed(c, s, m)
	case *commands.ChangeClient:
		return changeClientAllowed(c, s, m)
	case *commands.ConfirmCRL:
		return confirmCRLAllowed(c, s, m)
	case *commands.ConfirmLoss:
		return confirmLossAllowed(c, s, m)
	case *commands.CreateAPIToken:
		return createAPITokenAllowed(c, s, m)
	case *commands.DestroyKey:
		return destroyKeyAllowed(c, s, m)
	case *commands.ExtendLease:
		return extendLeaseAllowed(c, s, m)
	case *commands.IssueClientCode:
		return issueClientCodeAllowed(c, s, m)
	case *commands.LeavePolicySet:
		return leavePolicySetAllowed(c, s, m)
	case *commands.OpenExport:
		return openExportAllowed(c, s, m)
	case *commands.OpenClient:
		return openClientAllowed(c, s, m)
	case *commands.PutApp:
		return putAppAllowed(c, s, m)
	case *commands.PutSplit:
		return putSplitAllowed(c, s, m)
	case *commands.ReleaseLease:
		return releaseLeaseAllowed(c, s, m)
	case *commands.ReopenClient:
		return reopenClientAllowed(c, s, m)
	case *commands.RevokeCertificate:
		return revokeCertificateAllowed(c, s, m)
	case *commands.SetCRL:
		return setCRLAllowed(c, s, m)
	case *commands.SetPurpose:
		return setPurposeAllowed(c, s, m)
	case *commands.SetSettings:
		return setSettingsAllowed(c, s, m)
	}
	return nil
}
