package commands

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// OrderCertificate has nodes store, rename or remove a certificate. It replaces earlier orders for the same one.
type OrderCertificate struct {
	Act    string                 `json:"act"` // its ID
	Slot   string                 `json:"slot"`
	Nodes  []string               `json:"nodes"`
	SHA256 string                 `json:"sha256"`
	Order  model.CertificateOrder `json:"order"`

	Keep *model.RemovedCertificate `json:"keep,omitempty"` // set if the order takes the certificate from Order.Key
}

func (c *OrderCertificate) Kind() string               { return "certificate.order" }
func (c *OrderCertificate) Describe() (string, string) { return "slot/" + c.Slot, c.SHA256 }

func (c *OrderCertificate) Validate() error {
	o := c.Order
	if sum := sha256.Sum256(o.DER); len(o.DER) > 0 && hex.EncodeToString(sum[:]) != c.SHA256 {
		return model.Errorf(model.Invalid, "the certificate does not have the digest %q", model.Clip(c.SHA256))
	}
	return model.Check(
		model.Optional(o.Key, model.CheckToken("key fingerprint", o.Key)),
		model.CheckToken("act id", c.Act),
		model.CheckLabel(c.Slot),
		model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckHash("digest of the certificate", c.SHA256),
		model.CheckRange("size of the certificate", len(o.DER), 0, model.MaxOrdered),
		model.CheckRange("size of its ID or label", max(len(o.ID), len(o.Label)), 0, model.MaxKeyLabel),
		c.checkKeep(),
	)
}

// checkKeep validates OrderCertificate.Keep.
func (c *OrderCertificate) checkKeep() error {
	if c.Keep == nil {
		return nil
	}
	chain := KeepCertificate{model.CertificateRecord{Slot: c.Slot, Key: c.Order.Key, As: model.KeptEarlier, DER: c.Keep.DER}}
	if err := chain.Validate(); err != nil {
		return err
	}
	if sum := sha256.Sum256(c.Keep.DER[0]); hex.EncodeToString(sum[:]) != c.SHA256 {
		return model.Errorf(model.Invalid, "the certificate to keep does not have the digest %q", model.Clip(c.SHA256))
	}
	return model.CheckRange("size of its label", len(c.Keep.Label), 0, model.MaxKeyLabel)
}

// ReportOrders is a node's report that it has carried out some of its orders.
type ReportOrders struct {
	Slot string   `json:"slot"`
	Done []uint64 `json:"done"` // their indexes

	Refused []model.RefusedOrder `json:"refused,omitempty"`

	// Changed has the indexes of the orders to change attributes, by fingerprint: one report of keys gives several the same index.
	Changed map[string]uint64 `json:"changed,omitempty" since:"8"`
}

func (c *ReportOrders) Kind() string               { return "certificate.report" }
func (c *ReportOrders) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportOrders) Validate() error {
	for _, r := range c.Refused {
		if err := model.CheckToken("key fingerprint", r.Key); err != nil {
			return err
		}
	}
	for fingerprint := range c.Changed {
		if err := model.CheckToken("key fingerprint", fingerprint); err != nil {
			return err
		}
	}

	orders := len(c.Done) + len(c.Refused) + len(c.Changed)
	return model.Check(model.CheckLabel(c.Slot), model.CheckRange("number of orders", orders, 1, model.MaxOrderBytes/model.OrderOverhead))
}

// Refusal returns the key because of which an order was refused, or "".
func (c *ReportOrders) Refusal(o model.CertificateOrder) string {
	if i := slices.IndexFunc(c.Refused, func(r model.RefusedOrder) bool { return r.Index == o.Index }); i >= 0 {
		return c.Refused[i].Key
	}
	return ""
}

// AbandonKey orders every node to destroy a key whose creation has failed, so that a copy on its way does not survive. It needs no
// right to destroy keys: it is only for one that has first appeared on the sending node during the act.
type AbandonKey struct {
	Act  string `json:"act"` // its ID
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *AbandonKey) Kind() string               { return "key.abandon" }
func (c *AbandonKey) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *AbandonKey) Validate() error {
	return model.Check(model.CheckToken("act id", c.Act), model.CheckLabel(c.Slot), model.CheckToken("key fingerprint", c.Key))
}

// describingAttributes are the attributes that an order can give a value.
var describingAttributes = []string{"CKA_SUBJECT", "CKA_START_DATE", "CKA_END_DATE"}

// OrderAttributes has nodes change attributes of a key. It adds to the AttributeRecord of that key.
type OrderAttributes struct {
	Act   string               `json:"act"` // its ID
	Slot  string               `json:"slot"`
	Nodes []string             `json:"nodes"`
	Key   string               `json:"key"` // fingerprint
	Order model.AttributeOrder `json:"order"`
}

func (c *OrderAttributes) Kind() string               { return "key.order-change" }
func (c *OrderAttributes) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *OrderAttributes) Validate() error {
	return model.Check(
		model.CheckToken("act id", c.Act),
		model.CheckLabel(c.Slot),
		model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckToken("key fingerprint", c.Key),
		CheckAttributes(c.Order.Key),
		CheckAttributes(c.Order.Public),
	)
}

func CheckAttributes(values map[string][]byte) error {
	for _, name := range cow.SortedKeys(values) {
		if !slices.Contains(describingAttributes, name) {
			return model.Errorf(model.Invalid, "an order cannot set the attribute %q", model.Clip(name))
		}
		if err := model.CheckRange("size of "+name, len(values[name]), 0, model.MaxAttribute); err != nil {
			return err
		}
	}
	return nil
}

// FreezeKey orders nodes to replace a key pair by a copy with CKA_MODIFIABLE=false.
type FreezeKey struct {
	Act   string   `json:"act"` // its ID
	Slot  string   `json:"slot"`
	Nodes []string `json:"nodes"`
	Key   string   `json:"key"` // fingerprint
}

func (c *FreezeKey) Kind() string               { return "key.order-freeze" }
func (c *FreezeKey) Describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *FreezeKey) Validate() error {
	return model.Check(
		model.CheckToken("act id", c.Act),
		model.CheckLabel(c.Slot),
		model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckToken("key fingerprint", c.Key),
	)
}
