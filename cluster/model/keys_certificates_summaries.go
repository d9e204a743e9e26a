package model

import (
	"slices"
	"time"
)

// Nodes report the main fields of each key's certificates, so that expiry and revocation are known while the slot is closed.

// Limits of the summaries in one Held. A key has one certificate, or two during a renewal.
const (
	MaxSummaries = 4
	MaxSerial    = 64 // hexadecimal digits; RFC 5280 allows 40
)

// A CertificateSummary has the fields of a certificate that alerts and lists need while no node can read it from a token.
type CertificateSummary struct {
	SHA256     string    `json:"sha256"`
	Subject    string    `json:"subject,omitempty"`       // shortened if it is too long
	Name       string    `json:"common_name,omitempty"`   // of the subject
	Serial     string    `json:"serial,omitempty"`        // hexadecimal
	Issuer     string    `json:"issuer_digest,omitempty"` // of its name, by which a revocation is found
	CAName     string    `json:"ca_digest,omitempty"`     // of the subject of a CA, which its lists must name
	From       time.Time `json:"not_before,omitzero"`
	Until      time.Time `json:"not_after,omitzero"`
	CA         bool      `json:"ca,omitempty"`
	OCSP       bool      `json:"ocsp,omitempty"`           // it is for an OCSP responder
	Foreign    bool      `json:"of_another_key,omitempty"` // it has the ID of the key, but certifies another one
	Unreadable bool      `json:"unreadable,omitempty"`     // only its SHA-256 is known

	KeyID     string `json:"key_id_digest,omitempty"`    // of the key identifier of a CA, which its lists must name
	Authority string `json:"authority_digest,omitempty"` // of the key identifier of its issuer

	Placeholder bool `json:"placeholder,omitempty"` // it only lets programs such as Java find the key
}

// Use returns the purpose that the certificate states for the key, in the form of Held.Use.
func (c CertificateSummary) Use() string {
	switch {
	case c.CA && !c.Foreign:
		return UseCA
	case c.OCSP && !c.Foreign:
		return UseOCSP
	}
	return ""
}

// HasOnlyPlaceholder reports whether the only certificate of a key is a placeholder, which says nothing about its purpose.
func (h Held) HasOnlyPlaceholder() bool {
	list := h.Summaries.Items()
	return h.Certificates == 1 && len(list) == 1 && list[0].Placeholder
}

func checkSummaries(list []CertificateSummary) error {
	for _, c := range list {
		if err := Check(
			CheckHash("SHA-256 of a certificate", c.SHA256),
			CheckText("subject of a certificate", c.Subject, MaxText),
			CheckText("common name", c.Name, MaxText),
			CheckText("serial number", c.Serial, MaxSerial),
			CheckText("digests of the names", c.Issuer+c.CAName+c.KeyID+c.Authority, MaxText),
		); err != nil {
			return err
		}
	}
	return CheckRange("number of summaries", len(list), 0, MaxSummaries)
}

// Certified reports whether a copy of a key has a certificate for that key which no pending order removes.
func (h Held) Certified(orders map[string]CertificateOrder) bool {
	return h.Certs != "" && (len(h.Summaries.Items()) == 0 || slices.ContainsFunc(h.Summaries.Items(), func(c CertificateSummary) bool {
		order, ordered := orders[c.SHA256]
		return !c.Foreign && (!ordered || len(order.DER) > 0)
	}))
}
