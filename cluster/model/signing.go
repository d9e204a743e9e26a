package model

import (
	"slices"
	"strings"
	"time"
)

// Client is a program that may use keys of one slot on any node, over HTTPS or with the PKCS#11 module.
type Client struct {
	Name string   `json:"name"`
	Slot string   `json:"slot"`
	Keys []string `json:"keys,omitempty"` // labels, IDs or fingerprints; if empty and without OwnKeys, all keys of the slot that Uses allows
	Uses []string `json:"uses"`           // what the keys may be for: UseCA, UseOCSP or UseOther

	OwnKeys bool            `json:"own_keys,omitempty" since:"8"`     // it names no keys, and may use only those that it has created
	Own     map[string]bool `json:"created_keys,omitempty" since:"8"` // with OwnKeys: the fingerprints of those keys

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

	Unseen bool `json:"secret_unseen,omitempty" since:"8"` // an API token has created it, and nobody has its client secret or enrollment code yet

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

// AllKeys reports whether the client may use each key of its slot that its purposes allow.
func (c Client) AllKeys() bool { return len(c.Keys) == 0 && !c.OwnKeys }

// HasKey reports whether the client has created the key with a fingerprint, or was given a key with one of these names.
func (c Client) HasKey(fingerprint string, names ...string) bool {
	return c.AllKeys() || c.Own[fingerprint] || slices.ContainsFunc(names, func(name string) bool { return slices.Contains(c.Keys, name) })
}

// Expired returns the refusal for a client that has expired.
func (c Client) Expired() error {
	return Refuse("signing-expired", c.Name, c.Until.UTC().Format(time.DateOnly))
}

// Actor returns the client as the author of its changes.
func (c Client) Actor() Actor { return Actor{Kind: ByClient, Name: c.Name} }

// CheckTerms checks all user input except the credential.
func (c Client) CheckTerms() error {
	if len(c.Keys) > MaxClientKeys {
		return Errorf(Invalid, "%d keys are named; at most %d are allowed: allow all keys instead", len(c.Keys), MaxClientKeys)
	}

	if c.OwnKeys && len(c.Keys) > 0 {
		return Errorf(Invalid, "a client has either named keys or those that it creates")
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
	return Check(
		About("name", CheckName("name of the client", c.Name)),
		CheckLabel(c.Slot),
		CheckTime("the end", c.Until),
		checkPINOwner(c.Owner),
		About("rights", checkRights(c.Rights)),
		About("per_minute", CheckRange("the number of requests per minute", c.PerMinute, 1, maxPerMinute)),
	)
}

// Covers reports whether a client may do everything that another one may. Keys are compared by name, as labels can pass to other keys.
func (c Client) Covers(other Client) bool {
	within := func(some, all []string) bool {
		return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
	}
	keys := c.AllKeys() || (c.OwnKeys && other.OwnKeys) || (len(other.Keys) > 0 && within(other.Keys, c.Keys))
	return other.Slot == c.Slot && keys && within(other.Uses, c.Uses) && within(other.Granted(), c.Granted()) &&
		!other.Until.After(c.Until) && other.PerMinute <= c.PerMinute && (other.Record || !c.Record) && (other.Owner == c.Owner || other.Owner == "")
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

// The values of commands.ReportSigned.Operation.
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
