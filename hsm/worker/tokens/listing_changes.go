// This file publishes a token's listing (the worker's cache of its objects) to the daemon. Each published state has a number, its
// generation. The daemon says which generation it has, and gets only the keys and certificates that have changed since. After a
// change, only the related objects are assembled again, so the work does not grow with the token.

package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// maxRevisions is how many generations a caller may be behind, and still get only the changes.
const maxRevisions = 16

// A revision is the step from one generation to the next: the objects whose entries were replaced or removed in it.
type revision struct {
	after    uint64
	replaced []hsm.Ref
}

// outdated records which objects have changed since listing.reply was assembled.
type outdated struct {
	all     bool
	links   map[objectName]bool // the IDs and public keys of these objects, before and after the change
	handles map[pkcs11.ObjectHandle]bool
}

func (d *outdated) add(h pkcs11.ObjectHandle, o object) {
	if d.links == nil {
		d.links = map[objectName]bool{}
		d.handles = map[pkcs11.ObjectHandle]bool{}
	}
	d.handles[h] = true
	for _, n := range o.links() {
		d.links[n] = true
	}
}

// listedAlike reports whether two readings of an object look the same to the daemon.
func (o object) listedAlike(other object) bool {
	return o.equal(other) && o.readFailed == other.readFailed && o.doubt == other.doubt &&
		bytes.Equal(o.public, other.public) && bytes.Equal(o.checkValue, other.checkValue)
}

// publishListing identifies the new keys, updates listing.reply from the changed objects, and gives it a new generation.
func (w *worker) publishListing(t *openToken, s pkcs11.SessionHandle) error {
	c := &t.cache
	w.identifyAll(t, s, c)
	unlabeled := objectMap{}
	t.large.Store(w.mayBeLargeHSM() && len(c.objects) > largeToken)

	if t.large.Load() {
		for _, h := range c.lookup(byLabel("")) {
			unlabeled[h] = c.objects[h]
		}
	}

	w.lib.noteUnlabeled(t.slot, unlabeled)
	t.listedOnce.Store(true)
	card := w.lib.cardIn(t.slot)
	c.outdated.all = c.outdated.all || card != nil // a file on a SmartCard-HSM says which keys are extractable, and may have changed

	changes := w.changesOf(c)
	if card != nil {
		if err := w.withReadLock(func() error { return card.correct(&changes.Objects) }); err != nil {
			return err
		}
	}

	w.attributeFiles.addTo(w.lib.serialOf(t.slot), changes.Keys)
	changes.Incomplete = c.incomplete
	changes.Unkept.Certificates = w.profile.NoCertificates
	if w.profile.Creation == hsm.InCloudKMS {
		w.readKMSAlgorithms(s, changes.Keys)
	}

	c.generation = w.generations.Add(1)
	changes.Generation = w.epoch<<32 | c.generation // the epoch keeps the generations of different worker processes apart
	c.applyChanges(changes)
	return nil
}

// changesOf assembles the entries of the changed objects again, and of all that share an ID or public key with them.
func (w *worker) changesOf(c *listing) hsm.Changes {
	summary, hasDomain := w.summarize(w.withoutSynthetic(c.objects))
	changes := hsm.Changes{Objects: summary}
	group := c.objects
	c.outdated.all = c.outdated.all || hasDomain != c.hasDomain
	c.hasDomain = hasDomain
	if !c.outdated.all {
		group = c.linked(c.outdated.links)
		for h, o := range group {
			c.outdated.add(h, o)
		}
		changes.After = c.reply.Generation
		for h := range c.outdated.handles {
			changes.Replaced = append(changes.Replaced, w.ref(h))
		}
	}

	changes.Keys, changes.Certificates = w.keysOf(w.withoutSynthetic(group), hasDomain)
	return changes
}

// applyChanges updates listing.reply, and records the step as a revision.
func (c *listing) applyChanges(changes hsm.Changes) {
	c.reply = changes.AppliedTo(c.reply)
	c.outdated = outdated{}
	if changes.After == 0 {
		c.onlyGained = false // a whole new listing, such as a fresh one, vouches for the old objects too
		c.revisions = nil
		return
	}
	c.revisions = append(c.revisions[max(0, len(c.revisions)+1-maxRevisions):], revision{changes.After, changes.Replaced})
}

// changesSince returns what a daemon with some generation lacks: nothing, the changes, or the whole list if it is too far behind.
func (c *listing) changesSince(generation uint64) hsm.Changes {
	if generation == c.reply.Generation {
		return hsm.Changes{Objects: hsm.Objects{Generation: generation, Unchanged: true}}
	}
	from := slices.IndexFunc(c.revisions, func(r revision) bool { return r.after == generation })
	if from < 0 {
		return hsm.Changes{Objects: c.reply}
	}
	var replaced []hsm.Ref
	for _, r := range c.revisions[from:] {
		replaced = append(replaced, r.replaced...)
	}
	return c.reply.ChangesAfter(generation, replaced)
}
