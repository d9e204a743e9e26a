package commands

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/keyferry/keyferry/cluster/model"
)

const ActEscrowVerify = "escrow.verify"

// Limits of escrow.
const (
	MaxMasters    = 100
	MaxEscrowed   = 5000     // the planned size of a slot; every node has them in memory, at 1 to 4 KiB each
	MaxWrappedKey = 60 << 10 // ML-DSA-87 takes 10 KiB for the key and for each certificate, which keys of any type may have
	PointP521     = 133
	minRSA        = 384  // bytes of SubjectPublicKeyInfo: more than the modulus of RSA 3072
	maxRSA        = 1024 // RSA 4096 has 550
)

// PutEscrowed puts a key of the actor's node into escrow.
type PutEscrowed struct {
	Key      string         `json:"key"` // fingerprint
	Escrowed model.Escrowed `json:"escrowed"`

	Once bool `json:"once,omitempty"` // it must not replace a copy: see callers.Caller.Once
}

func (c *PutEscrowed) Kind() string { return model.ActEscrowPut }

func (c *PutEscrowed) Describe() (string, string) {
	e := &c.Escrowed
	return "slot/" + e.Slot, model.ClipTo("key "+e.Label+" ("+c.Key+"), SHA-256 "+e.SHA256, model.MaxText)
}

func (c *PutEscrowed) Validate() error {
	e := &c.Escrowed
	if sum := sha256.Sum256(e.Wrapped); len(e.Wrapped) == 0 || hex.EncodeToString(sum[:]) != e.SHA256 {
		return model.Errorf(model.Invalid, "the SHA-256 of the wrapped key is wrong")
	}
	return model.Check(
		model.CheckToken("key fingerprint", c.Key),
		model.CheckLabel(e.Slot),
		model.CheckText("key label", e.Label, model.MaxKeyLabel),
		model.CheckText("key type", e.Type, model.MaxKeyType),
		model.CheckOneOf("use of a key", e.Use, model.KeyKinds()...),
		model.CheckToken("fingerprint of the master escrow key", e.Master),
		model.CheckRange("size of the wrapped key", len(e.Wrapped), 1, MaxWrappedKey),
	)
}

// DropEscrowed deletes the copy of a key from escrow.
type DropEscrowed struct {
	Key   string `json:"key"`   // fingerprint
	Label string `json:"label"` // as its author saw it
}

func (c *DropEscrowed) Kind() string { return "escrow.drop" }

func (c *DropEscrowed) Describe() (string, string) {
	return "escrow/" + c.Key, model.ClipTo("key "+c.Label, model.MaxText)
}

func (c *DropEscrowed) Validate() error {
	return model.Check(model.CheckToken("key fingerprint", c.Key), model.CheckText("key label", c.Label, model.MaxKeyLabel))
}

// ReportEscrowed is a node's report on the copies that it has tried to open in its HSM.
type ReportEscrowed struct {
	Results []model.EscrowResult `json:"results"`
}

func (c *ReportEscrowed) Kind() string               { return ActEscrowVerify }
func (c *ReportEscrowed) Describe() (string, string) { return "escrow", "" }

func (c *ReportEscrowed) Validate() error {
	for _, r := range c.Results {
		if err := model.Check(
			model.CheckToken("key fingerprint", r.Key),
			model.CheckHash("digest of the copy", r.Copy),
			model.CheckText("problem", r.Problem, model.MaxText),
		); err != nil {
			return err
		}
	}
	return model.CheckRange("number of copies", len(c.Results), 1, model.MaxEscrowResults)
}
