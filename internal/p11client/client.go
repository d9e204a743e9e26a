package p11client

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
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
	RightCreate       Right = "create"        // key pairs
	RightSingleCopies Right = "create-single" // key pairs, also where they are not copied automatically
	RightCertificates Right = "certificates"  // store and remove certificates and public key objects
	RightRename       Right = "rename"        // change labels and IDs
	RightDelete       Right = "delete"        // destroy private keys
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
}

// May reports whether the client has a right.
func (w Welcome) May(r Right) bool { return slices.Contains(w.Rights, r) }

// A Node is a member of the cluster.
type Node struct {
	Name    string   `cbor:"1,keyasint" json:"name"`
	Address string   `cbor:"2,keyasint" json:"address"` // host:port of its console
	Keys    []string `cbor:"3,keyasint" json:"keys"`    // SHA-256 of its identity keys (SubjectPublicKeyInfo), in hexadecimal
	HasSlot bool     `cbor:"4,keyasint" json:"has_slot"`
}
