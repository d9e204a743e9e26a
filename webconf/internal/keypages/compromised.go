package keypages

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// compromisedKeysPage lists the compromised keys that are not resolved yet.
func compromisedKeysPage(c *base.Call) error {
	return c.Show(base.Page{Name: "thefts", Title: "Stolen nodes", Nav: "/cluster", Data: c.Member.Thefts()})
}

// resolveCompromised marks one key, or all keys of a node, as resolved.
func resolveCompromised(c *base.Call) error {
	f := c.ReadForm("settle")
	if err := c.Member.SettleStolen(c.Request().Context(), c.Caller(), f.Text("record"), f.Text("key")); err != nil {
		return err
	}
	return c.Done("/cluster/stolen", "Marked as resolved.")
}

func compromisedKeysCSV(c *base.Call) error {
	return c.SendCSV("stolen-keys.csv", compromisedKeysTable(c.Member.Thefts()))
}

func compromisedKeysTable(thefts []coverage.Theft) [][]string {
	table := [][]string{{"node", "stolen", "slot", "label", "id", "type", "fingerprint", "also_on", "applications", "dealt_with"}}
	for _, t := range thefts {
		for _, k := range t.Held {
			dealt := ""
			if !k.Dealt.IsZero() {
				dealt = k.Dealt.UTC().Format(time.RFC3339)
			}
			table = append(table, []string{t.Node, t.Since.UTC().Format(time.RFC3339), k.Slot, k.Key.Label, k.Key.ID, k.Key.Type, k.Key.Fingerprint,
				strings.Join(k.Others, " "), strings.Join(k.Apps, " "), dealt})
		}
	}
	return table
}
