package auditpages

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const csvPath = "/audit.csv"

// auditCSV sends the rows of all pages of the list, for spreadsheets. Unlike the export, the file is not signed and proves nothing.
func auditCSV(c *base.Call) error {
	f, err := auditlog.ParseFilter(c.QueryParams())
	if err != nil {
		return err
	}

	s := c.Glance()
	rows, _ := AuditRowsOf(s.State, f, 0, len(s.State.Audit))
	return c.SendCSV(fmt.Sprintf("audit-%s-%s.csv", s.Node, s.Now.UTC().Format("20060102-150405")), auditTable(rows))
}

func auditTable(rows []AuditRow) [][]string {
	table := [][]string{{"seq", "time", "node", "by", "actor", "api_token", "action", "object", "result", "alert", "detail"}}
	for _, r := range rows {
		table = append(table, []string{strconv.FormatUint(r.Seq, 10), r.Time.UTC().Format(time.RFC3339), r.Node, string(auditlog.GroupOf(r.Entry)),
			r.Actor.String(), r.Actor.Token, r.Act, r.Object, r.Result, r.Alert, strings.Trim(r.Intent+"\n"+r.Detail, "\n")})
	}
	return table
}
