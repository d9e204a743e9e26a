// This file compares existing clients and applications with those that a command would create, for --if-not-exists.

package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/spf13/cobra"
)

func existingClient(a *base.App, c *cobra.Command, n signing.NewClient) (*base.Existing, error) {
	list, err := api.ListSigningClients.Call(c.Context(), a.Client(), api.Page{})
	i := slices.IndexFunc(list, func(s signing.ClientStatus) bool { return s.Name == n.Name })
	if i < 0 {
		return nil, err
	}

	has := list[i]
	pkcs11 := n.PKCS11 || n.Replicas || n.OnNodes
	perMinute := signing.DefaultPerMinute
	if pkcs11 {
		perMinute = signing.DefaultPKCS11PerMinute
	}

	e := &base.Existing{What: fmt.Sprintf("the client %q", n.Name), Value: has}
	base.Compare(e, "--slot", has.Slot, n.Slot)
	base.CompareSets(e, "--key", has.Keys, wholeFingerprints(n.Keys, has.Keys))
	base.Compare(e, "--all-keys", has.AllKeys(), n.AllKeys)
	base.Compare(e, "--pkcs11", has.PKCS11, pkcs11)
	base.Compare(e, "--replicas", has.Replicas, n.Replicas)
	base.Compare(e, "--record", has.Record, n.Record)
	base.Compare(e, "--on-nodes", has.OnNodes, n.OnNodes)
	base.Compare(e, "--owner", has.Owner, n.Owner)
	base.Compare(e, "--per-minute", has.PerMinute, cmp.Or(n.PerMinute, perMinute))
	base.Compare(e, "--new-keys", cmp.Or(has.NewKeys, strictest), cmp.Or(n.NewKeys, strictest))

	// The defaults of a client on the nodes follow from its slot as it was then, so only what the command names is compared.
	if len(n.Rights) > 0 || !n.OnNodes {
		base.CompareSets(e, "--rights", has.Granted(), model.Client{Rights: signing.WithImpliedRights(n.Rights)}.Granted())
	}
	if len(n.Uses) > 0 {
		base.CompareSets(e, "--purpose", has.Uses, n.Uses)
	} else if !n.UsesOfKeys && !n.OnNodes {
		base.CompareSets(e, "--purpose", has.Uses, []string{model.UseOther})
	}
	if has.Certificate == "" { // a certificate may have shortened the validity
		base.CompareDays(e, c, has.Created, has.Until)
	}

	if !has.InDoubt() { // a client that is open for a period counts as closed, so that the result does not depend on the time
		base.Compare(e, "--closed", has.Closed || has.InPeriod(), n.Closed)
	}

	switch {
	case has.State == signing.ClientExpired:
		e.Differs("it has expired")
	case has.InDoubt():
		e.Differs("a restore, a forced recovery or the theft of a node has closed it")
	case has.State == signing.AwaitsEnrollment || has.State == signing.CodeExpired:
		e.Note = `It has not enrolled yet. For another enrollment code, run "keyferry clients new-code".`
	}
	return e, compareClientCertificate(e, has.Certificate, n.Certificate)
}

func compareClientCertificate(e *base.Existing, hash string, file []byte) error {
	wanted := ""
	if len(file) > 0 {
		cert, err := people.ReadCertificate(file)
		if err != nil {
			return err
		}
		wanted = model.CertificateHash(cert.Raw)
	}
	base.Compare(e, "the SHA-256 of --certificate", hash, wanted)
	return nil
}

// wholeFingerprints replaces each name that begins a fingerprint in known, as the node does when it creates a client.
func wholeFingerprints(names, known []string) []string {
	const fewest, whole = 8, 64 // hexadecimal digits

	return base.Each(names, func(name string) string {
		i := slices.IndexFunc(known, func(k string) bool { return len(k) == whole && strings.HasPrefix(k, strings.ToLower(name)) })
		if i < 0 || len(name) < fewest || slices.Contains(known, name) {
			return name
		}
		return known[i]
	})
}

func existingApplication(ctx context.Context, a *base.App, wanted model.App) (*base.Existing, error) {
	list, err := api.ListApplications.Call(ctx, a.Client(), api.Page{})
	i := slices.IndexFunc(list, func(app model.App) bool { return app.Name == wanted.Name })
	if i < 0 {
		return nil, err
	}

	restart := func(r model.Restart) string { return strings.TrimSpace(r.Kind + " " + r.Target) }
	has := list[i]
	e := &base.Existing{What: fmt.Sprintf("the application %q", has.Name), Value: has}
	base.CompareSets(e, "--slot", has.Slots, wanted.Slots)
	base.CompareSets(e, "--node", has.Nodes, wanted.Nodes)
	base.CompareSets(e, "--after", has.After, wanted.After)
	base.Compare(e, "its restart", restart(has.Restart), restart(wanted.Restart))
	base.Compare(e, "--codes", cmp.Or(has.Delivery.Kind, model.DeliverNone), wanted.Delivery.Kind)
	base.Compare(e, "--owner", has.Delivery.Owner, wanted.Delivery.Owner)
	base.Compare(e, "--group", has.Delivery.Group, wanted.Delivery.Group)
	base.Compare(e, "--mode", cmp.Or(has.Delivery.Mode, model.ModeOwner), cmp.Or(wanted.Delivery.Mode, model.ModeOwner))
	base.Compare(e, "--manual-codes", has.Delivery.Manual, wanted.Delivery.Manual)
	return e, nil
}
