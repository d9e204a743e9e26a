package cryptoki

import (
	"bytes"
	"context"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

var nameOfCA = []byte("\x30\x0d\x31\x0b\x30\x09\x06\x03\x55\x04\x03\x0c\x02ca")

func (p program) set(o pkcs11.ObjectHandle, t ...*pkcs11.Attribute) error {
	return p.SetAttributeValue(p.session, o, t)
}

func (p program) reads(o pkcs11.ObjectHandle, typ uint, want []byte) {
	p.Helper()
	if got := p.value(o, typ); !bytes.Equal(got, want) {
		p.Errorf("attribute %#x is %x, want %x", typ, got, want)
	}
}

func (p program) listsAsNotGranted(line string) {
	p.Helper()
	if got := p.agent.slot.differences.String(); !strings.HasSuffix(got, line+"\n") {
		p.Errorf("the status does not end with %q:\n%s", line, got)
	}
}

func testSetAttributes(p program) {
	testDescriptions(p)
	testProtections(p)
	testSessionAttributes(p)
	testUnsupportedAttributes(p)
}

func testDescriptions(p program) {
	k := p.ec(onToken)

	// The call of NSS's PK11_ImportCert.
	p.ok(p.set(k.private, attr(pkcs11.CKA_ID, "id"), attr(pkcs11.CKA_LABEL, "ca"), attr(pkcs11.CKA_SUBJECT, nameOfCA)))
	p.reads(k.private, pkcs11.CKA_SUBJECT, nameOfCA)
	p.reads(k.private, pkcs11.CKA_LABEL, []byte("ca"))
	p.ok(p.set(k.private, attr(pkcs11.CKA_SUBJECT, nameOfCA), attr(pkcs11.CKA_END_DATE, make([]byte, 8))))
	if n := p.agent.slot.count("set-attributes"); n != 1 {
		p.Errorf("%d requests for one change", n)
	}

	p.ok(p.set(k.private, attr(pkcs11.CKA_END_DATE, "20400101"), attr(pkcs11.CKA_UNWRAP, true)))
	p.listsAsNotGranted("a key: CKA_UNWRAP=true, CKA_END_DATE")
	p.want(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, p.set(k.private, attr(pkcs11.CKA_END_DATE, "20401301")))
	p.want(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, p.set(k.private, attr(pkcs11.CKA_SUBJECT, "CN=ca")))
	p.want(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, p.set(k.private, attr(pkcs11.CKA_ISSUER, nameOfCA)))

	certificate, err := p.CreateObject(p.session, attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), onToken, attr(pkcs11.CKA_VALUE, p.certificate(k))})
	p.ok(err)
	p.ok(p.set(certificate, attr(pkcs11.CKA_ISSUER, nameOfCA), attr(pkcs11.CKA_SERIAL_NUMBER, []byte{2, 1, 7}), attr(pkcs11.CKA_LABEL, "ca")))
	p.listsAsNotGranted("a certificate: CKA_ISSUER")
	p.reads(certificate, pkcs11.CKA_LABEL, []byte("ca"))
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(certificate, attr(pkcs11.CKA_TRUSTED, true)))
}

func testProtections(p program) {
	k := p.ec(onToken, attr(pkcs11.CKA_DERIVE, true))
	p.ok(p.set(k.private, attr(pkcs11.CKA_SENSITIVE, true)))
	for _, a := range (attributes{attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true), attr(pkcs11.CKA_COPYABLE, false), attr(pkcs11.CKA_MODIFIABLE, false),
		attr(pkcs11.CKA_DESTROYABLE, false), attr(pkcs11.CKA_ALWAYS_AUTHENTICATE, true), attr(pkcs11.CKA_SENSITIVE, false)}) {
		p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_LABEL, "refused"), a))
	}
	p.reads(k.private, pkcs11.CKA_LABEL, nil)
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.public, attr(pkcs11.CKA_VERIFY, false)))

	p.ok(p.set(k.private, attr(pkcs11.CKA_SIGN, false)))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.sign(k.private))
	p.reads(k.private, pkcs11.CKA_DERIVE, ckTrue)
	testRepeatedRevocation(p, k.private)
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_SIGN, true)))
	p.says("would widen the access")

	// A key that a program on a node has created.
	for _, o := range p.agent.slot.Known().All {
		if handleOf(o) == uint64(k.private) {
			o.Details.Extractable = true
			o.Details.Insensitive = true
			p.agent.slot.put(o)
		}
	}
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_EXTRACTABLE, false)))
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_SENSITIVE, true)))
}

// testRepeatedRevocation clears CKA_SIGN of a key that is listed without it. Only the nodes know whether all of them have cleared it.
func testRepeatedRevocation(p program, key pkcs11.ObjectHandle) {
	answer := func(err error) {
		p.agent.slot.setFault(func(_ context.Context, request string) error {
			if request == "set-attributes" {
				return err
			}
			return nil
		})
	}

	answer(p11client.Errorf(p11client.Incomplete, "the other nodes were not told"))
	p.want(pkcs11.CKR_DEVICE_ERROR, p.set(key, attr(pkcs11.CKA_SIGN, false)))
	p.ok(p.set(key, attr(pkcs11.CKA_DERIVE, true)))

	answer(&p11client.Error{Code: p11client.Unsupported, Message: "the module does not let its usages be changed", KeepsUsage: true})
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(key, attr(pkcs11.CKA_SIGN, false)))

	answer(p11client.Errorf(p11client.Unsupported, `this node does not have the operation "set-attributes": upgrade it`))
	p.ok(p.set(key, attr(pkcs11.CKA_SIGN, false)))

	answer(nil)
	p.ok(p.set(key, attr(pkcs11.CKA_SIGN, false)))
}

func testSessionAttributes(p program) {
	k := p.ec()
	p.ok(p.set(k.public, attr(pkcs11.CKA_VERIFY, false), attr(pkcs11.CKA_START_DATE, "20300101")))
	p.reads(k.public, pkcs11.CKA_START_DATE, []byte("20300101"))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.VerifyInit(p.session, mech(pkcs11.CKM_ECDSA), k.public))
	p.ok(p.set(k.public, attr(pkcs11.CKA_VERIFY, true)))
	p.reads(k.public, pkcs11.CKA_VERIFY, ckTrue)

	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_SIGN, false)))
	p.ok(p.set(k.private, attr(pkcs11.CKA_SUBJECT, nameOfCA)))
	p.reads(k.private, pkcs11.CKA_SUBJECT, nameOfCA)
	p.ok(second(p.CopyObject(p.session, k.private, attributes{onToken})))
	p.listsAsNotGranted("a key: CKA_SUBJECT")
}

// testUnsupportedAttributes has nodes that cannot change attributes.
func testUnsupportedAttributes(p program) {
	k := p.ec(onToken)
	p.agent.slot.setFault(func(_ context.Context, request string) error {
		if request == "set-attributes" {
			return p11client.Errorf(p11client.Unsupported, "the stand-in changes no attributes")
		}
		return nil
	})

	p.ok(p.set(k.private, attr(pkcs11.CKA_LABEL, "named"), attr(pkcs11.CKA_SUBJECT, nameOfCA), attr(pkcs11.CKA_START_DATE, "20300101")))
	p.reads(k.private, pkcs11.CKA_LABEL, []byte("named"))
	p.listsAsNotGranted("a key: CKA_SUBJECT, CKA_START_DATE")
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.set(k.private, attr(pkcs11.CKA_SIGN, false)))
}
