package nodecmd

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

type identFlags struct {
	module, initArgs, label, store string
	yes                            bool
}

// What a command of "ident" needs.
const (
	needModule = 1 << iota
	needStore
	noDevices // not those of --module either
)

var errNoModule = errors.New("name the PKCS#11 library of the HSM with --module PATH or KEYFERRY_MODULE")

// An identTool is the machine of an administrator with a terminal: a module with devices, and a certificate store.
type identTool struct {
	*base.App
	flags   *identFlags
	module  *hsm.Module
	devices []*identity.Device
	store   *identity.Store // nil without --store
	open    map[string]bool // serials that are logged in
}

// ident runs a command with what it needs, and closes that.
func ident(a *base.App, f *identFlags, need int, run func(ctx context.Context, t *identTool, args []string) error) base.RunFunc {
	return func(c *cobra.Command, args []string) error {
		t, err := openIdent(c.Context(), a, f, need)
		if err != nil {
			return err
		}
		defer t.close()
		return run(c.Context(), t, args)
	}
}

// identCA runs a command whose first argument is the device with the owner key.
func identCA(a *base.App, f *identFlags, run func(ctx context.Context, t *identTool, ca *identity.Device, rest []string) error) base.RunFunc {
	return ident(a, f, needModule|needStore, func(ctx context.Context, t *identTool, args []string) error {
		ca, err := t.chooseOne(args[0])
		if err != nil {
			return err
		}
		return run(ctx, t, ca, args[1:])
	})
}

// openIdent starts the module and finds the devices. The caller closes what it returns.
func openIdent(ctx context.Context, a *base.App, f *identFlags, need int) (*identTool, error) {
	t := &identTool{App: a, flags: f, open: map[string]bool{}}
	if need&needModule != 0 && f.module == "" {
		return nil, errNoModule
	}
	if need&needStore != 0 && f.store == "" {
		return nil, errors.New("name the directory for certificates with --store DIR or KEYFERRY_STORE")
	}
	var err error
	if f.store != "" {
		if t.store, err = identity.OpenStore(f.store); err != nil {
			return nil, err
		}
	}
	if f.module != "" && need&noDevices == 0 {
		cfg := hsm.Config{Name: "of this machine", Path: f.module, InitArgs: f.initArgs}
		if err := base.RefuseRoot(cfg); err != nil {
			return nil, err
		}
		t.module = hsm.Start(cfg)
		if t.devices, err = identity.Devices(ctx, t.module, f.label); err != nil {
			t.close()
			return nil, err
		}
	}
	return t, nil
}

func (t *identTool) close() {
	if t.module != nil {
		t.module.Close()
	}
}

func (t *identTool) choose(list string) ([]*identity.Device, error) {
	var among []identity.Choice
	for _, d := range t.devices {
		among = append(among, identity.Choice{Number: d.Number, Serial: d.Serial})
	}
	if len(among) == 0 {
		return nil, fmt.Errorf("the module has no token %q: create one with \"keyferry identity init-token\", or give its label with --token", t.flags.label)
	}
	indexes, err := identity.Choose(list, among)
	var chosen []*identity.Device
	for _, i := range indexes {
		chosen = append(chosen, t.devices[i])
	}
	return chosen, err
}

func (t *identTool) chooseOne(list string) (*identity.Device, error) {
	all, err := t.choose(list)
	if err != nil {
		return nil, err
	}
	if len(all) != 1 {
		return nil, fmt.Errorf("name one device: %q are %d", list, len(all))
	}
	return all[0], nil
}

// login opens a device, with a code that is asked for once. A code that was refused is not asked for again.
func (t *identTool) login(ctx context.Context, d *identity.Device) error {
	if t.open[d.Serial] {
		return nil
	}
	s, err := t.Secrets("Authentication code of device " + d.Serial)
	if err != nil {
		return err
	}
	defer clear(s[0])
	if err := d.Login(ctx, s[0]); err != nil {
		return err
	}
	t.open[d.Serial] = true
	return nil
}

// replaceIdentity asks before the identity of a device is replaced.
func (t *identTool) replaceIdentity(ctx context.Context, d *identity.Device) error {
	pic, err := d.Identity(ctx)
	if err != nil || pic == nil {
		return err
	}
	return t.Confirm(t.flags.yes, fmt.Sprintf("Device %s already has an identity: %q until %s (SHA-256 %s). It would be replaced for good, and everyone who trusts it would need the new one.",
		d.Serial, pic.Subject.CommonName, until(identity.Show(pic, "")), identity.Fingerprint(pic)))
}

// putOwner keeps the owner's certificate in the store, which is not another owner's: that was checked before.
func (t *identTool) putOwner(poc *x509.Certificate) error {
	have, err := t.store.Owner()
	if err != nil || have != nil && have.Equal(poc) {
		return err
	}
	return t.store.PutOwner(poc)
}

// keyPrint is the SHA-256 of a request's public key, which people compare before they sign.
func keyPrint(r *x509.CertificateRequest) string {
	return fmt.Sprintf("%x", sha256.Sum256(r.RawSubjectPublicKeyInfo))
}
