package commands

import "github.com/keyferry/keyferry/cluster/model"

// AddMaster records that a master escrow key was created on the actor's node. The first one of a slot is active, and the
// first slot with one becomes the default.
type AddMaster struct {
	Key    string `json:"key"` // fingerprint
	Slot   string `json:"slot"`
	Label  string `json:"label"`
	Public []byte `json:"public"`
	Active bool   `json:"active,omitempty"`
	RSA    []byte `json:"rsa,omitempty"` // instead of Public
}

func (c *AddMaster) Kind() string { return model.ActEscrowMaster }

func (c *AddMaster) Describe() (string, string) {
	return "slot/" + c.Slot, model.ClipTo("key "+c.Label+" ("+c.Key+")", model.MaxText)
}

func (c *AddMaster) Validate() error {
	switch n := len(c.RSA); {
	case n == 0 && len(c.Public) != PointP521:
		return model.Errorf(model.Invalid, "a master escrow key is a key on P-521")
	case n > 0 && (n < minRSA || n > maxRSA || len(c.Public) > 0):
		return model.Errorf(model.Invalid, "a master escrow key is either a key on P-521 or an RSA key of 3072 or 4096 bits")
	}
	return model.Check(model.CheckToken("key fingerprint", c.Key), model.CheckLabel(c.Slot), model.CheckText("key label", c.Label, model.MaxKeyLabel))
}

// ActivateMaster selects the master escrow key of its slot that new keys are wrapped for.
type ActivateMaster struct {
	Key string `json:"key"` // fingerprint
}

func (c *ActivateMaster) Kind() string               { return "escrow.activate" }
func (c *ActivateMaster) Describe() (string, string) { return "escrow/" + c.Key, "" }
func (c *ActivateMaster) Validate() error            { return model.CheckToken("key fingerprint", c.Key) }

// RemoveMaster takes a key off the list of master escrow keys. It stays on its tokens as an ordinary key.
type RemoveMaster struct {
	Key string `json:"key"` // fingerprint
}

func (c *RemoveMaster) Kind() string               { return "escrow.master-gone" }
func (c *RemoveMaster) Describe() (string, string) { return "escrow/" + c.Key, "" }
func (c *RemoveMaster) Validate() error            { return model.CheckToken("key fingerprint", c.Key) }

// SetEscrowSlot selects the slot whose active master escrow key new keys are wrapped for.
type SetEscrowSlot struct {
	Slot string `json:"slot"`
}

func (c *SetEscrowSlot) Kind() string               { return "escrow.default" }
func (c *SetEscrowSlot) Describe() (string, string) { return "slot/" + c.Slot, "" }
func (c *SetEscrowSlot) Validate() error            { return model.CheckLabel(c.Slot) }
