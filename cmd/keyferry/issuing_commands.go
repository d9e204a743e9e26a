package main

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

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
			made, err := post[issuing.Created](c.Context(), a.client(), "/slots/"+segment(args[0])+"/keys", n)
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

// wantedFlags are what a certificate contains. What nobody says is as in the certificate that the key has.
func wantedFlags(c *cobra.Command, w *issuing.Wanted) {
	c.Flags().StringVar(&w.Use, "use", "", "what it is for: `ca`, tls, ocsp or code-signing")
	c.Flags().StringVar(&w.Name, "name", "", "`name` of the CA, server or publisher (CN)")
	c.Flags().StringSliceVar(&w.Hosts, "host", nil, "host `name` or IP address of a server; may be repeated")
	c.Flags().StringVar(&w.Organization, "organization", "", "`organization` (O)")
	c.Flags().StringVar(&w.Unit, "unit", "", "`unit` of the organization (OU)")
	c.Flags().StringVar(&w.Locality, "city", "", "`city` (L)")
	c.Flags().StringVar(&w.State, "state", "", "`state` or province (ST)")
	c.Flags().StringVar(&w.Country, "country", "", "`country`, two letters (C)")
}

// asBefore fills in what was not said, unless that is about another purpose.
func asBefore(w issuing.Wanted, next issuing.Wanted) issuing.Wanted {
	w.Use = cmp.Or(w.Use, next.Use)
	w.Name = cmp.Or(w.Name, next.Name)
	w.Organization, w.Unit, w.Locality = cmp.Or(w.Organization, next.Organization), cmp.Or(w.Unit, next.Unit), cmp.Or(w.Locality, next.Locality)
	w.State, w.Country = cmp.Or(w.State, next.State), cmp.Or(w.Country, next.Country)
	if w.Use == next.Use {
		w.Days = cmp.Or(w.Days, next.Days)
		if len(w.Hosts) == 0 {
			w.Hosts = next.Hosts
		}
	}
	return w
}

func (a *app) certificateOf(ctx context.Context, args []string) (issuing.Status, error) {
	return get[issuing.Status](ctx, a.client(), keyPath(args[0], args[1])+"/certificate")
}

func (a *app) keysCertify() *cobra.Command {
	var o issuing.Order
	var replace bool
	c := &cobra.Command{
		Use:   "certify SLOT KEY",
		Short: "Create or renew the certificate of a key",
		Long: `Create a certificate for a key on this node: self-signed, for a root CA, or with --ca signed by a CA key
on this node. To renew it, use --replace: what you do not change stays as it is.`,
		Example: "  keyferry keys certify RootCA root-2026 --name \"Example Root CA\" --country DE\n  keyferry keys certify IssuingCA issuing-2026 --name \"Example Issuing CA\" --ca root-2026 --ca-slot RootCA\n  keyferry keys certify web tls --use tls --host www.example.com --ca issuing-2026 --ca-slot IssuingCA",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := a.certificateOf(c.Context(), args)
			if err != nil {
				return err
			}
			if len(before.Chain) > 0 {
				if !replace {
					return fmt.Errorf("the key already has a certificate, valid until %s: add --replace to renew it", before.Chain[0].Until.Format("2006-01-02"))
				}
				o.Replaces = before.Chain[0].SHA256
			}
			o.Wanted = asBefore(o.Wanted, before.Next)
			return a.showCertificate(post[issuing.Status](c.Context(), a.client(), keyPath(args[0], args[1])+"/certificate", o))
		},
	}
	wantedFlags(c, &o.Wanted)
	c.Flags().IntVar(&o.Days, "days", 0, "`days` for which it is valid")
	c.Flags().StringVar(&o.IssuerKey, "ca", "", "CA `key` that signs it")
	c.Flags().StringVar(&o.IssuerSlot, "ca-slot", "", "`slot` of the CA key, if it is another one")
	c.Flags().BoolVar(&replace, "replace", false, "replace the current certificate")
	return a.dataFlag(c)
}

func (a *app) keysRequest() *cobra.Command {
	var w issuing.Wanted
	c := &cobra.Command{
		Use:     "request SLOT KEY",
		Short:   "Create a certificate request for another CA",
		Long:    "Create a certificate request (PKCS #10, PEM) that another CA signs. Then use \"keyferry keys import-certificate\".",
		Example: "  keyferry keys request web tls --use tls --host www.example.com >www.csr",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := a.certificateOf(c.Context(), args)
			if err != nil {
				return err
			}
			made, err := post[map[string]string](c.Context(), a.client(), keyPath(args[0], args[1])+"/certificate/request", asBefore(w, before.Next))
			if err == nil {
				_, err = io.WriteString(a.out, made["request"])
			}
			return err
		},
	}
	wantedFlags(c, &w)
	return c
}

func (a *app) keysSignRequest() *cobra.Command {
	days := 0
	c := &cobra.Command{
		Use:   "sign-request SLOT KEY FILE",
		Short: "Sign a certificate request with a CA key",
		Long: `Sign a certificate request with a CA key on this node, for a key in another HSM or on another node. The
certificate and its chain are written to standard output. Use - to read standard input.`,
		Example: "  keyferry keys sign-request RootCA root-2026 issuing.csr >issuing.pem",
		Args:    cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := readCertificateFile(args[2])
			if err != nil {
				return err
			}
			made, err := post[map[string]string](c.Context(), a.client(), keyPath(args[0], args[1])+"/certificate/sign", map[string]any{"request": file, "days": days})
			if err == nil {
				_, err = io.WriteString(a.out, made["chain"])
			}
			return err
		},
	}
	c.Flags().IntVar(&days, "days", 0, "`days` for which the certificate is valid")
	return c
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
			row("Host", h)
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
