package fsm

import (
	"math"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/reconcile"
)

// Inventory is what one node holds in one slot.
type Inventory struct {
	list KeyList // see List

	Reported time.Time `json:"reported,omitzero"` // when the node last said that this is all; zero: never
	Loose    int       `json:"loose"`             // incomplete objects seen: a private key without its public key, ...

	Incomplete bool `json:"listing_incomplete,omitempty"` // the module's searches leave out objects, so the token may have more keys

	Revision uint64 `json:"revision,omitempty"` // the highest ReportKeys.Revision so far

	Gone     map[string]Gone      `json:"gone,omitempty"`     // by fingerprint: keys that were here, and were removed here
	Released map[string]time.Time `json:"released,omitempty"` // by fingerprint: keys that are not here and may come, by a person's word

	Data        map[string]Datum     `json:"data,omitempty"`         // public data objects, by the hash of their names; only where they travel
	DataGone    map[string]GoneDatum `json:"data_gone,omitempty"`    // those that were here, and were removed here
	DataProblem string               `json:"data_problem,omitempty"` // why no more of them can come here

	Keyless Objects `json:"keyless,omitzero"` // certificates that belong to no key, by their SHA-256

	Orders map[string]CertificateOrder `json:"orders,omitempty"` // by SHA-256: certificates that the node has yet to store or remove

	Freezing map[string]uint64 `json:"freezing,omitempty"` // by fingerprint: indexes of orders to make a key pair unmodifiable

	Attributes map[string]PendingChange `json:"attribute_orders,omitempty" since:"8"` // by fingerprint: keys that the node has yet to change

	Bared map[string]time.Time `json:"certs_deleted,omitempty"` // by fingerprint: when the others follow a program's deletion of a key's certificates

	Baring map[string]Pending `json:"certs_pending,omitempty"` // those of Bared that are not confirmed yet; their time there is in the far future

	Ending map[string]time.Time `json:"ending,omitempty"` // by fingerprint: last copies that a person is removing, and until when

	Removing map[string]string `json:"removing,omitempty"` // by fingerprint: IDs of acts that remove the key; see loss_removals.go

	RemovingAlike map[string]string `json:"removing_alike,omitempty"` // likewise, for acts on a token that may be this one; see expectRemoval

	Kept map[string]bool `json:"kept,omitempty"` // by fingerprint: keys that were to stay, and that the node has not reported since; see keepCopies

	Unlogged map[string]bool   `json:"unlogged,omitempty"` // by fingerprint: keys that are gone without an order, and not yet in the audit log
	Lost     map[string]uint64 `json:"lost,omitempty"`     // by fingerprint: the audit entries of such keys; see keys_lost.go

	Losing bool `json:"losing,omitempty"` // a mass deletion has raised an alert, and the node has not said yet that no more keys follow

	Left string `json:"left,omitempty"` // serial of the token, where the node has left the slot: Gone is remembered in case it comes back
}

// Full reports whether the node lists as many keys as it can, so that its token may have more.
func (i Inventory) Full() bool { return i.List().Len() >= maxKeys }

// Gone is what is known of a key that was removed on a node, by another program or through Keyferry. Until somebody
// has decided about it, nothing brings the key back.
type Gone struct {
	Key Held      `json:"key"` // as it was
	At  time.Time `json:"at"`  // when the node has reported that

	Due  time.Time `json:"due,omitzero"`   // another program has deleted it, and from then on the other nodes follow; zero: they do not
	Loss bool      `json:"loss,omitempty"` // it went with most keys of the token, so they follow only once a person says so

	Postponed bool `json:"postponed,omitempty"` // the node did not confirm it at Due, so they follow only once a person says so

	Confirmed bool `json:"confirmed,omitempty"` // a person has removed it, and knew that it was the last copy

	Wiped bool `json:"wiped,omitempty"` // it went with the whole content of the token; see keys_wiped.go
}

// Held is one key that a node holds.
type Held struct {
	Fingerprint  string    `json:"fp"`    // the fingerprint, which is the same on every node that holds the key
	Class        string    `json:"class"` // PrivateKey or SecretKey
	Type         string    `json:"type"`  // such as "EC P-384", "RSA 2048" or "AES 256"
	ID           string    `json:"id"`    // CKA_ID in hexadecimal; shortened if it is too long (keys_limits.go)
	Label        string    `json:"label"` // CKA_LABEL; shortened if it is too long
	Extractable  bool      `json:"extractable,omitempty"`
	Sensitive    bool      `json:"sensitive,omitempty"`
	Obstacle     string    `json:"obstacle,omitempty"`     // code of why it cannot be copied, with a value (node/coverage/obstacles.go); empty if it can
	Certificates int       `json:"certificates,omitempty"` // the number of certificates with the same CKA_ID
	Certs        Certs     `json:"certs,omitempty"`        // identifies those certificates
	Traits       string    `json:"traits,omitempty"`       // its other attributes, in the form in which nodes compare them; see node/coverage/twins.go
	Since        time.Time `json:"since"`                  // when the node first reported it

	CertsGone  Certs     `json:"certs_gone,omitempty"` // certificates that were beside it, and were removed here; oldest first since protocol 3
	CertsSince time.Time `json:"certs_since,omitzero"` // when Certs or Entry changed last

	Stored      string    `json:"stored,omitempty"`      // digest of its names, public key object and certificates; see keys_entries_legacy.go
	StoredSince time.Time `json:"stored_since,omitzero"` // when they were last changed; zero if never

	Use string `json:"use,omitempty"` // its purpose: UseCA or UseOCSP; empty for other keys

	Entry  reconcile.Encoded `json:"entry,omitzero"`   // its names and objects, each with a version; see keys_entries.go
	Extra  int               `json:"extra,omitempty"`  // further objects of the same key on the token, under other names; they are not copied
	Astray Certs             `json:"astray,omitempty"` // certificates of the key with an ID that no key has

	Summaries   List[CertificateSummary] `json:"certificate_summaries,omitzero"` // of the certificates with its ID; empty if not reported yet
	FromClients Certs                    `json:"certs_from_clients,omitempty"`   // certificates that PKCS#11 clients have stored after its first one

	Protected      bool      `json:"protected,omitempty"`      // it is a sensitive private key that only trusted keys may wrap
	Born           bool      `json:"born_protected,omitempty"` // Keyferry has created it like that
	ProtectedSince time.Time `json:"protected_since,omitzero"`
}

// Classes of keys.
const (
	PrivateKey = "private"
	SecretKey  = "secret"
)

// MayShareLabel reports whether a key of a class can have the label of another such key. Programs tell key pairs apart by their IDs,
// but look for a secret key by its label alone. id is hexadecimal.
func MayShareLabel(class, id string) bool { return class == PrivateKey && id != "" }

// MayShareLabel reports whether the key can have the label of another key that may share its own.
func (h Held) MayShareLabel() bool { return MayShareLabel(h.Class, h.ID) }

// LabelClashes reports whether two different keys have a label that they may not share.
func (h Held) LabelClashes(other Held) bool {
	return h.Label != "" && h.Label == other.Label && !(h.MayShareLabel() && other.MayShareLabel())
}

func (h *Held) validate() error {
	if err := check(checkToken("key fingerprint", h.Fingerprint), checkOneOf("key class", h.Class, PrivateKey, SecretKey),
		checkLine("key type", h.Type, maxKeyType), checkID("key id", h.ID, maxKeyID), checkBlob("key label", h.Label, maxKeyLabel), checkBlob("obstacle", h.Obstacle, maxText),
		checkRange("number of certificates", h.Certificates, 0, maxBeside), h.checkCerts(),
		checkText("attributes", h.Traits, maxTraits), checkMatch("digest of what is stored", h.Stored, hexPattern, "hexadecimal digits in lower case are needed"),
		checkBlob("digest of what is stored", h.Stored, maxStored), checkOneOf("use of a key", h.Use, "", UseCA, UseOCSP), h.Entry.Validate(), h.Astray.validate(),
		checkSummaries(h.Summaries.Items()), h.FromClients.validate(),
		checkRange("number of further objects", h.Extra, 0, math.MaxInt32)); err != nil {
		return Errorf(Invalid, "key %q: %v", clip(h.Fingerprint), err)
	}
	return nil
}

// checkCerts wants certificates to be named wherever there are any, and only there.
func (h *Held) checkCerts() error {
	if (h.Certificates == 0) != (h.Certs == "") {
		return Errorf(Invalid, "%s stand beside the key, and other ones are named", plural(h.Certificates, "certificate"))
	}
	return h.Certs.validate()
}

// ReportKeys is what changed in what a node holds in a slot since its last report. A first report of many
// keys goes in parts, the last of them Complete; until then Reported stays as it was, so that nobody
// takes a half for the whole.
type ReportKeys struct {
	Slot     string   `json:"slot"`
	Put      []Held   `json:"put,omitempty"`    // new or changed keys; Since, CertsGone, CertsSince and FromClients are set by apply
	Remove   []string `json:"remove,omitempty"` // fingerprints of keys that are gone
	Complete bool     `json:"complete"`         // with this, the inventory is what the token holds now
	Loose    int      `json:"loose"`            // counts only when Complete

	Deleted []string `json:"deleted,omitempty"` // of Remove: keys that another program has surely deleted; of Put: those of which it has deleted all certificates

	Identified []string `json:"identified,omitempty"` // of Remove: keys that were listed by their names, and are still there under their own fingerprints

	Survived []string `json:"survived,omitempty"` // IDs of ended acts in Inventory.UnsettledRemovals whose key is still there

	Wiped    []string `json:"wiped,omitempty"`     // of Remove: keys that went with the whole content of the token
	OfDevice []string `json:"of_device,omitempty"` // of Remove: keys of the device itself, which earlier programs have listed

	ListingIncomplete bool `json:"listing_incomplete,omitempty"` // see Inventory.Incomplete; counts only when Complete

	LogLosses bool `json:"log_losses,omitempty"` // the token has stopped losing keys, so Inventory.Unlogged gets its audit entry

	// Revision rises with the changes that an old copy of the token would undo. A node that later has a lower one was returned to a snapshot.
	Revision uint64 `json:"revision,omitempty"`
}

// loses reports whether a removed key is no longer on its token, as opposed to being listed in another way.
func (c *ReportKeys) loses(h Held) bool {
	identified := !h.Identified() && slices.Contains(c.Identified, h.Fingerprint)
	return !identified && !slices.Contains(c.OfDevice, h.Fingerprint)
}

func (c *ReportKeys) Kind() string               { return "keys.report" }
func (c *ReportKeys) rules() rules               { return report(naming(c.Slot)) }
func (c *ReportKeys) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportKeys) validate() error {
	if n := len(c.Put) + len(c.Remove); n > maxReport {
		return Errorf(Invalid, "a report of %d keys is too long: send at most %d at a time", n, maxReport)
	}
	for i := range c.Put {
		if err := c.Put[i].validate(); err != nil {
			return err
		}
	}
	return check(checkEach(slices.Concat(c.Remove, c.Deleted, c.Identified, c.Wiped, c.OfDevice), checkFingerprint), checkLabel(c.Slot),
		checkRange("number of wiped keys", len(c.Wiped), 0, maxReport), checkRange("number of device keys", len(c.OfDevice), 0, maxReport),
		checkRange("number of deleted keys", len(c.Deleted), 0, maxReport), checkRange("number of identified keys", len(c.Identified), 0, maxReport),
		checkRange("number of ended removals", len(c.Survived), 0, maxKeys),
		checkEach(c.Survived, func(id string) error { return checkToken("act id", id) }), checkRange("number of loose objects", c.Loose, 0, maxLoose))
}

func (c *ReportKeys) apply(s *State, m Meta) error {
	if _, _, err := s.seat(c.Slot, m.Node); err != nil {
		return err
	}

	held := s.Keys[c.Slot][m.Node]
	var purposes map[string]string
	if len(c.Put)+len(c.Remove) > 0 {
		s.noteRemoved(c, &held, m)
		put := s.notePut(c, &held, m)
		purposes = s.reportedPurposes(put)
		held.list = held.list.with(c.Remove, put, s.Keys[c.Slot])
		if n := held.List().Len(); n > maxKeys {
			return refuse("keys-full", c.Slot, m.Node, n, maxKeys)
		}

		s.recordDeletions(c, &held, m)
		s.trackLosses(c, s.Keys[c.Slot][m.Node], &held, m)
		held.forgetKept(c)
	}

	held.settleRemovals(c)
	s.dropSurvivors(c, s.Keys[c.Slot][m.Node], &held)
	held.Revision = max(held.Revision, c.Revision)
	if c.Complete {
		held.Reported = m.Time
		held.Loose = c.Loose
		held.Incomplete = c.ListingIncomplete
	}

	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, held))
	if len(c.Put)+len(c.Remove) > 0 {
		s.setPurposes(c.Slot, purposes)
		s.pruneAcceptances(c.Slot)
		s.dropRegainedKeys(c.Slot, m.Node)
	}
	if c.LogLosses {
		s.logLosses(c.Slot, m)
	}
	return nil
}

// noteRemoved remembers the keys that a report removes. They stay in the list of held.
func (s *State) noteRemoved(c *ReportKeys, held *Inventory, m Meta) {
	listed := held.List()
	removed := map[string]bool{}
	for _, fp := range c.Remove {
		_, ordered := s.Destruction(c.Slot, fp)
		held.cancelDeletion(fp)
		if old, was := listed.Lookup(fp); was && !removed[fp] && !ordered && c.loses(old) {
			confirmed := s.takeRemoval(held, fp, m.Time)
			byPerson := confirmed || held.Removing[fp] != ""
			held.miss(Gone{Key: old, At: m.Time, Confirmed: confirmed, Wiped: !byPerson && slices.Contains(c.Wiped, fp)})
		}
		removed[fp] = true
	}
}

// notePut ends what has waited for the keys that a report adds or changes, and returns them as they are to be listed.
func (s *State) notePut(c *ReportKeys, held *Inventory, m Meta) []Held {
	listed := held.List()
	put := make([]Held, 0, len(c.Put))
	for _, h := range c.Put {
		old, was := listed.Lookup(h.Fingerprint)
		if h.outdated(old) {
			continue
		}

		h = s.completeKey(c.Slot, held, h, m)
		put = append(put, h)
		held.arrived(h.Fingerprint)
		if h.Certs != "" {
			held.cancelDeletion(h.Fingerprint)
		}
		if !was {
			s.handleNewKey(c.Slot, h.Fingerprint, m)
		}
		s.turnsUp(c.Slot, h.Fingerprint, m.Node)
	}
	return put
}

// completeKey returns a reported key with the fields that apply maintains.
func (s *State) completeKey(slot string, held *Inventory, h Held, m Meta) Held {
	old, was := held.List().Lookup(h.Fingerprint)
	h.Since = m.Time
	if was {
		h.Since = old.Since
	}

	h.Use = s.purposeAfterReport(slot, h, old)
	h = s.withProtection(slot, h, old, m.Time)
	h.changed(old, m.Time)
	h.FromClients = held.fromClients(h, old)

	if h.Entry.IsZero() {
		s.recordEntryChange(slot, &h, old, m.Time)
	} else {
		s.versionEntry(slot, &h, old, m.Time)
	}
	return h
}

// reportedPurposes returns the purposes of reported keys that all their copies get, by fingerprint.
func (s *State) reportedPurposes(put []Held) map[string]string {
	if s.replays(reportsSetPurposes) {
		return nil
	}

	purposes := map[string]string{}
	for _, h := range put {
		if h.Use != "" {
			purposes[h.Fingerprint] = h.Use
		}
	}
	return purposes
}

// miss remembers a key that is gone. When there is no room, the oldest memory goes.
func (i *Inventory) miss(g Gone) {
	i.Gone = with(i.Gone, g.Key.Fingerprint, g)
	if len(i.Gone) <= maxGone {
		return
	}
	oldest := slices.MinFunc(sorted(i.Gone), func(a, b string) int { return i.Gone[a].At.Compare(i.Gone[b].At) })
	i.Gone = without(i.Gone, oldest)
}

// arrived forgets what was remembered of a key that is here now.
func (i *Inventory) arrived(fp string) {
	if _, ok := i.Gone[fp]; ok {
		i.Gone = without(i.Gone, fp)
	}
	if _, ok := i.Released[fp]; ok {
		i.Released = without(i.Released, fp)
	}
}
