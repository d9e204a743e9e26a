package rules

import "github.com/keyferry/keyferry/cluster/commands"

func importCRLRules(c *commands.ImportCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }
func recordIssuedRules(c *commands.RecordIssued) Rules {
	return report(naming(c.Certificate.Slot, c.Certificate.Key))
}
func stageCRLRules(c *commands.StageCRL) Rules     { return report(naming(c.Of.Slot, c.Of.Key)) }
func reserveCRLRules(c *commands.ReserveCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }
func storeCRLRules(c *commands.StoreCRL) Rules     { return report(naming(c.Of.Slot, c.Of.Key)) }
