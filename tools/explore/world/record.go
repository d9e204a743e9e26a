package world

import (
	"cmp"
	"crypto/sha1"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// The Record is what the explorer has done to the cluster, and therefore expects of it.
type Record struct {
	Keys     []*Key
	Slots    map[string]SlotSettings
	People   map[string]Person
	Policies map[Policy]bool // each needs one approval
	Clients  map[string]Client
	Code     string // the current recovery code
	Card     string // the one that opens the keys in backups, if any

	LockedOut bool // a person has knowingly taken something that the custodians need
}

// A Policy is that of a slot, or without one that of the cluster.
type Policy struct{ Act, Slot string }

// Args returns the arguments that name the policy in a command.
func (p Policy) Args() []string {
	if p.Slot == "" {
		return []string{p.Act}
	}
	return []string{p.Act, "--slot", p.Slot}
}

// Covers reports whether a policy applies to an action in a slot.
func (r *Record) Covers(act, slot string) bool {
	return r.Policies[Policy{Act: act}] || r.Policies[Policy{act, slot}]
}

type SlotSettings struct {
	Sync     string // how keys are copied: automatic, approval or manual
	Follows  bool   // if another program deletes a key from one token, the other nodes delete it too
	Limited  bool   // it allows only new CA keys and OCSP responder keys
	Isolated bool
	Selected bool // only one account may work with it
	Seals    bool // it makes keys non-extractable once they are copied
}

type Person struct {
	Role     string
	Password string // empty while it is a temporary one
	Disabled bool
}

// An Entry is what programs find a key by: its label, its ID and its certificates. The copies of a key can have different entries for a
// while.
type Entry struct {
	Label, ID string
	Certs     string // the SHA-256 of each certificate, sorted
}

func (e Entry) String() string {
	return fmt.Sprintf("label %s, ID %s, certificates [%.16s] (%d)", e.Label, e.ID, e.Certs, len(e.Certs)/64)
}

// An Ending says who has decided that a key is no longer needed.
type Ending int

const (
	NotEnded Ending = iota
	ByPerson
	ByClient
	ByPolicy // another program deleted it, and deletions follow
)

// A Key is what the explorer expects of one key. Steps refer to it by its number. Its stem, such as "key7", identifies it in Keyferry's
// messages even after a renaming.
type Key struct {
	Number      int
	Slot        string
	Kind        string
	Stem        string // each of its labels begins with this
	Alias       string // the stem of a label that it has taken over
	Shares      string // the stem of a label that it was created with while another key had it
	Use         string // its purpose; empty if nobody has decided it
	WasCA       bool   // its purpose may have been "ca" before a person changed it, so a backup may have that stricter purpose
	Public      []byte // in PKIX form
	Fingerprint string
	LastMode    string // that of the weakest token that had it, when the cluster last settled with a copy
	Entry

	Wraps    bool               // it is symmetric, and does nothing else
	Envelope *p11child.Envelope // a data key that it has wrapped, with a ciphertext; see explore.clientWrap

	Derives  bool // a client has created it with CKA_DERIVE
	Listed   bool // Keyferry has listed it
	Unsure   bool // its latest entry may be lost, so another one may become the current one
	Vanished bool // its last copy is gone, and nobody has decided that
	Deleted  bool // another program has deleted a copy
	unlisted bool // Keyferry did not list it when the cluster last settled, although a closed token may have it

	hadCopy     bool // a working token had it when the cluster last settled
	Sealed      bool // its slot has made it non-extractable
	SealAsked   bool // its client has asked for a non-extractable key, and is waiting for the sealing
	Waived      bool // a person has accepted it while it had no backup
	Waits       bool // a restore keeps it for a token that is guarded as well as those that had it
	Confirmed   bool // in a history with defaults, "keyferry wait" has confirmed it since it last lost a copy
	Escrowed    bool
	Exported    bool
	protections []string // those of its slot when it last signed, unless a person has ended them

	Certified bool   // it has had a certificate, and nobody has confirmed the loss of that certificate
	lostCerts string // its certificates before it became unsure; a client's order may still bring them to a closed token

	Placeholder string // the SHA-256 of the last one that it has got
	Subject     string // of its private key, in DER, as a client has set it; empty if none is promised

	Lost, Fallback Entry // lost is its latest entry that no token has kept; fallback is the earlier entry that became current instead

	End     Ending
	MayEnd  Ending // if an order to destroy it appears, this explains it
	Ordered bool   // an order to destroy it is in force
	Request string // the request to destroy it that waits for approval

	Files          []string // the stored backups that Keyferry has named for it
	Tested, Missed bool     // a drill with the current recovery code has verified it in its own slot (tested), or reported it as absent (missed)
	Opened         bool     // such a drill has verified it on any token
}

func (k *Key) String() string {
	return fmt.Sprintf("key %s (%.16s) of slot %s", k.Label, k.Fingerprint, k.Slot)
}

func (k *Key) hasStem(stem string) bool { return stem != "" && (stem == k.Stem || stem == k.Alias) }

// IsCalled reports whether one of the key's labels may have a stem.
func (k *Key) IsCalled(stem string) bool { return k.hasStem(stem) || (stem != "" && stem == k.Shares) }

// Expected reports whether Keyferry is responsible for the key.
func (k *Key) Expected() bool { return k.Listed && k.End == NotEnded }

// Usable reports whether the key is expected, and on some token.
func (k *Key) Usable() bool { return k.Expected() && !k.Vanished }

// Stays reports whether the key is not extractable, and so cannot be copied to another token.
func (k *Key) Stays() bool { return k.Kind == p11child.Fixed || k.Sealed }

// Revive records that a copy of a key is back, possibly with an earlier entry.
func (k *Key) Revive() {
	k.End = NotEnded
	k.MayEnd = NotEnded
	k.Ordered = false
	k.Vanished = false
	k.Deleted = false
	k.Unsure = true
	k.Subject = "" // the copy may be older than the change
}

func (r *Record) Key(number int) *Key {
	return r.Find(func(k *Key) bool { return k.Number == number })
}

func (r *Record) Find(is func(*Key) bool) *Key {
	if i := slices.IndexFunc(r.Keys, is); i >= 0 {
		return r.Keys[i]
	}
	return nil
}

// Twin returns another expected key that has had the same names. No token can take both.
func (r *Record) Twin(k *Key) *Key {
	return r.Find(func(o *Key) bool { return o != k && o.Expected() && (k.hasStem(o.Stem) || k.hasStem(o.Alias)) })
}

// putSlot sets a slot as Keyferry lists it.
func (r *Record) putSlot(s ListedSlot) {
	r.Slots[s.Label] = SlotSettings{Sync: cmp.Or(s.Sync.Mode, "manual"), Follows: s.Sync.Deletions > 0, Seals: s.Sync.Seal, Isolated: s.Isolated,
		Limited: slices.Contains(s.protections(), "purposes without other"), Selected: s.Partition.Accounts == "selected"}
	for _, p := range s.Policies {
		r.Policies[p] = true
	}
}

func (r *Record) Clone() *Record {
	c := &Record{Slots: maps.Clone(r.Slots), People: maps.Clone(r.People), Policies: maps.Clone(r.Policies), Clients: maps.Clone(r.Clients),
		Code: r.Code, Card: r.Card, LockedOut: r.LockedOut}
	for _, k := range r.Keys {
		c.Keys = append(c.Keys, new(*k))
	}
	return c
}

func (k *Key) LacksCertificate() bool { return k.Certified && k.Certs == "" }

func (k *Key) HasRealCertificate() bool { return k.Certs != "" && k.Certs != k.Placeholder }

// HasIssuerID reports whether the key's ID also finds an issuer's certificate, which a client cannot rename. Other IDs are short.
func (k *Key) HasIssuerID() bool { return len(k.ID) == 2*sha1.Size }

// NamedIn reports whether one of the texts has a label of the key, or its fingerprint.
func (k *Key) NamedIn(texts ...string) bool {
	text := strings.Join(texts, " ")
	return mentions(text, k) || strings.Contains(text, k.Fingerprint[:16])
}
