package commands

import (
	"cmp"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// People decide which revocation lists of other CAs a slot watches. Nodes report the later lists that they have verified.

// WatchCRL starts to watch the list of an issuer, or brings a later one.
type WatchCRL struct {
	Slot    string            `json:"slot"`
	Issuer  model.CRLIssuer   `json:"issuer"`
	Address string            `json:"address,omitempty"` // if it is empty, an earlier address stays
	List    model.WatchedList `json:"list"`
}

func (c *WatchCRL) Kind() string { return model.ActCRLWatch }

func (c *WatchCRL) Describe() (string, string) {
	detail := describeWatched(c.List) + ", from " + cmp.Or(c.Address, "a file") + ", signed by " + c.Issuer.Subject
	return "slot/" + c.Slot, model.ClipTo(detail, model.MaxText)
}

func (c *WatchCRL) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckToken("fingerprint of the issuer", c.Issuer.Fingerprint),
		model.CheckText("subject of the issuer", c.Issuer.Subject, model.MaxText),
		model.CheckToken("digest of the issuer", c.Issuer.Digest),
		model.CheckText("digest of the key identifier", c.Issuer.KeyID, model.MaxText),
		model.CheckRange("size of the public key", len(c.Issuer.PublicKey), 1, model.MaxApprovalData/4),
		model.About("address", model.CheckText("the address", c.Address, model.MaxAddress)),
		checkWatched(c.List),
	)
}

// UnwatchCRL stops watching the list of an issuer. What it has revoked stays revoked.
type UnwatchCRL struct {
	Slot   string `json:"slot"`
	Issuer string `json:"issuer"` // fingerprint of its key
}

func (c *UnwatchCRL) Kind() string               { return model.ActCRLUnwatch }
func (c *UnwatchCRL) Describe() (string, string) { return "slot/" + c.Slot, "issuer's key " + c.Issuer }

func (c *UnwatchCRL) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("fingerprint of the issuer", c.Issuer))
}

// ReportCRL brings a later list of an issuer that a slot watches. Its signature is its authorization, so no person is involved.
type ReportCRL struct {
	Slot   string            `json:"slot"`
	Issuer string            `json:"issuer"` // fingerprint of its key
	List   model.WatchedList `json:"list"`
}

func (c *ReportCRL) Kind() string { return "crl.report" }

func (c *ReportCRL) Describe() (string, string) {
	return "slot/" + c.Slot, describeWatched(c.List) + ", issuer's key " + c.Issuer
}

func (c *ReportCRL) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckToken("fingerprint of the issuer", c.Issuer), checkWatched(c.List))
}

func describeWatched(l model.WatchedList) string {
	ours := 0
	for _, e := range l.Entries {
		if e.Ours {
			ours++
		}
	}
	return "CRL of " + l.ThisUpdate.UTC().Format(time.RFC3339) + " that lists " + model.Plural(ours, "certificate") + " of the slot"
}

func checkWatched(l model.WatchedList) error {
	for i, e := range l.Entries {
		if i > 0 && e.Serial <= l.Entries[i-1].Serial {
			return model.Errorf(model.Invalid, "the entries of the list are not in order")
		}

		revocation := model.Revocation{Serial: e.Serial, Reason: e.Reason}
		if err := model.Check(revocation.Validate(), model.CheckText("key fingerprint", e.Key, model.MaxText)); err != nil {
			return err
		}
	}

	return model.Check(
		model.CheckCRLNumber(l.Number),
		model.CheckText("digest of the scope", l.Scope, model.MaxText),
		model.CheckRange("number of entries", len(l.Entries), 0, model.MaxWatchedEntries),
	)
}
