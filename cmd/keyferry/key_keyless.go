package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
)

// listKeyless returns the certificates that belong to no key, in one slot or in all.
func (a *app) listKeyless(ctx context.Context, slot string) ([]keysync.KeylessCertificate, error) {
	return api.ListKeylessCertificates.Call(ctx, a.client(), api.ListKeylessCertificatesRequest{Slot: slot})
}

func (a *app) addKeyless(ctx context.Context, slot string, why bool, row func(...any)) {
	list, err := a.listKeyless(ctx, slot)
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
	row(count(len(list), "certificate") + " without a key")
	if len(list) == 0 {
		return
	}
	row("SLOT", "CERTIFICATE", "SUBJECT", "SHA-256", "ON", "NOT ON")
	for _, c := range list {
		var lacks []string
		for _, node := range slices.Sorted(maps.Keys(c.Nodes)) {
			if p := c.Nodes[node]; p != coverage.Present {
				lacks = append(lacks, fmt.Sprintf("%s (%s)", node, p))
			}
		}
		row(c.Slot, orDash(c.Label), orDash(c.Subject), fmt.Sprintf("%.16s", c.SHA256), orDash(strings.Join(c.Holders(), ", ")), orDash(strings.Join(lacks, ", ")))
	}
	if !why || !slices.ContainsFunc(list, func(c keysync.KeylessCertificate) bool { return len(c.Reasons) > 0 }) {
		return
	}
	row("")
	row("CERTIFICATE", "NODE", "WHY")
	for _, c := range list {
		for _, node := range slices.Sorted(maps.Keys(c.Reasons)) {
			row(c.Called(), node, c.Reasons[node])
		}
	}
}
