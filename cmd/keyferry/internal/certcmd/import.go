package certcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysImportCertificate(a *base.App) *cobra.Command {
	var q api.ImportCertificateRequest
	c := &cobra.Command{
		Use:   "import-certificate SLOT KEY FILE",
		Short: "Import the certificate that a CA has signed",
		Long: `Import the certificate that a CA has signed for a key, alone or with its chain, in PEM, DER or PKCS #7.
A missing or renewed issuer can be imported alone. Use - to read standard input.

The command asks first if the import can break programs, for example if the certificate changes the key's
purpose or is older than the current one, or if certificates that the key has issued may not verify under it.
In these cases, a script needs --confirm.`,
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if q.File, err = readCertificateFile(args[2]); err != nil {
				return err
			}
			q.KeyRef = base.KeyRef(args)
			s, err := api.ImportCertificate.Call(c.Context(), a.Client(), q)
			if s.LeftOut != "" {
				defer fmt.Fprintln(a.Err, s.LeftOut)
			}
			return showCertificate(a, s, err)
		},
	}

	base.ConfirmFlag(c, &q.Consent)
	return c
}
