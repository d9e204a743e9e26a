package keypages

import (
	"encoding/csv"
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/internal/text"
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
	c.Response().Header().Set("Content-Type", "text/csv; charset=utf-8")
	httpserve.Attach(c, "stolen-keys.csv")
	c.Response().WriteHeader(http.StatusOK)
	return writeCompromisedKeys(csv.NewWriter(c.Response()), c.Member.Thefts())
}

func writeCompromisedKeys(w *csv.Writer, thefts []coverage.Theft) error {
	w.Write([]string{"node", "stolen", "slot", "label", "id", "type", "fingerprint", "also_on", "applications", "dealt_with"})
	for _, t := range thefts {
		for _, k := range t.Held {
			dealt := ""
			if !k.Dealt.IsZero() {
				dealt = k.Dealt.UTC().Format(time.RFC3339)
			}
			w.Write([]string{t.Node, t.Since.UTC().Format(time.RFC3339), text.Cell(k.Slot), text.Cell(k.Key.Label), k.Key.ID, k.Key.Type, k.Key.Fingerprint,
				strings.Join(k.Others, " "), text.Cell(strings.Join(k.Apps, " ")), dealt})
		}
	}
	w.Flush()
	return w.Error()
}
