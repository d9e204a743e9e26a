package nodecmd

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/spf13/cobra"
)

func identInitToken(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "init-token",
		Short: "Create an admin token in an empty slot of the module",
		Long: `Create an admin token in an empty PKCS#11 slot of the module, and choose its authentication code.
Keep the code safe: nobody can reset it, and without it the owner key and the identity are lost.`,
		Args: cobra.NoArgs,
		RunE: ident(a, f, needModule, func(ctx context.Context, t *identTool, _ []string) error {
			if n := len(t.devices); n > 0 {
				if err := a.Confirm(f.yes, fmt.Sprintf("The module already has %s. This creates another one and does not change existing ones.", base.Count(n, "admin token"))); err != nil {
					return err
				}
			}
			code, err := a.NewSecret("New authentication code of the admin token")
			if err != nil {
				return err
			}
			if err := tokens.CheckCode(code, 0, 0); err != nil {
				return err
			}
			serial, err := identity.InitToken(ctx, t.module, f.label, code)
			if err != nil {
				return err
			}
			return a.Print(outcome{Serial: serial, Done: "created"}, func(row func(...any)) { row("Admin token", serial) })
		}),
	}
}

func identGenOwner(a *base.App, f *identFlags) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "gen-owner CA",
		Short: "Create an owner key on a device",
		Long: `Create an owner key (EC P-521, not extractable) with a self-signed certificate, which is
also written to the certificate store as owner.crt. The certificate is pending until the key
has certified its own device: "keyferry identity gen-key CA CA".`,
		Args: cobra.ExactArgs(1),
		RunE: identCA(a, f, func(ctx context.Context, t *identTool, d *identity.Device, _ []string) error {
			poc, err := t.genOwner(ctx, d, name)
			if err != nil {
				return err
			}
			shown := d.View(ctx, time.Now()).POC
			return a.Print(shown, func(row func(...any)) {
				row("Owner certificate", t.store.OwnerPath())
				row("Subject", poc.Subject)
				row("SHA-256", shown.Fingerprint)
				row("Valid until", until(shown))
				if shown.State == identity.POCPending {
					row("State", fmt.Sprintf("%s: now run \"keyferry identity gen-key %d %d\"", stateWord(shown.State), d.Number, d.Number))
				}
			})
		}),
	}
	c.Flags().StringVar(&name, "name", "keyferry", "`name` of the owner")
	return c
}

// genOwner makes an owner, or finishes what an interrupted run has begun.
func (t *identTool) genOwner(ctx context.Context, d *identity.Device, name string) (*x509.Certificate, error) {
	if err := identity.CheckName("--name", name); err != nil {
		return nil, err
	}
	have, err := d.Owner(ctx)
	if err != nil {
		return nil, err
	}
	kept, err := t.store.Owner()
	if err != nil {
		return nil, err
	}
	v := d.View(ctx, time.Now())
	if have != nil && v.POK && v.POC.State == identity.POCPending && (kept == nil || !kept.Equal(have)) { // it did not come to the file
		if kept != nil {
			if err := t.Confirm(t.flags.yes, fmt.Sprintf("The store belongs to the owner with SHA-256 %s. It would be replaced by the pending owner of device %s, with SHA-256 %s.",
				identity.Fingerprint(kept), d.Serial, identity.Fingerprint(have))); err != nil {
				return nil, err
			}
		}
		return have, t.store.PutOwner(have)
	}
	if kept != nil && (have == nil || !kept.Equal(have)) {
		return nil, t.store.CheckOwner(have)
	}
	if have != nil {
		if err := t.Confirm(t.flags.yes, fmt.Sprintf("Device %s already has an owner: %q (SHA-256 %s). With a new one, all certificates that it signed become invalid.",
			d.Serial, have.Subject, identity.Fingerprint(have))); err != nil {
			return nil, err
		}
	}
	if err := t.login(ctx, d); err != nil {
		return nil, err
	}
	poc, err := d.MakeOwner(ctx, name, time.Now())
	if err != nil {
		return nil, err
	}
	return poc, t.store.PutOwner(poc)
}

func identGenKey(a *base.App, f *identFlags) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "gen-key CA DEVICES",
		Short: "Create identity keys, certified by the owner key on one of the devices",
		Long: `Create an identity key on each device, and certify it with the owner key on device CA. If the owner
certificate is pending, include CA in DEVICES: the owner key then certifies its own device first.`,
		Args: cobra.ExactArgs(2),
		RunE: identCA(a, f, func(ctx context.Context, t *identTool, ca *identity.Device, rest []string) error {
			devices, err := t.chooseNamed(rest[0], name)
			if err != nil {
				return err
			}
			if i := slices.Index(devices, ca); i > 0 { // its own certificate ends POC-Pending
				devices = slices.Insert(slices.Delete(devices, i, i+1), 0, ca)
			}
			poc, err := t.prepareCA(ctx, ca, slices.Contains(devices, ca))
			if err != nil {
				return err
			}
			for _, d := range devices {
				if err := t.replaceIdentity(ctx, d); err != nil {
					return err
				}
			}
			if err := t.login(ctx, ca); err != nil {
				return err
			}
			return eachDevice(a, devices, func(d *identity.Device) (outcome, error) { return t.genKey(ctx, ca, d, poc, name) })
		}),
	}
	nameFlag(c, &name)
	return c
}

func nameFlag(c *cobra.Command, name *string) {
	c.Flags().StringVar(name, "name", "", "`name` in the certificate, such as the node's; for a single device only")
}

// chooseNamed is choose, where a name is for one device only.
func (t *identTool) chooseNamed(list, name string) ([]*identity.Device, error) {
	devices, err := t.choose(list)
	if err == nil && name != "" && len(devices) > 1 {
		err = fmt.Errorf("--name is for a single device, but %q are %d", list, len(devices))
	}
	if err == nil && name != "" {
		err = identity.CheckName("--name", name)
	}
	return devices, err
}

// prepareCA checks a CA before any code is asked for.
func (t *identTool) prepareCA(ctx context.Context, ca *identity.Device, itself bool) (*x509.Certificate, error) {
	if err := ca.CheckCA(ctx, itself, time.Now()); err != nil {
		return nil, err
	}
	poc, err := ca.Owner(ctx)
	if err != nil {
		return nil, err
	}
	return poc, t.store.CheckOwner(poc)
}

func (t *identTool) genKey(ctx context.Context, ca, d *identity.Device, poc *x509.Certificate, name string) (outcome, error) {
	var o outcome
	if err := t.login(ctx, d); err != nil {
		return o, err
	}
	r, err := d.Ask(ctx, name)
	if err != nil {
		return o, err
	}
	pic, err := ca.Certify(ctx, r, time.Now())
	if err != nil {
		return o, err
	}
	if err := d.StoreOwner(ctx, poc, time.Now()); err != nil {
		return o, err
	}
	if err := d.StoreIdentity(ctx, pic, time.Now()); err != nil {
		return o, err
	}
	if err := t.putOwner(poc); err != nil {
		return o, err
	}
	o = outcome{Done: "certified until " + until(identity.Show(pic, "")), File: t.store.CertificatePath(d.Serial), SHA256: identity.Fingerprint(pic)}
	return o, t.store.PutCertificate(d.Serial, pic)
}

func identGenSelfSigned(a *base.App, f *identFlags) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "gen-selfsigned DEVICES",
		Short: "Create identity keys with self-signed certificates, without an owner",
		Long: `Create an identity key on each device, with a self-signed certificate. No owner confirms such an
identity: everyone who should trust it must compare its fingerprint.`,
		Args: cobra.ExactArgs(1),
		RunE: ident(a, f, needModule|needStore, func(ctx context.Context, t *identTool, args []string) error {
			devices, err := t.chooseNamed(args[0], name)
			if err != nil {
				return err
			}
			for _, d := range devices {
				if err := t.replaceIdentity(ctx, d); err != nil {
					return err
				}
			}
			return eachDevice(a, devices, func(d *identity.Device) (outcome, error) {
				if err := t.login(ctx, d); err != nil {
					return outcome{}, err
				}
				pic, err := d.SelfSign(ctx, name, time.Now())
				if err != nil {
					return outcome{}, err
				}
				o := outcome{Done: "self-signed, valid until " + until(identity.Show(pic, "")), File: t.store.CertificatePath(d.Serial), SHA256: identity.Fingerprint(pic)}
				return o, t.store.PutCertificate(d.Serial, pic)
			})
		}),
	}
	nameFlag(c, &name)
	return c
}
