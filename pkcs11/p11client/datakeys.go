package p11client

import (
	"slices"
	"strings"
)

// Operations for data keys. They change nothing, and need the proof.
var (
	OpDerive = Op[Derive, Data]{"derive"}
	OpWrap   = Op[Wrap, Data]{"wrap"}
	OpUnwrap = Op[Unwrap, Data]{"unwrap"}
)

// The schemes for data keys.
const (
	ECDH   Scheme = "ecdh"
	AESKW  Scheme = "aes-kw"  // RFC 3394
	AESKWP Scheme = "aes-kwp" // RFC 5649
)

// DataKeySchemes has them by the numbers that programs use, whatever an HSM calls them. CKM_AES_KEY_WRAP_PAD (0x210A) means what it
// does in SoftHSM.
var DataKeySchemes = map[uint64]Scheme{0x1050: ECDH, 0x2109: AESKW, 0x210A: AESKWP, 0x210B: AESKWP}

// WrapOverhead is the number of bytes that wrapping adds to an AES key.
const WrapOverhead = 8

// Derive requests the secret that an EC key shares with a public key.
type Derive struct {
	Key   string `cbor:"1,keyasint"`
	Point []byte `cbor:"2,keyasint"` // uncompressed, and possibly in DER
}

// Wrap requests a temporary AES key of the client, wrapped. That key can then no longer be kept.
type Wrap struct {
	Key    string `cbor:"1,keyasint"`
	Scheme Scheme `cbor:"2,keyasint"`
	Under  string `cbor:"3,keyasint"` // the wrapping key
}

// Wrapped is an AES key that no node stores.
type Wrapped struct {
	Bytes  []byte `cbor:"1,keyasint"`
	Scheme Scheme `cbor:"2,keyasint"`
	Under  string `cbor:"3,keyasint"`
}

// Check returns an error unless the bytes have the length of a wrapped AES key.
func (w Wrapped) Check() error {
	if !slices.Contains([]int{16, 24, 32}, len(w.Bytes)-WrapOverhead) {
		return Errorf(Invalid, "a wrapped AES key has 24, 32 or 40 bytes, not %d", len(w.Bytes))
	}
	return nil
}

// Unwrap has a node unwrap a key, use it and destroy it.
type Unwrap struct {
	Key Wrapped `cbor:"1,keyasint"`
	Use *Secret `cbor:"2,keyasint,omitempty"` // its Key is ignored; nil only tests that the key unwraps
}

// Wrapping reports whether the object is an AES key that wraps or unwraps, and has no usage that would open what it has wrapped.
func (o Object) Wrapping() bool {
	return o.Class == SecretKey && o.Details.Type == AES && o.Usage&(UseWrap|UseUnwrap) != 0 && o.Usage&(UseEncrypt|UseDecrypt|UseDerive) == 0
}

// DerivesOn reports whether clients derive on the curve that a name has. Master escrow keys are on P-521, and a client that could derive
// with one could open the keys in escrow. The whole curve is excluded, because neither the state nor attributes identify a master key that
// is being created, was removed, or came with a token.
func DerivesOn(name string) bool {
	return strings.Contains(name, "256") || strings.Contains(name, "384")
}
