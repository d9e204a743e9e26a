package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/recovery/sheet"
)

// RecoverySheet returns the recovery sheet, without the slots that an actor does not see. c is the coverage of that actor's view.
func (m *Member) RecoverySheet(ctx context.Context, actor model.Actor, c backups.Coverage) (sheet.Sheet, error) {
	if err := m.host.RefuseInRehearsal("has no recovery sheet"); err != nil {
		return sheet.Sheet{}, err
	}

	var details []sheet.Row
	add := func(name, detail string) {
		if row := (sheet.Row{Name: name, Detail: detail}); detail != "" && !slices.Contains(details, row) {
			details = append(details, row)
		}
	}

	for _, h := range m.HSMs.ListFor(ctx, actor, false).HSMs {
		if h.Library != "" && len(h.Tokens) > 0 {
			add("Library of "+h.Module, strings.TrimSuffix(h.Library+", "+h.Model, ", "))
		}
	}

	cfg := m.node.cfg
	add("Keyferry", fmt.Sprintf("version %s or later", cfg.Version))
	add("passkey_domain", cfg.PasskeyDomain)
	add("allowed_addresses", strings.Join(m.Outbound.Allowed(), ", "))
	add("Other settings", "No backup has the configuration files of the nodes, so keep copies.")
	return sheet.Of(m.host.StateFor(actor), c, cfg.Now(), details...), nil
}
