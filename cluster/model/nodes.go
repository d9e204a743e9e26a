package model

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"slices"
	"strings"
	"time"
)

// Info is what a cluster is.
type Info struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created,omitzero"`
	Owner   []byte    `json:"owner"` // the owner certificate (POC), DER: root of all identities

	Generation string `json:"generation,omitempty"` // see ForceRule

	Next   []byte   `json:"next,omitempty"`   // the owner that replaces it, DER: a root, too, while the nodes change over
	Former [][]byte `json:"former,omitempty"` // owners before, oldest first: only what was signed then is held to them

	Retired []string `json:"retired,omitempty"` // KeyHash of the identity keys that Nodes no longer lists, oldest first
}

// Node is a member of the cluster.
type Node struct {
	Name        string     `json:"name"`
	Serial      string     `json:"serial"`   // token serial of the admin token
	PeerAddress string     `json:"peer"`     // "host:port" where its Link listens
	WebURL      string     `json:"web"`      // https address of its console, if it has one
	Version     string     `json:"version"`  // of the program, for people
	Protocol    int        `json:"protocol"` // of the program, for machines
	Identity    []byte     `json:"identity"` // the identity certificate (PIC), DER
	Key         string     `json:"key"`      // KeyHash of the identity key (PIK)
	Status      NodeStatus `json:"status"`   // how far it has come in joining
	Joined      time.Time  `json:"joined,omitzero"`
	Protector   string     `json:"protector,omitempty"` // what protects the node key that seals stored codes: one of the Protectors

	NoVote bool `json:"no_vote,omitempty"` // by people: see SetVote

	ClientAddress string `json:"client_address,omitempty"` // "host:port" for PKCS#11 clients, if it is not that of WebURL

	Past     []PastIdentity `json:"past,omitempty"`     // identity keys that the node had before, oldest first
	Changing bool           `json:"changing,omitempty"` // the last of them is admitted, too, until the node has changed over
	Renewed  []byte         `json:"renewed,omitempty"`  // while the owner is replaced: the certificate (PIC) that the next one has made, DER
}

// The ways to keep the node key that seals a node's stored codes.
const (
	ByFile       = "file"       // in a file, readable for whoever has the disk
	ByPassphrase = "passphrase" // somebody enters a passphrase after each start of the daemon
	ByCredential = "credential" // the passphrase comes from a file that the system provides at the start
	ByTPM        = "tpm"        // sealed to the machine's TPM 2.0
)

// NodeStatus is how far a node has come in joining.
type NodeStatus string

// A node only moves forward in this order.
const (
	Initializing NodeStatus = "initializing" // admitted, not heard of since
	Connecting   NodeStatus = "connecting"   // running, fetching the state; has no vote
	Connected    NodeStatus = "connected"    // a full member
)

// KeyHash identifies an identity key: the SHA-256 of the SubjectPublicKeyInfo, in hexadecimal. The link between nodes
// identifies its peers by the same hash.
func KeyHash(identity *x509.Certificate) string {
	return CertificateHash(identity.RawSubjectPublicKeyInfo)
}

// CertificateHash identifies a certificate: the SHA-256 of its DER form, in hexadecimal.
func CertificateHash(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:])
}

// Validate checks what a node says about itself. Key must be of the certificate: apply compares Key
// alone, because parsers of certificates differ between versions.
func (n *Node) Validate() error {
	if err := Check(
		CheckName("node name", n.Name),
		CheckText("serial of the admin token", n.Serial, MaxTokenSerial),
		CheckAddress("peer address", n.PeerAddress),
		checkWebURL(n.WebURL),
		CheckText("version", n.Version, MaxText),
		CheckRange("protocol", n.Protocol, 1, 1<<16),
		CheckOneOf("protector of the node key", n.Protector, "", ByFile, ByPassphrase, ByCredential, ByTPM),
	); err != nil {
		return err
	}
	return Check(
		Optional(n.ClientAddress, CheckAddress("address for PKCS#11 clients", n.ClientAddress)),
		CheckIdentity(n.Identity, n.Key),
	)
}

// CheckPeerAddress returns an error unless other nodes could connect to an address.
func CheckPeerAddress(address string) error { return CheckAddress("peer address", address) }

func CheckIdentity(der []byte, key string) error {
	if len(der) > MaxCertificate {
		return Errorf(Invalid, "the identity certificate is too long: %d bytes, at most %d are allowed", len(der), MaxCertificate)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return Errorf(Invalid, "the identity certificate cannot be read: %v", err)
	}
	if KeyHash(cert) != key {
		return Errorf(Invalid, "the key hash does not belong to the identity certificate")
	}
	return nil
}

// Keeping is n with what the cluster knows of a node by itself, from old.
func (n Node) Keeping(old Node) Node {
	n.Status, n.Joined, n.NoVote, n.Past, n.Changing, n.Renewed = old.Status, old.Joined, old.NoVote, old.Past, old.Changing, old.Renewed
	return n
}

// Changes lists what differs between what a node said before and says now.
func (n Node) Changes(old Node) string {
	var changed []string
	for _, f := range []struct {
		what  string
		equal bool
	}{
		{"admin token", n.Serial == old.Serial},
		{"peer address", n.PeerAddress == old.PeerAddress},
		{"console address", n.WebURL == old.WebURL},
		{"address for PKCS#11 clients", n.ClientAddress == old.ClientAddress},
		{"version", n.Version == old.Version && n.Protocol == old.Protocol},
		{"what protects the node key", n.Protector == old.Protector},
	} {
		if !f.equal {
			changed = append(changed, f.what)
		}
	}
	return strings.Join(changed, ", ")
}

// PastIdentity is an identity key that a node had. What it has signed until then stays verifiable.
type PastIdentity struct {
	Identity []byte    `json:"identity"` // its last certificate (PIC), DER
	Key      string    `json:"key"`      // KeyHash
	Until    time.Time `json:"until"`
}

// Had tells whether the node has or had an identity key, by its KeyHash.
func (n Node) Had(key string) bool {
	return n.Key == key || slices.ContainsFunc(n.Past, func(p PastIdentity) bool { return p.Key == key })
}

// Admits tells whether the node may connect with an identity key: the present one, or the last one while the node
// changes over.
func (n Node) Admits(key string) bool {
	return n.Key == key || (n.Changing && n.Past[len(n.Past)-1].Key == key)
}

// An Edge is the trust of one node in another: whether it takes key packages from there. A removed edge is
// remembered, so that a node can say why it refuses what was made before.
type Edge struct {
	Node    string    `json:"node"`             // which is trusted
	Since   time.Time `json:"since"`            // when the edge was made, the last time
	Removed time.Time `json:"removed,omitzero"` // when it was removed; zero while it holds
	By      string    `json:"by"`               // who made or removed it
}

// Holds tells whether packages are taken by the edge.
func (e Edge) Holds() bool { return !e.Since.IsZero() && e.Removed.IsZero() }

// Forced records that a node was forced to continue without the others.
type Forced struct {
	Generation string    `json:"generation"` // the generation of the cluster that began then
	Node       string    `json:"node"`       // the node that continued
	Time       time.Time `json:"time"`
	By         string    `json:"by"`
	Agreed     []string  `json:"agreed,omitempty"` // accounts of those who agreed, where a policy asks for them
	Index      uint64    `json:"index"`            // the position in the log; earlier entries are from the previous generation
	Left       []Left    `json:"left"`
}

// Left is a node that was left behind.
type Left struct {
	Node  string   `json:"node"`
	Keys  []string `json:"keys"`  // hashes of its current and earlier identity keys; see KeyHash
	Alone int      `json:"alone"` // how many keys were on nodes left behind only, this one among them

	Serial string `json:"serial,omitempty"` // of its admin token
}
