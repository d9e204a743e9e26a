package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// maxRevisions is how many generations a caller may be behind, and still get only the changes.
const maxRevisions = 16

// A revision names the objects that were listed again after a generation.
type revision struct {
	after    uint64
	replaced []hsm.Ref
}

// outdated is what has changed since the reply was made.
type outdated struct {
	all     bool
	links   map[objectName]bool // of the objects that changed, before and after
	handles map[pkcs11.ObjectHandle]bool
}

func (d *outdated) add(h pkcs11.ObjectHandle, o object) {
	if d.links == nil {
		d.links, d.handles = map[objectName]bool{}, map[pkcs11.ObjectHandle]bool{}
	}
	d.handles[h] = true
	for _, n := range o.links() {
		d.links[n] = true
	}
}

// listedAlike reports whether two readings of an object give the same reply.
func (o object) listedAlike(other object) bool {
	return o.equal(other) && o.readFailed == other.readFailed && o.doubt == other.doubt && bytes.Equal(o.public, other.public) && bytes.Equal(o.checkValue, other.checkValue)
}

// publishListing gives what was read a new generation.
func (w *worker) publishListing(t *openToken, s pkcs11.SessionHandle) error {
	c := &t.cache
	w.identifyAll(t, s, c)
	unlabeled := objectMap{}
	if t.large.Store(w.mayBeLargeHSM() && len(c.objects) > largeToken); t.large.Load() {
		for _, h := range c.lookup(byLabel("")) {
			unlabeled[h] = c.objects[h]
		}
	}
	w.lib.noteUnlabeled(t.slot, unlabeled)
	t.listedOnce.Store(true)
	card := w.lib.cardIn(t.slot)
	c.outdated.all = c.outdated.all || card != nil // a file on it says which keys are extractable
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
	changes.Generation = w.epoch<<32 | c.generation // generations of different children differ
	c.applyChanges(changes)
	return nil
}

// changesOf lists the outdated objects again, with those that are linked to them.
func (w *worker) changesOf(c *listing) hsm.Changes {
	summary, hasDomain := w.summarize(w.withoutSynthetic(c.objects))
	changes, group := hsm.Changes{Objects: summary}, c.objects
	c.outdated.all, c.hasDomain = c.outdated.all || hasDomain != c.hasDomain, hasDomain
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

// applyChanges applies changes to the reply.
func (c *listing) applyChanges(changes hsm.Changes) {
	c.reply, c.outdated = changes.AppliedTo(c.reply), outdated{}
	if changes.After == 0 {
		c.revisions = nil
		return
	}
	c.revisions = append(c.revisions[max(0, len(c.revisions)+1-maxRevisions):], revision{changes.After, changes.Replaced})
}

// changesSince returns the reply for a daemon that has some generation.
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
