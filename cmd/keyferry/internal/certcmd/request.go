package certcmd

import (
	"cmp"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func keysRequest(a *base.App) *cobra.Command {
	var w issuing.CertificateSpec
	var file string
	c := &cobra.Command{
		Use:   "request SLOT KEY",
		Short: "Create a certificate request for another CA",
		Long: `Create a certificate request (PKCS #10, PEM) that another CA signs. Then use "keyferry keys
import-certificate". If the key has a certificate, the request has its subject and extensions. With
--like, it has those of another key's certificate, for a rollover. Otherwise it needs --purpose, unless
that was given to the key, or its slot is for CAs. --host means TLS.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := certificateOf(c.Context(), a, args)
			if err != nil {
				return err
			}

			w.Remove = clearedFields(c)
			q := api.NewCertificateOrder(base.KeyRef(args), issuing.CertifyRequest{CertificateSpec: w})
			made, err := api.CreateCSR.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}
			if before.SerialNamed {
				fmt.Fprintf(a.Err, "Warning: Certificates that this CA has issued appear to name its serial number. Ask the issuer to keep it: %s.\n",
					before.Chain[0].Serial)
			}

			if a.Format == base.FormatJSON && file == "" {
				return a.Print(made, nil)
			}
			return saveRequest(a, file, made.Request)
		},
	}

	contentFlags(c, &w)
	publicFileFlag(c, &file)
	return c
}

// saveRequest writes a request to standard output, or to a file. It then says what the file has, and whether it was replaced.
func saveRequest(a *base.App, file, request string) error {
	old, absent := os.Stat(file)
	err := savePublic(a, file, []byte(request))
	if err != nil || file == "" || files.IsStdout(file) || a.Format == base.FormatJSON {
		return err
	}

	note := fmt.Sprintf("Wrote the request for %s to %s.", cmp.Or(subjectOf(request), "an empty subject"), file)
	if absent == nil && old.Mode().IsRegular() {
		note += " It replaces the earlier file."
	}
	a.Note(note)
	return nil
}

// subjectOf returns the subject of a request, or "".
func subjectOf(request string) string {
	asked, err := issuing.ReadRequest([]byte(request))
	if err != nil {
		return ""
	}

	for _, p := range asked.Parts {
		if p.Name == "Subject" {
			return p.Values[0]
		}
	}
	return ""
}
