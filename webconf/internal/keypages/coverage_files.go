package keypages

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

func coverageFileName(s *situation.Situation, ending string) string {
	return fmt.Sprintf("coverage-%s-%s.%s", s.Node, s.Now.UTC().Format("20060102-150405"), ending)
}

// coverageJSON is what the page shows, with the reasons, for programs.
func coverageJSON(c *base.Call) error {
	f, err := coverageFilter(c)
	if err != nil {
		return err
	}
	s := c.Await()
	httpserve.Attach(c, coverageFileName(s, "json"))
	return c.JSON(http.StatusOK, keylist.Select(s, f).Coverage())
}

// coverageCSV is what the page shows, for spreadsheets.
func coverageCSV(c *base.Call) error {
	f, err := coverageFilter(c)
	if err != nil {
		return err
	}
	s := c.Await()
	return c.SendCSV(coverageFileName(s, "csv"), coverageTable(s.Names(), keylist.Select(s, f).Coverage()))
}

func coverageTable(names []string, list []coverage.KeyCoverage) [][]string {
	head := append([]string{"slot", "label", "id", "type", "fingerprint", "first_seen", "certificates", "alone_on"}, names...)
	for _, n := range names {
		head = append(head, n+"_since")
	}

	table := [][]string{head}
	for _, k := range list {
		row := []string{k.Slot, k.Key.Label, k.Key.ID, k.Key.Type, k.Key.Fingerprint,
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
		table = append(table, row)
	}
	return table
}

// aloneOn is the one node that holds a key, or the nodes that see the one token where it is.
func aloneOn(k coverage.KeyCoverage) string {
	return strings.Join(slices.Concat(k.LastCopies()...), " ")
}
