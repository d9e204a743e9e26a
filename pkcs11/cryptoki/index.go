// This file assigns handles to objects, finds the object of a handle, and answers searches.

package cryptoki

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"sync"
	"time"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// tokenBit is set in the handles of token objects. The module assigns low numbers to session objects.
const tokenBit = 1 << 62

// copyBit distinguishes the handle of an unmodifiable key from the one that it had before: see freeze. Both lead to the key.
const copyBit = 1 << 2

// An object is a token object or a session object. It is immutable.
type object struct {
	p11client.Object
	handle uint64
	key    func() *pubkey.Key // nil for a certificate, and for a key that cannot be read
	names  func() pubkey.Names
}

func newObject(o p11client.Object, handle uint64) *object {
	return &object{o, handle,
		sync.OnceValue(func() *pubkey.Key { k, _ := pubkey.Parse(o.Value); return k }),
		sync.OnceValue(func() pubkey.Names { n, _ := pubkey.CertificateNames(o.Value); return n })}
}

func (o *object) onToken() bool { return o.handle&tokenBit != 0 }

// handleOf returns the handle of a token object, which is the same with every agent and node. It consists of tokenBit, 60 bits of the hash
// of the Ref, and two bits for the class. The top bit is clear, so it is positive as a Java long.
func handleOf(o p11client.Object) uint64 {
	sum := sha256.Sum256([]byte(o.Ref))
	handle := tokenBit | binary.BigEndian.Uint64(sum[:])>>4<<2 | uint64(o.Class&3)
	if o.Details.Fixed {
		handle ^= copyBit
	}
	return handle
}

// classOf returns the class of a token object, and 0 for a secret key.
func classOf(handle uint64) p11client.Class { return p11client.Class(handle & 3) }

// sessionObject returns nil for a record that the agent did not write.
func sessionObject(record field) *object {
	var o p11client.Object
	if record.number >= tokenBit || len(record.data) > maxObject || decoding.Unmarshal(record.data, &o) != nil {
		return nil
	}
	return newObject(o, record.number)
}

// An index looks up the objects of one snapshot of the slot.
type index struct {
	of       *p11client.Objects // the snapshot that it indexes
	all      []*object
	byHandle map[uint64]*object
	byID     map[string][]*object
	byLabel  map[string][]*object
}

func (t *Token) indexOf(objects *p11client.Objects) *index {
	if objects == nil {
		return &index{}
	}
	if x := t.index.Load(); x != nil && x.of == objects {
		return x
	}

	t.indexing.Lock()
	defer t.indexing.Unlock()
	old := t.index.Load()
	if old == nil {
		old = &index{}
	} else if old.of == objects {
		return old
	}

	x := &index{of: objects, byHandle: make(map[uint64]*object, 2*len(objects.All)), byID: map[string][]*object{}, byLabel: map[string][]*object{}}
	for _, listed := range objects.All {
		o := &object{Object: listed, handle: handleOf(listed)}
		if before := old.byHandle[o.handle]; before != nil && bytes.Equal(before.Value, o.Value) {
			o.key = before.key
			o.names = before.names
		} else {
			o = newObject(listed, o.handle)
		}
		x.all = append(x.all, o)
		x.byHandle[o.handle] = o
		x.byHandle[o.handle^copyBit] = o
		x.byID[string(o.ID)] = append(x.byID[string(o.ID)], o)
		x.byLabel[o.Label] = append(x.byLabel[o.Label], o)
	}

	t.index.Store(x)
	return x
}

// candidates returns the objects that can match a template.
func (x *index) candidates(t template) []*object {
	if id, ok := t.get(pkcs11.CKA_ID); ok {
		return x.byID[string(id)]
	}
	if label, ok := t.get(pkcs11.CKA_LABEL); ok {
		return x.byLabel[string(label)]
	}
	return x.all
}

// currentIndex returns the objects, including every change that was confirmed to any client.
func (c *call) currentIndex() (*index, error) {
	objects, err := c.slot.Objects(c.ctx)
	c.listedAt.Store(new(time.Now()))
	if err != nil {
		return nil, err
	}
	return c.indexOf(objects), nil
}

const (
	listingTTL     = time.Second
	refreshTimeout = 750 * time.Millisecond
)

// refreshIfStale fetches the objects again after listingTTL, so that a program that keeps its handles sees changes without a search.
func (c *call) refreshIfStale() {
	if at := c.listedAt.Load(); at == nil || time.Since(*at) >= listingTTL {
		ctx, cancel := context.WithTimeout(c.ctx, refreshTimeout)
		defer cancel()
		c.slot.Objects(ctx) // after an error, the known objects serve
		c.listedAt.Store(new(time.Now()))
	}
}

// object returns the object of a handle if the program may see it, and otherwise fails with the given return value.
func (c *call) object(handle, invalid uint64) (*object, error) {
	if handle&tokenBit != 0 && c.function == "C_GetAttributeValue" { // where a key is used, a node checks it
		c.refreshIfStale()
	}

	var o *object
	if handle&tokenBit == 0 {
		for _, record := range c.objects {
			if record.number == handle {
				o = sessionObject(record)
			}
		}
	} else if o = c.indexOf(c.slot.Known()).byHandle[handle]; o == nil { // the agent may have restarted
		x, err := c.currentIndex()
		if err != nil {
			return nil, err
		}
		o = x.byHandle[handle]
	}

	if o == nil {
		return nil, refusal(invalid, "the object does not exist, or the client may no longer see it")
	}

	if o.Class.Hidden() {
		if err := c.requireLogin(); err != nil {
			return nil, err
		}
	}
	return o, nil
}

func (c *call) find() error {
	t := c.arguments.template()
	private := len(c.proof) > 0
	if private {
		if err := c.requireLogin(); err != nil {
			return err
		}
	}

	x, err := c.currentIndex()
	if err != nil {
		return err
	}

	var found []byte
	consider := func(o *object) {
		if o != nil && (private || !o.Class.Hidden()) && o.matches(t) {
			found = appendWords(found, o.handle)
		}
	}

	for _, o := range x.candidates(t) {
		consider(o)
	}

	for _, record := range c.objects {
		consider(sessionObject(record))
	}

	c.explainSearch(t, found)
	c.result(found)
	return nil
}
