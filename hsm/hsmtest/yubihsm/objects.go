package yubihsm

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"slices"
)

const (
	MaxObjects = 256    // of all types together
	AllDomains = 0xffff // a session sees the objects with which it shares a domain
	labelSize  = 40
)

// A Type is a type of object. Each has its own IDs.
type Type byte

// The types of objects.
const (
	Opaque        Type = 1
	AuthKey       Type = 2
	PrivateKey    Type = 3
	WrapKey       Type = 4
	HMACKey       Type = 5
	AESKey        Type = 8
	PublicWrapKey Type = 9
)

var types = map[Type]struct {
	name     string
	deletion Capability
}{
	Opaque: {"opaque", 1 << 39}, AuthKey: {"authentication-key", 1 << 40}, PrivateKey: {"asymmetric-key", 1 << 41}, WrapKey: {"wrap-key", 1 << 42},
	HMACKey: {"hmac-key", 1 << 43}, AESKey: {"symmetric-key", 1 << 49}, PublicWrapKey: {"public-wrap-key", 1 << 55},
}

// A Capability is a set of permissions. Those for creating and deleting objects are in the tables creators and types.
type Capability uint64

// The permissions to use objects.
const (
	CanGetOpaque    Capability = 1 << 0
	CanSignPKCS1    Capability = 1 << 5
	CanSignPSS      Capability = 1 << 6
	CanSignECDSA    Capability = 1 << 7
	CanSignEdDSA    Capability = 1 << 8
	CanDecryptPKCS1 Capability = 1 << 9
	CanDecryptOAEP  Capability = 1 << 10
	CanDeriveECDH   Capability = 1 << 11
	CanExport       Capability = 1 << 12
	CanImport       Capability = 1 << 13
	Exportable      Capability = 1 << 16
	CanGetRandom    Capability = 1 << 19
	CanSignHMAC     Capability = 1 << 22
	CanDecryptECB   Capability = 1 << 50
	CanEncryptECB   Capability = 1 << 51
	CanDecryptCBC   Capability = 1 << 52
	CanEncryptCBC   Capability = 1 << 53
	All             Capability = 1<<64 - 1
)

// CanManage returns the permissions to create and delete objects of a type.
func CanManage(t Type) Capability {
	can := types[t].deletion
	for _, c := range creators {
		if c.typ == t {
			can |= c.needs
		}
	}
	return can
}

type origin byte

const generated, imported, unwrapped origin = 0x01, 0x02, 0x12

// An Object is a key or other data on the device.
type Object struct {
	Type        Type
	ID, Domains uint16
	Label       string
	Algorithm   Algorithm
	Can         Capability
	Delegated   Capability // the most that an object may have which this one creates, exports or imports
	Value       []byte     // private keys are in PKCS #8

	sequence byte // counts the earlier objects with this name
	origin   origin
}

type name struct {
	typ Type
	id  uint16
}

// Login returns an authentication key for a password.
func Login(id uint16, password string, can, delegated Capability) Object {
	return Object{Type: AuthKey, ID: id, Domains: AllDomains, Label: "login", Algorithm: authentication, Can: can, Delegated: delegated,
		Value: must(pbkdf2.Key(sha256.New, password, []byte("Yubico"), 10000, 32)), origin: imported}
}

func (o Object) String() string { return fmt.Sprintf("%s %04x %q", types[o.Type].name, o.ID, o.Label) }

func (o *Object) needs(c Capability)  { require(o.Can&c == c, forbidden) }
func (o *Object) delegates(k *Object) { require((k.Can|k.Delegated)&^o.Delegated == 0, forbidden) }

func (d *Device) find(t Type, id uint16) *Object {
	if i := slices.IndexFunc(d.objects, func(o *Object) bool { return o.Type == t && o.ID == id }); i >= 0 {
		return d.objects[i]
	}
	return nil
}

func (d *Device) store(o *Object) {
	require(o.Domains != 0, forbidden)
	require(d.find(o.Type, o.ID) == nil, exists)
	require(len(d.objects) < MaxObjects, full)
	for o.ID == 0 || o.ID == 0xffff || d.find(o.Type, o.ID) != nil {
		o.ID = be.Uint16(random(2))
	}
	o.sequence = d.writes[name{o.Type, o.ID}]
	d.writes[name{o.Type, o.ID}]++
	d.objects = append(d.objects, o)
}

// matches reports whether an object passes the filter of listObjects, which is a sequence of tags, each followed by its value.
func (o *Object) matches(filter input) bool {
	ok := true
	for ok && len(filter) > 0 {
		switch filter.byte() {
		case 1:
			ok = filter.uint16() == o.ID
		case 2:
			ok = filter.typ() == o.Type
		case 3:
			ok = filter.uint16()&o.Domains != 0
		case 4:
			ok = filter.capabilities()&o.Can != 0
		case 5:
			ok = filter.algorithm() == o.Algorithm
		case 6:
			ok = filter.label() == o.Label
		default:
			panic(badData)
		}
	}

	return ok
}

func (o *Object) info() []byte {
	b := be.AppendUint64(nil, uint64(o.Can))
	for _, n := range []uint16{o.ID, uint16(len(o.Value)), o.Domains} {
		b = be.AppendUint16(b, n)
	}
	b = append(b, byte(o.Type), byte(o.Algorithm), o.sequence, byte(o.origin))
	return be.AppendUint64(slices.Concat(b, []byte(o.Label), make([]byte, labelSize-len(o.Label))), uint64(o.Delegated))
}
