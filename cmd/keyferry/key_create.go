package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/pubkey"
	"github.com/spf13/cobra"
)

func (a *app) keysCreate() *cobra.Command {
	var q api.CreateKeyRequest
	var replace bool
	n := &q.NewKey
	c := &cobra.Command{
		Use:     "create SLOT LABEL",
		Aliases: []string{"generate"},
		Short:   "Create a key",
		Long: `Create a key in the HSM of this node. The other nodes get it as the slot's synchronization says,
and it can be backed up. Types are those that the HSM offers: ec-p256, ec-p384, ec-p521, rsa-2048,
rsa-3072, rsa-4096, ed25519, ml-dsa-44, ml-dsa-65, ml-dsa-87, ec-secp256k1, and the Brainpool curves
from ec-brainpoolp256r1 to ec-brainpoolp512t1. Secret keys are aes-128, aes-192, aes-256, hmac-256,
hmac-384 or hmac-512. A key of the type aes-256-wrap only wraps the data keys of PKCS#11 clients.

If the HSM's self-test shows that such a key will not leave it, the command warns first, and asks at a terminal.

With --non-extractable, Keyferry can neither copy the key nor back it up. The HSM's own tools may still
copy it, as sc-hsm-tool does on a card with a DKEK. A TPM, a YubiKey and Cloud KMS
create only such keys. On a YubiKey, give --piv-slot instead of a label. Its management key is read
from the terminal or from standard input, and is not stored.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if q.Slot = args[0]; n.Label == "" && q.PIVSlot == "" {
				return usageError("name the key after the slot, or with --label: programs find it by that")
			}
			if q.PIVSlot != "" {
				if err := a.preparePIVSlot(c.Context(), &q, replace); err != nil {
					return err
				}
			} else if replace {
				return usageError("--replace needs --piv-slot: other keys are never overwritten")
			}
			warning := a.warningFor(c.Context(), q)
			if err := a.warnBeforeCreating(warning); err != nil {
				return err
			}
			made, err := sendConfirmed(a, map[string]*bool{"not_extractable": &q.NotExtractable}, "--non-extractable", func() (issuing.Created, error) {
				return api.CreateKey.Call(c.Context(), a.client(), q)
			})
			if warning == "" && made.Warning != "" { // the self-test has ended meanwhile
				fmt.Fprintln(a.err, "Warning: "+printable(made.Warning))
			}
			if err == nil && n.Escrow {
				a.warnOfEscrow(c.Context(), args[0], made.Fingerprint)
			}
			if err == nil && pubkey.IsMLDSA(made.Type) && !q.NotExtractable {
				a.warnOfBlocked(c.Context(), made)
			}
			return a.show(made, err, func(row func(...any)) {
				row("Label", made.Label)
				row("ID", made.ID)
				row("Type", made.Type)
				row("Fingerprint", made.Fingerprint)
				row("Created on", made.Node)
				if q.NotExtractable {
					row("Non-extractable", "Keyferry can neither copy it nor back it up; the HSM's own tools may")
				}
			})
		},
	}
	c.Flags().StringVar(&n.Label, "label", "", "`name` of the key (CKA_LABEL)")
	c.Flags().StringVar(&n.Kind, "purpose", "", "its `purpose`: ca, ocsp or other; by default the first that the slot allows")
	c.Flags().StringVar(&n.Type, "type", issuing.DefaultType, "`type` of the key")
	c.Flags().StringVar(&n.ID, "id", "", "`ID` of the key (CKA_ID), hexadecimal; by default made from the label of a key pair")
	c.Flags().BoolVar(&n.Decrypt, "decrypt", false, "also use it for decryption")
	c.Flags().BoolVar(&n.Uncertified, "no-certificate", false, "the key needs no certificate")
	c.Flags().BoolVar(&n.Escrow, "escrow", false, "also keep the key in escrow, or create none")
	c.Flags().BoolVar(&q.NotExtractable, "non-extractable", false, "create a key that Keyferry can neither copy nor back up")
	c.Flags().StringVar(&q.PIVSlot, "piv-slot", "", "`place` of the key on a YubiKey: 9a, 9d, or 82 to 95")
	c.Flags().BoolVar(&replace, "replace", false, "destroy what is in the PIV slot without asking")
	return c
}

// warningFor returns why a new key will probably not leave its HSM, or "". If the node cannot tell, the creation reports the error.
func (a *app) warningFor(ctx context.Context, q api.CreateKeyRequest) string {
	if q.NotExtractable || q.PIVSlot != "" {
		return ""
	}
	offer, err := api.GetKeyOffer.Call(ctx, a.client(), q.SlotRef)
	if err != nil {
		return ""
	}
	return offer.WarningFor(q.Type)
}

// warnBeforeCreating asks a user at the terminal whether to go on. Scripts get the warning on standard error, and continue.
func (a *app) warnBeforeCreating(warning string) error {
	switch {
	case warning == "":
		return nil
	case a.review.ask:
		return a.agree("Warning: "+printable(warning)+" Create it anyway?", "--yes")
	}
	fmt.Fprintln(a.err, "Warning: "+printable(warning))
	return nil
}

// warnOfBlocked names the nodes that a new key is not copied to, and why.
func (a *app) warnOfBlocked(ctx context.Context, made issuing.Created) {
	d, err := api.GetKey.Call(ctx, a.client(), api.KeyRef{Slot: made.Slot, Key: made.Fingerprint})
	if err != nil {
		fmt.Fprintln(a.err, `It is not known whether all nodes can take the key: see "keyferry coverage --why".`)
		return
	}
	for _, node := range slices.Sorted(maps.Keys(d.Nodes)) {
		if way := d.Ways[node]; way == coverage.WayBlocked || way == "" && (d.Nodes[node] == coverage.Missing || d.Nodes[node] == coverage.LeftOut) {
			fmt.Fprintln(a.err, printable(fmt.Sprintf("The key is not copied to %s: %s.", node, d.Reasons[node])))
		}
	}
}

// preparePIVSlot asks before a PIV slot is overwritten, and then for the management key.
func (a *app) preparePIVSlot(ctx context.Context, q *api.CreateKeyRequest, replace bool) error {
	offer, err := api.GetKeyOffer.Call(ctx, a.client(), q.SlotRef)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(offer.PIVSlots, func(s issuing.PIVSlot) bool { return strings.EqualFold(s.Name, q.PIVSlot) })
	if at < 0 {
		return nil // the node reports the error
	}
	place := offer.PIVSlots[at]
	if q.Replaces = place.Replaces; place.Replaces != "" && !replace {
		if err := a.agree(place.Warning()+". Replace it?", "--replace"); err != nil {
			return err
		}
	}
	q.ManagementKey, err = a.managementKey()
	return err
}

func (a *app) managementKey() (string, error) {
	key, err := a.secrets("Management key of the YubiKey")
	if err != nil {
		return "", err
	}
	defer clear(key[0])
	return string(key[0]), nil
}

func (a *app) keysWriteCertificate() *cobra.Command {
	return &cobra.Command{
		Use:   "write-certificate SLOT KEY",
		Short: "Write the certificate of a key to its YubiKey",
		Long: `Write the certificate that Keyferry keeps for a key to its YubiKey, so that applications find it there.
The management key is read from the terminal or from standard input, and is not stored.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			offer, err := api.GetKeyOffer.Call(c.Context(), a.client(), api.SlotRef{Slot: args[0]})
			if err != nil {
				return err
			}
			if len(offer.PIVSlots) == 0 {
				return fmt.Errorf("slot %q is not on a YubiKey. On other devices, Keyferry stores certificates automatically where that is possible", args[0])
			}
			key, err := a.managementKey()
			if err != nil {
				return err
			}
			return a.showCertificate(api.WriteCertificate.Call(c.Context(), a.client(), api.WriteCertificateRequest{KeyRef: keyRef(args), ManagementKey: key}))
		},
	}
}

func (a *app) certificateOf(ctx context.Context, args []string) (issuing.Status, error) {
	return api.GetCertificate.Call(ctx, a.client(), keyRef(args))
}

// readCertificateFile reads a file or standard input, and refuses input that is too large for a certificate.
func readCertificateFile(path string) ([]byte, error) {
	return readPublicFile(path, "a file with certificates", 128<<10)
}

// readPublicFile reads a file of a kind that has no private key, or standard input.
func readPublicFile(path, kind string, most int) ([]byte, error) {
	in := io.Reader(os.Stdin)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	b, err := io.ReadAll(io.LimitReader(in, int64(most)+1))
	if err == nil && len(b) > most {
		err = fmt.Errorf("%s is too large for %s: the limit is %d KiB", path, kind, most>>10)
	}
	if err == nil && bytes.Contains(identity.PEM(b), []byte("PRIVATE KEY-----")) { // a private key must not reach the daemon
		err = fmt.Errorf("%s contains a private key: use a copy without it, or \"keyferry keys import\" to import the key", path)
	}
	return b, err
}

func (a *app) keysCertificate() *cobra.Command {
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
				return usageError("--save must be pem, der or chain, not %q", form)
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
			return a.savePublic(file, content)
		},
	}
	c.Flags().StringVar(&form, "save", "", "write the certificate to standard output in this `form`: pem, der, or chain with its issuers")
	choices(c, "save", "pem", "der", "chain")
	publicFileFlag(c, &file)
	return c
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
		heading := "Issuer"
		for _, issuer := range s.Chain[1:] {
			row(heading, issuer.Subject)
			heading = "Its issuer"
		}
		if s.Missing != "" {
			row("Missing issuer", s.Missing+": import its certificate, too")
		}
		row("Valid until", c.Until.Format("2006-01-02 15:04 UTC"))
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
