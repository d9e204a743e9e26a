package explore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// The record is what the explorer has done to the cluster, and therefore expects of it.
type record struct {
	keys     []*key
	slots    map[string]slotSettings
	people   map[string]person
	policies map[policy]bool // each needs one approval
	clients  map[string]client
	code     string // the current recovery code
	card     string // the one that opens the keys in backups, if any

	lockedOut bool // a person has knowingly taken something that the custodians need
}

// A policy is that of a slot, or without one that of the cluster.
type policy struct{ Act, Slot string }

// args returns the arguments that name the policy in a command.
func (p policy) args() []string {
	if p.Slot == "" {
		return []string{p.Act}
	}
	return []string{p.Act, "--slot", p.Slot}
}

// covers reports whether a policy applies to an action in a slot.
func (r *record) covers(act, slot string) bool {
	return r.policies[policy{Act: act}] || r.policies[policy{act, slot}]
}

type slotSettings struct {
	sync     string // how keys are copied: automatic, approval or manual
	follows  bool   // if another program deletes a key from one token, the other nodes delete it too
	limited  bool   // it allows only new CA keys
	isolated bool
	selected bool // only one account may work with it
	seals    bool // it makes keys non-extractable once they are copied
}

type person struct {
	role     string
	password string // empty while it is a temporary one
	disabled bool
}

// An entry is what programs find a key by: its label, its ID and its certificates. The copies of a key can have different entries for a
// while.
type entry struct {
	label, id string
	certs     string // the SHA-256 of each certificate, sorted
}

func (e entry) String() string {
	return fmt.Sprintf("label %s, ID %s, certificates [%.16s] (%d)", e.label, e.id, e.certs, len(e.certs)/64)
}

// An ending says who has decided that a key is no longer needed.
type ending int

const (
	notEnded ending = iota
	byPerson
	byClient
	byPolicy // another program deleted it, and deletions follow
)

// The kinds of keys.
const (
	plain     = "plain"
	fixed     = "fixed"     // not extractable
	protected = "protected" // not destroyable
	symmetric = "aes"
	frozen    = "frozen" // not modifiable
	master    = "master" // opens keys in escrow
)

// A key is what the explorer expects of one key. Steps refer to it by its number. Its stem, such as "key7", identifies it in Keyferry's
// messages even after a renaming.
type key struct {
	number      int
	slot        string
	kind        string
	stem        string // each of its labels begins with this
	alias       string // the stem of a label that it has taken over
	shares      string // the stem of a label that it was created with while another key had it
	use         string // its purpose; empty if nobody has decided it
	wasCA       bool   // its purpose may have been "ca" before a person changed it, so a backup may have that stricter purpose
	public      []byte // in PKIX form
	fingerprint string
	lastMode    string // that of the weakest token that had it, when the cluster last settled with a copy
	entry

	wraps    bool      // it is symmetric, and does nothing else
	envelope *envelope // a data key that it has wrapped, with a ciphertext; see clientWrap

	derives  bool // a client has created it with CKA_DERIVE
	listed   bool // Keyferry has listed it
	unsure   bool // its latest entry may be lost, so another one may become the current one
	vanished bool // its last copy is gone, and nobody has decided that
	deleted  bool // another program has deleted a copy
	unlisted bool // Keyferry did not list it when the cluster last settled, although a closed token may have it

	hadCopy     bool // a working token had it when the cluster last settled
	sealed      bool // its slot has made it non-extractable
	sealAsked   bool // its client has asked for a non-extractable key, and is waiting for the sealing
	waived      bool // a person has accepted it while it had no backup
	waits       bool // a restore keeps it for a token that is guarded as well as those that had it
	escrowed    bool
	exported    bool
	protections []string // those of its slot when it last signed, unless a person has ended them

	certified bool   // it has had a certificate, and nobody has confirmed the loss of that certificate
	lostCerts string // its certificates before it became unsure; a client's order may still bring them to a closed token

	placeholder string // the SHA-256 of the last one that it has got
	subject     string // of its private key, in DER, as a client has set it; empty if none is promised

	lost, fallback entry // lost is its latest entry that no token has kept; fallback is the earlier entry that became current instead

	end     ending
	mayEnd  ending // if an order to destroy it appears, this explains it
	ordered bool   // an order to destroy it is in force
	request string // the request to destroy it that waits for approval

	files          []string // the stored backups that Keyferry has named for it
	tested, missed bool     // a drill with the current recovery code has verified it in its own slot (tested), or reported it as absent (missed)
	opened         bool     // such a drill has verified it on any token
}

func (k *key) String() string {
	return fmt.Sprintf("key %s (%.16s) of slot %s", k.label, k.fingerprint, k.slot)
}

func (k *key) hasStem(stem string) bool { return stem != "" && (stem == k.stem || stem == k.alias) }

// isCalled reports whether one of the key's labels may have a stem.
func (k *key) isCalled(stem string) bool { return k.hasStem(stem) || (stem != "" && stem == k.shares) }

// expected reports whether Keyferry is responsible for the key.
func (k *key) expected() bool { return k.listed && k.end == notEnded }

// usable reports whether the key is expected, and on some token.
func (k *key) usable() bool { return k.expected() && !k.vanished }

// stays reports whether the key is not extractable, and so cannot be copied to another token.
func (k *key) stays() bool { return k.kind == fixed || k.sealed }

// revive records that a copy of a key is back, possibly with an earlier entry.
func (k *key) revive() {
	k.end = notEnded
	k.mayEnd = notEnded
	k.ordered = false
	k.vanished = false
	k.deleted = false
	k.unsure = true
	k.subject = "" // the copy may be older than the change
}

func (r *record) key(number int) *key {
	return r.find(func(k *key) bool { return k.number == number })
}

func (r *record) find(is func(*key) bool) *key {
	if i := slices.IndexFunc(r.keys, is); i >= 0 {
		return r.keys[i]
	}
	return nil
}

// twin returns another expected key that has had the same names. No token can take both.
func (r *record) twin(k *key) *key {
	return r.find(func(o *key) bool { return o != k && o.expected() && (k.hasStem(o.stem) || k.hasStem(o.alias)) })
}

// putSlot sets a slot as Keyferry lists it.
func (r *record) putSlot(s listedSlot) {
	r.slots[s.Label] = slotSettings{sync: cmp.Or(s.Sync.Mode, "manual"), follows: s.Sync.Deletions > 0, seals: s.Sync.Seal, isolated: s.Isolated,
		limited: slices.Contains(s.protections(), "purposes without other"), selected: s.Partition.Accounts == "selected"}
	for _, p := range s.Policies {
		r.policies[p] = true
	}
}

func (r *record) clone() *record {
	c := &record{slots: maps.Clone(r.slots), people: maps.Clone(r.people), policies: maps.Clone(r.policies), clients: maps.Clone(r.clients),
		code: r.code, card: r.card, lockedOut: r.lockedOut}
	for _, k := range r.keys {
		c.keys = append(c.keys, new(*k))
	}
	return c
}
