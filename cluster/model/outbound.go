package model

import "time"

// The acts on destinations and recipients.
const (
	ActDestinationSet = "destination.set" // the policy also covers removing one
	ActRecipientSet   = "recipient.set"   // the policy also covers removing one
)

// Limits of destinations and recipients.
const (
	MaxOutbound   = 10 // destinations, and as many recipients
	MaxMailTo     = 20
	MaxAddress    = 255
	MaxHostKey    = 2 << 10
	MaxIssuersPEM = 16 << 10
)

// A Destination is a place where all nodes store their backups.
type Destination struct {
	Name      string `json:"name"`
	Address   string `json:"address"`              // a directory, https://host/bucket/prefix, or sftp://user@host/directory
	Region    string `json:"region,omitempty"`     // of an S3 store
	Issuers   string `json:"issuers,omitempty"`    // CA certificates for an S3 store, in PEM format; empty: those that the machine trusts
	HostKey   string `json:"host_key,omitempty"`   // the public key of an SFTP server
	PublicKey string `json:"public_key,omitempty"` // the key with which the nodes log in to an SFTP server, for its authorized_keys
	Secret    string `json:"secret_id,omitempty"`  // identifies its secrets, which only the nodes have; empty if it needs none
	Saved     Saved  `json:"saved,omitzero"`

	KeyAfter string `json:"key_after,omitempty" since:"8"` // the last retired identity key of the cluster when the SSH key was created
}

// A Recipient gets notifications, from any node.
type Recipient struct {
	Name      string       `json:"name"`
	Kind      string       `json:"kind"`    // mail, slack, teams, alertmanager or json
	Address   string       `json:"address"` // host:port of a mail server, or the scheme, host and port of a webhook, whose URL is a secret
	To        List[string] `json:"to,omitzero"`
	From      string       `json:"from,omitempty"`
	User      string       `json:"user,omitempty"`
	TLS       string       `json:"tls,omitempty"`     // starttls, implicit or none; empty: by the port or the scheme
	Issuers   string       `json:"issuers,omitempty"` // CA certificates for the server, in PEM format; empty: those that the machine trusts
	Severity  string       `json:"severity"`          // the least severe problems that it gets: bad, warn or info
	Approvals bool         `json:"approvals"`         // it also gets requests that wait for approval
	KeyLabels bool         `json:"key_labels"`        // messages may contain the labels of keys
	Secret    string       `json:"secret_id,omitempty"`
	Saved     Saved        `json:"saved,omitzero"`
}

// Saved says who last set a destination or recipient.
type Saved struct {
	By      string    `json:"by"`
	Node    string    `json:"node"` // where its secrets were entered
	Time    time.Time `json:"time"`
	Version uint64    `json:"version"` // increases with each change
}
