package p11client

import "time"

// CredentialWarning is the time before the end of a credential in which the console and the agent ask for a new one.
const CredentialWarning = 20 * 24 * time.Hour

// Operations of a client for replicas. Its copies share one credential, and cannot renew it.
var (
	OpCreateCredential  = Op[CreateCredential, Welcome]{"credential.create"}   // like OpEnroll
	OpReplaceCredential = Op[ReplaceCredential, Welcome]{"credential.replace"} // like OpRenew, but with a code
	OpAnnounce          = Op[Announce, Welcome]{"announce"}                    // needs no proof
)

// CreateCredential enrolls a client for replicas.
type CreateCredential struct {
	Enroll     Enroll `cbor:"1,keyasint"`
	EndCurrent bool   `cbor:"2,keyasint,omitempty"` // also if the client has a credential that works
}

// ReplaceCredential redeems a code for the next certificate. The PIN stays, and so does the connection's certificate.
type ReplaceCredential struct {
	Secret      []byte `cbor:"1,keyasint"`           // see EnrollmentCode
	Certificate []byte `cbor:"2,keyasint"`           // self-signed, in DER
	EndOther    bool   `cbor:"3,keyasint,omitempty"` // also if copies use the client's other certificate, which ends
}

// Announce tells a node of a copy, for the client's page.
type Announce struct {
	ID      string `cbor:"1,keyasint"` // random, for each start of an agent
	Name    string `cbor:"2,keyasint"` // host name
	Stopped bool   `cbor:"3,keyasint,omitempty"`
}
