package nodecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

const identLong = `Manage the owner key and the identity keys of HSMs. The owner key certifies the identity key of each
HSM. To keep the owner key offline, carry one file there and one back:

  on any node:      gen-csr --file requests.pem
  offline machine:  sign --requests requests.pem --file answer.pem
  on any node:      store-identity answer.pem

The commands also work on single devices. A device is an HSM with its admin token. Without --module,
the devices are the nodes of the cluster. With --module, they are the admin tokens of a PKCS#11
module, and neither a daemon nor a cluster is needed. The certificate store is the directory that
you name with --store.

  device:  gen-csr, then carry SERIAL.csr to the owner
  owner:   import-csr, sign, export, then carry owner.crt and SERIAL.crt back
  device:  store-owner, store-identity

ProtectServer and its tool ctident have these names:

  POK, POC     the owner key and the owner certificate
  PIK, PIC     the identity key and the identity certificate
  POC-Pending  "pending": the owner key has not certified its own device yet
  PIK-Pending  "pending": the identity key is waiting for its certificate

Name devices by their number in "list" or as sn:SERIAL, several separated by commas, or "all".
Numbers can change when devices are connected or removed. The authentication code of an admin token is entered
on the terminal or read from standard input, one per line, and tried once. Never use --module on
a module that a daemon is using.`

// IdentityCommand returns "keyferry identity".
func IdentityCommand(a *base.App) *cobra.Command {
	f := &identFlags{}
	c := &cobra.Command{Use: "identity", Short: "Manage owner and identity keys and their certificates, also offline",
		Long: identLong}
	p := c.PersistentFlags()
	p.StringVar(&f.module, "module", base.EnvOr("KEYFERRY_MODULE", ""), "`path` of a PKCS#11 library, to work without a daemon (or KEYFERRY_MODULE)")
	p.StringVar(&f.initArgs, "module-args", "", "initialization `arguments` of the library; NSS needs them")
	p.StringVar(&f.label, "token", identity.AdminLabel, "`label` of admin tokens")
	p.StringVar(&f.store, "store", base.EnvOr("KEYFERRY_STORE", ""), "`directory` for certificates (or KEYFERRY_STORE)")
	p.BoolVar(&f.yes, "yes", false, "answer yes to all questions")
	c.AddCommand(
		identList(a, f),
		identInitToken(a, f),
		identGenOwner(a, f),
		identGenKey(a, f),
		identGenCSR(a, f),
		identImportCSR(a, f),
		identSign(a, f),
		withAuthority(a, identExport(a, f)),
		identStorePOC(a, f),
		identStorePIC(a, f),
		identGenSelfSigned(a, f),
		identFetchCerts(a, f),
		identRenew(a, f),
		identReplaceOwner(a, f),
		identTrust(a),
		identRemove(a, f),
	)
	return c
}

// An IdentityListing is the JSON of "keyferry identity list".
type IdentityListing struct {
	Devices []identity.View     `json:"devices"`
	Next    *identity.Certified `json:"next_owner,omitempty"` // of the cluster, while its owner is replaced
	Awaited []string            `json:"awaited,omitempty"`    // nodes that it has not certified yet
	Owner   *identity.Certified `json:"owner,omitempty"`      // of the certificate store
	Store   []identity.Kept     `json:"store,omitempty"`
}

func identList(a *base.App, f *identFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "list [DEVICES]",
		Short: "List devices with their keys, certificates and trust",
		Long: `Show the devices of --module, or the nodes of the cluster, with their owner key and identity key,
and the certificates of both. The states of a certificate:

  none           does not exist
  pending        the owner key has not certified its own device yet (POC-Pending), or the
                 identity key is waiting for its certificate (PIK-Pending)
  valid
  expiring       expires within 90 days
  expired
  not yet valid  the clock may be wrong
  invalid        the certificate is from another owner

TRUSTS lists the nodes from which a node accepts packages. No authentication code is needed.`,
		Args: cobra.MaximumNArgs(1),
		RunE: ident(a, f, 0, func(ctx context.Context, t *identTool, args []string) error {
			l, err := t.list(ctx, args)
			return a.Show(l, err, func(row func(...any)) { identTable(l, row) })
		}),
	}
}

// list shows the devices of the module, or else the nodes of the cluster. With no device there is still the store.
func (t *identTool) list(ctx context.Context, args []string) (l IdentityListing, err error) {
	which := append(args, "all")[0]
	l.Devices = []identity.View{}
	if t.module == nil {
		if l, err = clusterList(ctx, t.App, which); err != nil {
			return l, err
		}
	} else {
		devices, err := t.choose(which)
		if err != nil && len(args) > 0 {
			return l, err
		}
		for _, d := range devices {
			l.Devices = append(l.Devices, d.View(ctx, time.Now()))
		}
	}
	if t.store == nil {
		return l, nil
	}
	if l.Store, err = t.store.List(time.Now()); err != nil {
		return l, err
	}
	owner, err := t.store.Owner()
	shown := identity.Show(owner, identity.StateOf(owner, time.Now()))
	l.Owner = &shown
	return l, err
}

func identTable(l IdentityListing, row func(...any)) {
	row("DEVICE", "SERIAL", "NAME", "OWNER KEY", "CERTIFICATE", "IDENTITY KEY", "CERTIFICATE", "UNTIL", "TRUSTS", "")
	yes := map[bool]string{true: "yes", false: "-"}
	for _, v := range l.Devices {
		row(v.Number, v.Serial, base.OrDash(v.Name), yes[v.POK], stateWord(v.POC.State), yes[v.PIK], picText(v), until(v.PIC),
			base.OrDash(strings.Join(v.Trusts, ",")), v.Problem)
	}
	if len(l.Devices) == 0 {
		row("", "no admin token: create one with \"keyferry identity init-token\"")
	}
	if l.Next != nil {
		row()
		row("The owner is being replaced by", l.Next.Subject, "SHA-256 "+l.Next.Fingerprint)
		row("not yet certified by the new owner", strings.Join(l.Awaited, ", "))
	}
	if l.Owner == nil {
		return
	}
	row("") // the columns begin anew
	row("IN STORE", "NAME", "CERTIFICATE", "UNTIL", "")
	row("owner", base.OrDash(l.Owner.Subject), stateWord(l.Owner.State), until(*l.Owner))
	for _, k := range l.Store {
		row(k.Serial, base.OrDash(k.Name), stateWord(k.PIC.State), until(k.PIC),
			cmp.Or(k.Problem, map[bool]string{true: "a request is waiting to be signed"}[k.Requested]))
	}
}

func picText(v identity.View) string {
	if v.Renewing {
		return stateWord(v.PIC.State) + ", next pending"
	}
	return stateWord(v.PIC.State)
}

func stateWord(s identity.State) string {
	if s == identity.POCPending || s == identity.PIKPending {
		return "pending"
	}
	return string(s)
}

func until(c identity.Certified) string {
	if c.NotAfter.IsZero() {
		return "-"
	}
	return c.NotAfter.UTC().Format(time.DateOnly)
}

// An outcome is what became of one device. Those that failed say why; the others were finished all the same.
type outcome struct {
	Serial  string `json:"serial"`
	Done    string `json:"done,omitempty"`
	File    string `json:"file,omitempty"`
	SHA256  string `json:"sha256,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// eachDevice does something to several devices and reports on all. One that fails stops no other.
func eachDevice(a *base.App, devices []*identity.Device, act func(*identity.Device) (outcome, error)) error {
	var serials []string
	byName := map[string]*identity.Device{}
	for _, d := range devices {
		serials = append(serials, d.Serial)
		byName[d.Serial] = d
	}
	return eachSerial(a, serials, func(serial string) (outcome, error) { return act(byName[serial]) })
}

func eachSerial(a *base.App, serials []string, act func(string) (outcome, error)) error {
	var all []outcome
	failed := 0
	for _, s := range serials {
		o, err := act(s)
		o.Serial = s
		if err != nil {
			failed++
			o.Problem = err.Error()
		}
		all = append(all, o)
	}
	err := a.Print(all, func(row func(...any)) {
		row("DEVICE", "RESULT", "SHA-256", "FILE")
		for _, o := range all {
			if o.Problem != "" {
				row(o.Serial, "FAILED: "+o.Problem, "", "")
				continue
			}
			row(o.Serial, o.Done, base.OrDash(o.SHA256), base.OrDash(o.File))
		}
	})
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %s failed; see above", failed, base.Count(len(all), "device"))
	}
	return err
}
