package keypages

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

// attachCoverage names the file that an answer is kept in.
func attachCoverage(c *base.Call, kind, ending string, s *situation.Situation) {
	h := c.Response().Header()
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="coverage-%s-%s.%s"`, s.Node, s.Now.UTC().Format("20060102-150405"), ending))
}

// coverageJSON is what the page shows, with the reasons, for programs.
func coverageJSON(c *base.Call) error {
	f, err := coverageFilter(c)
	if err != nil {
		return err
	}
	s := c.Await()
	attachCoverage(c, "application/json", "json", s)
	return c.JSON(http.StatusOK, keylist.Select(s, f).Coverage())
}

// coverageCSV is what the page shows, for spreadsheets.
func coverageCSV(c *base.Call) error {
	f, err := coverageFilter(c)
	if err != nil {
		return err
	}
	s := c.Await()
	attachCoverage(c, "text/csv; charset=utf-8", "csv", s)
	c.Response().WriteHeader(http.StatusOK)
	return writeCoverage(csv.NewWriter(c.Response()), s.Names(), keylist.Select(s, f).Coverage())
}

func writeCoverage(w *csv.Writer, names []string, list []coverage.KeyCoverage) error {
	head := append([]string{"slot", "label", "id", "type", "fingerprint", "first_seen", "certificates", "alone_on"}, names...)
	for _, n := range names {
		head = append(head, n+"_since")
	}
	w.Write(head)
	for _, k := range list {
		row := []string{text.Cell(k.Slot), text.Cell(k.Key.Label), k.Key.ID, k.Key.Type, k.Key.Fingerprint,
			k.Since.UTC().Format(time.RFC3339), strconv.Itoa(k.Certs), aloneOn(k)}
		for _, n := range names {
			row = append(row, string(k.Nodes[n]))
		}
		for _, n := range names {
			since := ""
			if t, ok := k.Lacking[n]; ok {
				since = t.UTC().Format(time.RFC3339)
			}
			row = append(row, since)
		}
		w.Write(row)
	}
	w.Flush()
	return w.Error()
}

// aloneOn is the one node that holds a key, or the nodes that see the one token where it is.
func aloneOn(k coverage.KeyCoverage) string {
	return strings.Join(slices.Concat(k.LastCopies()...), " ")
}
