// This file creates keys for clients. A permanent key is returned only when enough HSMs have it; otherwise it is destroyed again.

package objects

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// abandonTimeout limits how long a node tries to order the destruction of an abandoned key.
const abandonTimeout = 10 * time.Second

func (o *Objects) generate(ctx context.Context, caller p11client.Caller, r p11client.Generate) (p11client.Changed, error) {
	client, err := o.deps.Clients.Admit(caller, p11client.RightCreate)
	if err != nil {
		return p11client.Changed{}, err
	}

	n := pairNames{names{r.Label, r.ID}, r.PublicLabel}
	if err := (names{r.PublicLabel, r.PublicID}).check(); err != nil {
		return p11client.Changed{}, err
	}
	if len(r.Subject) > hsm.MaxName {
		return p11client.Changed{}, p11client.Errorf(p11client.Invalid, "a subject has at most %d bytes", hsm.MaxName)
	}
	if len(n.id) == 0 {
		n.id = r.PublicID
	}
	if n.public == "" {
		n.public = n.label
	}

	if err := n.check(); err != nil {
		return p11client.Changed{}, err
	}

	return o.change(ctx, client, r.Request, func(c *change) (plan, error) {
		spec, err := c.keySpec(ctx, r)
		if err != nil {
			return plan{}, err
		}

		if r.Temporary {
			// A temporary key exists on one node only, so that node must have the keys that are to wrap it.
			for _, key := range r.Beside {
				if h, has := c.state.Keys[client.Slot][c.node].List().Lookup(key); !has || !signing.HasKey(client, h) {
					return plan{}, p11client.Errorf(p11client.NoKey, "%s lacks the wrapping key %q", c.node, acts.Short(key))
				}
			}
			return c.planTemporary(spec, n)
		}

		return c.planKey(spec, c.withoutRepeatedID(n, r.PublicID), r.Asked, func(ctx context.Context, n pairNames, purpose string) (hsm.Key, error) {
			spec.Label = n.label
			spec.ID = n.id
			k, err := c.create(ctx, spec)
			if err != nil {
				return k, notCreated(err)
			}

			o.deps.Keys.Intend(keyforms.Fingerprint(k), purpose)
			if len(r.ID)+len(r.PublicID) == 0 {
				o.createdWithoutID.add(client.Name, keyforms.Fingerprint(k))
			}
			if n.public != n.label {
				err = c.setNames(ctx, k, n)
			}
			return k, err
		})
	})
}

// refusedTemplate has CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT and CKR_FUNCTION_REJECTED.
var refusedTemplate = []uint{0x13, 0xD1, 0x200}

// refusedCurve has CKR_DOMAIN_PARAMS_INVALID and CKR_CURVE_NOT_SUPPORTED. PKCS#11 does not list curves, so some are refused only when tried.
var refusedCurve = []uint{0x130, 0x140}

// create creates a key on the token. A signing key does without CKA_DERIVE where an HSM refuses that.
func (c *change) create(ctx context.Context, spec hsm.KeySpec) (hsm.Key, error) {
	k, err := c.token.Generate(ctx, spec)
	if e, failed := errors.AsType[*hsm.Error](err); failed && spec.Usage == hsm.UseSign|hsm.UseDerive && slices.Contains(refusedTemplate, e.RV) {
		spec.Usage = hsm.UseSign
		return c.token.Generate(ctx, spec)
	}
	return k, err
}

// notCreated wraps the error of an HSM that refused or failed to create a key.
func notCreated(err error) error {
	err = fmt.Errorf("the HSM did not create the key: %w", err)
	if hsm.CodeOf(err) == hsm.Device {
		return acts.Refusing(err)
	}
	return refusalIfUnwritten(err)
}

// keySpec returns the specification of a new key. It takes only the type, the subject and the usages from the request. The key is
// sensitive and private like all that the node creates, and extractable wherever the device allows that, so that it can be copied. See
// checkProtectable for a program that asks for the opposite.
func (c *change) keySpec(ctx context.Context, r p11client.Generate) (hsm.KeySpec, error) {
	if c.token.Profile().Creation != hsm.ByTemplate {
		return hsm.KeySpec{}, p11client.Errorf(p11client.Unsupported,
			"the device of slot %q on %s chooses the names of its keys: create them in WebConf", c.client.Slot, c.node)
	}
	if (hsm.KeySpec{Type: r.Type}).Secret() {
		return c.secretKeySpec(ctx, r)
	}

	offered, err := c.token.Creates(ctx)
	if err != nil {
		return hsm.KeySpec{}, err
	}

	var kinds []string
	for _, spec := range offered {
		kinds = append(kinds, spec.Kind())
		if spec.Type != r.Type || (spec.Type == pubkey.RSA && spec.Bits != r.Bits) || (spec.Type == pubkey.EC && spec.Curve != r.Curve) {
			continue
		}
		if r.Usage&p11client.UseDecrypt != 0 && spec.Type == pubkey.RSA {
			spec.Usage = hsm.UseDecrypt
		}

		// Many programs ask for CKA_DERIVE without need, and another node's HSM may refuse a key that both signs and derives. So a signing
		// key gets it only if the client has the right to derive.
		if r.Usage&p11client.UseDerive != 0 && spec.Type == pubkey.EC && (r.Usage&p11client.UseSign == 0 || c.client.May(model.RightDerive)) {
			spec.Usage = hsm.UseDerive
		}
		if r.Usage&p11client.UseSign != 0 || spec.Usage == 0 {
			spec.Usage |= hsm.UseSign
		}
		spec.Subject = r.Subject
		return spec, nil
	}

	asked := hsm.KeySpec{Type: r.Type, Bits: r.Bits, Curve: r.Curve}
	refusal := p11client.Errorf(p11client.Unsupported, "%s creates no %q keys in slot %q, only %s",
		c.node, acts.Clipped(asked.Kind()), c.client.Slot, strings.Join(kinds, ", "))
	refusal.NoCurve = r.Type == pubkey.EC && slices.ContainsFunc(offered, func(s hsm.KeySpec) bool { return s.Type == pubkey.EC })
	return asked, refusal
}

// secretKeySpec is keySpec for a secret key. One that wraps or unwraps does nothing else, or a client could read what it has wrapped.
func (c *change) secretKeySpec(ctx context.Context, r p11client.Generate) (hsm.KeySpec, error) {
	if right := model.SecretRight(r.Type); !c.client.May(right) {
		return hsm.KeySpec{}, p11client.Errorf(p11client.RightDenied,
			"the client %s could not use this secret key without the right %q: a crypto officer can grant it", c.client.Name, right)
	}

	catalog, err := c.token.Catalog(ctx)
	if err != nil {
		return hsm.KeySpec{}, err
	}

	var kinds []string
	for _, spec := range catalog.Secrets {
		kinds = append(kinds, spec.Kind())
		if spec.Type != r.Type || spec.Bits != r.Bits {
			continue
		}
		if r.Type == hsm.AES && r.Usage&p11client.UseWrapping != 0 && !r.Temporary && c.client.May(model.RightWrap) {
			spec.Usage = hsm.UseWrap | hsm.UseUnwrap
		}

		for theirs, ours := range usages {
			if r.Usage&ours == 0 {
				spec.Usage &^= theirs
			}
		}

		if spec.Usage == 0 && r.Usage&p11client.UseWrapping != 0 {
			return spec, p11client.Errorf(p11client.RightDenied,
				"a key that only wraps needs CKA_TOKEN=true, and the client %s needs the right %q: a crypto officer can grant it", c.client.Name, model.RightWrap)
		}
		return spec, nil
	}

	return hsm.KeySpec{}, p11client.Errorf(p11client.Unsupported, "%s creates no %s keys of %d bits in slot %q, only %s",
		c.node, r.Type, r.Bits, c.client.Slot, cmp.Or(strings.Join(kinds, ", "), "key pairs"))
}

// purposeOfNew returns the purpose of the client's next key.
func (v *clientView) purposeOfNew(spec hsm.KeySpec) (string, error) {
	if spec.Secret() {
		if !slices.Contains(v.client.Uses, model.UseOther) || !v.slot.AllowsNew([]string{model.UseOther}) {
			return "", p11client.Errorf(p11client.UseDenied, "secret keys have the purpose %q, which both the client %s and slot %q must allow",
				model.UseOther, v.client.Name, v.client.Slot)
		}
		return model.UseOther, nil
	}
	if kind, allowed := v.state.NewKeyPurpose(v.client); allowed {
		return kind, nil
	}
	return "", p11client.Errorf(p11client.UseDenied, "slot %q is not for new keys with a purpose of the client %s (%s)",
		v.client.Slot, v.client.Name, cmp.Or(v.client.NewKeys, strings.Join(v.client.Uses, ", ")))
}

// checkNewNames returns an error if the client may not give these names to a new key.
func (v *clientView) checkNewNames(n names, class string) error {
	if !v.client.OwnKeys && !signing.HasKey(v.client, n.record("")) {
		return p11client.Errorf(p11client.KeyDenied, "the client %s is limited to named keys, so it could not use a key %s: "+
			"create it with a label or ID from that list", v.client.Name, n)
	}
	if err := cmp.Or(v.checkNamesFree(n.newKey(class), model.Held{}), v.checkNotListedByOthers(n.record(""))); err != nil {
		return err
	}
	for _, c := range v.certs {
		if len(n.id) > 0 && string(c.ID) == string(n.id) {
			return p11client.Errorf(p11client.Conflict, "a certificate of another key has the ID %x: remove it, or choose another ID", n.id)
		}
	}
	if class != model.PrivateKey {
		return nil
	}
	return v.checkCertificateID(nil, n.id)
}

// planKey plans a permanent key. put places the key on the token, and gets its names and its purpose. If put fails, it must still return the
// key if one exists. asked has the attributes of the program's template, which are compared with the new key.
func (c *change) planKey(spec hsm.KeySpec, n pairNames, asked []p11client.Asked,
	put func(context.Context, pairNames, string) (hsm.Key, error)) (plan, error) {
	purpose, err := c.purposeOfNew(spec)
	if err != nil {
		return plan{}, err
	}

	like := model.Held{Class: model.PrivateKey, Type: spec.Kind(), Extractable: spec.Extractable}
	if spec.Secret() {
		like.Class = model.SecretKey
	} else if err := issuing.CheckDomainAllowsKeys(c.state, c.client.Slot, c.node); err != nil {
		return plan{}, err
	}

	if err := c.checkNewNames(n.names, like.Class); err != nil {
		return plan{}, err
	}

	if err := c.checkProtectable(like, asked); err != nil {
		return plan{}, err
	}

	need, err := c.copiesForNewKey(like)
	if err != nil {
		return plan{}, err
	}

	act := acts.Act{Name: "key.create", Kinds: []string{purpose}, Detail: fmt.Sprintf("%s key %s, on node/%s", spec.Kind(), n.names, c.node)}
	return plan{actList{act}, c.claimsOfNew(n.names, like.Class), n.names, func(ctx context.Context, act string) ([]p11client.Object, error) {
		if len(n.id) == 0 { // programs find the public key and the certificates by it
			n.id = make([]byte, 8)
			rand.Read(n.id)
		}

		k, err := put(ctx, n, purpose)
		if k.Class == "" { // no key exists, so there is nothing to abandon
			return nil, err
		}

		fingerprint := keyforms.Fingerprint(k)
		if err == nil {
			err = c.reportOwner(ctx, act, fingerprint)
		}

		after, unreported := c.reportToken(ctx)
		switch {
		case err != nil:
		case unreported != nil:
			err = fmt.Errorf("the cluster was not told of it: %w", unreported)
		case after.keys[fingerprint] == nil:
			err = fmt.Errorf("the token of %s does not list it", c.node)
		default:
			if err = c.reportUnmet(ctx, act, after.keys[fingerprint], asked); err == nil {
				err = c.awaitKey(ctx, fingerprint, need)
			}
		}
		if err != nil {
			return nil, c.abandon(ctx, act, fingerprint, n.names, err)
		}
		c.o.deps.Changed(c.client.Slot, "a key was created")
		return objectsOf(after.keys[fingerprint].Key, fingerprint), nil
	}}, nil
}

// reportOwner gives a new key to its client, if that has only its own keys. It precedes the report of the key, so that the client's
// parallel requests never meet the key as somebody else's.
func (c *change) reportOwner(ctx context.Context, act, fingerprint string) error {
	if !c.client.OwnKeys {
		return nil
	}

	report := &commands.ReportUnmet{Act: act, Slot: c.client.Slot, Key: fingerprint, Own: true}
	if _, err := c.o.h.Cluster.Apply(ctx, report, c.o.h.Self()); err != nil {
		return fmt.Errorf("it was not recorded as a key of the client: %w", err)
	}
	return nil
}

// abandon orders a new key destroyed, because its program will assume that it does not exist. Removing it only here would
// leave the copies that are in transit. The error is never a refusal.
func (c *change) abandon(ctx context.Context, act, fingerprint string, n names, why error) error {
	ctx, cancel := context.WithTimeout(ctx, abandonTimeout)
	defer cancel()
	if _, err := c.o.h.Cluster.Apply(ctx, &commands.AbandonKey{Act: act, Slot: c.client.Slot, Key: fingerprint}, c.o.h.Self()); err != nil {
		return fmt.Errorf("the key %s is on %s, but %v. It could not be destroyed again (%v), "+
			"so it stays and is copied as soon as possible: use it then, or delete it", n, c.node, why, err)
	}
	c.await(ctx, 1, abandonTimeout, func(v *clientView, node string) bool { return v.destructionConfirmed(node, fingerprint) })
	return fmt.Errorf("the key %s was created, but %v. It is therefore destroyed on all nodes", n, why)
}
