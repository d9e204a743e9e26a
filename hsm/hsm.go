package hsm

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Info describes a module as it presents itself (PKCS#11 C_GetInfo) and what this program knows of it.
type Info struct {
	Manufacturer string
	Description  string
	Version      string // the version of the library
	Cryptoki     string // the version of the PKCS#11 interface
	Profile      string // the row of the module table that applies
	Overlooks    bool   // what others write just before it writes itself, until others write again
	Tokens       []TokenInfo

	Indirect  bool `json:"-"` // another library stands before that of the maker
	Remote    bool `json:"-"` // a library that forwards calls to another process is loaded
	Elsewhere bool `json:"-"` // it shows the name of software that is not in the worker's process
}

// TokenInfo describes one token (PKCS#11 C_GetTokenInfo). Serial is its address in this program:
// slot numbers move when devices come and go, serial numbers do not.
type TokenInfo struct {
	Serial       string // the serial number, with the label where others have the same: see Address
	Number       string // the serial number that the module shows
	Twin         bool   // another token has its serial number and its label, so neither can be used
	Label        string
	Manufacturer string
	Model        string
	Hardware     string // version
	Firmware     string // version
	SlotID       uint   // where the module shows the token today; for display only
	Initialized  bool   // there is a token; else one can be created here
	Evidence     string // what speaks for that, where the module does not say so itself
	CodeSet      bool   // the user PIN is initialized
	CodeCountLow bool   // a wrong code was tried since the last right one
	CodeFinalTry bool   // the next wrong code locks the token
	CodeLocked   bool
	CodeToChange bool // nothing works before the initial authentication code was changed
	MinCode      int  // bytes
	MaxCode      int  // bytes
	LoggedIn     bool
	ErrorState   bool `json:",omitempty"` // the token reports that it has failed, as after tampering or a failed self-test
}

// Class is what kind of key an object is.
type Class string

// The classes of keys.
const (
	PrivateKey Class = "private"
	SecretKey  Class = "secret"
)

// Usage is the set of operations a key allows (PKCS#11 CKA_SIGN and its siblings).
type Usage uint16

// The single usages.
const (
	UseSign Usage = 1 << iota
	UseSignRecover
	UseVerify
	UseEncrypt
	UseDecrypt
	UseWrap
	UseUnwrap
	UseDerive
	UseVerifyRecover
)

var usageNames = []string{"sign", "sign-recover", "verify", "encrypt", "decrypt", "wrap", "unwrap", "derive", "verify-recover"}

// Names lists the usages in a fixed order.
func (u Usage) Names() []string {
	names := []string{}
	for i, n := range usageNames {
		if u&(1<<i) != 0 {
			names = append(names, n)
		}
	}
	return names
}

func (u Usage) String() string { return strings.Join(u.Names(), ",") }

// ParseUsage is the inverse of Usage.Names.
func ParseUsage(names []string) (Usage, error) {
	var u Usage
next:
	for _, name := range names {
		for i, n := range usageNames {
			if n == name {
				u |= 1 << i
				continue next
			}
		}
		return 0, fmt.Errorf("%q is not a key usage", name)
	}
	return u, nil
}

// Ref points to an object inside a running child. It is good until the child restarts; then
// operations on it fail with Stale, and the caller lists again.
type Ref struct {
	Epoch  uint64 // which child
	Handle uint   // CK_OBJECT_HANDLE
}

// Key is a private or secret key on a token, together with what the objects beside it tell.
type Key struct {
	Ref   Ref
	Class Class
	Type  string // "RSA", "EC", "Ed25519", "AES", "generic", "HMAC-SHA256" …, or "0x…" for a type this program does not handle
	Bits  int    // modulus bits of RSA keys, value bits of secret keys where the token tells
	Curve string // see package pubkey, or the hex of other parameters
	// Params is CKA_EC_PARAMS where it is not the object identifier of Curve. For Ed25519 it is that of the public key
	// object, where it is not the name of the curve.
	Params []byte
	ID     []byte // CKA_ID
	Label  string // CKA_LABEL, byte for byte; see Shown
	Alias  string // label of a certificate with the same CKA_ID: Java names keys by it
	// Public is the public key (SubjectPublicKeyInfo, DER) of a private key. The key has proved that it is its own, unless
	// Unverified is set: then it is the only one with the same CKA_ID, or nil.
	Public     []byte
	Unverified UnverifiedReason // why it is not certain which key this is; zero if it is
	Twin       int              // which one it is of the keys that only their names tell apart, and that have all of them in common; from 0
	// Check is the check value of a secret key: a MAC of CheckText, equal on every token that holds the
	// same key; nil when the key cannot be used for a MAC.
	Check []byte

	Usage       Usage
	Sensitive   bool
	Extractable bool
	AlwaysAuth  bool // asks for the code at each use (CKA_ALWAYS_AUTHENTICATE)
	WrapTrusted bool // may be wrapped only by a key the device's officer trusts (CKA_WRAP_WITH_TRUSTED)
	Protected   bool // it is a sensitive private key with WrapTrusted, on a token with a domain key
	Born        bool // the running child has created it as Protected
	Local       bool // made on this token
	Rules       Rules
	Filled      bool // wrapping would change its value, so that it would make other MACs elsewhere
	NoWrap      bool // the module is known not to wrap keys of this type
	Templates   bool // what it wraps or unwraps has to fit a template (CKA_WRAP_TEMPLATE and its siblings)

	// Mechanisms are the only ones the key may be used with (CKA_ALLOWED_MECHANISMS); none means any.
	Mechanisms []uint32
	Algorithm  Algorithm

	Start, End   time.Time // validity the application wrote, zero when absent
	Subject      []byte    // DER
	PublicObject bool      // a public key object stands beside it
	PublicUsage  Usage     // of that object
	PublicStored Stored
}

// Name is how messages call the key.
func (k Key) Name() string {
	if label := cmp.Or(k.Label, k.Alias); label != "" {
		return fmt.Sprintf("%q (ID %x)", Shown(label), k.ID)
	}
	return fmt.Sprintf("ID %x", k.ID)
}

// Kind is the key's type with its size, as people say it: "EC P-384", "RSA 2048", "AES 256".
func (k Key) Kind() string {
	switch t, foreign := k.foreign(); {
	case foreign:
		return t.name
	case k.Curve != "":
		return k.Type + " " + k.Curve
	case k.Bits != 0:
		return fmt.Sprintf("%s %d", k.Type, k.Bits)
	}
	return k.Type
}

// PublicKey parses Public.
func (k Key) PublicKey() (crypto.PublicKey, error) {
	if len(k.Public) == 0 {
		return nil, &Error{Code: NoPublicKey, Object: "key " + k.Name(),
			Detail: "the token holds neither its public key nor a certificate"}
	}
	return x509.ParsePKIXPublicKey(k.Public)
}

// CheckText is what check values are the MAC of: AES-CMAC (SP 800-38B, 16 bytes) with AES keys, HMAC-SHA-256 (32 bytes) with
// generic secrets, and with HMAC and DES keys what they are for.
const CheckText = "keyferry-sync-package/1 check"

// Certificate is an X.509 certificate object on a token.
type Certificate struct {
	Ref   Ref
	ID    []byte
	Label string // byte for byte
	DER   []byte
	Kept  bool `json:"-"` // the token stores none, so the worker has it in a file, and applications of the HSM do not find it
}

// Data is a public data object on a token: a small fact that an application keeps there. What is in private ones is never
// read, since it may be secret.
type Data struct {
	Application []byte // CKA_APPLICATION
	ObjectID    []byte // CKA_OBJECT_ID: by the standard DER, by OpenSC without its header
	Label       []byte // CKA_LABEL
	Size        int    // of the value; what is longer than 64 KiB counts as one byte more
	Value       []byte // CKA_VALUE; left out where it is longer than MaxData
}

// Same tells whether two data objects have the same names. The value has no part in that.
func (d Data) Same(other Data) bool {
	return bytes.Equal(d.Application, other.Application) && bytes.Equal(d.ObjectID, other.ObjectID) && bytes.Equal(d.Label, other.Label)
}

// Check tells why a data object cannot be put on another token, in words for people.
func (d Data) Check() error {
	switch {
	case len(d.Application)+len(d.ObjectID)+len(d.Label) == 0:
		return errors.New("it has no application, no label and no object ID, so it could not be told from others")
	case max(len(d.Application), len(d.ObjectID), len(d.Label)) > MaxLabel:
		return fmt.Errorf("its application, label or object ID is longer than %d bytes", MaxLabel)
	case d.Size > MaxData:
		return fmt.Errorf("it is too large: %d bytes or more, and at most %d travel", d.Size, MaxData)
	case d.Size != len(d.Value):
		return errors.New("its value is not complete")
	}
	return nil
}

// Objects is what a token holds that concerns this program.
type Objects struct {
	// Generation changes whenever the list does, and with each new child.
	Generation   uint64
	Unchanged    bool // the caller's generation is still right; the lists are left empty
	Keys         []Key
	Certificates []Certificate
	Data         []Data
	DeviceKeys   []Key // those by which the device identifies itself; they are not among Keys
	// Loose counts objects that a crash left half made, such as a private key without its numbers.
	Loose  int
	Unread int // of those: objects that the module fails to read, which may be whole
	// Unsupported counts objects whose type or numbers the module does not tell. They are left alone.
	Unsupported int
	// Incomplete says that the module's searches leave out objects, so the token may have more than these. An object that an earlier
	// listing of the same child had is still listed for as long as its handle is valid.
	Incomplete bool

	Unkept Unkept
	Effort Effort    // of a glance
	Large  bool      // of a glance: the token is in a device, and comparing all its objects takes many calls
	More   bool      // ScanWithin has not yet compared all known objects
	Due    time.Time // of a glance: when to look again, as for keys in doubt that can try to prove themselves; zero if there is no need
}

// Unkept is what a module is known not to keep as it was given, so that keys differ there from their twins elsewhere.
type Unkept struct {
	Usages bool // of private keys and of public key objects
	Dates  bool // CKA_START_DATE and CKA_END_DATE
	Data   bool // data objects: it takes none

	Certificates bool // the token's user can store none
}

// Effort is what a glance at a token cost.
type Effort struct {
	Time  time.Duration // of waiting for the module, and for other calls
	CPU   time.Duration // of one core, in the process of the module
	Calls int           // PKCS#11 calls, including those in parallel sessions
}

// PublicObjects is what a token shows to whoever has not its code: public keys and certificates.
type PublicObjects struct {
	Keys         []PublicKey
	Certificates []Certificate
}

// PublicKey is a public key object on a token.
type PublicKey struct {
	Ref   Ref
	ID    []byte
	Label string
	DER   []byte // SubjectPublicKeyInfo
}

// KeySpec says which key to generate.
type KeySpec struct {
	Type        string // AES, Generic, or a type of package pubkey
	Bits        int    // RSA: 2048 to 4096; AES: 128, 192, 256; Generic: 256, 384, 512
	Curve       string // EC: P-256, P-384, P-521
	ID          []byte
	Label       string
	Usage       Usage
	Extractable bool
	Subject     []byte // of a private key, in DER

	PublicSubject []byte // of its public key object, in DER; a module may not keep it

	// UniqueID promises that no other object ever has ID. So the worker removes all objects with it if the creation is interrupted.
	UniqueID bool `json:",omitempty"`
}

// Kind is that of the key, as Key.Kind has it.
func (s KeySpec) Kind() string { return Key{Type: s.Type, Bits: s.Bits, Curve: s.Curve}.Kind() }

// Ability is one line of a module's self-test.
type Ability struct {
	Name string // "export and import EC P-384"
	OK   bool
	Note string // why not, in the module's words
	Only string `json:",omitempty"` // OnlySend or OnlyReceive: what works all the same

	ReceiveNote string `json:",omitempty"` // why keys cannot come, if Note says why they cannot leave, and the causes differ
	BackupNote  string `json:",omitempty"` // why the token cannot wrap such a key and open it again, as a backup does

	Crashed bool `json:",omitempty"` // it has failed in a test that has crashed the module
}

// HoldIdentity is the name of the test for what a node's own keys need.
const HoldIdentity = "hold the identity of a node"

// moveKeys is the name of the line that stands for all tests of copying, where none is tried.
const moveKeys = "let keys leave or come"

// keysStay is why nothing is tried.
const keysStay = "the device lets no private key leave or come through PKCS#11"

// Untried is the result of the self-test where the profile allows no keys for it.
func Untried() []Ability {
	return []Ability{{Name: moveKeys, Note: keysStay}, {Name: HoldIdentity, Note: "Keyferry creates no keys of its own on this device"}}
}

// Why is the reason for people why something does not work, or only half of it.
func (a Ability) Why() string {
	switch a.Only {
	case OnlySend:
		return "keys can leave, but not come: " + a.Note
	case OnlyReceive:
		return "keys can come, but not leave: " + a.Note
	}
	if a.ReceiveNote != "" {
		return "keys cannot leave: " + a.Note + ". They cannot come either: " + a.ReceiveNote
	}
	return a.Note
}

// What a token may be able to do with keys that it does not both send and receive.
const (
	OnlySend    = "send"
	OnlyReceive = "receive"
)
