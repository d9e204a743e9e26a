package commands

import (
	"encoding/hex"

	"github.com/keyferry/keyferry/cluster/model"
)

// RecordIssued adds an IssuedCertificate. A node sends it before it stores or hands out the certificate.
type RecordIssued struct {
	Certificate model.IssuedCertificate `json:"certificate"`
}

func (c *RecordIssued) Kind() string { return "certificate.record" }

func (c *RecordIssued) Describe() (string, string) {
	return "slot/" + c.Certificate.Slot, c.Certificate.Serial
}

func (c *RecordIssued) Validate() error {
	r := c.Certificate
	return model.Check(model.CRLRef{Slot: r.Slot, Key: r.Key}.Validate(), model.CheckToken("digest of the issuer", r.Issuer), model.CheckSerial(r.Serial),
		model.CheckText("subject", r.Subject, model.MaxText))
}

// Revocation returns the commands that c.Revokes stands for, if any.
func (c *BeginAct) Revocation() (list []Command) {
	r := c.Revokes
	if r == (model.ActRevocation{}) {
		return nil
	}
	of := model.CRLRef{Slot: c.Slot, Key: c.KeyChange().Key}
	if r.Days != 0 {
		public, _ := hex.DecodeString(r.PublicKey) // SetCRL refuses an empty key
		list = append(list, &SetCRL{Of: of, Settings: model.CRLSettings{On: true, Days: r.Days, Automatic: r.Automatic}, Issuer: r.Entry.Issuer, PublicKey: public})
	}
	return append(list, &RevokeCertificate{of, r.Entry})
}

// ReserveCRL reserves the next CRL number. It is refused if the revocations have changed since Version.
type ReserveCRL struct {
	Of      model.CRLRef `json:"of"`
	Act     string       `json:"act"` // its ID
	Number  string       `json:"number"`
	Version uint64       `json:"version,omitempty"`
}

func (c *ReserveCRL) Kind() string               { return "crl.reserve" }
func (c *ReserveCRL) Describe() (string, string) { return c.Of.About("number %s", c.Number) }

func (c *ReserveCRL) Validate() error {
	return model.Check(c.Of.Validate(), model.CheckToken("act id", c.Act), model.CheckCRLNumber(c.Number))
}

// StoreCRL makes a list that a node has signed the current one, unless the current one has the same or a higher number.
type StoreCRL struct {
	Of   model.CRLRef    `json:"of"`
	Act  string          `json:"act"` // its ID
	List model.SignedCRL `json:"list"`

	Staged int `json:"staged,omitempty"` // how many StageCRL commands precede this one
}

func (c *StoreCRL) Kind() string               { return "crl.store" }
func (c *StoreCRL) Describe() (string, string) { return c.Of.About("number %s", c.List.Number) }

func (c *StoreCRL) Validate() error {
	return model.Check(c.Of.Validate(), model.CheckToken("act id", c.Act), c.List.Validate())
}
