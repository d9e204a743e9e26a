package certcmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/spf13/cobra"
)

func crlWatch(a *base.App) *cobra.Command {
	var stop string
	c := &cobra.Command{
		Use:   "watch SLOT [SOURCE]",
		Short: "Watch the CRL of an issuer that is elsewhere, such as an offline root",
		Long: `Have a slot watch the CRL of an issuer of its certificates. Alerts then say when that CRL expires, and when it
lists one of them. SOURCE is a file, - for standard input, or a URL from which the nodes keep fetching the CRL.
Its server must be in allowed_addresses. Without SOURCE, the command lists what the slot watches.`,
		Example: "  keyferry keys crl watch IssuingCA http://pki.example.com/root.crl\n  keyferry keys crl watch IssuingCA root.crl",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			slot := api.SlotRef{Slot: args[0]}
			switch {
			case stop != "" && len(args) > 1:
				return base.UsageError("give either SOURCE or --stop")
			case stop != "":
				_, err := api.UnwatchCRL.Call(c.Context(), a.Client(), api.UnwatchCRLRequest{SlotRef: slot, Issuer: stop})
				return a.Say(err, "The slot no longer watches this CRL.")
			case len(args) > 1:
				return watchCRL(a, c, slot, args[1])
			}

			list, err := api.ListWatchedCRLs.Call(c.Context(), a.Client(), api.ListWatchedCRLsRequest{Slot: args[0]})
			if err := a.Show(list, err, func(row func(...any)) { watchedRows(list, row) }); err != nil {
				return err
			}
			return foundInWatched(a, c, list...)
		},
	}

	c.Flags().StringVar(&stop, "stop", "", "stop watching the CRL of the `issuer` with this subject or fingerprint")
	return base.AddCheckFlag(c, "a CRL has expired, or lists the current certificate of a key")
}

func watchCRL(a *base.App, c *cobra.Command, slot api.SlotRef, source string) (err error) {
	q := api.WatchCRLRequest{SlotRef: slot}
	if strings.Contains(source, "://") {
		q.Address = source
	} else if q.File, err = readPublicFile(source, "a CRL", api.MaxCRLFile); err != nil {
		return err
	}

	w, err := api.WatchCRL.Call(c.Context(), a.Client(), q)
	if err := a.Show(w, err, func(row func(...any)) { watchedRows([]crlwatch.Status{w}, row) }); err != nil {
		return err
	}
	return foundInWatched(a, c, w)
}

func foundInWatched(a *base.App, c *cobra.Command, list ...crlwatch.Status) error {
	for _, w := range list {
		for _, listed := range w.Listed {
			if listed.InUse {
				return a.Found(c, "%s has revoked the current certificate of the key %s", w.Issuer, listed.Label)
			}
		}
		if w.Expired {
			return a.Found(c, "the CRL of %s has expired: have that CA sign a new one", w.Issuer)
		}
	}
	return nil
}

func watchedRows(list []crlwatch.Status, row func(...any)) {
	if len(list) == 0 {
		row("No CRL is watched.")
		return
	}

	row("SLOT", "WATCHED ISSUER", "FINGERPRINT", "NEXT UPDATE", "SOURCE", "STATE")
	for _, w := range list {
		next := "-"
		if !w.NextUpdate.IsZero() {
			next = w.NextUpdate.UTC().Format("2006-01-02 15:04 UTC")
		}
		row(w.Slot, w.Issuer, acts.Short(w.Fingerprint), next, cmp.Or(w.Address, "file"), watchedState(w))
	}
}

func watchedState(w crlwatch.Status) string {
	state := "valid"
	if w.Expired {
		state = "expired"
	} else if w.Due {
		state = "a new CRL is due"
	}

	if len(w.Listed) > 0 {
		state += "; revokes " + text.Plural(len(w.Listed), "certificate") + " of the slot"
	}
	return state
}
