package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func setRecoveryCodeRules(c *commands.SetRecoveryCode) Rules   { return personal(noScope, noEffects) }
func setBackupPlanRules(c *commands.SetBackupPlan) Rules       { return scriptable(noScope, noEffects) }
func reportBackupsRules(c *commands.ReportBackups) Rules       { return report(noScope) }
func putBackupCardRules(c *commands.PutBackupCard) Rules       { return personal(noScope, noEffects) }
func removeBackupCardRules(c *commands.RemoveBackupCard) Rules { return personal(noScope, noEffects) }

func protectBackupsRules(c *commands.ProtectBackups) Rules {
	if len(c.Holders) == 0 { // before protocol 4
		return personal(noScope, noEffects)
	}
	return personal(noScope, effects{Renews: model.ActBackupCards})
}

func reportProvedRules(c *commands.ReportProved) Rules { return report(naming(c.Keys.Slot)) }

// placeRules are those of a change to the places of a file. A place counts like a destination, so it needs the same approvals.
func placeRules() Rules { return scriptable(noScope, effects{Is: []string{model.ActDestinationSet}}) }

func carryBackupRules(c *commands.CarryBackup) Rules       { return placeRules() }
func forgetCarriedRules(c *commands.ForgetCarried) Rules   { return placeRules() }
func recordDrillRules(c *commands.RecordDrill) Rules       { return report(noScope) }
func reportTestedRules(c *commands.ReportTested) Rules     { return report(naming(c.Slot, c.Keys...)) }
func reportRollbackRules(c *commands.ReportRollback) Rules { return report(noScope) }
func reportBackedUpRules(c *commands.ReportBackedUp) Rules { return report(naming(c.Slot)) }

func setDestinationRules(c *commands.SetDestination) Rules { return scriptable(noScope, noEffects) }

func setDestinationVersions(c *commands.SetDestination, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Destinations[c.Destination.Name].Saved.Version
}

func removeDestinationRules(c *commands.RemoveDestination) Rules {
	return scriptable(noScope, effects{Is: []string{model.ActDestinationSet}})
}

func setRecipientRules(c *commands.SetRecipient) Rules { return scriptable(noScope, noEffects) }

func setRecipientVersions(c *commands.SetRecipient, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Recipients[c.Recipient.Name].Saved.Version
}

func removeRecipientRules(c *commands.RemoveRecipient) Rules {
	return scriptable(noScope, effects{Is: []string{model.ActRecipientSet}})
}

func dismissItemRules(c *commands.DismissItem) Rules {
	return scriptable(naming(c.Slot, c.Keys...), noEffects)
}
func finishRestoreRules(c *commands.FinishRestore) Rules { return report(noScope) }
func expectKeysRules(c *commands.ExpectKeys) Rules       { return report(naming(c.Slot)) }
