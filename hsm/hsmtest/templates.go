package hsmtest

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"runtime"
	"slices"
	"unsafe"

	"github.com/miekg/pkcs11"
)

// A Template holds the attributes of an object that a Foreign creates. Its values are those of pkcs11.NewAttribute.
type Template map[uint]any

// last are the attributes that come at the end, in this order: SoftHSM takes nothing after the third.
var last = []uint{pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_MODIFIABLE}

func (t Template) attributes() []*pkcs11.Attribute {
	var a []*pkcs11.Attribute
	for _, kind := range slices.SortedFunc(maps.Keys(t), func(a, b uint) int {
		return cmp.Or(cmp.Compare(slices.Index(last, a), slices.Index(last, b)), cmp.Compare(a, b))
	}) {
		a = append(a, pkcs11.NewAttribute(kind, t[kind]))
	}
	return a
}

// CreateFrom creates an object with C_CreateObject.
func (f *Foreign) CreateFrom(t Template) {
	f.t.Helper()
	f.do(order{Do: "create from", Attributes: t.attributes()})
}

// GenerateKey creates a secret key.
func (f *Foreign) GenerateKey(mechanism uint, t Template) {
	f.t.Helper()
	f.do(order{Do: "generate key", Mechanism: mechanism, Attributes: t.attributes()})
}

// GeneratePair creates a key pair.
func (f *Foreign) GeneratePair(mechanism uint, public, private Template) {
	f.t.Helper()
	f.do(order{Do: "generate pair", Mechanism: mechanism, Attributes: public.attributes(), Private: private.attributes()})
}

// GenerateGuarded creates an AES key that unwraps only keys that match a template.
func (f *Foreign) GenerateGuarded(id []byte, unwraps Template) {
	f.t.Helper()
	key := Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_VALUE_LEN: 32, pkcs11.CKA_ID: id, pkcs11.CKA_EXTRACTABLE: true, pkcs11.CKA_UNWRAP: true}
	f.do(order{Do: "generate guarded", Mechanism: pkcs11.CKM_AES_KEY_GEN, Attributes: key.attributes(), Private: unwraps.attributes()})
}

// nested returns an attribute whose value is an array of CK_ATTRIBUTE. The array points to the values, so they must stay alive.
func nested(kind uint, inner []*pkcs11.Attribute) *pkcs11.Attribute {
	var b []byte
	for _, a := range inner {
		b = binary.NativeEndian.AppendUint64(b, uint64(a.Type))
		b = binary.NativeEndian.AppendUint64(b, uint64(uintptr(unsafe.Pointer(unsafe.SliceData(a.Value)))))
		b = binary.NativeEndian.AppendUint64(b, uint64(len(a.Value)))
	}
	return &pkcs11.Attribute{Type: kind, Value: b}
}

func (p *program) fromTemplate(o order) (err error) {
	m := []*pkcs11.Mechanism{pkcs11.NewMechanism(o.Mechanism, nil)}
	switch o.Do {
	case "remove":
		return p.remove(o.Attributes)
	case "create from":
		_, err = p.ctx.CreateObject(p.session, o.Attributes)
	case "generate key":
		_, err = p.ctx.GenerateKey(p.session, m, o.Attributes)
	case "generate guarded":
		_, err = p.ctx.GenerateKey(p.session, m, append(o.Attributes, nested(pkcs11.CKA_UNWRAP_TEMPLATE, o.Private)))
		runtime.KeepAlive(o)
	case "generate pair":
		_, _, err = p.ctx.GenerateKeyPair(p.session, m, o.Attributes, o.Private)
	default:
		err = errors.New("unknown order")
	}
	return err
}
