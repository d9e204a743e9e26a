package model

import (
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/internal/cow"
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

	CertificatesDeleted map[string]time.Time `json:"certs_deleted,omitempty"` // by fingerprint: when the others follow a program's deletion of a key's certificates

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
func (i Inventory) Full() bool { return i.List().Len() >= MaxKeys }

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

func (h *Held) Validate() error {
	if err := Check(CheckToken("key fingerprint", h.Fingerprint), CheckOneOf("key class", h.Class, PrivateKey, SecretKey),
		CheckLine("key type", h.Type, MaxKeyType), CheckID("key id", h.ID, MaxKeyID), CheckBlob("key label", h.Label, MaxKeyLabel),
		CheckBlob("obstacle", h.Obstacle, MaxText),
		CheckRange("number of certificates", h.Certificates, 0, MaxBeside), h.checkCerts(),
		CheckText("attributes", h.Traits, MaxTraits), CheckMatch("digest of what is stored", h.Stored, HexPattern, "hexadecimal digits in lower case are needed"),
		CheckBlob("digest of what is stored", h.Stored, maxStored), CheckOneOf("use of a key", h.Use, "", UseCA, UseOCSP), h.Entry.Validate(), h.Astray.Validate(),
		checkSummaries(h.Summaries.Items()), h.FromClients.Validate(),
		CheckRange("number of further objects", h.Extra, 0, math.MaxInt32)); err != nil {
		return Errorf(Invalid, "key %q: %v", Clip(h.Fingerprint), err)
	}
	return nil
}

// checkCerts wants certificates to be named wherever there are any, and only there.
func (h *Held) checkCerts() error {
	if (h.Certificates == 0) != (h.Certs == "") {
		return Errorf(Invalid, "%s stand beside the key, and other ones are named", Plural(h.Certificates, "certificate"))
	}
	return h.Certs.Validate()
}

// Miss remembers a key that is gone. When there is no room, the oldest memory goes.
func (i *Inventory) Miss(g Gone) {
	i.Gone = cow.With(i.Gone, g.Key.Fingerprint, g)
	if len(i.Gone) <= maxGone {
		return
	}
	oldest := slices.MinFunc(cow.SortedKeys(i.Gone), func(a, b string) int { return i.Gone[a].At.Compare(i.Gone[b].At) })
	i.Gone = cow.Without(i.Gone, oldest)
}

// Arrived forgets what was remembered of a key that is here now.
func (i *Inventory) Arrived(fp string) {
	if _, ok := i.Gone[fp]; ok {
		i.Gone = cow.Without(i.Gone, fp)
	}
	if _, ok := i.Released[fp]; ok {
		i.Released = cow.Without(i.Released, fp)
	}
}

// An Acceptance is a person's decision that a key which cannot be copied stays where it is. Such a key is not reported as
// missing on other nodes, nor in backups while those are no worse than they were then.
type Acceptance struct {
	Slot   string    `json:"slot"`
	Key    string    `json:"key"`   // the fingerprint of the key
	Nodes  []string  `json:"nodes"` // the nodes that had it then
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"` // why it stays, for people

	Backup BackupState `json:"backup,omitempty"` // what was accepted; empty if an earlier version has recorded it
}

// A BackupState says what the stored backups have of a key.
type BackupState string

// The backup states.
const (
	BackupNone          BackupState = "none"
	BackupOutdatedLocal BackupState = "outdated-local" // earlier names or certificates, on the machine of a node
	BackupOutdated      BackupState = "outdated"       // the same on another machine
	BackupCurrent       BackupState = "current"
)

// BackupStates lists the backup states, the worst first.
var BackupStates = []BackupState{BackupNone, BackupOutdatedLocal, BackupOutdated, BackupCurrent}

// Covers reports whether the backups of the key are at least as good as those that were accepted.
func (a Acceptance) Covers(now BackupState) bool {
	return slices.Index(BackupStates, now) >= slices.Index(BackupStates, a.Backup)
}

// Certified reports whether a copy of a key has a certificate for that key which no pending order removes.
func (h Held) Certified(orders map[string]CertificateOrder) bool {
	return h.Certs != "" && (len(h.Summaries.Items()) == 0 || slices.ContainsFunc(h.Summaries.Items(), func(c CertificateSummary) bool {
		order, ordered := orders[c.SHA256]
		return !c.Foreign && (!ordered || len(order.DER) > 0)
	}))
}

// MaxConfirmedKeys limits the keys in one ConfirmLoss, so that it fits a request for approval.
const MaxConfirmedKeys = 500

// Outdated reports whether a node has computed the entry of h from a state that lacked the node's own last report, as happens just after
// a start. Such an entry is ignored, because what the node had reported before would count as a new change. The node then reports the key
// again.
func (h Held) Outdated(old Held) bool {
	return !h.Entry.IsZero() && !old.Entry.IsZero() && !h.CertsSince.Equal(old.CertsSince)
}

// Undelete forgets that certificates were deleted from a copy, so that they are copied back.
func (h *Held) Undelete(at time.Time) {
	h.CertsGone = ""
	h.StoredSince = time.Time{}
	if !h.Entry.IsZero() {
		h.Entry = h.Entry.Decode().Undelete().Encode()
		h.CertsSince = at
	}
}

// Behind reports whether another node's copy of the key has certificates or later changes that this copy lacks.
func (h Held) Behind(other Held) bool {
	return h.LacksCerts(other) || (h.Stored != other.Stored && h.Stored != "" && other.Stored != "" && other.StoredSince.After(h.StoredSince))
}

// Touched returns when anything that is stored with the key was last changed.
func (h Held) Touched() time.Time {
	if h.StoredSince.After(h.CertsSince) {
		return h.StoredSince
	}
	return h.CertsSince
}

const (
	ActExportOpen  = "export.open"
	ActExportClose = "export.close"
	ActExportAdopt = "export.adopt"

	// ActExport is the act that wraps a key for the recipient of an open export.
	ActExport = "key.export"

	// MaxExportPeriod is the longest time for which an export can be opened.
	MaxExportPeriod = 7 * 24 * time.Hour
)

// Limits of exports.
const (
	MaxExportKeys    = 100
	MaxOpenExports   = 100
	MaxRecipientName = 64
	MinRecipientBits = 2048
	MaxRecipientKey  = 4096 // bytes; RSA 16384 has 2086
)

// An Export lets the crypto officers of a slot wrap some of its keys for one recipient, until it ends.
type Export struct {
	Slot        string    `json:"slot"`
	Keys        []string  `json:"keys"`                  // fingerprints
	Recipient   string    `json:"recipient"`             // the name that the security officer has given the other system
	Fingerprint string    `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Public      []byte    `json:"public_key"`            // the recipient's RSA public key, as a DER SubjectPublicKeyInfo
	Reason      string    `json:"reason,omitempty"`
	By          string    `json:"by"`
	Opened      time.Time `json:"opened"`
	Until       time.Time `json:"until"`
	Approved    bool      `json:"approved,omitempty"` // other people have approved it, so the person who opened it may also export
}

// RecipientFingerprint returns the SHA-256 of a recipient's SubjectPublicKeyInfo, in hexadecimal.
func RecipientFingerprint(public []byte) string { return CertificateHash(public) }

// CheckRecipientName refuses quotation marks, with which a name could show approvers another fingerprint.
func CheckRecipientName(name string) error {
	if strings.ContainsAny(name, `"\`) {
		return Errorf(Invalid, "the name of the recipient must not contain a quotation mark or a backslash")
	}
	return CheckLine("the name of the recipient", name, MaxRecipientName)
}

// ObstacleCertificates is the code of a Held.Obstacle: more certificates have the ID of the key than can be listed.
const ObstacleCertificates = "certificates"

// CheckID requires a CKA_ID in hexadecimal, which may have been shortened.
func CheckID(what, s string, limit int) error {
	return Check(CheckMatch(what, s, idPattern, "hexadecimal digits in lower case are needed"), CheckBlob(what, s, limit))
}

var (
	ShortenedPattern = regexp.MustCompile(`… sha256:[0-9a-f]{32}$`)
	idPattern        = regexp.MustCompile(`^([0-9a-f]{2})*(… sha256:[0-9a-f]{32})?$`)
)

// ChangesWith returns the other nodes whose keys disappear together with those of a node: they see the same token, or the HSMs copy
// each change themselves.
func (s Slot) ChangesWith(node string) []string {
	nodes := s.SameTokens()[node]
	if s.Sync.Mode == ByDevice {
		nodes = cow.SortedKeys(s.Seats)
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(other string) bool { return other == node })
}

// ForgetLost removes keys from i.Lost. It returns the audit entries of the losses that then have no key left, in order.
func (i *Inventory) ForgetLost(keys map[string]bool) []uint64 {
	ended := map[uint64]bool{}
	for fp := range keys {
		if seq, logged := i.Lost[fp]; logged {
			ended[seq] = true
		}
	}

	i.Lost = OrNil(cow.WithoutAll(i.Lost, keys))
	for _, seq := range i.Lost {
		delete(ended, seq)
	}
	return slices.Sorted(maps.Keys(ended))
}

// LossEntries returns the audit entries of the losses that have not ended, in order.
func (i Inventory) LossEntries() []uint64 { return slices.Compact(slices.Sorted(maps.Values(i.Lost))) }

// Token returns the most recently removed token with a module and serial number.
func (f RemovedParts) Token(module, serial string) (RemovedToken, bool) {
	for _, t := range slices.Backward(f.Tokens) {
		if serial != "" && t.Serial == serial && t.Module == module {
			return t, true
		}
	}
	return RemovedToken{}, false
}

// WithoutSerials returns f without the serial numbers of the matching tokens. In a comparison of access, no other token then matches them.
func (f RemovedParts) WithoutSerials(which func(RemovedToken) bool) RemovedParts {
	f.Tokens = slices.Clone(f.Tokens)
	for i, t := range f.Tokens {
		if which(t) {
			f.Tokens[i].Serial = ""
		}
	}
	return f
}

// HighestLevel returns the highest security level of the tokens that a slot has or had.
func (s Slot) HighestLevel() (high int) {
	for _, seat := range s.Seats {
		high = max(high, seat.Level)
	}
	for _, t := range s.Removed.Tokens {
		high = max(high, t.Level)
	}
	for _, v := range s.Vacant {
		high = max(high, v.Level)
	}
	return high
}

// NewPurpose returns the purpose that a report adds. Certificates that the node has reported before do not count again: a person may
// have replaced them on another node.
func (h Held) NewPurpose(old Held) string {
	if h.Certs != "" && h.Certs == old.Certs && h.Stored == old.Stored {
		return ""
	}
	return h.Use
}

// A KeyChange holds the names or the purpose that a running act was authorized to give a key. An act on a revocation list gives neither.
type KeyChange struct {
	Key   string   `json:"key"` // fingerprint
	Names KeyNames `json:"names,omitzero"`
	Use   string   `json:"use,omitempty"` // one of KeyKinds
}

// A Vanished is a key whose last copy is gone although nobody has decided that.
type Vanished struct {
	Slot   string    `json:"slot"`
	Key    Held      `json:"key"`             // the key as it was
	Time   time.Time `json:"time"`            // when the cluster learned of it
	Node   string    `json:"node"`            // the node that had the last copy
	Cause  string    `json:"cause"`           // VanishedDeleted, VanishedWithNode or VanishedWithToken
	Backup StoredAt  `json:"backup,omitzero"` // its newest backup at that time
}

// Causes of a Vanished.
const (
	VanishedDeleted   = "deleted"        // it is no longer on its token
	VanishedWithNode  = "node-removed"   // its node is no longer a member
	VanishedWithToken = "token-replaced" // its node has another token in the slot
)

// Words completes a sentence whose subject is the key.
func (v Vanished) Words() string {
	switch v.Cause {
	case VanishedWithNode:
		return "was only on " + v.Node + ", which was removed from the cluster"
	case VanishedWithToken:
		return "was only on the token that " + v.Node + " no longer has"
	}
	return "has disappeared from its last token, on " + v.Node
}

// Causes of a SealOrder.
const (
	SealForSlot    = "slot"    // the slot's synchronization settings ask for it
	SealForClient  = "client"  // the client that has created the key has asked for it, and nothing else protects the key
	SealForImport  = "import"  // the key was non-extractable before its file was imported, and nothing else protects it
	SealForRestore = "restore" // the key was sealed, or about to be, before it was restored
)

// A SealOrder is the order to make a key non-extractable on all its tokens, once each participating node has it. It stays after it has
// run, because the key may be restored from a backup.
type SealOrder struct {
	Slot  string    `json:"slot"`
	Key   string    `json:"key"`           // fingerprint
	Cause string    `json:"cause"`         // "slot" for its settings, "client" for the client that has created the key, "import" or "restore"
	By    string    `json:"by"`            // who has changed the settings, or imported or restored the key, or the client
	Time  time.Time `json:"time,omitzero"` // when it was stored

	Tokens int  `json:"tokens"`           // the least number of tokens that must have the key
	Backup bool `json:"backup,omitempty"` // a backup on another machine must have the key

	Begun bool `json:"begun,omitempty"` // a copy is or was non-extractable, so a change of settings does not withdraw the order
}

// CannotSeal reports whether the keys on a token stay extractable despite an order. Devices that copy keys under their owner's wrapping
// key do not allow the change, and other modules do not enforce it.
func (s Seat) CannotSeal() bool { return s.NoSeal || s.Family != "" }

// UnableToSeal returns the participating nodes whose tokens cannot seal keys, in order. It includes tokens that wait for admission.
func (s Slot) UnableToSeal() []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Seats), func(node string) bool { return !s.Seats[node].CannotSeal() || !s.Sync.Takes(node) })
}

// Requested reports whether an order is for a key that its program has created as non-extractable.
func (o SealOrder) Requested() bool { return o.Cause == SealForClient || o.Cause == SealForImport }

const RightSeal = "non-extractable"

// SealsIn reports whether the client's requests to seal keys in a slot become orders.
func (c Client) SealsIn(slot string) bool {
	return c.Slot == slot && !c.InDoubt() && c.May(RightSeal)
}

// ProtocolPromises is the first protocol with Unmet.Promised.
const ProtocolPromises = 8

func (a App) GetsCodes(label string) bool {
	return a.Delivery.Delivers() && slices.Contains(a.Slots, label)
}

// CodeTakes reports whether the code of its token is enough to take a copy of a key.
func (s Slot) CodeTakes(h Held) bool {
	protected := h.Protected && s.Domain.ID != ""
	return h.Extractable && !protected
}
