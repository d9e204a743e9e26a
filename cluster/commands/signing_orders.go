package commands

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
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
	return model.Check(model.Optional(o.Key, model.CheckToken("key fingerprint", o.Key)),
		model.CheckToken("act id", c.Act), model.CheckLabel(c.Slot), model.CheckNames("the order", c.Nodes, model.MaxNodes),
		model.CheckHash("digest of the certificate", c.SHA256),
		model.CheckRange("size of the certificate", len(o.DER), 0, model.MaxOrdered),
		model.CheckRange("size of its ID or label", max(len(o.ID), len(o.Label)), 0, model.MaxKeyLabel),
		c.checkKeep())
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

// AllClaims returns all claims of the act, whether or not an approval covers them.
func (c *BeginAct) AllClaims() []string { return slices.Concat(c.Claims.Items(), c.Reserves.Items()) }

func checkClaims(claims []string) error {
	return model.Check(model.CheckEach(claims, func(claim string) error { return model.CheckToken("claim", claim) }),
		model.CheckRange("number of claims", len(claims), 0, model.MaxClaims))
}
