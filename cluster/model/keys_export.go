package model

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// The acts of exports.
const (
	ActExportOpen  = "export.open"
	ActExportClose = "export.close"
	ActExportAdopt = "export.adopt"

	// ActExport is the act that wraps a key for the recipient of an open export.
	ActExport = "key.export"
)

// Limits of exports.
const (
	MaxExportKeys    = 100
	MaxOpenExports   = 100
	MaxRecipientName = 64
	MinRecipientBits = 2048
	MaxRecipientKey  = 4096 // bytes; RSA 16384 has 2086

	// MaxExportPeriod is the longest time for which an export can be opened.
	MaxExportPeriod = 7 * 24 * time.Hour

	// MaxAdopted keeps an AdoptExported within MaxCommand, even if JSON escapes each character of its texts.
	MaxAdopted = 150
)

// An Export lets the crypto officers of a slot wrap some of its keys for one recipient, until it ends.
type Export struct {
	Slot        string    `json:"slot"`
	Keys        []string  `json:"keys"`                  // fingerprints
	Recipient   string    `json:"recipient"`             // the name that the security officer has given the other system
	Fingerprint string    `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Public      []byte    `json:"public_key"`            // the recipient's RSA public key, as a DER SubjectPublicKeyInfo
	Reason      string    `json:"reason,omitempty"`
	By          string    `json:"by"`
	Opened      time.Time `json:"opened"`
	Until       time.Time `json:"until"`
	Approved    bool      `json:"approved,omitempty"` // other people have approved it, so the person who opened it may also export
}

func (e Export) Grant() access.Grant {
	return access.Grant{Way: access.Export, Name: e.Recipient, Slot: e.Slot, Recipient: e.Fingerprint, Terms: e.Fingerprint, Until: e.Until}
}

// RecipientFingerprint returns the SHA-256 of a recipient's SubjectPublicKeyInfo, in hexadecimal.
func RecipientFingerprint(public []byte) string { return CertificateHash(public) }

// CheckRecipientName refuses quotation marks, with which a name could show approvers another fingerprint.
func CheckRecipientName(name string) error {
	if strings.ContainsAny(name, `"\`) {
		return Errorf(Invalid, "the name of the recipient must not contain a quotation mark or a backslash")
	}
	return CheckLine("the name of the recipient", name, MaxRecipientName)
}
