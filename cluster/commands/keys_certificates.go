package commands

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// KeepCertificate adds a record. A node sends it while it carries out a person's act on a key or its certificate.
type KeepCertificate struct {
	Record model.CertificateRecord `json:"record"` // apply sets Node; also Time and By, unless the node had kept the record itself
}

func (c *KeepCertificate) Kind() string               { return "certificate.keep" }
func (c *KeepCertificate) Describe() (string, string) { return "slot/" + c.Record.Slot, c.Record.As }

func (c *KeepCertificate) Validate() error {
	r := c.Record
	least := 1
	most := model.MaxKeptChain
	switch r.As {
	case model.KeptRequest:
		least = 0
		most = 1
	case model.KeptCurrent:
		least = 0
	case model.KeptPurpose:
		least = 0
		most = 0
	}

	if slices.ContainsFunc(r.DER, func(der []byte) bool { return len(der) == 0 }) {
		return model.Errorf(model.Invalid, "a certificate or request is empty")
	}

	for _, hash := range []string{r.Follows, r.Next} {
		if err := model.CheckHash("SHA-256 of the certificate", hash); hash != "" && err != nil {
			return err
		}
	}

	// The refusal lists the kinds, and must read as in earlier protocols.
	kinds := slices.DeleteFunc(cow.SortedKeys(model.KeptPerKey), func(as string) bool {
		return as != r.As && (as == model.KeptLatest || as == model.KeptFalseIssuer)
	})

	return model.Check(
		model.CheckText("author", r.By, model.MaxText),
		model.CheckLabel(r.Slot),
		model.CheckToken("key fingerprint", r.Key),
		model.CheckOneOf("kind of record", r.As, kinds...),
		model.CheckRange("number of certificates", len(r.DER), least, most),
		model.CheckRange("size of the certificates", r.Size(), 0, model.MaxKeptSize),
	)
}
