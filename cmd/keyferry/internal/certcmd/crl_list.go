package certcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func crlList(a *base.App) *cobra.Command {
	var slot string
	c := &cobra.Command{
		Use:     "list [SLOT]",
		Short:   "List the CA keys with their current CRLs",
		Example: "  keyferry keys crl list",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := listCRLs(c.Context(), a, slot)
			if err != nil {
				return err
			}

			watched, err := api.ListWatchedCRLs.Call(c.Context(), a.Client(), api.ListWatchedCRLsRequest{Slot: slot})
			return a.Show(list, err, func(row func(...any)) {
				crlListRows(list, row)
				if len(watched) > 0 {
					row("")
					watchedRows(watched, row)
				}
			})
		},
	}
	c.Flags().StringVar(&slot, "slot", "", "only keys of the slot with this `label`")
	return c
}

// listCRLs returns the state of the CRLs of each key that has or had a CA certificate, by slot and label.
func listCRLs(ctx context.Context, a *base.App, slot string) ([]issuing.CRLStatus, error) {
	answer, err := api.ListCertificates.Call(ctx, a.Client(), api.ListCertificatesRequest{Slot: slot})
	if err != nil {
		return nil, err
	}
	noteGaps(a, answer.Gaps)

	list := []issuing.CRLStatus{}
	seen := map[api.KeyRef]bool{}
	for _, certificate := range answer.Certificates {
		key := api.KeyRef{Slot: certificate.Slot, Key: certificate.Key}
		if !certificate.CA || key.Key == "" || seen[key] {
			continue
		}
		seen[key] = true

		status, err := api.GetCRL.Call(ctx, a.Client(), key)
		if api.CodeOf(err) == api.NotFound { // the key is gone, and has left no CRL
			continue
		}
		if err != nil {
			return nil, err
		}
		list = append(list, status)
	}

	slices.SortFunc(list, func(a, b issuing.CRLStatus) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Label, b.Label))
	})
	return list, nil
}

func crlListRows(list []issuing.CRLStatus, row func(...any)) {
	if len(list) == 0 {
		row(`No key has a CA certificate. Create one with "keyferry keys certify".`)
		return
	}

	row("SLOT", "KEY", "CRL NUMBER", "NEXT UPDATE", "ENTRIES", "STATE")
	for _, s := range list {
		if s.Current == nil {
			row(s.Slot, base.OrDash(s.Label), "-", "-", "-", crlState(s))
			continue
		}

		next := "-"
		if !s.Current.NextUpdate.IsZero() {
			next = s.Current.NextUpdate.UTC().Format("2006-01-02 15:04 UTC")
		}
		row(s.Slot, base.OrDash(s.Label), base.OrDash(s.Current.Number), next, s.Current.Entries, crlState(s))
	}
}

func crlState(s issuing.CRLStatus) string {
	var notes []string
	switch {
	case !s.Settings.On:
		notes = append(notes, "CRLs are off")
	case s.Unconfirmed:
		notes = append(notes, "not confirmed as the last CRL")
	case s.Current == nil:
		notes = append(notes, "no CRL yet")
	case s.Current.Expired:
		notes = append(notes, "expired")
	case s.Current.Due:
		notes = append(notes, "a new CRL is due")
	default:
		notes = append(notes, "valid")
	}

	if s.Unlisted > 0 {
		notes = append(notes, text.Plural(s.Unlisted, "revocation")+" in no CRL yet")
	}
	if s.KeyGone {
		notes = append(notes, "no node has the key")
	}
	return strings.Join(notes, "; ")
}
