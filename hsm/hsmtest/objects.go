package hsmtest

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"github.com/miekg/pkcs11"
)

// An Object holds the raw PKCS#11 attribute values of an object, as another program reads or creates it.
type Object map[uint]string

// Flag and Number encode attribute values.
func Flag(is bool) string {
	if is {
		return "\x01"
	}
	return "\x00"
}

func Number(n uint) string { return string(binary.NativeEndian.AppendUint64(nil, uint64(n))) }

// Create creates an object on the token.
func (f *Foreign) Create(o Object) { f.t.Helper(); f.CreateFrom(o.template()) }

// TryCreate is like Create, but returns the module's error.
func (f *Foreign) TryCreate(o Object) error {
	return f.try(order{Do: "create from", Attributes: o.template().attributes()})
}

// Remove deletes the objects with all these attributes.
func (f *Foreign) Remove(o Object) {
	f.t.Helper()
	f.do(order{Do: "remove", Attributes: o.template().attributes()})
}

// Objects reads all objects of the token, by the handles that they have and keep in the other program.
func (f *Foreign) Objects() map[uint]Object {
	f.t.Helper()
	all, err := f.ask(order{Do: "list"})
	if err != nil {
		f.t.Fatal(err)
	}
	return all
}

func (o Object) template() Template {
	t := Template{pkcs11.CKA_TOKEN: true}
	for a, v := range o {
		t[a] = []byte(v)
	}
	return t
}

// readable are the attributes that Objects reads, if they are there. Dates are not among them: SoftHSM fails on those.
var readable = []uint{
	pkcs11.CKA_CLASS, pkcs11.CKA_PRIVATE, pkcs11.CKA_LABEL, pkcs11.CKA_APPLICATION, pkcs11.CKA_VALUE, pkcs11.CKA_OBJECT_ID, pkcs11.CKA_CERTIFICATE_TYPE,
	pkcs11.CKA_ISSUER, pkcs11.CKA_SERIAL_NUMBER, pkcs11.CKA_TRUSTED, pkcs11.CKA_CERTIFICATE_CATEGORY,
	pkcs11.CKA_URL, pkcs11.CKA_KEY_TYPE, pkcs11.CKA_SUBJECT, pkcs11.CKA_ID,
	pkcs11.CKA_SENSITIVE, pkcs11.CKA_ENCRYPT, pkcs11.CKA_DECRYPT, pkcs11.CKA_WRAP, pkcs11.CKA_UNWRAP, pkcs11.CKA_SIGN, pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_VERIFY,
	pkcs11.CKA_VERIFY_RECOVER, pkcs11.CKA_DERIVE, pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_EXPONENT,
	pkcs11.CKA_PRIVATE_EXPONENT, pkcs11.CKA_PRIME_1, pkcs11.CKA_PRIME_2,
	pkcs11.CKA_PUBLIC_KEY_INFO, pkcs11.CKA_VALUE_LEN, pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_LOCAL, pkcs11.CKA_NEVER_EXTRACTABLE, pkcs11.CKA_ALWAYS_SENSITIVE,
	pkcs11.CKA_MODIFIABLE, pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_EC_POINT, pkcs11.CKA_ALWAYS_AUTHENTICATE,
	pkcs11.CKA_WRAP_WITH_TRUSTED, pkcs11.CKA_ALLOWED_MECHANISMS, NSSPoint,
}

// NSSPoint is CKA_NSS_DB, in which NSS keeps the public key of a private one.
const NSSPoint = 0xD5A0DB00

// list reads all objects, and again if it meets the one that Keyferry creates and removes after its writes (see hsm/overlooked.go).
// An object that stays is returned in the end.
func (p *program) list() (map[uint]Object, error) {
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		handles, err := p.handles()
		if err != nil {
			return nil, err
		}
		all := p.read(handles)
		after, err := p.handles()
		settled := slices.Equal(handles, after) && !slices.ContainsFunc(slices.Collect(maps.Values(all)), Object.isTransient)
		if err != nil || settled || time.Now().After(deadline) {
			return all, err
		}
	}
}

// isTransient reports whether an object is still being created, or is Keyferry's own data object.
func (o Object) isTransient() bool {
	return o[pkcs11.CKA_CLASS] == "" || o[pkcs11.CKA_APPLICATION] == "keyferry"
}

// handles returns the sorted handles of all token objects.
func (p *program) handles() ([]pkcs11.ObjectHandle, error) {
	if err := p.ctx.FindObjectsInit(p.session, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_TOKEN, true)}); err != nil {
		return nil, err
	}
	handles, _, err := p.ctx.FindObjects(p.session, 10000)
	slices.Sort(handles)
	return handles, cmp.Or(err, p.ctx.FindObjectsFinal(p.session))
}

func (p *program) read(handles []pkcs11.ObjectHandle) map[uint]Object {
	all := map[uint]Object{}
	for _, h := range handles {
		o := Object{}
		for _, t := range readable {
			if a, err := p.ctx.GetAttributeValue(p.session, h, []*pkcs11.Attribute{pkcs11.NewAttribute(t, nil)}); err == nil && len(a) == 1 {
				o[t] = string(a[0].Value)
			}
		}
		all[uint(h)] = o
	}
	return all
}

func (p *program) remove(template []*pkcs11.Attribute) error {
	if err := p.ctx.FindObjectsInit(p.session, template); err != nil {
		return err
	}

	found, _, err := p.ctx.FindObjects(p.session, 100)
	end := p.ctx.FindObjectsFinal(p.session)
	if err == nil {
		err = end
	}
	if err == nil && len(found) == 0 {
		err = errors.New("there is no such object")
	}

	for _, h := range found {
		err = errors.Join(err, p.ctx.DestroyObject(p.session, h))
	}
	return err
}

// A Template holds the attributes of an object that a Foreign creates. Its values are those of pkcs11.NewAttribute.
type Template map[uint]any

// lastAttributes are the attributes that come at the end, in this order: SoftHSM takes nothing after the third.
var lastAttributes = []uint{pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_MODIFIABLE}

func (t Template) attributes() []*pkcs11.Attribute {
	var a []*pkcs11.Attribute
	for _, kind := range slices.SortedFunc(maps.Keys(t), func(a, b uint) int {
		return cmp.Or(cmp.Compare(slices.Index(lastAttributes, a), slices.Index(lastAttributes, b)), cmp.Compare(a, b))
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

// TryUnwrap unwraps a key by RFC 5649, with the key that has an ID. It returns the module's error.
func (f *Foreign) TryUnwrap(id, wrapped []byte, t Template) error {
	return f.try(order{Do: "unwrap", Mechanism: pkcs11.CKM_AES_KEY_WRAP_PAD, ID: id, DER: wrapped, Attributes: t.attributes()})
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
	case "unwrap":
		err = p.each(o.ID, func(kek pkcs11.ObjectHandle) error {
			_, err := p.ctx.UnwrapKey(p.session, m, kek, o.DER, o.Attributes)
			return err
		})
	default:
		err = errors.New("unknown order")
	}

	return err
}
