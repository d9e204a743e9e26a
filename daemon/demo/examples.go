package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
)

// The labels of example keys that other code refers to.
const (
	IssuingLabel = "Demo Issuing CA"
	SigningLabel = "Release signing"
)

// An exampleKey is a key with a certificate from a CA in ManualSlot.
type exampleKey struct {
	slot, label, keyType string
	kind, use            string // of the key and of its certificate
	issuer               string // empty for the root
	days                 int
}

var exampleKeys = []exampleKey{
	{ManualSlot, RootLabel, "ec-p384", model.UseCA, issuing.ForCA, "", 3650}, // only if pkcs11-tool has not created it
	{ManualSlot, IssuingLabel, "ec-p384", model.UseCA, issuing.ForCA, RootLabel, 1825},
	{ManualSlot, "Demo OCSP Responder", "ec-p256", model.UseOCSP, issuing.ForOCSP, IssuingLabel, 365},
	{GeneratedSlot, "www.example.com", "rsa-2048", model.UseOther, issuing.ForTLS, IssuingLabel, 200},
	{GeneratedSlot, SigningLabel, "ec-p256", model.UseOther, issuing.ForCode, IssuingLabel, 730},
}

// createExamples fills a new demo with a small PKI, its clients and its backups. It resumes after an interruption, but once it
// has finished, it never recreates what the user has removed.
func (c *Cluster) createExamples(ctx context.Context) error {
	if !c.saved.Examples || c.saved.Finished {
		return nil
	}

	c.announce("Creating example keys and certificates")
	for _, k := range exampleKeys {
		if err := c.Nodes[0].api.createKey(ctx, k); err != nil {
			return fmt.Errorf("creating the key %q: %w", k.label, err)
		}
	}

	if err := c.addUsersOfKeys(ctx); err != nil {
		return fmt.Errorf("adding an application and a client: %w", err)
	}

	c.announce("Copying the keys to all nodes")
	if err := c.awaitCopies(ctx, len(exampleKeys)); err != nil {
		return err
	}

	c.announce("Creating a slot for a server, with a key domain")
	if err := c.createDomain(ctx); err != nil {
		return fmt.Errorf("creating a slot with a key domain: %w", err)
	}

	c.announce("Creating backups, and testing them in a drill")
	if err := c.awaitBackups(ctx); err != nil {
		return err
	}
	if err := c.drill(ctx); err != nil {
		return fmt.Errorf("running a drill: %w", err)
	}
	c.saved.Finished = true
	return c.save()
}

// createKey creates whichever of a key and its certificate is missing.
func (c client) createKey(ctx context.Context, k exampleKey) error {
	key := api.KeyRef{Slot: k.slot, Key: k.label}
	status, err := api.GetCertificate.Call(ctx, c.api, key)
	if api.CodeOf(err) == api.NotFound {
		_, err = api.CreateKey.Call(ctx, c.api, api.CreateKeyRequest{SlotRef: api.SlotRef{Slot: k.slot},
			NewKey: issuing.NewKey{Type: k.keyType, Label: k.label, Kind: k.kind}})
	}
	if err != nil || len(status.Chain) > 0 {
		return err
	}

	order := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: k.use, Name: k.label, Organization: "Demo", Days: k.days}}
	if k.issuer != "" {
		order.IssuerSlot = ManualSlot
		order.IssuerKey = k.issuer
		order.Remove = []string{"crl_urls"} // the demo publishes no CRL
	}
	if k.use == issuing.ForTLS {
		order.Hosts = []string{k.label}
	}
	_, err = api.CreateCertificate.Call(ctx, c.api, api.NewCertificateOrder(key, order))
	return err
}

// addUsersOfKeys registers an application, and a client whose secret it writes to a file.
func (c *Cluster) addUsersOfKeys(ctx context.Context) error {
	first := c.Nodes[0].api.api
	app := model.App{Slots: []string{GeneratedSlot}, Restart: model.Restart{Kind: model.RestartNone},
		Delivery: model.Delivery{Kind: model.DeliverFile}}
	request := api.PutApplicationRequest{ApplicationRef: api.ApplicationRef{Application: "web-server"}, App: app, WithDomain: new(false)}
	if _, err := api.PutApplication.Call(ctx, first, request); err != nil {
		return err
	}

	clients, err := api.ListSigningClients.Call(ctx, first, api.Page{})
	if err != nil || slices.ContainsFunc(clients, func(c signing.ClientStatus) bool { return !c.PKCS11 }) {
		return err
	}

	added, err := api.AddSigningClient.Call(ctx, first, signing.NewClient{Name: "build-server", Slot: GeneratedSlot, Keys: []string{SigningLabel}})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.opts.Dir, added.Name+".token"), []byte(added.Token+"\n"), 0o600)
}

func (c *Cluster) awaitCopies(ctx context.Context, keys int) error {
	first := c.Nodes[0]
	return first.Await(ctx, "all keys are on every node, with their certificates", func() (bool, error) {
		list, err := first.api.coverage(ctx)
		return err == nil && len(list) >= keys &&
			!slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return !k.Complete() || k.Certs == 0 }), nil
	})
}

// setUpBackups creates the recovery code of a demo with examples, whose slots need it. The nodes then create backups automatically.
func (c *Cluster) setUpBackups(ctx context.Context) error {
	if !c.saved.Examples || c.saved.Finished {
		return nil
	}

	first := c.Nodes[0]
	status, err := api.GetBackupStatus.Call(ctx, first.api.api, api.None{})
	if err != nil {
		return err
	}

	if status.Code == nil {
		code, err := api.CreateRecoveryCode.Call(ctx, first.api.api, api.CreateRecoveryCodeRequest{})
		if err != nil {
			return err
		}
		c.saved.RecoveryCode = code.Code
		if err := c.save(); err != nil { // before it takes effect, so that it cannot be lost
			return err
		}
		if _, err := api.ConfirmRecoveryCode.Call(ctx, first.api.api, api.ConfirmRecoveryCodeRequest{RecoveryCode: code.RecoveryCode}); err != nil {
			return err
		}
	}

	return nil
}

// DomainSlot is the slot of the demo that has a key domain and a generated code.
const DomainSlot = "demo-domain"

var domainKey = exampleKey{DomainSlot, "vault.example.com", "ec-p256", model.UseOther, issuing.ForTLS, IssuingLabel, 365}

// createDomain adds a slot whose code cannot take its key. A token that has missed the new domain joins with the recovery code.
func (c *Cluster) createDomain(ctx context.Context) error {
	for _, n := range c.Nodes {
		ref := api.SlotRef{Slot: DomainSlot}
		v, err := api.GetDomain.Call(ctx, n.api.api, ref)
		if err != nil && api.CodeOf(err) != api.NotFound {
			return err
		}
		if len(v.Needs) == 0 {
			slot := slots.NewSlot{Label: DomainSlot, Mode: model.Generated, Sync: c.opts.Sync}
			_, err = api.CreateSlot.Call(ctx, n.api.api, slots.Request{NewSlot: slot, WithDomain: new(true)})
		}
		if v.Needs[domains.Join].Code { // after an interruption
			_, err = api.HoldCeremony.Call(ctx, n.api.api, api.CeremonyRequest{
				SlotRef: ref,
				Request: domains.Request{Step: domains.Join, Code: []byte(c.saved.RecoveryCode)},
			})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}

	if err := c.Nodes[0].api.createKey(ctx, domainKey); err != nil {
		return err
	}
	return c.awaitCopies(ctx, len(exampleKeys)+1)
}

func (c *Cluster) awaitBackups(ctx context.Context) error {
	first := c.Nodes[0]
	return first.Await(ctx, "each node has a backup on the backup server, and they restore everything", func() (bool, error) {
		status, err := api.GetBackupStatus.Call(ctx, first.api.api, api.None{})
		return err == nil && status.Coverage.Elsewhere && !slices.ContainsFunc(status.Nodes, func(n backups.NodeView) bool { return n.Good.IsZero() }), nil
	})
}

// drill makes the first node verify the keys in its newest backup.
func (c *Cluster) drill(ctx context.Context) error {
	first := c.Nodes[0].api.api
	status, err := api.GetBackupStatus.Call(ctx, first, api.None{})
	if err != nil {
		return err
	}

	runs := status.Nodes[0].Runs
	if len(runs) == 0 {
		return errors.New("the first node has no backup")
	}

	started, err := api.StartDrill.Call(ctx, first, api.BackupForm{Code: []byte(c.saved.RecoveryCode), Stored: runs[0].Target + "/" + runs[0].File})
	job := started.Job
	for err == nil && job.State == acts.JobRunning {
		job, err = api.GetJob.Call(ctx, first, api.GetJobRequest{ID: job.ID, Wait: 30})
	}
	if err == nil && job.State != acts.JobDone {
		return errors.New(job.Error)
	}
	return err
}
