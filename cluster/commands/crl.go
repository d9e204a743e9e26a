package commands

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/model"
)

// People change the record of a revocation list: its settings, its revocations, and the confirmation that it is complete. Nodes report
// the certificates that its key has issued, and the lists that it signs.

// SetCRL changes the settings of a key's list.
type SetCRL struct {
	Of       model.CRLRef      `json:"of"`
	Settings model.CRLSettings `json:"settings"`

	Replaces *model.CRLSettings `json:"replaces,omitempty"` // the settings that its author saw, so that a late approval undoes no later change

	// Issuer and PublicKey are needed to switch the list on. See model.CRL.
	Issuer    string `json:"issuer,omitempty"`
	PublicKey []byte `json:"public_key,omitempty"`

	BeganHere  bool `json:"began_here,omitempty" since:"8"`  // when the list is switched on: the key has signed none elsewhere
	DaysChosen bool `json:"days_chosen,omitempty" since:"8"` // its author has given Settings.Days
}

func (c *SetCRL) Kind() string { return model.ActCRLSet }

func (c *SetCRL) Describe() (string, string) {
	if !c.Settings.On {
		return c.Of.About("signs no revocation lists")
	}
	signed := "signed by people"
	served := "not public"
	if c.Settings.Automatic {
		signed = "renewed automatically, without approval"
	}
	if c.Settings.Public {
		served = "public"
	}
	return c.Of.About("revocation lists are valid for %s, %s, and %s", model.Plural(c.Settings.Days, "day"), signed, served)
}

func (c *SetCRL) Validate() error {
	if !c.Settings.On {
		return c.Of.Validate()
	}
	return model.Check(
		c.Of.Validate(),
		model.About("days", model.CheckRange("the validity of a list in days", c.Settings.Days, 1, model.MaxCRLDays)),
		model.CheckToken("digest of the issuer", c.Issuer),
		model.CheckRange("size of the public key", len(c.PublicKey), 1, model.MaxApprovalData/4),
	)
}

// RevokeCertificate adds an entry to the next lists of a key, or changes the reason of one. It needs no HSM.
type RevokeCertificate struct {
	Of    model.CRLRef     `json:"of"`
	Entry model.Revocation `json:"entry"` // only its issuer, serial number, reason, subject and compromised key count
}

func (c *RevokeCertificate) Kind() string    { return model.ActCertificateRevoke }
func (c *RevokeCertificate) Validate() error { return model.Check(c.Of.Validate(), c.Entry.Validate()) }

func (c *RevokeCertificate) Describe() (string, string) {
	reason := ""
	if c.Entry.Reason >= 0 && c.Entry.Reason < len(model.RevocationReasons) {
		reason = model.RevocationReasons[c.Entry.Reason]
	}
	return c.Of.About("serial number %s, reason %s, subject %s", c.Entry.Serial, reason, cmp.Or(c.Entry.Subject, "not known"))
}

// ConfirmCRL is a person's statement that no later list of a key exists than the one in its record. See State.Unconfirmed.
type ConfirmCRL struct {
	Of         model.CRLRef `json:"of"`
	Generation string       `json:"generation,omitempty"` // State.Era, so that an approval does not outlast the next recovery
}

func (c *ConfirmCRL) Kind() string { return model.ActCRLConfirm }

func (c *ConfirmCRL) Describe() (string, string) {
	return c.Of.About("it has signed no revocation list that the cluster does not know")
}

func (c *ConfirmCRL) Validate() error {
	return model.Check(c.Of.Validate(), model.CheckText("generation", c.Generation, model.MaxText))
}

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
	return model.Check(
		model.CRLRef{Slot: r.Slot, Key: r.Key}.Validate(),
		model.CheckToken("digest of the issuer", r.Issuer),
		model.CheckSerial(r.Serial),
		model.CheckText("subject", r.Subject, model.MaxText),
		model.CheckText("fingerprint of the certified key", r.Certified, model.MaxText),
		model.CheckText("type of the certified key", r.KeyType, model.MaxText),
		model.CheckText("signature algorithm", r.SignatureAlgorithm, model.MaxText),
	)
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
