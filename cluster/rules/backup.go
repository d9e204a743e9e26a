package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func setRecoveryCodeRules(c *commands.SetRecoveryCode) Rules {
	if c.Replaces != "" && !c.Proved {
		return personal(noScope, effects{forTwo: model.ActRecoveryCode})
	}
	return personal(noScope, noEffects)
}

func setBackupPlanRules() Rules    { return scriptable(noScope, noEffects) }
func reportBackupsRules() Rules    { return report(noScope) }
func putBackupCardRules() Rules    { return personal(noScope, noEffects) }
func removeBackupCardRules() Rules { return personal(noScope, noEffects) }

func protectBackupsRules(c *commands.ProtectBackups) Rules {
	if len(c.Holders) == 0 { // before protocol 4
		return personal(noScope, effects{forTwo: model.ActBackupCards})
	}
	return personal(noScope, effects{Renews: model.ActBackupCards, forTwo: model.ActBackupCards})
}

func reportProvedRules(c *commands.ReportProved) Rules { return report(naming(c.Keys.Slot)) }

// placeRules are those of a change to the places of a file. A place counts like a destination, so it needs the same approvals.
func placeRules() Rules { return scriptable(noScope, effects{Is: []string{model.ActDestinationSet}}) }

func carryBackupRules() Rules                              { return placeRules() }
func forgetCarriedRules() Rules                            { return placeRules() }
func recordDrillRules() Rules                              { return report(noScope) }
func reportTestedRules(c *commands.ReportTested) Rules     { return report(naming(c.Slot, c.Keys...)) }
func reportRollbackRules() Rules                           { return report(noScope) }
func reportBackedUpRules(c *commands.ReportBackedUp) Rules { return report(naming(c.Slot)) }

func setDestinationRules() Rules { return scriptable(noScope, noEffects) }

func removeDestinationRules() Rules {
	return scriptable(noScope, effects{Is: []string{model.ActDestinationSet}})
}

func setRecipientRules() Rules { return scriptable(noScope, noEffects) }

func removeRecipientRules() Rules {
	return scriptable(noScope, effects{Is: []string{model.ActRecipientSet}})
}

func dismissItemRules(c *commands.DismissItem) Rules {
	return scriptable(naming(c.Slot, c.Keys...), noEffects)
}
func finishRestoreRules() Rules                    { return report(noScope) }
func expectKeysRules(c *commands.ExpectKeys) Rules { return report(naming(c.Slot)) }
