package clientcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

const allKeysUsage = "allow each key of the slot that has one of its purposes, also later ones"

func signingAdd(a *base.App) *cobra.Command {
	var n signing.NewClient
	var file string
	c := &cobra.Command{
		Use:     "create NAME --slot SLOT [--key KEY | --all-keys] [--purpose other|ocsp|ca] [--on-nodes | --pkcs11 | --replicas | --certificate FILE] [--rights RIGHTS]",
		Aliases: []string{"add"},
		Short:   "Let a program use keys of a slot; prints its PIN, enrollment code or client secret once",
		Long: `Let a program use keys of a slot. Its PIN, enrollment code or client secret is printed only once.

Name its keys with --key, or give it --all-keys. A program that may create keys needs neither: it
can then use only the keys that it has created.

With --on-nodes, the program runs on the nodes of the slot, also on later ones, and loads Keyferry's
PKCS#11 module. By default it is valid for five years, and may create and rename keys, and
store certificates. Each key that it creates is copied and backed up like all keys of the slot.

With --pkcs11, the program runs on another machine, for which you get an enrollment code. With
neither, it uses the HTTPS API, with the certificate in --certificate or else with a client secret.

With --replicas, the enrollment code creates a credential file that any number of copies of the
program share, as in Kubernetes or CI. Everyone who has both that file and the PIN can use the keys.

With --closed, the client can use keys only after "keyferry clients open".`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			n.Name = args[0]
			return createClient(c, a, n, file)
		},
	}

	addNewClientFlags(c, &n, &file)
	return base.AddIfNotExistsFlag(c)
}

func addNewClientFlags(c *cobra.Command, n *signing.NewClient, file *string) {
	f := c.Flags()
	f.StringVar(&n.Slot, "slot", "", "`label` of the slot")
	f.StringArrayVar(&n.Keys, "key", nil, "label, ID or fingerprint of a `key`; repeat it for several")
	f.BoolVar(&n.AllKeys, "all-keys", false, allKeysUsage)
	f.StringSliceVar(&n.Uses, "purpose", []string{model.UseOther}, "`purposes` of keys that it may use: ca, ocsp or other; with --on-nodes, all by default")
	f.StringVar(file, "certificate", "", "`file` with the client certificate of the program, instead of a client secret")
	f.IntVar(&n.Days, "days", 0, "how many `days` it is valid (default: a year, but not longer than the certificate)")
	f.IntVar(&n.PerMinute, "per-minute", signing.DefaultPerMinute,
		fmt.Sprintf("`requests` per minute that each node accepts; with the PKCS#11 module the default is %d", signing.DefaultPKCS11PerMinute))
	f.BoolVar(&n.OnNodes, "on-nodes", false, "the program uses the PKCS#11 module on each node of the slot")
	f.StringVar(&n.Owner, "owner", "", "with --on-nodes, "+ownerUsage)
	f.BoolVar(&n.PKCS11, "pkcs11", false, "the program uses the PKCS#11 module on another machine")
	f.BoolVar(&n.Replicas, "replicas", false, "like --pkcs11, for any number of copies that share one credential")
	f.StringSliceVar(&n.Rights, "rights", nil, rightsUsage+" (default: sign)")
	f.BoolVar(&n.Record, "record", false, recordUsage)
	f.StringVar(&n.NewKeys, "new-keys", strictest, newKeysUsage)
	f.BoolVar(&n.Closed, "closed", false, "create the client closed, so that it cannot use keys until it is opened")
	c.MarkFlagRequired("slot")
	c.MarkFlagsMutuallyExclusive("key", "all-keys")
	c.MarkFlagsMutuallyExclusive("pkcs11", "certificate")
	c.MarkFlagsMutuallyExclusive("replicas", "certificate")
	c.MarkFlagsMutuallyExclusive("on-nodes", "certificate")
	c.MarkFlagsMutuallyExclusive("on-nodes", "replicas")
	c.MarkFlagsMutuallyExclusive("on-nodes", "pkcs11")
	usesOfKeysFlag(c, &n.UsesOfKeys)
}

// createClient creates the client that the flags describe. file has its certificate, if it is not empty.
func createClient(c *cobra.Command, a *base.App, n signing.NewClient, file string) error {
	n.NewKeys = newKeysValue(n.NewKeys)
	if !c.Flags().Changed("per-minute") {
		n.PerMinute = 0 // the default depends on the kind
	}
	if n.UsesOfKeys || !c.Flags().Changed("purpose") {
		n.Uses = nil // the node decides
	}

	if file != "" {
		var err error
		if n.Certificate, err = base.ReadClientCertificate(file); err != nil {
			return err
		}
	}

	var made api.AddSigningClientResponse
	err := a.Ensure(c, func() (*base.Existing, error) { return existingClient(a, c, n) }, func() (err error) {
		made, err = api.AddSigningClient.Call(c.Context(), a.Client(), n)
		return showCredential(a, made, err)
	})
	switch {
	case err != nil:
		return err
	case made.Name == "": // it existed already
		return checkExisting(c, a, n.Name)
	}
	return checkKeys(c, a, made.Name, made.Unusable)
}

// checkExisting gives a repeated command the same finding as its first run.
func checkExisting(c *cobra.Command, a *base.App, client string) error {
	has, err := api.GetSigningClient.Call(c.Context(), a.Client(), api.SigningClientRef{Name: client})
	if err != nil {
		return err
	}

	for _, warning := range has.Warnings {
		a.Note("Warning: " + base.Printable(warning) + ".")
	}
	return checkKeys(c, a, client, has.Unusable)
}

// checkKeys reports the keys that a saved client names and cannot use. Its warnings have the reasons.
func checkKeys(c *cobra.Command, a *base.App, client string, unusable []string) error {
	if len(unusable) == 0 {
		return nil
	}
	return a.Found(c, `the client %s is saved, but cannot use %s. Remove the cause, or correct the client with "keyferry clients change"`,
		client, words.And(unusable))
}
