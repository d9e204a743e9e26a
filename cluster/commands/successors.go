package commands

import (
	"crypto/x509"

	"github.com/keyferry/keyferry/cluster/model"
)

// ReplaceIdentity gives the node where the actor works another identity certificate, for the same key or for a new
// one. With a new one the old one is admitted until the node has changed over; see RetireIdentity.
type ReplaceIdentity struct {
	Identity []byte `json:"identity"` // the new identity certificate (PIC), DER
	Key      string `json:"key"`      // its KeyHash
}

func (c *ReplaceIdentity) Kind() string               { return "node.identity" }
func (c *ReplaceIdentity) Describe() (string, string) { return "key/" + c.Key, "" }
func (c *ReplaceIdentity) Validate() error            { return model.CheckIdentity(c.Identity, c.Key) }

// RetireIdentity is a node's word that it uses its present identity key for everything. From then on its last one is
// not admitted any more.
type RetireIdentity struct {
	Key string `json:"key"` // KeyHash of the present one
}

func (c *RetireIdentity) Kind() string               { return "node.retire" }
func (c *RetireIdentity) Describe() (string, string) { return "key/" + c.Key, "" }
func (c *RetireIdentity) Validate() error            { return model.CheckHash("hash of the identity key", c.Key) }

// ReplaceOwner begins to put the cluster under another owner key. From then on both are believed, and each node gets
// a certificate of the next one; see CertifyUnder. Until the last has it, nobody is let in. It can begin again with
// another next owner, whose key is not lost.
type ReplaceOwner struct {
	Owner []byte `json:"owner"` // the owner certificate (POC) of the next owner, DER
}

func (c *ReplaceOwner) Kind() string { return "owner.replace" }

func (c *ReplaceOwner) Describe() (string, string) {
	return "owner/" + model.CertificateHash(c.Owner), ""
}

func (c *ReplaceOwner) Validate() error {
	if len(c.Owner) > model.MaxCertificate {
		return model.Errorf(model.Invalid, "the owner certificate is too long: %d bytes, at most %d are allowed", len(c.Owner), model.MaxCertificate)
	}
	if _, err := x509.ParseCertificate(c.Owner); err != nil {
		return model.Errorf(model.Invalid, "the owner certificate cannot be read: %v", err)
	}
	return nil
}

// ActOwnerReplaced is the act of the audit entry that ends what ReplaceOwner has begun.
const ActOwnerReplaced = "owner.replaced"

// CertifyUnder is a node's word that the next owner has certified it, for the key that it has. With the last one the
// next owner becomes the owner.
type CertifyUnder struct {
	Owner    string `json:"owner"`    // CertificateHash of the next owner
	Identity []byte `json:"identity"` // the identity certificate (PIC) that it has made, DER
	Key      string `json:"key"`      // its KeyHash
}

func (c *CertifyUnder) Kind() string               { return "owner.certified" }
func (c *CertifyUnder) Describe() (string, string) { return "owner/" + c.Owner, "" }

func (c *CertifyUnder) Validate() error {
	return model.Check(model.CheckHash("hash of the owner certificate", c.Owner), model.CheckIdentity(c.Identity, c.Key))
}
