package nodecmd

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

func identGenCSR(a *base.App, f *identFlags) *cobra.Command {
	var name, file string
	var newKey bool
	var under certifiedFlags
	toStore := ident(a, f, 0, func(ctx context.Context, t *identTool, args []string) error {
		if t.store == nil {
			return base.UsageError("name a file for the requests with --file, or a directory for certificates with --store")
		}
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
		return t.requestOfDevices(ctx, args[0], name)
	})

	c := &cobra.Command{
		Use:   "gen-csr [DEVICES]",
		Short: "Create the requests for an offline owner key to sign",
		Long: `With --file, write the requests of all nodes of the cluster to one file, for "keyferry identity sign".
A node that does not answer is in it with its current certificate. On a node without a cluster,
create its identity key, and write only its request. If the HSM cannot create a token for that key,
name an existing one with --admin-token. --new-key requests a certificate for a new identity key of
this node. Before you sign, compare the fingerprint that this command prints.

Without --file, write one request for each device, or for this node, to the certificate store
(SERIAL.csr, PKCS #10). A device gets a new identity key, which is pending until you store its
certificate with "store-identity". If you run the command again, it uses the same key.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if file == "" {
				return toStore(c, args)
			}
			if len(args) > 0 || name != "" {
				return base.UsageError("--file is for the nodes of the daemon: leave out the devices and --name")
			}

			login, err := under.login(a)
			if err != nil {
				return err
			}
			return saveRequests(c.Context(), a, api.IdentityCSROptions{NewKey: newKey, AdminLogin: login}, file)
		},
	}
	c.Flags().StringVar(&file, "file", "", "`file` to write the requests of all nodes to")
	nameFlag(c, &name)
	c.Flags().BoolVar(&newKey, "new-key", false, "for a node of a cluster: create a new identity key")
	under.addToken(c)
	return c
}

// requestOfDevices keeps a request of each chosen device.
func (t *identTool) requestOfDevices(ctx context.Context, chosen, name string) error {
	devices, err := t.chooseNamed(chosen, name)
	if err != nil {
		return err
	}

	return eachDevice(t.App, devices, func(d *identity.Device) (outcome, error) {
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

const signLong = `On the offline machine, sign the files from "keyferry identity gen-csr --file", and write one answer.
The command shows what it would certify. Compare its fingerprint with the one that the node has shown.

Name the HSM's library with --module. On an offline machine that runs a daemon, leave that out.

Each cluster gets its own owner key, in a token "keyferry-owner" that is created the first time. If
only the HSM's own tools can create tokens, name one with --token. A cluster's file says which owner
it has. That of a new node does not: it gets the only owner in the HSM, or that of --cluster. A new
name there creates an owner for a new cluster, whose first node is that of the first file.

With the arguments CA and DEVICES, sign requests in the certificate store with the owner key on
device CA instead. Name devices as sn:SERIAL, several separated by commas, or "all".`

func identSign(a *base.App, f *identFlags) *cobra.Command {
	var carried signFlags
	c := &cobra.Command{
		Use:   "sign [CA] [DEVICES]",
		Short: "Sign requests with an offline owner key, which is created the first time",
		Long:  signLong,
		Args:  cobra.MaximumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case len(carried.requests) > 0 && len(args) == 0:
				return carried.run(c, a, f)
			case len(args) == 2 && !slices.ContainsFunc([]string{"requests", "cluster", "new-owner"}, c.Flags().Changed):
				return identCA(a, f, signStored)(c, args)
			}
			return base.UsageError("give either --requests FILE --file ANSWER, or only the arguments CA and DEVICES")
		},
	}
	carried.add(c)
	return c
}

// signStored signs requests in the certificate store.
func signStored(ctx context.Context, t *identTool, ca *identity.Device, rest []string) error {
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
	return eachSerial(t.App, serials, func(serial string) (outcome, error) { return t.sign(ctx, ca, serial) })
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
