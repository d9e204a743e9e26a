package rules

import "github.com/keyferry/keyferry/cluster/commands"

func reportImportKeysRules(c *commands.ReportImportKeys) Rules { return report(naming(c.Slot)) }

func recordImportKeyRules(c *commands.RecordImportKey) Rules { return report(naming(c.Slot)) }
