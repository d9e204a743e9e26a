package p11client

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"time"
)

// OpSetAttributes needs the proof. Nodes before 1.3.0 do not have it.
var OpSetAttributes = Op[SetAttributes, Changed]{"set-attributes"}

// The attributes in SetAttributes.Values.
const (
	Subject   = "CKA_SUBJECT"
	StartDate = "CKA_START_DATE" // YYYYMMDD, or empty
	EndDate   = "CKA_END_DATE"   // likewise
)

// MaxSubject bounds the CKA_SUBJECT of a key, in bytes.
const MaxSubject = 4 << 10

// SetAttributes changes a key in other ways than by its names, on all nodes. The reply shows which of the values the HSM has stored.
type SetAttributes struct {
	Request RequestID         `cbor:"1,keyasint"`
	Class   Class             `cbor:"2,keyasint"`
	Ref     string            `cbor:"3,keyasint"`
	Values  map[string][]byte `cbor:"4,keyasint,omitempty"`
	Revoke  Usage             `cbor:"5,keyasint,omitempty"` // the usages that a private or secret key loses
}

// Check returns an error unless the request is a change that its class of object can have.
func (r SetAttributes) Check() error {
	switch {
	case r.Class != PublicKey && !r.Class.Hidden():
		return Errorf(Invalid, "only the attributes of keys can be set")
	case r.Class == PublicKey && r.Revoke != 0:
		return Errorf(Invalid, "a public key has the usages of its private key")
	case r.Revoke >= UseDerive<<1:
		return Errorf(Invalid, "there is no usage %#x", r.Revoke)
	case len(r.Values) == 0 && r.Revoke == 0:
		return Errorf(Invalid, "the request has no attribute")
	}
	return r.CheckValues()
}

// CheckValues returns an error for a value that its attribute cannot have. No package or backup would take a key with such a value.
func (r SetAttributes) CheckValues() error {
	for name, value := range r.Values {
		switch name {
		case Subject:
			if len(value) > MaxSubject || (len(value) > 0 && !isName(value)) {
				return Errorf(Invalid, "CKA_SUBJECT must be empty, or an X.501 name in DER of at most %d bytes", MaxSubject)
			}
		case StartDate, EndDate:
			if _, err := time.Parse("20060102", string(value)); err != nil && len(value) > 0 {
				return Errorf(Invalid, "%s must be empty, or a date in the form YYYYMMDD", name)
			}
		default:
			return Errorf(Invalid, "the attribute %.40q cannot be set", name)
		}
	}
	return nil
}

func isName(der []byte) bool {
	rest, err := asn1.Unmarshal(der, new(pkix.RDNSequence))
	return err == nil && len(rest) == 0
}
