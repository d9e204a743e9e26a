package model

import (
	"fmt"
	"time"
)

const (
	// CodeLife is the lifetime of an enrollment code, from its approval.
	CodeLife = 24 * time.Hour

	// MaxCertificateLife is the limit of the client protocol, plus a day for clock skew.
	MaxCertificateLife = 91 * 24 * time.Hour

	// MaxRenewals bounds the renewals of a client in one day, each of which is an audit entry.
	MaxRenewals = 6

	// MaxMachineName is the length of the longest host name.
	MaxMachineName = 253
)

// An EnrollmentCode lets one machine become a PKCS#11 client.
type EnrollmentCode struct {
	Hash  string    `json:"hash,omitempty"` // SHA-256 of its secret; not in responses
	Until time.Time `json:"until,omitzero"` // when it expires; absent if an event such as a restore has ended it
	Used  bool      `json:"used,omitempty"`
	By    string    `json:"by,omitempty"` // who has created it; absent for the client's first one
}

// Works reports whether a machine can enroll with the code.
func (c EnrollmentCode) Works(now time.Time) bool { return !c.Used && now.Before(c.Until) }

// A Machine is the host on which a PKCS#11 client runs. For replicas, it is the one that has created their credential.
type Machine struct {
	Name     string    `json:"name"`    // its host name, as it reported it
	Address  string    `json:"address"` // from which it enrolled
	Enrolled time.Time `json:"enrolled"`
	PIN      string    `json:"pin,omitempty"` // SHA-256 of the proof of its PIN; not in responses

	Certificate MachineCertificate `json:"certificate"`
	Previous    MachineCertificate `json:"previous,omitzero"`  // works until the next renewal
	Renewals    []time.Time        `json:"renewals,omitempty"` // the last one, and those of the day before it

	NodeKeys []string `json:"node_keys,omitempty"` // "key@address" of the nodes that a credential for replicas names
}

// A MachineCertificate is a TLS certificate of a PKCS#11 client.
type MachineCertificate struct {
	Hash  string    `json:"hash"`  // SHA-256
	Until time.Time `json:"until"` // when it expires
}

// Enrolled reports whether a machine has the credential of a PKCS#11 client.
func (c Client) Enrolled() bool { return c.Machine.Certificate.Hash != "" }

// With returns the current or the previous certificate, by its hash.
func (m Machine) With(hash string) (MachineCertificate, bool) {
	if hash == m.Previous.Hash {
		return m.Previous, hash != ""
	}
	return m.Certificate, hash != "" && hash == m.Certificate.Hash
}

// NextRenewal returns the earliest time of another renewal.
func (m Machine) NextRenewal() time.Time {
	if len(m.Renewals) < MaxRenewals {
		return time.Time{}
	}
	return m.Renewals[0].Add(24 * time.Hour)
}

func (c MachineCertificate) Validate() error {
	return Check(CheckHash("hash of the certificate", c.Hash), CheckTime("the end of the certificate", c.Until))
}

func (c MachineCertificate) String() string {
	return fmt.Sprintf("certificate %s, valid until %s", c.Hash, c.Until.UTC().Format(time.RFC3339))
}
