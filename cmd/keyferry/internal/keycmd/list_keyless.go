package keycmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// listKeyless returns the certificates that belong to no key, in one slot or in all.
func listKeyless(ctx context.Context, a *base.App, slot string) ([]keysync.KeylessCertificate, error) {
	return api.ListKeylessCertificates.Call(ctx, a.Client(), api.ListKeylessCertificatesRequest{Slot: slot})
}

func addKeyless(ctx context.Context, a *base.App, slot string, why bool, row func(...any)) {
	list, err := listKeyless(ctx, a, slot)
	if api.CodeOf(err) == api.NotFound { // the daemon is older than this program
		return
	}
	switch {
	case err != nil:
		row("")
		row("Certificates without a key cannot be listed: " + err.Error())
	case len(list) > 0:
		row("")
		keylessTable(list, why, row)
	}
}

func keylessTable(list []keysync.KeylessCertificate, why bool, row func(...any)) {
	row(base.Count(len(list), "certificate") + " without a key")
	if len(list) == 0 {
		return
	}

	row("SLOT", "CERTIFICATE", "SUBJECT", "SHA-256", "ON", "NOT ON")
	for _, c := range list {
		var lacks []string
		for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
			if p := c.Nodes[node]; p != coverage.Present {
				lacks = append(lacks, fmt.Sprintf("%s (%s)", node, base.PresenceWord(p)))
			}
		}
		row(c.Slot, base.OrDash(c.Label), base.OrDash(c.Subject), fmt.Sprintf("%.16s", c.SHA256),
			base.OrDash(strings.Join(c.Holders(), ", ")), base.OrDash(strings.Join(lacks, ", ")))
	}

	if !why || !slices.ContainsFunc(list, func(c keysync.KeylessCertificate) bool { return len(c.Reasons) > 0 }) {
		return
	}

	row("")
	row("CERTIFICATE", "NODE", "WHY", base.IfEmpty("There are no gaps in these certificates to explain."))
	for _, c := range list {
		for _, node := range slices.Sorted(maps.Keys(c.Reasons)) {
			row(c.Called(), node, c.Reasons[node])
		}
	}
}
