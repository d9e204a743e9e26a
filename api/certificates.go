package api

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	certregister "github.com/keyferry/keyferry/node/status/register"
)

// GetCertificate returns the certificate of a key with its chain, its pending request, and its earlier
// and issued certificates. Like all operations on certificates, it needs the key on this node, in an
// active slot.
var GetCertificate = declare[issuing.Status](Spec{
	Name: "GetCertificate", Summary: "Get the certificate of a key",
	Method: get, Path: "/slots/:slot/key/:key/certificate", May: model.MayView, Reach: Network,
}, exampleKey)

// CreateCertificate signs a certificate for a key and stores it on the token. It is self-signed, or
// signed by a CA key on this node, whose slot the caller must be allowed to manage, too. To renew a
// certificate, give its SHA-256 in replaces: fields that the request omits keep their values.
var CreateCertificate = declare[issuing.Certified](Spec{
	Name: "CreateCertificate", Summary: "Create or renew the certificate of a key",
	Method: post, Path: "/slots/:slot/key/:key/certificate", May: model.MayManageKeys, Reach: Network,
}, exampleOrder)

// PreviewCertificate returns what CreateCertificate would sign, and signs nothing. Pass its digest
// to CreateCertificate as planned, so that nothing else is signed.
var PreviewCertificate = declare[issuing.Plan](Spec{
	Name: "PreviewCertificate", Summary: "Preview the certificate of a key",
	Method: post, Path: "/slots/:slot/key/:key/certificate/preview", May: model.MayManageKeys, Reach: Network,
}, exampleOrder)

// CreateCSR creates a certificate request for another CA to sign. If the key has a certificate, the
// request starts from its subject and extensions. Store the result with ImportCertificate.
var CreateCSR = declare[CreateCSRResponse](Spec{
	Name: "CreateCSR", Summary: "Create a certificate request",
	Method: post, Path: "/slots/:slot/key/:key/certificate/request", May: model.MayManageKeys, Reach: Network,
}, exampleOrder)

// CreateCSRResponse is the response of CreateCSR.
type CreateCSRResponse struct {
	Request string `json:"request"` // PKCS #10, in PEM.
}

// A CertificateOrder says which certificate a key is to get. In a renewal, a part of the subject that
// is absent stays as it is, and one that is empty is removed. The issuer_key and like may also be a label
// or an ID, and issuer_slot is by default the slot of the key.
type CertificateOrder struct {
	KeyRef
	issuing.CertifyRequest

	// These shadow the fields of Order, which cannot distinguish an empty value from an absent one.

	Organization *string  `json:"organization,omitzero"`        // The organization (O).
	Unit         *string  `json:"organizational_unit,omitzero"` // The unit of the organization (OU).
	Locality     *string  `json:"locality,omitzero"`            // The city (L).
	State        *string  `json:"state,omitzero"`               // The state or province (ST).
	Country      *string  `json:"country,omitzero"`             // The country (C), as two letters.
	Hosts        []string `json:"alternative_names,omitzero"`   // Host names, IP addresses and e-mail addresses. An empty list removes them.
}

var exampleOrder = NewCertificateOrder(exampleKey, issuing.CertifyRequest{
	CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Example Root CA", Organization: "Example", Country: "DE", Days: 3650},
})

// NewCertificateOrder returns the request for o. Setting the embedded CertifyRequest alone would not send the hidden fields.
func NewCertificateOrder(key KeyRef, o issuing.CertifyRequest) CertificateOrder {
	given := func(s string) *string {
		if s == "" {
			return nil
		}
		return &s
	}
	q := CertificateOrder{KeyRef: key, CertifyRequest: o}
	q.Organization, q.Unit = given(o.Organization), given(o.Unit)
	q.Locality, q.State, q.Country = given(o.Locality), given(o.State), given(o.Country)
	if len(o.Hosts) > 0 {
		q.Hosts = o.Hosts
	}
	return q
}

// Merged returns the CertifyRequest with its hidden fields set. Those that are empty are added to Remove.
func (q CertificateOrder) Merged() issuing.CertifyRequest {
	o := q.CertifyRequest
	o.Remove = slices.Clone(o.Remove)
	take := func(name string, given, field *string) {
		if given == nil {
			return
		}
		*field = *given
		if *given == "" {
			o.Remove = append(o.Remove, name)
		}
	}

	take("organization", q.Organization, &o.Organization)
	take("organizational_unit", q.Unit, &o.Unit)
	take("locality", q.Locality, &o.Locality)
	take("state", q.State, &o.State)
	take("country", q.Country, &o.Country)
	o.Hosts = q.Hosts
	if q.Hosts != nil && len(q.Hosts) == 0 {
		o.Remove = append(o.Remove, "alternative_names")
	}
	return o
}

// SignCSR signs a certificate request with the CA key in the path, and returns the certificate with
// its chain. Without use, it signs only a request for TLS. Without alternative_names, the request
// decides them, so check a request from a third party with PreviewCSR first.
var SignCSR = declare[issuing.Signed](Spec{
	Name: "SignCSR", Summary: "Sign a certificate request",
	Method: post, Path: "/slots/:slot/key/:key/certificate/sign", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys sign-request"},
}, exampleSigning)

// PreviewCSR returns what SignCSR would sign, and signs nothing. Pass its digest to SignCSR as
// planned, so that nothing else is signed.
var PreviewCSR = declare[issuing.Plan](Spec{
	Name: "PreviewCSR", Summary: "Preview the certificate for a request",
	Method: post, Path: "/slots/:slot/key/:key/certificate/sign/preview", May: model.MayManageKeys, Reach: Network,
}, exampleSigning)

// SignCSRRequest is the request of SignCSR and PreviewCSR.
type SignCSRRequest struct {
	KeyRef
	issuing.Signing
}

var exampleSigning = SignCSRRequest{exampleKey, issuing.Signing{
	Request: []byte("-----BEGIN CERTIFICATE REQUEST-----\n..."), Use: issuing.ForTLS, Hosts: []string{"www.example.com"}, Days: 90,
}}

// ImportCertificate stores the certificate that a CA has signed for a key, or a missing or renewed
// issuer. One that changes what the key is for, or breaks what it has issued, is refused with the
// code unconfirmed unless confirm is true.
var ImportCertificate = declare[issuing.Status](Spec{
	Name: "ImportCertificate", Summary: "Import the certificate of a key",
	Method: post, Path: "/slots/:slot/key/:key/certificate/import", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys import-certificate", "keys import"},
}, ImportCertificateRequest{KeyRef: exampleKey, File: []byte("-----BEGIN CERTIFICATE-----\n...")})

// ImportCertificateRequest is the request of ImportCertificate.
type ImportCertificateRequest struct {
	KeyRef
	File []byte `json:"file"` // The certificate, alone or with its chain, in PEM, DER or PKCS #7.
	issuing.Consent
}

// PutCertificateBack makes an earlier certificate of a key its current one, and keeps the one that it
// replaces. It needs confirm in the same cases as ImportCertificate.
var PutCertificateBack = declare[issuing.Status](Spec{
	Name: "PutCertificateBack", Summary: "Put an earlier certificate back",
	Method: post, Path: "/slots/:slot/key/:key/certificate/put-back", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys certificate-history"},
}, PutCertificateBackRequest{KeyRef: exampleKey, SHA256: "5f3a9c01"})

// PutCertificateBackRequest is the request of PutCertificateBack.
type PutCertificateBackRequest struct {
	KeyRef
	SHA256 string `json:"sha256"` // The SHA-256 of the earlier certificate, or at least its first 8 digits.
	issuing.Consent
}

// WriteCertificate writes the certificate that Keyferry keeps for a key to its YubiKey, so that
// applications find it there. The issuers stay in Keyferry only.
var WriteCertificate = declare[issuing.Status](Spec{
	Name: "WriteCertificate", Summary: "Write a certificate to a YubiKey",
	Method: post, Path: "/slots/:slot/key/:key/certificate/write", May: model.MayManageKeys, Reach: Network,
}, WriteCertificateRequest{KeyRef: exampleKey, ManagementKey: "00112233445566778899aabbccddeeff0011223344556677"})

// WriteCertificateRequest is the request of WriteCertificate.
type WriteCertificateRequest struct {
	KeyRef
	ManagementKey string `json:"management_key"` // The management key of the YubiKey, in hexadecimal. It is not stored.
}

// ListCertificates returns all certificates that the cluster holds or has signed, and what that list
// may lack. Those in force come first, by expiry. It works on every node, and while slots are closed.
var ListCertificates = declare[ListCertificatesResponse](Spec{
	Name: "ListCertificates", Summary: "List all certificates",
	Method: get, Path: "/certificates", May: model.MayView, Reach: Network,
}, ListCertificatesRequest{Slot: "payments"})

// ListCertificatesRequest is the request of ListCertificates.
type ListCertificatesRequest struct {
	Slot string `query:"slot" json:"-"` // Only certificates in the slot with this label, and those that its keys have signed.
	Text string `query:"text" json:"-"` // Only those with this in their subject or an alternative name, or with this serial number, SHA-256 or key.

	// Only those in this state. It also takes due for expiring and expired ones, signed for those that
	// the cluster has signed for another key, and keyless for those on a token that belong to no key.
	State string `query:"state" json:"-"`

	// Only those that expire within this number of days, that have expired in the last 30, or whose
	// expiry is not known. Revoked and replaced certificates are left out.
	Days uint64 `query:"days" json:"-"`
	Page
}

// ListCertificatesResponse is the response of ListCertificates.
type ListCertificatesResponse struct {
	Certificates []*certregister.Certificate `json:"certificates"`
	Gaps         []certregister.Gap          `json:"gaps"` // Empty if the list is known to be complete.
}
