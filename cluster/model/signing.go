package model

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// Client is a program that may use keys of one slot on any node, over HTTPS or with the PKCS#11 module.
type Client struct {
	Name string   `json:"name"`
	Slot string   `json:"slot"`
	Keys []string `json:"keys,omitempty"` // labels, IDs or fingerprints; if empty, all keys of the slot that Uses allows
	Uses []string `json:"uses"`           // what the keys may be for: UseCA, UseOCSP or UseOther

	Token       string `json:"token,omitempty"`       // SHA-256 of its client secret; not in responses
	Certificate string `json:"certificate,omitempty"` // SHA-256 of its client certificate, if it has one instead of a token
	Issuer      []byte `json:"issuer,omitempty"`      // the issuer of that certificate in DER, for the TLS handshake; not in responses

	Until     time.Time `json:"until"`      // when it expires
	PerMinute int       `json:"per_minute"` // requests per minute that each node accepts
	Created   time.Time `json:"created,omitzero"`
	By        string    `json:"by,omitempty"`

	Signed map[string]Signed `json:"signed,omitempty"` // its signatures so far, by node

	Closed bool `json:"suspended,omitempty"` // it is closed

	ClosedByEvent Event `json:"suspended_by,omitempty"` // what has closed it: "closed" for a person or the end of a period; a restore if it is empty

	OpenUntil time.Time    `json:"open_until,omitzero"` // when its period ends, or it was closed on purpose; absent if it has no end
	Switched  ClientSwitch `json:"switched,omitzero"`   // who has last opened or closed it; absent after an event such as a restore

	NewKeys string `json:"new_keys,omitempty"` // the purpose of the keys that it creates; if empty, the strictest of Uses that the slot allows

	Record bool `json:"record,omitempty"` // each use of a key gets an audit entry, which the node stores before it answers

	Version uint64 `json:"version,omitempty"` // changes with its slot, keys and limits; 0 if an earlier release added it

	Rights []string `json:"rights,omitempty"` // what it may do: see ClientRights; if empty, it may only sign

	PKCS11  bool           `json:"pkcs11,omitempty"` // it uses the PKCS#11 module, and has neither Token nor Certificate
	Code    EnrollmentCode `json:"code,omitzero"`    // the last code of a PKCS#11 client
	Machine Machine        `json:"machine,omitzero"` // of a PKCS#11 client that has enrolled

	Contacts map[string]Contact `json:"contacts,omitempty"` // by node

	Replicas bool         `json:"replicas,omitempty"` // any number of copies of the program share its credential; this never changes
	Copies   []ClientCopy `json:"copies,omitempty"`   // the copies of a client for replicas; where the client is shown with its state, only those in contact

	OnNodes bool                 `json:"on_nodes,omitempty" since:"8"` // it runs on each node of its slot, and Code.Hash is that of its PIN; this never changes
	SlotID  int                  `json:"slot_id,omitempty" since:"8"`  // of a client on the nodes: the number of its token in the PKCS#11 module
	Owner   string               `json:"owner,omitempty" since:"8"`    // of a client on the nodes: the user who can read its PIN file, besides root
	Agents  map[string]NodeAgent `json:"agents,omitempty" since:"8"`   // of a client on the nodes, by node

	TokenLabel string `json:"token_label,omitempty" since:"8"` // of a client on the nodes: the label of its token in the module; this never changes
}

// Expired returns the refusal for a client that has expired.
func (c Client) Expired() error {
	return Refuse("signing-expired", c.Name, c.Until.UTC().Format(time.DateOnly))
}

// Signed counts the signatures that a node has created for a client.
type Signed struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
}

// Total returns the signatures of the client, summed over all nodes.
func (c Client) Total() (all Signed) {
	for _, s := range c.Signed {
		all.Count += s.Count
		if s.Last.After(all.Last) {
			all.Last = s.Last
		}
	}
	return all
}

const ActSigningAdd = "signing.add"

// CheckTerms checks all user input except the credential.
func (c Client) CheckTerms() error {
	if len(c.Keys) > MaxClientKeys {
		return Errorf(Invalid, "%d keys are named; at most %d are allowed: leave the keys out to allow all", len(c.Keys), MaxClientKeys)
	}

	for _, k := range c.Keys {
		if err := CheckBlob("key", k, MaxKeyLabel); err != nil || k == "" {
			return Check(err, Errorf(Invalid, "the name of a key is empty"))
		}
	}

	if len(c.Uses) == 0 {
		return Errorf(Invalid, "choose what the keys may be for: %s", strings.Join(KeyKinds(), ", "))
	}

	for i, use := range c.Uses {
		if err := CheckOneOf("use", use, KeyKinds()...); err != nil {
			return err
		}
		if slices.Contains(c.Uses[:i], use) {
			return Errorf(Invalid, "the purpose %q is named twice", use)
		}
	}

	if c.NewKeys != "" && !c.May(RightCreate) {
		return About("new_keys", Errorf(Invalid, "only a client with the right %q can have a purpose for new keys", RightCreate))
	}
	if c.NewKeys != "" && !slices.Contains(c.Uses, c.NewKeys) {
		return About("new_keys", Errorf(Invalid, "the purpose of new keys must be one that the client may use: %s", strings.Join(c.Uses, ", ")))
	}
	return Check(About("name", CheckName("name of the client", c.Name)), CheckLabel(c.Slot), CheckTime("the end", c.Until), checkPINOwner(c.Owner),
		About("rights", checkRights(c.Rights)), About("per_minute", CheckRange("the number of requests per minute", c.PerMinute, 1, maxPerMinute)))
}

// The values of ReportSigned.Operation.
const (
	Encryptions = "encryption"
	MACs        = "MAC"
	Agreements  = "key agreement"
	Wrappings   = "wrapping"
	Unwrappings = "unwrapping"
)

// SignedKey counts the signatures of one key.
type SignedKey struct {
	Key   string `json:"key"`   // fingerprint; empty for several keys that are not listed
	Label string `json:"label"` // as it was then
	Count int    `json:"count"`
}

// Actor returns the client as the author of its changes.
func (c Client) Actor() Actor { return Actor{Kind: ByClient, Name: c.Name} }

// MaxSlotID is the highest slot ID that the PKCS#11 module has.
const MaxSlotID = 99

// A NodeAgent is the enrollment of one node for a client on the nodes.
type NodeAgent struct {
	Certificate string `json:"certificate,omitempty"` // SHA-256 of the node's certificate for this client; absent while the node lacks the PIN
	PIN         string `json:"pin,omitempty"`         // SHA-256 of the node's proof of the PIN; not in responses
	Ready       bool   `json:"ready,omitempty"`       // programs on the node can use the client
	Problem     string `json:"problem,omitempty"`     // why they cannot
}

// ReadyNodes returns the nodes on which programs can use a client on the nodes, by name.
func (c Client) ReadyNodes() []string {
	return slices.DeleteFunc(cow.SortedKeys(c.Agents), func(node string) bool { return !c.Agents[node].Ready })
}

func checkPINOwner(owner string) error {
	if owner == "" {
		return nil
	}
	return About("owner", CheckMatch("owner of the PIN file", owner, principalPattern, "use a user name of the nodes, or a number"))
}

// HasAgentWith reports whether some node has enrolled for the client with a certificate.
func (c Client) HasAgentWith(certificate string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Agents)), func(a NodeAgent) bool { return a.Certificate == certificate })
}

// MaxAgentProblem bounds NodeAgent.Problem.
const MaxAgentProblem = 400

// PINReaders names who can read the PIN file of a client on the nodes with an owner, besides the daemon.
func PINReaders(owner string) string {
	if owner == "" || owner == "root" {
		return "root"
	}
	return "root and the user " + owner
}

const ActSigningChange = "signing.change"

// Covers reports whether a client may do everything that another one may. Keys are compared by name, as labels can pass to other keys.
func (c Client) Covers(other Client) bool {
	within := func(some, all []string) bool {
		return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
	}
	keys := len(c.Keys) == 0 || (len(other.Keys) > 0 && within(other.Keys, c.Keys))
	return other.Slot == c.Slot && keys && within(other.Uses, c.Uses) && within(other.Granted(), c.Granted()) &&
		!other.Until.After(c.Until) && other.PerMinute <= c.PerMinute && (other.Record || !c.Record) && (other.Owner == c.Owner || other.Owner == "")
}

const (
	// FreezeWithin limits freezing to new keys. A frozen key cannot be made non-extractable, so a client must not freeze the keys of others.
	FreezeWithin = 15 * time.Minute

	ActKeyFreeze = "key.freeze"
	freezeBytes  = 160 // more than an order takes
)

// WithoutFreezing returns the inventory without the orders to freeze that have these indexes.
func (i Inventory) WithoutFreezing(done []uint64) Inventory {
	i.Freezing = maps.Clone(i.Freezing)
	maps.DeleteFunc(i.Freezing, func(_ string, index uint64) bool { return slices.Contains(done, index) })
	i.Freezing = OrNil(i.Freezing)
	return i
}

// Removes reports whether the node has yet to remove a certificate by order. digest is its SHA-256, or the beginning of that.
func (i Inventory) Removes(digest string) bool {
	for sha256, o := range i.Orders {
		if len(o.DER) == 0 && strings.HasPrefix(sha256, digest) {
			return true
		}
	}
	return false
}

const (
	// MaxUnmet bounds the attributes of an Unmet.
	MaxUnmet = 32

	// NotExtractable is the one attribute that a key can still get later, by being sealed.
	NotExtractable = "CKA_EXTRACTABLE=false"

	// KeptUnmet is the size of State.Unmet above which a new record drops those of the keys that its slot no longer knows.
	KeptUnmet = 10_000
)

// Unmet records the attributes that a client has asked for, and that its new key did not get. It outlives the key, which may be
// restored.
type Unmet struct {
	Slot       string   `json:"slot"`
	Key        string   `json:"key"`                // fingerprint
	Client     string   `json:"client"`             // the client that has created the key
	Attributes []string `json:"attributes"`         // such as "CKA_EXTRACTABLE=false"
	Sealable   bool     `json:"sealable,omitempty"` // the key can still be made non-extractable

	// The client has asked for a non-extractable key, so Keyferry lets no person or program take it from a token. That request is met unless
	// Attributes has it.
	Promised bool `json:"promised,omitempty" since:"8"`

	// Who has imported the file of a key that was non-extractable on its tokens. The key is then treated as if a client had asked for that.
	ImportedBy string `json:"imported_by,omitempty" since:"8"`
}

// MetWithoutSealing reports whether a result of UnmetOf is for an extractable key that no person or program can take.
func (u Unmet) MetWithoutSealing() bool {
	return u.Promised && !slices.Contains(u.Attributes, NotExtractable)
}
