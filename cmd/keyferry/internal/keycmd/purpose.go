package keycmd

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysPurpose(a *base.App) *cobra.Command {
	var use string
	c := &cobra.Command{
		Use:   "purpose SLOT KEY --purpose ca|ocsp|other",
		Short: "Change what a key is for, and so which clients may use it",
		Long: `Change what a key is for. Clients are limited to purposes, so this needs the same approvals as
adding a client, and clients that are not allowed the new purpose lose the key at once.
"keyferry keys show" lists the clients that can use the key now.
A key with the certificate of a CA or an OCSP responder keeps that purpose until you replace the
certificate.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			k, err := api.SetKeyPurpose.Call(c.Context(), a.Client(), api.SetKeyPurposeRequest{KeyRef: base.KeyRef(args), Use: use})
			return a.Show(k, err, func(row func(...any)) {
				row("Fingerprint", k.Fingerprint)
				row("Purpose", k.Use)
				row("Clients", cmp.Or(strings.Join(k.Clients, ", "), "none"))
				if len(k.Lost) > 0 {
					row("No longer usable by", strings.Join(k.Lost, ", "))
				}
			})
		},
	}

	c.Flags().StringVar(&use, "purpose", "", "the new `purpose`: ca, ocsp or other")
	c.MarkFlagRequired("purpose")
	return c
}
