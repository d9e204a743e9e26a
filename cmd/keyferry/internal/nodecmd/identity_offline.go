package nodecmd

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

func identGenCSR(a *base.App, f *identFlags) *cobra.Command {
	var name string
	var newKey bool
	var under certifiedFlags
	c := &cobra.Command{
		Use:   "gen-csr [DEVICES]",
		Short: "Create identity keys, and requests for the owner to sign",
		Long: `Create an identity key on each device, and a certificate request for it in the certificate store
(SERIAL.csr, PKCS #10). The key is pending until you store its certificate with "store-identity".
Until then the device keeps its current identity. If you run the command again, it uses the same
key. Before signing, the person who has the owner key must compare the key's SHA-256 with the one
that this command prints.

Without --module, the request is for the node of this daemon. If the node does not belong to a
cluster yet, use the certificate with "keyferry init" or "keyferry join", otherwise with
"keyferry identity renew". --new-key requests a certificate for a new identity key. If the HSM
cannot create a token for the node's keys, name an existing one with --admin-token.`,
		Args: cobra.MaximumNArgs(1),
		RunE: ident(a, f, needStore, func(ctx context.Context, t *identTool, args []string) error {
			switch {
			case t.module == nil && len(args) == 0:
				login, err := under.login(a)
				if err != nil {
					return err
				}
				return t.requestOfNode(ctx, api.IdentityCSROptions{NewKey: newKey, AdminLogin: login})
			case t.module == nil:
				return errNoModule
			case under.adminToken != "":
				return errors.New("--admin-token is for the node of the daemon: name the devices instead")
			case len(args) == 0:
				return errors.New("name the devices as \"keyferry identity list\" shows them, or use \"all\"")
			}
			devices, err := t.chooseNamed(args[0], name)
			if err != nil {
				return err
			}
			return eachDevice(a, devices, func(d *identity.Device) (outcome, error) {
				if err := t.login(ctx, d); err != nil {
					return outcome{}, err
				}
				r, err := d.Ask(ctx, name)
				if err != nil {
					return outcome{}, err
				}
				o := outcome{Done: "requested as " + r.Subject.CommonName, File: t.store.RequestPath(d.Serial), SHA256: keyPrint(r)}
				return o, t.store.PutRequest(r)
			})
		}),
	}
	nameFlag(c, &name)
	c.Flags().BoolVar(&newKey, "new-key", false, "for a node of a cluster: create a new identity key")
	under.addToken(c)
	return c
}

// requestOfNode keeps the request of this daemon's node.
func (t *identTool) requestOfNode(ctx context.Context, q api.IdentityCSROptions) error {
	answer, err := api.CreateIdentityRequest.Call(ctx, t.Client(), q)
	if err != nil {
		return err
	}
	r, err := identity.DecodeRequest([]byte(answer.Request))
	if err != nil {
		return err
	}
	serial := r.Subject.SerialNumber
	return eachSerial(t.App, []string{serial}, func(string) (outcome, error) {
		return outcome{Done: "requested as " + r.Subject.CommonName, File: t.store.RequestPath(serial), SHA256: keyPrint(r)}, t.store.PutRequest(r)
	})
}

func identImportCSR(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "import-csr FILE...",
		Short: "Import certificate requests of other machines",
		Long: `Check certificate requests, and import them into the certificate store to be signed. Compare the
SHA-256 of each key with the one on the device's machine. If one file is not valid, none is
imported.`,
		Args: cobra.MinimumNArgs(1),
		RunE: ident(a, f, needStore, func(ctx context.Context, t *identTool, args []string) error {
			requests := map[string]*x509.CertificateRequest{}
			var serials []string
			for _, file := range args {
				r, err := identity.ReadRequest(file)
				if err != nil {
					return err
				}
				serial := r.Subject.SerialNumber
				if requests[serial] != nil {
					return fmt.Errorf("two devices claim the serial number %s: the files contain two requests for it", serial)
				}
				if err := t.checkClaims(ctx, r); err != nil {
					return fmt.Errorf("%s: %w", file, err)
				}
				requests[serial] = r
				serials = append(serials, serial)
			}
			return eachSerial(a, serials, func(serial string) (outcome, error) {
				r := requests[serial]
				o := outcome{Done: "imported as " + r.Subject.CommonName, File: t.store.RequestPath(serial), SHA256: keyPrint(r)}
				if hosts, err := identity.RequestedHosts(r); err == nil && len(hosts) > 0 {
					o.Done += ", for the hosts " + strings.Join(hosts, ", ")
				}
				return o, t.store.PutRequest(r)
			})
		}),
	}
}

// checkClaims looks whether a serial number belongs to another key already: of a device here, or in the store.
func (t *identTool) checkClaims(ctx context.Context, r *x509.CertificateRequest) error {
	if err := identity.Claims(ctx, t.devices, r); err != nil {
		return err
	}
	serial := r.Subject.SerialNumber
	pic, err := t.store.Certificate(serial)
	if err != nil {
		return err
	}
	waiting, err := t.store.Request(serial)
	if err != nil {
		return err
	}
	what := ""
	switch {
	case pic != nil && !identity.SameKey(pic.PublicKey, r.PublicKey):
		what = fmt.Sprintf("a certificate for another key, as %q", pic.Subject.CommonName)
	case waiting != nil && !identity.SameKey(waiting.PublicKey, r.PublicKey):
		what = fmt.Sprintf("a request with another key, as %q", waiting.Subject.CommonName)
	default:
		return nil
	}
	return t.Confirm(t.flags.yes, fmt.Sprintf("The store has %s for serial number %s. Either this device has a new identity, as %q with key %s, or two devices claim the number. Import the new request?",
		what, serial, r.Subject.CommonName, keyPrint(r)))
}

func identSign(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "sign CA DEVICES",
		Short: "Sign imported requests with the owner key of a device",
		Long: `Sign requests in the certificate store with the owner key on device CA. Name devices as
sn:SERIAL, several separated by commas, or "all".`,
		Args: cobra.ExactArgs(2),
		RunE: identCA(a, f, func(ctx context.Context, t *identTool, ca *identity.Device, rest []string) error {
			serials, err := t.chooseKept(rest[0], "request", func(k identity.Kept) bool { return k.Requested })
			if err != nil {
				return err
			}
			if _, err := t.prepareCA(ctx, ca, len(serials) == 1 && serials[0] == ca.Serial); err != nil {
				return err
			}
			if err := t.login(ctx, ca); err != nil {
				return err
			}
			return eachSerial(a, serials, func(serial string) (outcome, error) { return t.sign(ctx, ca, serial) })
		}),
	}
}

func (t *identTool) sign(ctx context.Context, ca *identity.Device, serial string) (outcome, error) {
	r, err := t.store.Request(serial)
	if err != nil {
		return outcome{}, err
	}
	if r == nil || r.Subject.SerialNumber != serial {
		return outcome{}, fmt.Errorf("%s contains no request of that device", t.store.RequestPath(serial))
	}
	if err := identity.Claims(ctx, t.devices, r); err != nil {
		return outcome{}, err
	}
	pic, err := ca.Certify(ctx, r, time.Now())
	if err != nil {
		return outcome{}, err
	}
	o := outcome{Done: "certified " + r.Subject.CommonName + " until " + until(identity.Show(pic, "")), File: t.store.CertificatePath(serial), SHA256: identity.Fingerprint(pic)}
	return o, t.store.PutCertificate(serial, pic)
}

// chooseKept chooses among what the certificate store has.
func (t *identTool) chooseKept(list, what string, which func(identity.Kept) bool) ([]string, error) {
	kept, err := t.store.List(time.Now())
	if err != nil {
		return nil, err
	}
	var among []identity.Choice
	for _, k := range kept {
		if which(k) {
			among = append(among, identity.Choice{Number: len(among) + 1, Serial: k.Serial})
		}
	}
	if len(among) == 0 {
		return nil, fmt.Errorf("the certificate store has no %s", what)
	}
	indexes, err := identity.Choose(list, among)
	var serials []string
	for _, i := range indexes {
		serials = append(serials, among[i].Serial)
	}
	return serials, err
}

func identExport(a *base.App, f *identFlags) *cobra.Command {
	var to string
	c := &cobra.Command{
		Use:   "export DEVICES --to DIR",
		Short: "Write signed certificates and the owner's to a directory, or the authority for browsers to a file",
		Args:  cobra.ExactArgs(1),
		RunE: ident(a, f, needStore|noDevices, func(ctx context.Context, t *identTool, args []string) error {
			poc, err := t.store.Owner()
			if err != nil {
				return err
			}
			if poc == nil {
				return errors.New("the certificate store has no owner.crt: create it with \"gen-owner\" or \"fetch-certs\"")
			}
			serials, err := t.chooseKept(args[0], "signed certificate", func(k identity.Kept) bool { return k.PIC.State.Good() })
			if err != nil {
				return err
			}
			stick, err := identity.OpenStore(to)
			if err != nil {
				return err
			}
			if err := stick.CheckOwner(poc); err != nil {
				return err
			}
			if err := stick.PutOwner(poc); err != nil {
				return err
			}
			return eachSerial(a, serials, func(serial string) (outcome, error) {
				pic, err := t.store.Certificate(serial)
				if err != nil {
					return outcome{}, err
				}
				o := outcome{Done: "written", File: stick.CertificatePath(serial), SHA256: identity.Fingerprint(pic)}
				if info, err := os.Lstat(o.File); err == nil && !info.Mode().IsRegular() { // links on removable media are not trusted
					return outcome{}, fmt.Errorf("%s is a link or a directory: remove it, or export to another directory", o.File)
				}
				return o, identity.WriteCertificates(o.File, pic)
			})
		}),
	}
	c.Flags().StringVar(&to, "to", "", "`directory` to write to")
	return c
}
