package webconf

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/audit"
)

// apiAudit answers with entries of the audit trail, the newest first.
func apiAudit(c *call) ([]cluster.Entry, error) {
	limit := uint64(100)
	if s := c.QueryParam("limit"); s != "" {
		n, err := strconv.ParseUint(s, 10, 63)
		if err != nil || n == 0 {
			return nil, httperr.Invalid("limit must be a number from 1 to %d", maxAPIEntries)
		}
		limit = min(n, maxAPIEntries)
	}
	before, err := optionalNumber(c.QueryParam("before"))
	if err != nil {
		return nil, err
	}
	f, err := readAuditFilter(c.QueryParams())
	if err != nil {
		return nil, err
	}
	entries := []cluster.Entry{}
	for _, e := range slices.Backward(c.m.State().Audit) {
		if uint64(len(entries)) == limit {
			break
		}
		if (before == 0 || e.Seq < before) && f.wants(auditRow{Entry: e}) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func apiAuditStatus(c *call) (audit.AuditStatus, error) { return c.m.Trail.Status(), nil }

// apiExportAudit takes the bounds as a JSON body.
func apiExportAudit(c *call) error {
	var q struct {
		Since time.Time `json:"since"`
		Until time.Time `json:"until"`
	}
	if err := c.decode(&q); err != nil {
		return err
	}
	return c.exportAudit(q.Since, q.Until)
}

// exportAudit is the same for a browser.
func exportAudit(c *call) error {
	f := c.readForm("export")
	filter, err := readAuditFilter(f.Values)
	if err != nil {
		return err
	}
	return c.exportAudit(filter.Since, filter.Until)
}

func (c *call) exportAudit(since, until time.Time) error {
	name := fmt.Sprintf("audit_%s_%s.jsonl", c.m.Name(), time.Now().UTC().Format("20060102T150405Z"))
	return httpserve.Stream(c, c.srv.log, name, "application/jsonl", func(w io.Writer) error {
		return c.m.Trail.Export(c.Request().Context(), c.actor, w, since, until)
	})
}
