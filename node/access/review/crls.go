package review

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// describeRevokingAct names an act that revokes a certificate and signs a CRL after the revocation, which is its final part.
func (c *comparison) describeRevokingAct(r model.ActRevocation) {
	c.review.Action = "certificate.revoke"
	if r.Days != 0 {
		c.add(Next, "CRLs are switched on for this key", "A key must have only one source of CRLs. If a CA program signs them, revoke the certificate there.")
	}
	if r.Automatic {
		c.add(Next, "Later CRLs need no approval", "The nodes sign them after each revocation, and at half of their validity.")
	}
}

// compareCRLs says what it means that the CRLs of a key are switched off, or on as part of a revocation.
func (c *comparison) compareCRLs() {
	if act, _ := c.Command.(*commands.BeginAct); act != nil && act.Revokes.Entry.Serial != "" {
		c.describeRevokingAct(act.Revokes)
	}

	set, _ := c.Command.(*commands.SetCRL)
	if set == nil || set.Settings.On {
		return
	}

	l := c.Before.CRLs[set.Of.Key]
	if until := l.Current.NextUpdate; until.After(c.now) {
		c.add(Programs, "Programs that check the CRL", "They reject all certificates of this CA once its CRL expires on %s, unless another program "+
			"signs the next one. Keyferry does not warn of that.", until.Format(time.DateOnly))
	}
	if l.Settings.Public {
		c.add(Programs, "Programs that fetch the CRL from a node", "The nodes no longer serve it.")
	}
	if n := len(l.Unlisted()); n > 0 {
		c.add(Programs, "Revoked certificates", "No CRL has %s yet, so programs go on accepting those certificates.", text.Plural(n, "revocation"))
	}
	if len(l.Current.DER) > 0 {
		c.add(Next, "Download the last CRL first", "That is not possible while CRLs are off. The revocations are kept.")
	}
}
