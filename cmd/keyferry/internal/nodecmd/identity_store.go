package nodecmd

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

func identStorePOC(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "store-owner FILE DEVICES",
		Short: "Store an owner certificate on devices",
		Long: `Store an owner certificate on devices and in the certificate store. The devices then accept identity
certificates of this owner only. Compare the certificate's SHA-256 with the one on the owner's
machine: all trust depends on it.`,
		Args: cobra.ExactArgs(2),
		RunE: ident(a, f, needModule|needStore, func(ctx context.Context, t *identTool, args []string) error {
			poc, err := identity.ReadOwner(args[0])
			if err != nil {
				return err
			}
			if err := identity.CheckOwner(poc, time.Now()); err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			devices, err := t.choose(args[1])
			if err != nil {
				return err
			}
			if err := t.believe(ctx, poc, devices); err != nil {
				return err
			}
			return eachDevice(a, devices, func(d *identity.Device) (outcome, error) {
				if err := t.login(ctx, d); err != nil {
					return outcome{}, err
				}
				o := outcome{Done: "owner is " + poc.Subject.String(), File: t.store.OwnerPath(), SHA256: identity.Fingerprint(poc)}
				if err := d.StoreOwner(ctx, poc, time.Now()); err != nil {
					return outcome{}, err
				}
				return o, t.store.PutOwner(poc) // once a device has taken it, and not before
			})
		}),
	}
}

// believe asks before an owner is believed, and says whom it would replace.
func (t *identTool) believe(ctx context.Context, poc *x509.Certificate, devices []*identity.Device) error {
	question := fmt.Sprintf("Owner certificate %q, SHA-256 %s. Does the owner's machine show the same?", poc.Subject, identity.Fingerprint(poc))
	kept, err := t.store.Owner()
	if err != nil {
		return err
	}
	if kept != nil && !kept.Equal(poc) {
		question += fmt.Sprintf(" It replaces %q (SHA-256 %s) in the store, whose certificates become invalid.", kept.Subject, identity.Fingerprint(kept))
	}
	for _, d := range devices {
		have, err := d.Owner(ctx)
		if err != nil {
			return err
		}
		if have != nil && !have.Equal(poc) {
			question += fmt.Sprintf(" It replaces the owner of device %s (SHA-256 %s), whose identity becomes invalid.", d.Serial, identity.Fingerprint(have))
		}
	}
	return t.Confirm(t.flags.yes, question)
}

func identStorePIC(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "store-identity FILE [DEVICE]",
		Short: "Install the answer of an offline owner key on all nodes",
		Long: `Give all nodes their certificates from the answer of "keyferry identity sign". If the file is from a
new owner, the command asks, and then replaces the owner as "keyferry identity replace-owner" does.
At a terminal, it goes on to the recovery code, which must confirm the new owner.

Run it again after an interruption, when a node is back, or when the new owner has been approved. A
node that refuses requests through other nodes takes a renewal only from this command on that node.

With --module and DEVICE, store the certificate for the waiting identity key of that device instead,
also in the certificate store. It must be valid now, and from the owner that the device has.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 2 {
				return ident(a, f, needModule|needStore, storeOnDevice)(c, args)
			}
			if c.Flags().Changed("module") {
				return base.UsageError("with --module, name the device")
			}
			return installAnswer(c.Context(), a, args[0], f.yes)
		},
	}
}

func storeOnDevice(ctx context.Context, t *identTool, args []string) error {
	pic, err := identity.ReadCertificate(args[0])
	if err != nil {
		return err
	}
	d, err := t.chooseOne(args[1])
	if err != nil {
		return err
	}
	if err := d.Accepts(ctx, pic, time.Now()); err != nil { // before a code is asked for
		return fmt.Errorf("%s: %w", args[0], err)
	}
	if have, err := d.Identity(ctx); err != nil || have == nil || !have.Equal(pic) {
		if err := t.replaceIdentity(ctx, d); err != nil {
			return err
		}
	}
	return eachDevice(t.App, []*identity.Device{d}, func(d *identity.Device) (outcome, error) {
		if err := t.login(ctx, d); err != nil {
			return outcome{}, err
		}
		if err := d.StoreIdentity(ctx, pic, time.Now()); err != nil {
			return outcome{}, err
		}
		o := outcome{Done: "is " + pic.Subject.CommonName + " until " + until(identity.Show(pic, "")), File: t.store.CertificatePath(d.Serial), SHA256: identity.Fingerprint(pic)}
		return o, t.store.PutCertificate(d.Serial, pic)
	})
}

func identFetchCerts(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "fetch-certs DEVICES",
		Short: "Copy the certificates of devices into the certificate store",
		Long: `Copy the certificates of devices, and of their owner, into the certificate store: with --module
those of its devices, otherwise those of the cluster's nodes. No authentication code is needed. Compare the
SHA-256 of the owner certificate with the one on the owner's machine.`,
		Args: cobra.ExactArgs(1),
		RunE: ident(a, f, needStore, func(ctx context.Context, t *identTool, args []string) error {
			if t.module == nil {
				return fetchFromCluster(ctx, a, t, args[0])
			}
			devices, err := t.choose(args[0])
			if err != nil {
				return err
			}
			return eachDevice(a, devices, func(d *identity.Device) (outcome, error) { return t.fetch(ctx, d) })
		}),
	}
}

func (t *identTool) fetch(ctx context.Context, d *identity.Device) (outcome, error) {
	poc, err := d.Owner(ctx)
	if err != nil {
		return outcome{}, err
	}
	pic, err := d.Identity(ctx)
	if err != nil {
		return outcome{}, err
	}
	if pic == nil {
		return outcome{}, fmt.Errorf("device %s has no identity certificate yet", d.Serial)
	}
	if poc != nil && bytes.Equal(pic.RawIssuer, pic.RawSubject) && pic.CheckSignatureFrom(pic) == nil {
		poc = nil
	}
	return t.keep(d.Serial, pic, poc)
}

// keep takes a certificate into the store, and its owner's, nil where it has none. The first owner is asked about.
func (t *identTool) keep(serial string, pic, poc *x509.Certificate) (outcome, error) {
	if pic.Subject.SerialNumber != serial {
		return outcome{}, fmt.Errorf("the identity certificate of device %s names device %q", serial, pic.Subject.SerialNumber)
	}
	if poc != nil {
		if _, err := identity.CheckIdentity(pic, poc, time.Now()); err != nil {
			return outcome{}, err
		}
		if err := t.store.CheckOwner(poc); err != nil {
			return outcome{}, err
		}
		kept, err := t.store.Owner()
		if err != nil {
			return outcome{}, err
		}
		if kept == nil {
			if err := t.Confirm(t.flags.yes, fmt.Sprintf("Owner certificate %q, SHA-256 %s. Does the owner's machine show the same?", poc.Subject, identity.Fingerprint(poc))); err != nil {
				return outcome{}, err
			}
			if err := t.store.PutOwner(poc); err != nil {
				return outcome{}, err
			}
		}
	}
	o := outcome{Done: "written", File: t.store.CertificatePath(serial), SHA256: identity.Fingerprint(pic)}
	return o, t.store.PutCertificate(serial, pic)
}
