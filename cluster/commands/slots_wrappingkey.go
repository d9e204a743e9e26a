package commands

import "github.com/keyferry/keyferry/cluster/model"

const (
	ActSlotWrappingKey = "slot.wrapping-key"
	MaxWrappingKeys    = 16
	maxTestKey         = 4 << 10
)

// SetWrappingKey chooses the wrapping key of a slot or, without a name, ends its use.
type SetWrappingKey struct {
	Slot    string `json:"slot"`
	Name    string `json:"name,omitempty"`
	Holders string `json:"holders,omitempty"`
	Public  []byte `json:"public,omitempty"`
	Blob    []byte `json:"blob,omitempty"`
}

func (c *SetWrappingKey) Kind() string { return ActSlotWrappingKey }

func (c *SetWrappingKey) Describe() (string, string) {
	if c.Name == "" {
		return "slot/" + c.Slot, "none"
	}
	return "slot/" + c.Slot, c.Name + ", with shares held by " + c.Holders
}

func (c *SetWrappingKey) Validate() error {
	if c.Name == "" && len(c.Holders)+len(c.Public)+len(c.Blob) == 0 {
		return model.CheckLabel(c.Slot)
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckLine("name of the wrapping key", c.Name, 64),
		model.CheckLine("holders of the shares", c.Holders, 200),
		model.CheckRange("size of the test key", len(c.Blob), 16, maxTestKey),
		model.CheckRange("size of its public key", len(c.Public), 16, maxTestKey),
	)
}
