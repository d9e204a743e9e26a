package apiserver

import (
	"cmp"
	"io"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/minutes"
)

func auditRoutes() []route {
	return []route{
		handle(api.ListAuditEntries, listAuditEntries),
		handle(api.FindSignature, findSignature),
		handle(api.GetAuditStatus, getAuditStatus),
		handle(api.GetMinutes, getMinutes),
		handle(api.RecordAttendance, recordAttendance),
		handleFile(api.ExportAudit, exportAudit),
		handle(api.ImportAuditFile, importAuditFile),
		handle(api.AcceptAuditGap, acceptAuditGap),
	}
}

const defaultAuditEntries = 100

func listAuditEntries(c *call, q api.ListAuditEntriesRequest) ([]api.AuditEntry, error) {
	if q.Limit == 0 && c.http.QueryParam("limit") != "" { // an explicit 0 is not the default
		return nil, httperr.Invalid("limit must be a number from 1 to %d", api.MaxPage)
	}

	limit := int(min(cmp.Or(q.Limit, defaultAuditEntries), api.MaxPage))
	filter, err := auditlog.NewFilter(q.AuditFilter)
	if err != nil {
		return nil, err
	}

	s := c.m.State()
	entries := []api.AuditEntry{}
	filter = filter.In(s)
	for i, e := range slices.Backward(s.Audit) {
		if q.Before != 0 && e.Seq >= q.Before {
			continue
		}

		intent := "" // the end of an act does not repeat what it was about
		if filter.Text != "" && e.ActID != "" && e.Result != model.Started {
			_, intent = auditlog.Beginning(s.Audit[:i], e.ActID)
		}
		if !filter.Matches(e, intent) {
			continue
		}
		if len(entries) == limit {
			linkNext(c, "before", strconv.FormatUint(entries[limit-1].Seq, 10))
			break
		}
		entries = append(entries, api.AuditEntry{Entry: e})
	}

	if len(entries) > 0 {
		removals := auditlog.RemovalsAfter(s, entries[len(entries)-1].Seq)
		for i, e := range entries {
			entries[i].AccountRemoved = removals.Of(e.Entry)
		}
	}
	return entries, nil
}

func findSignature(c *call, q api.SignatureFile) (api.SignatureSearch, error) {
	content, err := io.ReadAll(q.File)
	if err != nil {
		return api.SignatureSearch{}, err
	}

	search, err := auditlog.NewSearch(content)
	if err != nil {
		return api.SignatureSearch{}, httperr.Invalid("the file cannot be searched for: %w", err)
	}
	return search.FindIn(c.m, c.m.State()), nil
}

func getAuditStatus(c *call, _ api.None) (audit.AuditStatus, error) {
	status := c.m.Trail.Status()
	status.Undelivered = auditlog.Undelivered(c.m)
	return status, nil
}

func exportAudit(c *call, q api.ExportAuditRequest) error {
	return auditlog.Export(c.http, c.cfg.Log, c.m, c.caller(), q.Since, q.Until)
}

func importAuditFile(c *call, q api.AuditFile) (audit.File, error) {
	return c.m.Archive.Import(c.ctx, c.caller(), q.File)
}

func getMinutes(c *call, q api.MinutesRequest) (minutes.Minutes, error) {
	return minutes.Of(c.m.State(), q.Slot, q.Entry)
}

func recordAttendance(c *call, q api.Attendance) (api.None, error) {
	if err := httpserve.CheckSlots(c.http, q.Slot); err != nil {
		return api.None{}, err
	}
	return api.None{}, c.m.Trail.RecordAttendance(c.ctx, c.caller(), q.Slot, q.Names)
}

func acceptAuditGap(c *call, q api.AcceptAuditGapRequest) (api.None, error) {
	return api.None{}, c.m.Archive.AcceptGap(c.ctx, c.caller(), q.Last)
}
