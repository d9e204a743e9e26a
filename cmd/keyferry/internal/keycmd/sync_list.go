package keycmd

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

func syncList(a *base.App) *cobra.Command {
	var q api.ListPackagesRequest
	c := &cobra.Command{
		Use:   "list [SLOT]",
		Short: "List packages and their results",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListPackages, base.FromArgs(func([]string) api.ListPackagesRequest { return q }), func(list []coverage.PackageView, row func(...any)) {
			row("PACKAGE", "SLOT", "FROM", "FOR", "KEYS", "SENT", "STATE", "", "EXPIRES", "FILE", base.IfEmpty("No packages were found."))
			for _, v := range list {
				detail := v.Detail
				if v.State == coverage.PackageImported { // its detail begins with the same word
					detail = strings.TrimSpace(strings.TrimPrefix(detail, string(v.State)))
				}
				row(v.ID, v.Slot, v.Source, strings.Join(v.Receivers, ","), v.Keys, map[bool]string{true: "automatically", false: "by file"}[v.Auto],
					v.State, detail,
					v.Expires.UTC().Format(time.RFC3339), map[bool]string{true: "here", false: "-"}[v.Here])
			}
		}),
	}
	c.Flags().StringVar(&q.Slot, "slot", "", "only packages of the slot with this `label`")
	c.Flags().StringVar(&q.State, "state", "", "only packages in this `state`: waiting, imported, failed, refused, expired, gone or withdrawn")
	base.SetChoices(c, "state", "waiting", "imported", "failed", "refused", "expired", "gone", "withdrawn")
	return c
}
