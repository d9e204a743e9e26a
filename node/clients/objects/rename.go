// This file changes the label and the ID of a key. It renames the key on this node, and waits until synchronization has passed the
// names on.

package objects

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// pairNames holds the names of a private key, and the label of its public key. Both have the same ID, or else programs and
// other nodes would no longer see a pair.
type pairNames struct {
	names
	public string
}

// with returns the names after one half of the pair was renamed.
func (n pairNames) with(class p11client.Class, to names) pairNames {
	n.id = to.id
	switch class {
	case p11client.PublicKey:
		n.public = to.label
	case p11client.SecretKey:
		n.label = to.label
		n.public = to.label
	default:
		n.label = to.label
	}
	return n
}

func (k *key) names() pairNames {
	n := pairNames{names{k.Label, k.ID}, k.Label}
	if k.PublicObject {
		n.public = k.PublicStored.Label
	}
	return n
}

func (o *Objects) rename(ctx context.Context, caller p11client.Caller, r p11client.Rename) (p11client.Changed, error) {
	to := names{r.Label, r.ID}
	client, err := o.deps.Clients.Identify(caller)
	if err != nil {
		return p11client.Changed{}, err
	}

	// A client with only the right for certificates may give a key the ID of its new certificate. planJoinCertificate limits it to that.
	right := p11client.RightRename
	if r.Class == p11client.PrivateKey && !client.May(model.RightRename) && client.May(model.RightCertificates) {
		right = p11client.RightCertificates
	}

	client, err = o.deps.Clients.Admit(caller, right)
	if err = cmp.Or(err, checkClass(r.Class), to.check()); err != nil {
		return p11client.Changed{}, err
	}

	return o.changeOrUndo(ctx, client, r.Request, step{renames, p11client.Object{Class: r.Class, Ref: r.Ref, ID: r.ID}}, func(c *change) (plan, error) {
		if r.Class == p11client.Certificate {
			return c.planRenameCertificate(r.Ref, to)
		}

		k, err := c.keyToChange(r.Ref)
		if err != nil {
			return plan{}, err
		}

		n := k.names().with(r.Class, to)
		if n.label == k.Label && c.hasCertificate(k) && c.keepsID(k, n.id) {
			n.id = k.ID
		}
		if right != p11client.RightRename {
			return c.planJoinCertificate(k, n)
		}

		detail := fmt.Sprintf("%s becomes %s", k, n.names)
		if k.Class == hsm.PrivateKey {
			detail += fmt.Sprintf(", with the public key %q", hsm.Shown(n.public))
		}
		renamed := n.record("")
		return c.planNames(k, n, acts.Act{Name: "key.rename", Key: k.actKey(), Renamed: model.KeyNames{Label: renamed.Label, ID: renamed.ID}, Detail: detail})
	})
}

// planJoinCertificate plans to give a key the ID of its new certificate, which needs only the right for certificates. The label must stay.
// Two programs do this:
//   - Java stores the new certificate with the key's label as its ID, and then gives the key that ID.
//   - NSS creates a key without an ID, and sets one just afterwards. It could have asked for that ID when it created the key.
func (c *change) planJoinCertificate(k *key, n pairNames) (plan, error) {
	java := string(n.id) == k.Label && c.hasCertificateUnder(k, n.id)
	nss := len(k.certs) == 0 && c.o.createdWithoutID.has(c.client.Name, k.fingerprint)
	// No client's key list may depend on the previous ID.
	mayMove := (java || nss) && !c.inAnyKeyList(k.record().ID)
	if n.label != k.Label || (!mayMove && !bytes.Equal(n.id, k.ID)) {
		return plan{}, c.missingRight(p11client.RightRename)
	}
	return c.planNames(k, n, acts.Act{Name: "certificate.change", Key: k.actKey(), Detail: fmt.Sprintf("%s gets the ID %x for its new certificate", k, n.id)})
}

func (v *clientView) missingRight(right p11client.Right) error {
	return p11client.Errorf(p11client.RightDenied, "the client %s does not have the right %q: a crypto officer can grant it", v.client.Name, right)
}

func checkClass(c p11client.Class) error {
	if c < p11client.PrivateKey || c > p11client.SecretKey {
		return p11client.Errorf(p11client.Invalid, "there are no objects of class %d", c)
	}
	return nil
}

// planNames plans to rename a pair on this node. The other nodes follow as they do when a local program renames it.
func (c *change) planNames(k *key, n pairNames, act acts.Act) (plan, error) {
	if was := k.names(); was.label == n.label && was.public == n.public && bytes.Equal(was.id, n.id) {
		return unchanged(objectsOf(k.Key, k.fingerprint)...), nil
	}
	if len(n.id) == 0 && len(k.ID) > 0 {
		return plan{}, p11client.Errorf(p11client.Invalid, "the key %s needs an ID: its public key and its certificates are found by it", k.Name())
	}
	if k.Rules&hsm.NotModifiable != 0 || c.freezePending(c.node, k.fingerprint) {
		return plan{}, p11client.Errorf(p11client.KeyUnusable, "the key %s cannot be renamed, because CKA_MODIFIABLE is false", k.Name())
	}

	effects, err := c.checkEffects(c.reindex(withRename(c.objects, k.Key, n.names)))
	if err != nil {
		return plan{}, err
	}

	need, err := c.copiesForRename(k)
	if err != nil {
		return plan{}, err
	}

	list := actList{act}
	for _, e := range effects {
		if e.key.fingerprint == k.fingerprint && e.after.Label != e.before.Label {
			list[0].Renamed.Label = e.after.Label
		}
		if e.purpose != e.was { // a certificate was waiting under the new ID
			list = append(list, certificateImportAct(e.key, e.purpose, fmt.Sprintf("%s gets the certificates with its new ID, and the purpose %q", e.key, e.purpose)))
		}
	}

	return plan{list, n.claims(k.fingerprint), n.names, func(ctx context.Context, _ string) ([]p11client.Object, error) {
		if err := c.setNames(ctx, k.Key, n); err != nil {
			return nil, err
		}

		c.o.deps.Changed(c.client.Slot, "a key was renamed")
		after, err := c.reportToken(ctx)
		if err != nil {
			return nil, fmt.Errorf("the key was renamed on %s, but the cluster was not told yet: %v", c.node, err)
		}

		now := after.keys[k.fingerprint]
		if now == nil || now.Label != n.label || !bytes.Equal(now.ID, n.id) {
			return nil, fmt.Errorf("the HSM of %s accepted the new names, but does not show them", c.node)
		}
		if err := c.awaitKey(ctx, k.fingerprint, need); err != nil {
			return nil, fmt.Errorf("the key was renamed on %s, but %v. The other nodes follow as soon as possible", c.node, err)
		}

		objects := objectsOf(now.Key, k.fingerprint)
		for _, cert := range now.certs {
			if bytes.Equal(cert.ID, now.ID) {
				objects = append(objects, cert.object())
			}
		}
		return objects, nil
	}}, nil
}

// setNames renames a pair on the token. Its certificates get the ID, and keep their labels.
func (c *change) setNames(ctx context.Context, k hsm.Key, n pairNames) error {
	a := hsm.Adaptation{Key: k, Like: hsm.Incoming{Key: k}}
	a.Like.ID = n.id
	a.Like.Label = n.label
	a.Like.PublicStored.ID = n.id
	a.Like.PublicStored.Label = n.public
	if k.Class == hsm.PrivateKey && !k.PublicObject && n.public != n.label { // the label needs an object
		a.Like.PublicObject = true
		a.Like.PublicUsage = hsm.UseVerify
	}

	for _, cert := range c.tokenObjects.Certificates {
		if bytes.Equal(cert.ID, k.ID) {
			a.Beside = append(a.Beside, cert.DER)
		}
	}
	defer c.o.deps.Keys.Pause(c.client.Slot)()

	changed, err := c.token.Adapt(ctx, []hsm.Adaptation{a})
	if err == nil && changed[0].Err != nil {
		err = changed[0].Err
	}
	return refusalIfUnwritten(err)
}
