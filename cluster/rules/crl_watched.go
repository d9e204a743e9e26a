package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A watched list can stop a CA of the slot, and can mark its key as compromised. So whoever chooses the lists decides what is revoked.

func watchCRLRules(c *commands.WatchCRL) Rules {
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActCertificateRevoke}})
}

func unwatchCRLRules(c *commands.UnwatchCRL) Rules {
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActCertificateRevoke}})
}

func reportCRLRules(c *commands.ReportCRL) Rules { return report(naming(c.Slot)) }
