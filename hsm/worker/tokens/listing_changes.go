// This file publishes a token's listing (the worker's cache of its objects) to the daemon. Each published state has a number, its
// generation. The daemon says which generation it has, and gets only the keys and certificates that have changed since. After a
// change, only the related objects are assembled again, so the work does not grow with the token.

package tokens

import (
	"bytes"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// maxRevisions is how many generations a caller may be behind, and still get only the changes.
const maxRevisions = 16

// A revision is the step from one generation to the next: the objects whose entries were replaced or removed in it.
type revision struct {
	after    uint64
	replaced []hsm.Ref
}

// outdated records which objects have changed since Listing.Reply was assembled.
type outdated struct {
	all     bool
	links   map[ObjectName]bool // the IDs and public keys of these objects, before and after the change
	handles map[pkcs11.ObjectHandle]bool
}

func (d *outdated) add(h pkcs11.ObjectHandle, o p11.Object) {
	if d.links == nil {
		d.links = map[ObjectName]bool{}
		d.handles = map[pkcs11.ObjectHandle]bool{}
	}
	d.handles[h] = true
	for _, n := range linksOf(o) {
		d.links[n] = true
	}
}

// listedAlike reports whether two readings of an object look the same to the daemon.
func listedAlike(o p11.Object, other p11.Object) bool {
	return o.Equal(other) && o.ReadFailed == other.ReadFailed && o.Unverified == other.Unverified &&
		bytes.Equal(o.Public, other.Public) && bytes.Equal(o.CheckValue, other.CheckValue)
}

// publishListing identifies the new keys, updates Listing.Reply from the changed objects, and gives it a new generation.
func (w *Worker) publishListing(t *OpenToken, s pkcs11.SessionHandle) error {
	c := &t.Cache
	w.identifyAll(t, s, c)
	unlabeled := p11.ObjectMap{}
	t.large.Store(w.mayBeLargeHSM() && len(c.Objects) > largeToken)

	if t.large.Load() {
		for _, h := range c.Lookup(byLabel("")) {
			unlabeled[h] = c.Objects[h]
		}
	}

	w.Lib.NoteUnlabeled(t.Slot, unlabeled)
	t.listedOnce.Store(true)
	card := w.Lib.CardIn(t.Slot)
	c.outdated.all = c.outdated.all || card != nil // a file on a SmartCard-HSM says which keys are extractable, and may have changed

	changes := w.changesOf(c)
	if card != nil {
		if err := w.WithReadLock(func() error { return card.Correct(&changes.Objects) }); err != nil {
			return err
		}
	}

	w.AttributeFiles.addTo(w.Lib.SerialOf(t.Slot), changes.Keys)
	changes.Incomplete = c.incomplete
	changes.Unkept.Certificates = w.Profile.NoCertificates
	if w.Profile.Creation == hsm.InCloudKMS {
		w.readKMSAlgorithms(s, changes.Keys)
	}

	c.generation = w.generations.Add(1)
	changes.Generation = w.Epoch<<32 | c.generation // the epoch keeps the generations of different worker processes apart
	c.applyChanges(changes)
	return nil
}

// changesOf assembles the entries of the changed objects again, and of all that share an ID or public key with them.
func (w *Worker) changesOf(c *Listing) hsm.Changes {
	summary, hasDomain := w.summarize(w.withoutSynthetic(c.Objects))
	changes := hsm.Changes{Objects: summary}
	group := c.Objects
	c.outdated.all = c.outdated.all || hasDomain != c.hasDomain
	c.hasDomain = hasDomain
	if !c.outdated.all {
		group = c.linked(c.outdated.links)
		for h, o := range group {
			c.outdated.add(h, o)
		}
		changes.After = c.Reply.Generation
		for h := range c.outdated.handles {
			changes.Replaced = append(changes.Replaced, w.Ref(h))
		}
	}

	changes.Keys, changes.Certificates = w.keysOf(w.withoutSynthetic(group), hasDomain)
	return changes
}

// applyChanges updates Listing.Reply, and records the step as a revision.
func (c *Listing) applyChanges(changes hsm.Changes) {
	c.Reply = changes.AppliedTo(c.Reply)
	c.outdated = outdated{}
	if changes.After == 0 {
		c.onlyGained = false // a whole new listing, such as a fresh one, vouches for the old objects too
		c.revisions = nil
		return
	}
	c.revisions = append(c.revisions[max(0, len(c.revisions)+1-maxRevisions):], revision{changes.After, changes.Replaced})
}

// changesSince returns what a daemon with some generation lacks: nothing, the changes, or the whole list if it is too far behind.
func (c *Listing) changesSince(generation uint64) hsm.Changes {
	if generation == c.Reply.Generation {
		return hsm.Changes{Objects: hsm.Objects{Generation: generation, Unchanged: true}}
	}
	from := slices.IndexFunc(c.revisions, func(r revision) bool { return r.after == generation })
	if from < 0 {
		return hsm.Changes{Objects: c.Reply}
	}
	var replaced []hsm.Ref
	for _, r := range c.revisions[from:] {
		replaced = append(replaced, r.replaced...)
	}
	return c.Reply.ChangesAfter(generation, replaced)
}

// withoutSynthetic returns the objects without those that a module generates or keeps for itself: placeholders for certificates, and on a PIV
// card the attestation key and the card's own records.
func (w *Worker) withoutSynthetic(objects map[pkcs11.ObjectHandle]p11.Object) map[pkcs11.ObjectHandle]p11.Object {
	if w.Profile.Placeholder == "" {
		return objects
	}
	objects = maps.Clone(objects)
	maps.DeleteFunc(objects, func(_ pkcs11.ObjectHandle, o p11.Object) bool {
		if w.Profile.Creation == hsm.InPIVSlot && !o.ReadFailed && hsm.PIVSlotOf(o.Values[pkcs11.CKA_ID]) == "" {
			return true
		}
		names, err := pubkey.CertificateNames(o.Values[pkcs11.CKA_VALUE])
		return o.Class == pkcs11.CKO_CERTIFICATE && err == nil && bytes.Contains(names.Issuer, []byte(w.Profile.Placeholder))
	})
	return objects
}
