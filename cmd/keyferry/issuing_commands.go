package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/spf13/cobra"
)

func (a *app) keysCreate() *cobra.Command {
	var n issuing.NewKey
	c := &cobra.Command{
		Use:   "create SLOT --label NAME",
		Short: "Create a key",
		Long: `Create a key pair in the HSM of this node. The other nodes get it as the slot's synchronization says,
and it can be backed up. Types are those that the HSM offers: ec-p256, ec-p384, ec-p521, rsa-2048,
rsa-3072 or rsa-4096.`,
		Example: "  keyferry keys create IssuingCA --type ec-p384 --label issuing-ca-2026\n  keyferry keys create deploy --type rsa-3072 --label ssh --no-certificate",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if n.Label == "" {
				return errors.New("name the key with --label: programs find it by that")
			}
			made, err := api.CreateKey.Call(c.Context(), a.client(), api.CreateKeyRequest{SlotRef: api.SlotRef{Slot: args[0]}, NewKey: n})
			if err == nil && n.Escrow {
				a.warnOfEscrow(c.Context(), args[0], made.Fingerprint)
			}
			return a.show(made, err, func(row func(...any)) {
				row("Label", made.Label)
				row("ID", made.ID)
				row("Type", made.Type)
				row("Fingerprint", made.Fingerprint)
				row("Created on", made.Node)
			})
		},
	}
	c.Flags().StringVar(&n.Label, "label", "", "`name` of the key (CKA_LABEL)")
	c.Flags().StringVar(&n.Kind, "use", "", "what it is for: `ca`, ocsp or other; by default the first that the slot allows")
	c.Flags().StringVar(&n.Type, "type", issuing.DefaultType, "`type` of the key")
	c.Flags().StringVar(&n.ID, "id", "", "`ID` of the key (CKA_ID), hexadecimal; random by default")
	c.Flags().BoolVar(&n.Decrypt, "decrypt", false, "also use it for decryption")
	c.Flags().BoolVar(&n.Uncertified, "no-certificate", false, "the key needs no certificate")
	c.Flags().BoolVar(&n.Escrow, "escrow", false, "also keep the key in escrow, or create none")
	return a.dataFlag(c)
}

func (a *app) certificateOf(ctx context.Context, args []string) (issuing.Status, error) {
	return api.GetCertificate.Call(ctx, a.client(), keyRef(args))
}

// readCertificateFile reads a file, or standard input, and nothing that is too large for a certificate.
func readCertificateFile(path string) ([]byte, error) {
	const most = 128 << 10
	in := io.Reader(os.Stdin)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	b, err := io.ReadAll(io.LimitReader(in, most+1))
	if err == nil && len(b) > most {
		err = fmt.Errorf("%s is too large for a file with certificates", path)
	}
	if err == nil && bytes.Contains(identity.PEM(b), []byte("PRIVATE KEY-----")) { // which must not reach the daemon
		err = fmt.Errorf("%s contains a private key: use a copy without it, or \"keyferry keys import\" to import the key", path)
	}
	return b, err
}

func (a *app) keysCertificate() *cobra.Command {
	form := ""
	c := &cobra.Command{
		Use:     "certificate SLOT KEY",
		Short:   "Show or save the certificate of a key",
		Example: "  keyferry keys certificate web tls --save chain >/etc/nginx/tls.pem",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if form != "" && !slices.Contains([]string{"pem", "der", "chain"}, form) {
				return fmt.Errorf("--save must be pem, der or chain, not %q", form)
			}
			s, err := a.certificateOf(c.Context(), args)
			if err != nil || form == "" {
				return a.showCertificate(s, err)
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
			_, err = a.out.Write(content)
			return err
		},
	}
	c.Flags().StringVar(&form, "save", "", "write the certificate as `pem` or der, or the chain, to standard output")
	return a.dataFlag(c)
}

func (a *app) showCertificate(s issuing.Status, err error) error {
	return a.show(s, err, func(row func(...any)) {
		row("Key", s.Label+" in slot "+s.Slot)
		defer recordRows(s, row)
		if len(s.Chain) == 0 {
			row("Certificate", "none")
			if s.Waits {
				row("Complete this", "use \"keyferry keys certify\", or \"request\" and \"import-certificate\"")
			}
			return
		}
		c := s.Chain[0]
		row("Subject", c.Subject)
		for _, h := range c.Hosts {
			if strings.ContainsAny(h, "@:") && net.ParseIP(h) == nil {
				row("Alternative name", h)
			} else {
				row("Host", h)
			}
		}
		for _, issuer := range s.Chain[1:] {
			row("Issuer", issuer.Subject)
		}
		if s.Missing != "" {
			row("Missing issuer", s.Missing+": import its certificate, too")
		}
		row("Valid until", c.Until.Format("2006-01-02 15:04 UTC"))
		row("Serial number", c.Serial)
		row("SHA-256", c.SHA256)
	})
}
