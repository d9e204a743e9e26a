package model

import (
	"math"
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

	CertificatesDeleted map[string]time.Time `json:"certs_deleted,omitempty"` // by fingerprint: when the others follow the deletion of a key's certificates

	PendingCertificateDeletions map[string]Pending `json:"certs_pending,omitempty"` // those of CertificatesDeleted that are not confirmed yet; see unconfirmed

	Ending map[string]time.Time `json:"ending,omitempty"` // by fingerprint: last copies that a person is removing, and until when

	Removing map[string]string `json:"removing,omitempty"` // by fingerprint: IDs of acts that remove the key; see package whereabouts

	RemovingAlike map[string]string `json:"removing_alike,omitempty"` // likewise, for acts on a token that may be this one; see fsm.expectRemoval

	Kept map[string]bool `json:"kept,omitempty"` // by fingerprint: keys that were to stay, and that the node has not reported since; see fsm.keepCopies

	Unlogged map[string]bool   `json:"unlogged,omitempty"` // by fingerprint: keys that are gone without an order, and not yet in the audit log
	Lost     map[string]uint64 `json:"lost,omitempty"`     // by fingerprint: the audit entries of such keys; see package whereabouts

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

// Held is one key that a node holds.
type Held struct {
	Fingerprint  string    `json:"fp"`    // the fingerprint, which is the same on every node that holds the key
	Class        string    `json:"class"` // PrivateKey or SecretKey
	Type         string    `json:"type"`  // such as "EC P-384", "RSA 2048" or "AES 256"
	ID           string    `json:"id"`    // CKA_ID in hexadecimal; shortened if it is too long (cluster/state/keys_limits.go)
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

	Stored      string    `json:"stored,omitempty"`      // digest of its names, public key object and certificates; see cluster/state/keys_entries_legacy.go
	StoredSince time.Time `json:"stored_since,omitzero"` // when they were last changed; zero if never

	Use string `json:"use,omitempty"` // its purpose: UseCA or UseOCSP; empty for other keys

	// Guessed says that nothing has stated its purpose, so that Use is the strictest that its slot allowed. In a report, it says that the node
	// knows of no purpose.
	Guessed bool `json:"guessed,omitempty" since:"8"`

	Entry  reconcile.Encoded `json:"entry,omitzero"`   // its names and objects, each with a version; see cluster/state/keys_entries.go
	Extra  int               `json:"extra,omitempty"`  // further objects of the same key on the token, under other names; they are not copied
	Astray Certs             `json:"astray,omitempty"` // certificates of the key with an ID that no key has

	Summaries   List[CertificateSummary] `json:"certificate_summaries,omitzero"` // of the certificates with its ID; empty if not reported yet
	FromClients Certs                    `json:"certs_from_clients,omitempty"`   // certificates that PKCS#11 clients have stored after its first one

	// These are no part of a summary, because released programs refuse a new field there.

	SignatureAlgorithms List[string] `json:"signature_algorithms,omitzero" since:"8"` // one for each summary, such as "RSA with SHA-1"

	Protected      bool      `json:"protected,omitempty"`      // it is a sensitive private key that only trusted keys may wrap
	Born           bool      `json:"born_protected,omitempty"` // Keyferry has created it like that
	ProtectedSince time.Time `json:"protected_since,omitzero"`
}

// Classes of keys.
const (
	PrivateKey = "private"
	SecretKey  = "secret"
)

// ObstacleCertificates is the code of a Held.Obstacle: more certificates have the ID of the key than can be listed.
const ObstacleCertificates = "certificates"

func (h *Held) Validate() error {
	if err := Check(
		CheckToken("key fingerprint", h.Fingerprint),
		CheckOneOf("key class", h.Class, PrivateKey, SecretKey),
		CheckLine("key type", h.Type, MaxKeyType),
		CheckID("key id", h.ID, MaxKeyID),
		CheckBlob("key label", h.Label, MaxKeyLabel),
		CheckBlob("obstacle", h.Obstacle, MaxText),
		CheckRange("number of certificates", h.Certificates, 0, MaxBeside),
		h.checkCerts(),
		CheckText("attributes", h.Traits, MaxTraits),
		CheckMatch("digest of what is stored", h.Stored, HexPattern, "hexadecimal digits in lower case are needed"),
		CheckBlob("digest of what is stored", h.Stored, maxStored),
		CheckOneOf("use of a key", h.Use, "", UseCA, UseOCSP),
		h.Entry.Validate(),
		h.Astray.Validate(),
		checkSummaries(h.Summaries.Items()),
		CheckText("signature algorithms", strings.Join(h.SignatureAlgorithms.Items(), " "), MaxText),
		h.FromClients.Validate(),
		CheckRange("number of further objects", h.Extra, 0, math.MaxInt32),
	); err != nil {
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

// NewPurpose returns the purpose that a report adds. Certificates that the node has reported before do not count again: a person may
// have replaced them on another node.
func (h Held) NewPurpose(old Held) string {
	if h.Certs != "" && h.Certs == old.Certs && h.Stored == old.Stored {
		return ""
	}
	return h.Use
}
