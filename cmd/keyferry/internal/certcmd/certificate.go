package certcmd

import (
	"context"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func certificateOf(ctx context.Context, a *base.App, args []string) (issuing.Status, error) {
	return api.GetCertificate.Call(ctx, a.Client(), base.KeyRef(args))
}

func keysCertificate(a *base.App) *cobra.Command {
	var form, file string
	c := &cobra.Command{
		Use:     "certificate SLOT KEY",
		Aliases: []string{"cert"},
		Short:   "Show or save the certificate of a key",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if file != "" && form == "" {
				form = "pem"
			}
			if form != "" && !slices.Contains([]string{"pem", "der", "chain"}, form) {
				return base.UsageError("--save must be pem, der or chain, not %q", form)
			}

			s, err := certificateOf(c.Context(), a, args)
			if err != nil || form == "" {
				return showCertificate(a, s, err)
			}
			if len(s.Chain) == 0 {
				return errors.New("the key has no certificate")
			}

			content := []byte(s.Chain[0].PEM)
			switch form {
			case "chain":
				content = []byte(s.ChainPEM())
			case "der":
				block, _ := pem.Decode(content)
				content = block.Bytes
			}
			return savePublic(a, file, content)
		},
	}

	c.Flags().StringVar(&form, "save", "", "write the certificate to standard output in this `form`: pem, der, or chain with its issuers")
	base.SetChoices(c, "save", "pem", "der", "chain")
	publicFileFlag(c, &file)
	return c
}

func showCertificate(a *base.App, s issuing.Status, err error) error {
	return a.Show(s, err, func(row func(...any)) {
		row("Key", s.Label+" in slot "+s.Slot)
		defer recordRows(s, row)
		if len(s.Chain) == 0 {
			noCertificateRows(s, row)
			return
		}

		c := s.Chain[0]
		row("Subject", c.Subject)
		if c.Placeholder {
			row("Type", "placeholder: only lets programs such as Java find the key")
		}
		if c.CA {
			row("Type", "CA: can certify other keys")
		}
		for _, h := range c.Hosts {
			if strings.ContainsAny(h, "@:") && net.ParseIP(h) == nil {
				row("Alternative name", h)
			} else {
				row("Host", h)
			}
		}

		heading := "Issuer"
		for _, issuer := range s.Chain[1:] {
			row(heading, issuer.Subject)
			heading = "Its issuer"
		}

		if s.Missing != "" {
			row("Missing issuer", s.Missing+": import its certificate, too")
		}

		if !c.Placeholder {
			row("Valid until", c.Until.Format("2006-01-02 15:04 UTC"))
		}
		row("Serial number", c.Serial)
		row("SHA-256", c.SHA256)
		if s.NotOnToken {
			row("Kept in", "Keyferry only: applications do not find it on the token")
		}
		if s.Writable {
			row("To write it there", "use \"keyferry keys write-certificate\"")
		}
	})
}

// noCertificateRows says how a key gets its first certificate, or the one that has vanished.
func noCertificateRows(s issuing.Status, row func(...any)) {
	if s.Vanished {
		row("Certificate", "none: it has vanished from all nodes")
		if len(s.Earlier) > 0 {
			row("To put it back", `use "keyferry keys certificate-history --put-back"`)
		}
		row("From a file", `use "keyferry keys import-certificate"`)
		row("From a backup", `use "keyferry backup restore" with --slot and --key`)
		return
	}

	row("Certificate", "none")
	if s.Waits {
		row("Complete this", `use "keyferry keys certify", or "request" and "import-certificate"`)
		row("Only for Java", `use "keyferry keys certify --placeholder"`)
	}
}
