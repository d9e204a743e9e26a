package p11client

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/text"
)

// Operations on the client itself.
var (
	OpEnroll = Op[Enroll, Welcome]{"enroll"} // registers the certificate of the connection
	OpRenew  = Op[Renew, Welcome]{"renew"}   // needs no proof
	OpHello  = Op[None, Welcome]{"hello"}    // needs no proof
	OpLogin  = Op[None, None]{"login"}       // checks the proof
)

// A Proof proves that a program knows the client's PIN.
type Proof []byte

// NewProof derives the proof from a PIN and a secret of the agent. The PIN stays on the client's machine, and what nodes store
// cannot be used to guess it.
func NewProof(secret, pin []byte) Proof {
	mac := hmac.New(sha256.New, secret)
	mac.Write(pin)
	return mac.Sum(nil)
}

// Hash returns the form of the proof that nodes store.
func (p Proof) Hash() string {
	sum := sha256.Sum256(p)
	return hex.EncodeToString(sum[:])
}

// Enroll redeems a one-time code, and registers the request's proof for the client. It can be repeated with the same certificate.
type Enroll struct {
	Secret  []byte `cbor:"1,keyasint"` // see EnrollmentCode
	Machine string `cbor:"2,keyasint"` // host name
}

// Renew registers the next certificate. The connection's certificate stays valid until the next renewal, so that a lost reply
// or a node that is behind does not lock the client out.
type Renew struct {
	Certificate []byte `cbor:"1,keyasint"` // self-signed, in DER
}

// CertificateLife is the longest validity of a client's certificate.
const CertificateLife = 90 * 24 * time.Hour

// A Right is a permission of a client.
type Right string

// The rights.
const (
	RightSign         Right = "sign"
	RightDecrypt      Right = "decrypt"
	RightDerive       Right = "derive"        // ECDH
	RightAES          Right = "aes"           // see and use AES keys
	RightWrap         Right = "wrap"          // wrap its own session keys, and use wrapped keys
	RightHMAC         Right = "hmac"          // see and use HMAC keys
	RightCreate       Right = "create"        // keys
	RightSingleCopies Right = "create-single" // keys, also where they are not copied automatically
	RightCertificates Right = "certificates"  // store and remove certificates and public key objects
	RightRename       Right = "rename"        // change labels and IDs
	RightDelete       Right = "delete"        // destroy keys
)

// A Welcome describes a client and its cluster, as one node knows them.
type Welcome struct {
	Client  string    `cbor:"1,keyasint"`
	Cluster string    `cbor:"2,keyasint"`
	Slot    string    `cbor:"3,keyasint"` // the label of the token that programs see
	Rights  []Right   `cbor:"4,keyasint"`
	Until   time.Time `cbor:"5,keyasint"` // when the client expires
	Nodes   []Node    `cbor:"6,keyasint"`
	Index   uint64    `cbor:"7,keyasint"` // of the replicated state
	Current bool      `cbor:"8,keyasint"` // the node is in contact with a majority
	Node    string    `cbor:"9,keyasint"` // the responding node

	// Problem says why this node cannot use the slot now. It is empty if it can.
	Problem string `cbor:"10,keyasint,omitempty"`

	Abilities *Abilities `cbor:"11,keyasint,omitempty"` // of this node's HSM; nil if the slot is closed, and from earlier releases

	// Closed says why the client cannot use keys until it is opened. It is empty if the client is open, and from earlier releases.
	Closed string `cbor:"12,keyasint,omitempty"`

	Token string `cbor:"13,keyasint,omitempty"` // the label that programs see instead of Slot; only for a client on the nodes
}

// Abilities say what the HSMs of a slot can do.
type Abilities struct {
	Mechanisms map[uint64]Sizes `cbor:"1,keyasint"` // by their numbers in PKCS#11
	Domain     bool             `cbor:"2,keyasint"` // only trusted keys may wrap its new private keys
}

// Sizes are the smallest and the largest key of a mechanism, in the unit of PKCS#11. They are zero if they are not known.
type Sizes [2]uint64

// Or returns the range that includes both.
func (s Sizes) Or(other Sizes) Sizes {
	if s == (Sizes{}) {
		return other
	} else if other == (Sizes{}) {
		return s
	}
	return Sizes{min(s[0], other[0]), max(s[1], other[1])}
}

// May reports whether the client has a right.
func (w Welcome) May(r Right) bool { return slices.Contains(w.Rights, r) }

// A Node is a member of the cluster.
type Node struct {
	Name    string   `cbor:"1,keyasint" json:"name"`
	Address string   `cbor:"2,keyasint" json:"address"` // host:port of its WebConf
	Keys    []string `cbor:"3,keyasint" json:"keys"`    // SHA-256 of its identity keys (SubjectPublicKeyInfo), in hexadecimal
	HasSlot bool     `cbor:"4,keyasint" json:"has_slot"`
}

// An EnrollmentCode lets one machine enroll as a client. It includes the address and the key of the node to contact.
type EnrollmentCode struct {
	Secret  [16]byte
	Key     [sha256.Size]byte // of the node: see Node.Keys
	Address string
}

const codePrefix = "kfc_"

// Text encodes the code for users to copy.
func (c EnrollmentCode) Text() string {
	return text.Pack(codePrefix, c.Secret[:], c.Key[:], []byte(c.Address))
}

// Node returns the node to contact. Its name is not known yet.
func (c EnrollmentCode) Node() Node {
	return Node{Name: c.Address, Address: c.Address, Keys: []string{hex.EncodeToString(c.Key[:])}}
}

// ParseEnrollmentCode reads a code. It ignores case, and the spaces, line breaks and quotes that copying adds.
func ParseEnrollmentCode(pasted string) (c EnrollmentCode, err error) {
	b, ok := text.Unpack(codePrefix, pasted)
	if !ok {
		return c, errors.New("this is not an enrollment code: it starts with " + codePrefix + ", and WebConf shows it when a PKCS#11 client is added")
	}
	if len(b) <= len(c.Secret)+len(c.Key) {
		return c, errors.New("the enrollment code is incomplete or was changed: copy it again")
	}
	b = b[copy(c.Secret[:], b):]
	c.Address = string(b[copy(c.Key[:], b):])
	return c, nil
}
