package p11client

// Operations on objects. All but list need the proof.
var (
	OpList     = Op[List, Listing]{"list"}
	OpGenerate = Op[Generate, Changed]{"generate"}
	OpKeep     = Op[Keep, Changed]{"keep"}
	OpStore    = Op[Store, Changed]{"store"}
	OpRename   = Op[Rename, Changed]{"rename"}
	OpFreeze   = Op[Freeze, Changed]{"freeze"}
	OpDestroy  = Op[Destroy, Changed]{"destroy"}
)

// A Class is a kind of object.
type Class uint8

// The classes that clients see.
const (
	PrivateKey Class = iota + 1
	PublicKey
	Certificate
	SecretKey
)

// Hidden reports whether objects of the class are hidden from a program until it has logged in with the PIN.
func (c Class) Hidden() bool { return c == PrivateKey || c == SecretKey }

// The types of secret keys that clients create. Other programs may have given HMAC keys a type such as "HMAC-SHA256".
const (
	AES     = "AES"
	Generic = "generic"
)

// Usage is a set of permitted key operations.
type Usage uint8

// The usage flags.
const (
	UseSign    Usage = 1 << iota // for a public key: verify
	UseDecrypt                   // for a public key: encrypt
	UseVerify                    // this and UseEncrypt are for secret keys
	UseEncrypt
	UseWrap
	UseUnwrap
	UseDerive

	UseWrapping = UseWrap | UseUnwrap
)

// Details are further attributes of a key. Nodes of earlier releases leave them out.
type Details struct {
	Type        string `cbor:"1,keyasint,omitempty"` // of a secret key
	Bits        int    `cbor:"2,keyasint,omitempty"` // of a secret key, if an HSM tells
	Extractable bool   `cbor:"3,keyasint,omitempty"`
	WrapTrusted bool   `cbor:"4,keyasint,omitempty"`
	AlwaysAuth  bool   `cbor:"5,keyasint,omitempty"`
	Fixed       bool   `cbor:"6,keyasint,omitempty"`  // it cannot be modified
	Lasting     bool   `cbor:"7,keyasint,omitempty"`  // it cannot be destroyed
	Start       string `cbor:"8,keyasint,omitempty"`  // CKA_START_DATE, as YYYYMMDD
	End         string `cbor:"9,keyasint,omitempty"`  // CKA_END_DATE, likewise
	Unmet       string `cbor:"10,keyasint,omitempty"` // the attributes that the key was created without, although its program asked for them
	Insensitive bool   `cbor:"15,keyasint,omitempty"` // some HSM has it with CKA_SENSITIVE=false
}

// Asked is an attribute of a program's template. It is compared with the new object, and has no part in creating that.
type Asked struct {
	Class Class  `cbor:"1,keyasint"`
	Type  uint64 `cbor:"2,keyasint"`
	Value uint64 `cbor:"3,keyasint,omitempty"` // 0 for false or empty, 1 for true, or else a digest
}

// An Object is a key or certificate as a client sees it.
type Object struct {
	Class Class `cbor:"1,keyasint"`

	// Ref identifies the object within its class. It is the same on all nodes, and does not change with the object's names.
	// For a key it is the fingerprint.
	Ref string `cbor:"2,keyasint"`

	Label   string `cbor:"3,keyasint,omitempty"`
	ID      []byte `cbor:"4,keyasint,omitempty"`
	Subject []byte `cbor:"5,keyasint,omitempty"` // CKA_SUBJECT of a key
	Value   []byte `cbor:"6,keyasint"`           // the certificate, or the SubjectPublicKeyInfo of a key pair
	Usage   Usage  `cbor:"7,keyasint,omitempty"`

	// Temporary marks a key that exists on one node only, until it is kept or destroyed: a session object of PKCS#11.
	Temporary bool `cbor:"8,keyasint,omitempty"`

	Wrapped *Wrapped `cbor:"20,keyasint,omitempty"` // of an unwrapped key; only in the records of a module

	Details    Details  `cbor:"9,keyasint,omitzero"`
	Mechanisms []uint32 `cbor:"10,keyasint,omitempty"` // CKA_ALLOWED_MECHANISMS

	Asked []Asked `cbor:"11,keyasint,omitempty"` // of a session key, for the copy that makes it permanent; nodes do not send it
}

// List requests the objects that the client may see.
type List struct {
	Known string `cbor:"1,keyasint,omitempty"` // the Version of an earlier listing

	Secrets bool `cbor:"2,keyasint,omitempty"` // the agent knows secret keys
}

// A Listing holds the objects of one node.
type Listing struct {
	Version string   `cbor:"1,keyasint"`           // changes with the objects and the gaps
	Objects []Object `cbor:"2,keyasint,omitempty"` // left out if Version is List.Known
	Index   uint64   `cbor:"3,keyasint"`           // of the replicated state

	// Complete means that the node has verified that it has every change that was confirmed to any client.
	Complete bool `cbor:"4,keyasint,omitempty"`

	// Current means that the node has caught up with the leader, so an object that is neither listed nor in Gaps is gone. Nodes of
	// earlier releases send neither.
	Current bool `cbor:"5,keyasint,omitempty"`
	Gaps    Gaps `cbor:"6,keyasint,omitzero"` // left out with Objects
}

// A RequestID lets a node recognize a change that it has already made, when the request is sent again after a lost reply.
type RequestID [16]byte

// Generate creates a key pair or a secret key. The node decides all other attributes.
type Generate struct {
	Request     RequestID `cbor:"1,keyasint"`
	Type        string    `cbor:"2,keyasint"` // AES, Generic, or a type of package pubkey
	Bits        int       `cbor:"3,keyasint,omitempty"`
	Curve       string    `cbor:"4,keyasint,omitempty"`
	Usage       Usage     `cbor:"5,keyasint"`
	Label       string    `cbor:"6,keyasint,omitempty"`
	ID          []byte    `cbor:"7,keyasint,omitempty"`
	PublicLabel string    `cbor:"8,keyasint,omitempty"`
	PublicID    []byte    `cbor:"9,keyasint,omitempty"`
	Temporary   bool      `cbor:"10,keyasint,omitempty"`
	Subject     []byte    `cbor:"11,keyasint,omitempty"`
	Asked       []Asked   `cbor:"12,keyasint,omitempty"`
	Beside      []string  `cbor:"13,keyasint,omitempty"` // for a temporary key: the wrapping keys that its node must have; a node that lacks one answers NoKey
}

// Keep makes a temporary key of the same client permanent.
type Keep struct {
	Request RequestID `cbor:"1,keyasint"`
	Key     string    `cbor:"2,keyasint"`
	Label   string    `cbor:"3,keyasint,omitempty"`
	ID      []byte    `cbor:"4,keyasint,omitempty"`
	Asked   []Asked   `cbor:"5,keyasint,omitempty"`
}

// Store adds a certificate or a public key. The node sets Ref.
type Store struct {
	Request RequestID `cbor:"1,keyasint"`
	Object  Object    `cbor:"2,keyasint"`
}

// Rename sets the label and the ID of an object.
type Rename struct {
	Request RequestID `cbor:"1,keyasint"`
	Class   Class     `cbor:"2,keyasint"`
	Ref     string    `cbor:"3,keyasint"`
	Label   string    `cbor:"4,keyasint,omitempty"`
	ID      []byte    `cbor:"5,keyasint,omitempty"`
}

// Freeze gives both halves of a key pair CKA_MODIFIABLE=false, on all nodes.
type Freeze struct {
	Request RequestID `cbor:"1,keyasint"`
	Key     string    `cbor:"2,keyasint"`
}

// Destroy removes an object from all nodes.
type Destroy struct {
	Request RequestID `cbor:"1,keyasint"`
	Class   Class     `cbor:"2,keyasint"`
	Ref     string    `cbor:"3,keyasint"`

	// Temporary selects the session object. A key that was made permanent has the same Ref, and is not destroyed.
	Temporary bool `cbor:"4,keyasint,omitempty"`
}

// Changed is the result of a change.
type Changed struct {
	Objects []Object `cbor:"1,keyasint,omitempty"` // the created or renamed objects; a private key comes before its public key
	Index   uint64   `cbor:"2,keyasint"`           // a complete listing with this index or a later one has the change
}
