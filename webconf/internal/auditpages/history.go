package auditpages

import (
	"time"

	"github.com/keyferry/keyferry/api/auditlog"
)

// actionsPath is the address of what one account has done.
func actionsPath(account string, created time.Time) string {
	return "/audit?" + auditlog.ActionsOf(account, created).Query().Encode()
}

// historyPath is the address of the entries of one client.
func historyPath(client string, created time.Time) string {
	return "/audit?" + auditlog.HistoryOf(client, created).Query().Encode()
}
