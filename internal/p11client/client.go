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

// A Proof shows that a program has the client's PIN.
type Proof []byte

// NewProof derives the proof from a PIN and a secret of the agent. The PIN stays on the client's machine, and what nodes store
// cannot be used to guess it.
func NewProof(secret, pin []byte) Proof {
	mac := hmac.New(sha256.New, secret)
	mac.Write(pin)
	return mac.Sum(nil)
}

// Hash returns what nodes store of a proof.
func (p Proof) Hash() string {
	sum := sha256.Sum256(p)
	return hex.EncodeToString(sum[:])
}

// Enroll uses a one-time code. The proof of the request becomes that of the client. It can be repeated with the same certificate.
type Enroll struct {
	Secret  []byte `cbor:"1,keyasint"` // see EnrollmentCode
	Machine string `cbor:"2,keyasint"` // its host name
}

// Renew registers the next certificate. The one of the connection stays valid until the next renewal, so that a lost reply or a
// node that is behind does not lock the client out.
type Renew struct {
	Certificate []byte `cbor:"1,keyasint"` // self-signed, in DER
}

// CertificateLife is the longest validity of a client's certificate.
const CertificateLife = 90 * 24 * time.Hour

// A Right is something that a client may do.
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

// A Welcome is what a node knows of a client and its cluster.
type Welcome struct {
	Client  string    `cbor:"1,keyasint"`
	Cluster string    `cbor:"2,keyasint"`
	Slot    string    `cbor:"3,keyasint"` // the label of the token that programs see
	Rights  []Right   `cbor:"4,keyasint"`
	Until   time.Time `cbor:"5,keyasint"` // when the client expires
	Nodes   []Node    `cbor:"6,keyasint"`
	Index   uint64    `cbor:"7,keyasint"` // of the replicated state
	Current bool      `cbor:"8,keyasint"` // the node is in contact with a majority
	Node    string    `cbor:"9,keyasint"` // that answers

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
