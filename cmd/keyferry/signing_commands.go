package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/spf13/cobra"
)

func (a *app) signingCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "clients",
		Aliases: []string{"signing"},
		Short:   "List the programs on other machines that use keys; create, change and remove them",
		Long: `A client is a program on another machine that uses the keys of one slot, over HTTPS or with
Keyferry's PKCS#11 module. It needs no HSM and no authentication code.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.ListSigningClients, nil, func(list []signing.Standing, row func(...any)) {
			row("CLIENT", "SLOT", "KEYS", "PURPOSES", "LOGIN", "VALID UNTIL", "SIGNATURES", "LAST", "RIGHTS", "NODES", "")
			for _, c := range list {
				keys, by, all, last := "all", "secret", c.Total(), "-"
				if len(c.Keys) > 0 {
					keys = strings.Join(c.Keys, ",")
				}
				switch {
				case c.Replicas:
					by = "replicas"
				case c.PKCS11:
					by = "pkcs11"
				case c.Certificate != "":
					by = "certificate"
				}
				if !c.LastUse.IsZero() {
					last = ago(c.LastUse)
				}
				row(c.Name, c.Slot, keys, strings.Join(c.Uses, ","), by, c.Until.Local().Format(time.DateOnly), all.Count, last,
					strings.Join(c.Granted(), ","), cmp.Or(strings.Join(c.Reached(), ","), "-"), clientNote(c))
			}
		}),
	}
	c.AddCommand(a.signingShow(), a.signingAdd(), a.signingChange(), a.signingCode(), a.signingResume(), a.signingRevoke())
	return c
}

// clientNotes are for the states that need attention.
var clientNotes = map[signing.ClientState]string{
	signing.ClientExpired:      "expired",
	signing.ClientSuspended:    "suspended: resume or remove it",
	signing.AwaitsEnrollment:   "waiting for enrollment",
	signing.CodeExpired:        "its enrollment code has expired or ended: create a new one",
	signing.CertificateExpired: "its certificate has expired: enroll it again",
	signing.NoContact:          "no node has heard from it recently",
	signing.PartContact:        "not in contact with all nodes of its slot",
}

func clientNote(c signing.Standing) string {
	if c.State == signing.ClientSuspended && c.Ended() {
		return "its client secret was exposed: remove it, and create it again"
	}
	if c.CredentialAdvice != "" {
		return "its copies need a new credential"
	}
	return clientNotes[c.State]
}

func (a *app) signingShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show CLIENT",
		Short: "Show a client with its machine or copies, its nodes and its last use",
		Args:  cobra.ExactArgs(1),
		RunE: call(a, api.GetSigningClient, fromArgs(signingClientRef), func(c api.GetSigningClientResponse, row func(...any)) {
			row("Client", c.Name)
			if c.State == signing.ClientSuspended {
				row("State", "cannot use keys, "+signing.Suspension(c.SigningClient))
			} else {
				row("State", cmp.Or(clientNote(c.Standing), strings.ReplaceAll(string(c.State), "-", " ")))
			}
			row("Slot", c.Slot)
			row("Keys", cmp.Or(strings.Join(c.Keys, ","), "all"))
			row("Purposes", strings.Join(c.Uses, ","))
			row("Rights", strings.Join(c.Granted(), ","))
			if c.May(cluster.RightCreate) {
				row("New keys", cmp.Or(c.NewKeys, strictest))
			}
			row("Valid until", c.Until.Local().Format(time.DateTime))
			if c.Replicas {
				showReplicas(c.Standing, row)
			} else if m := c.Machine; c.Enrolled() {
				row("Machine", fmt.Sprintf("%s, enrolled from %s on %s", m.Name, m.Address, m.Enrolled.Local().Format(time.DateOnly)))
				row("Certificate until", m.Certificate.Until.Local().Format(time.DateTime))
			}
			if c.Code.Works(time.Now()) {
				row("Enrollment code until", c.Code.Until.Local().Format(time.DateTime))
			}
			for _, n := range c.Nodes {
				row("Node "+n.Node, contactWords(n.Contact))
			}
			for _, w := range c.Warnings {
				row("Warning", w)
			}
		}),
	}
}

func showReplicas(c signing.Standing, row func(...any)) {
	m := c.Machine
	if !c.Enrolled() {
		row("Credential", "for replicas; not created yet")
		return
	}
	row("Credential", "for replicas, until "+m.Certificate.Until.Local().Format(time.DateTime))
	if time.Now().Before(m.Previous.Until) {
		row("Previous credential", "until "+m.Previous.Until.Local().Format(time.DateTime)+", or the next replacement")
	}
	if c.CredentialAdvice != "" {
		row("Warning", c.CredentialAdvice)
	}
	row("Copies in contact", len(c.Copies))
	for _, k := range c.Copies {
		row("Copy "+k.Name, fmt.Sprintf("from %s, %s credential, last contact %s", k.Address, m.Which(k.Certificate), ago(k.Seen)))
	}
}

func contactWords(c cluster.Contact) string {
	if c.Seen.IsZero() {
		return "no contact reported"
	}
	words := "last contact " + ago(c.Seen)
	if !c.Used.IsZero() {
		words += ", last use " + ago(c.Used)
	}
	if c.WrongPINs > 0 {
		words += fmt.Sprintf(", wrong PINs: %d", c.WrongPINs)
	}
	return words
}

func (a *app) signingAdd() *cobra.Command {
	var n signing.NewClient
	var file string
	c := &cobra.Command{
		Use:     "create NAME --slot SLOT [--key KEY] [--purpose other|ocsp|ca] [--certificate FILE | --pkcs11 | --replicas] [--rights RIGHTS]",
		Aliases: []string{"add"},
		Short:   "Let a program use keys of a slot; prints its client secret or enrollment code once",
		Long: `Let a program use keys of a slot. With --pkcs11 it gets an enrollment code for its machine. Otherwise
it uses the HTTPS API, with --certificate or with a client secret. Both are printed once
and not stored.

With --replicas, the enrollment code creates a credential file that any number of copies of the program share,
as in Kubernetes or CI. Everyone who can read that file and the PIN can use the keys.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			n.Name, n.NewKeys = args[0], newKeysValue(n.NewKeys)
			if !c.Flags().Changed("per-minute") {
				n.PerMinute = 0 // the default depends on the kind
			}
			if n.UsesOfKeys {
				n.Uses = nil // instead of the default of --purpose
			}
			if file != "" {
				var err error
				if n.Certificate, err = readCertificate(file); err != nil {
					return err
				}
			}
			made, err := api.AddSigningClient.Call(c.Context(), a.client(), n)
			return a.showCredential(made, err)
		},
	}
	f := c.Flags()
	f.StringVar(&n.Slot, "slot", "", "`label` of the slot")
	f.StringArrayVar(&n.Keys, "key", nil, "label, ID or fingerprint of a `key`; repeat it for several (default: all keys)")
	f.StringSliceVar(&n.Uses, "purpose", []string{cluster.UseOther}, "`purposes` of keys that it may use: ca, ocsp or other")
	f.StringVar(&file, "certificate", "", "`file` with the client certificate of the program, instead of a client secret")
	f.IntVar(&n.Days, "days", 0, "how many `days` it is valid (default: a year, but not longer than the certificate)")
	f.IntVar(&n.PerMinute, "per-minute", signing.DefaultPerMinute,
		fmt.Sprintf("`requests` per minute that each node accepts; with --pkcs11 the default is %d", signing.DefaultPKCS11PerMinute))
	f.BoolVar(&n.PKCS11, "pkcs11", false, "the program uses the PKCS#11 module on another machine")
	f.BoolVar(&n.Replicas, "replicas", false, "like --pkcs11, for any number of copies that share one credential")
	f.StringSliceVar(&n.Rights, "rights", nil, rightsUsage+" (default: sign)")
	f.StringVar(&n.NewKeys, "new-keys", strictest, newKeysUsage)
	c.MarkFlagRequired("slot")
	c.MarkFlagsMutuallyExclusive("pkcs11", "certificate")
	c.MarkFlagsMutuallyExclusive("replicas", "certificate")
	usesOfKeysFlag(c, &n.UsesOfKeys)
	return c
}

func usesOfKeysFlag(c *cobra.Command, value *bool) {
	c.Flags().BoolVar(value, "purposes-of-keys", false, "allow the purposes that the named keys have now")
	c.MarkFlagsMutuallyExclusive("purpose", "purposes-of-keys")
}

const (
	strictest    = "strictest"
	newKeysUsage = "`purpose` of the keys that it creates: ca, ocsp, other, or the strictest that it may use"
)

// newKeysValue converts the value of --new-keys for the API.
func newKeysValue(flag string) string {
	if flag == strictest {
		return ""
	}
	return flag
}

const rightsUsage = "its `rights`: sign, decrypt; for a PKCS#11 client also derive, aes, wrap, hmac, " +
	"create, create-single, non-extractable, certificates, rename, delete"

// showCredential prints a token or code, also while its approval is pending.
func (a *app) showCredential(made api.AddSigningClientResponse, err error) error {
	err = a.show(made, err, func(row func(...any)) {
		row("Client", made.Name)
		row("Valid until", made.Until.Local().Format(time.DateTime))
		if made.Token != "" {
			row("Client secret", made.Token)
		}
		if made.EnrollmentCode != "" {
			row("Rights", strings.Join(made.Granted(), ","))
			row("Enrollment code", made.EnrollmentCode)
			row("Next step", fmt.Sprintf("run %s within %.0f hours, and paste the enrollment code", codeCommand(made.SigningClient), cluster.CodeLife.Hours()))
		}
		for _, w := range made.Warnings {
			row("Warning", w)
		}
	})
	if err == nil && made.Waits != "" { // still pending, so the command must not succeed
		return errors.New(made.Waits)
	}
	return err
}

// codeCommand returns the command that takes a client's new enrollment code.
func codeCommand(c cluster.SigningClient) string {
	if c.Replicas {
		return `"` + signing.CredentialCommand(c, time.Now()) + `"`
	}
	return `"sudo keyferry-client enroll" on the program's machine`
}

func (a *app) signingCode() *cobra.Command {
	return &cobra.Command{
		Use:   "new-code CLIENT",
		Short: "Create a new enrollment code for a PKCS#11 client",
		Long: `Create a new enrollment code for a PKCS#11 client: when its machine is replaced, its PIN is lost, its
certificate has expired, or the cluster was restored. The current machine works until the code is
used. This needs the same approvals as creating a client.

For a client for replicas, the code replaces the credential that its copies share.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return a.showCredential(api.CreateEnrollmentCode.Call(c.Context(), a.client(), signingClientRef(args)))
		},
	}
}

func (a *app) signingChange() *cobra.Command {
	var q api.ChangeSigningClientRequest
	var keys []string
	var all bool
	var newKeys string
	c := &cobra.Command{
		Use:   "change CLIENT [--slot SLOT] [--key KEY | --all-keys] [--purpose other|ocsp|ca] [--rights RIGHTS] [--days DAYS]",
		Short: "Change the slot, keys, rights or limits of a client",
		Long: `Change what a client may sign. Its client secret or certificate stays, and so does everything that
you leave out. A change that allows more needs the same approvals as creating a client.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Name = args[0]
			if all || len(keys) > 0 {
				q.Keys = new(append([]string{}, keys...)) // not nil, which would keep them
			}
			if c.Flags().Changed("new-keys") {
				q.NewKeys = new(newKeysValue(newKeys))
			}
			now, err := api.ChangeSigningClient.Call(c.Context(), a.client(), q)
			return a.show(now, err, func(row func(...any)) {
				row("Client", now.Name)
				row("Slot", now.Slot)
				row("Keys", cmp.Or(strings.Join(now.Keys, ","), "all"))
				row("Purposes", strings.Join(now.Uses, ","))
				row("Rights", strings.Join(now.Granted(), ","))
				if now.May(cluster.RightCreate) {
					row("New keys", cmp.Or(now.NewKeys, strictest))
				}
				row("Valid until", now.Until.Local().Format(time.DateTime))
				row("Per minute", now.PerMinute)
				for _, w := range now.Warnings {
					row("Warning", w)
				}
			})
		},
	}
	f := c.Flags()
	f.StringVar(&q.Slot, "slot", "", "`label` of the slot")
	f.StringArrayVar(&keys, "key", nil, "label, ID or fingerprint of a `key`; repeat it for all that the client may use")
	f.BoolVar(&all, "all-keys", false, "allow all keys of the slot")
	f.StringSliceVar(&q.Uses, "purpose", nil, "`purposes` of keys that it may use: ca, ocsp or other")
	f.StringSliceVar(&q.Rights, "rights", nil, "all "+rightsUsage)
	f.IntVar(&q.Days, "days", 0, "how many `days` it is valid from now")
	f.IntVar(&q.PerMinute, "per-minute", 0, "`requests` per minute that each node accepts")
	f.StringVar(&newKeys, "new-keys", "", newKeysUsage)
	c.MarkFlagsMutuallyExclusive("key", "all-keys")
	usesOfKeysFlag(c, &q.UsesOfKeys)
	c.MarkFlagsOneRequired("slot", "key", "all-keys", "purpose", "purposes-of-keys", "rights", "days", "per-minute", "new-keys")
	return c
}

func (a *app) signingResume() *cobra.Command {
	return &cobra.Command{
		Use:   "resume CLIENT",
		Short: "Let a client sign again after a restore or a forced recovery",
		Long: `A restore and a forced recovery suspend all clients, because the revocation of one may be lost.
A resumed client signs with the same client secret or certificate as before. Resuming needs the same
approvals as creating a client.`,
		Args: cobra.ExactArgs(1),
		RunE: a.saying("The client {} is resumed.", call(a, api.ResumeSigningClient, fromArgs(signingClientRef), nil)),
	}
}

func (a *app) signingRevoke() *cobra.Command {
	return &cobra.Command{
		Use:     "remove CLIENT",
		Aliases: []string{"revoke"},
		Short:   "Revoke a client on all nodes, and remove it",
		Args:    cobra.ExactArgs(1),
		RunE:    a.saying("The client {} is revoked and removed.", call(a, api.RevokeSigningClient, fromArgs(signingClientRef), nil)),
	}
}

func signingClientRef(args []string) api.SigningClientRef { return api.SigningClientRef{Name: args[0]} }
