package fsm

import "encoding/hex"

// The act that signs a list can first revoke a certificate, and even switch the key's lists on. So a person needs one request for
// approval instead of several.

// An ActRevocation is a revocation that is applied at the start of the act that signs a list. Revoking and signing have the same
// policies, so one request covers both.
type ActRevocation struct {
	Entry Revocation `json:"entry"` // as in RevokeCertificate

	// If Days is set, the lists of the key are switched on first, as by SetCRL.
	Days      int    `json:"days,omitempty"`
	PublicKey string `json:"public_key,omitempty"` // hexadecimal
	Automatic bool   `json:"automatic,omitempty"`
}

// revocation returns the commands that c.Revokes stands for, if any.
func (c *BeginAct) revocation() (list []Command) {
	r := c.Revokes
	if r == (ActRevocation{}) {
		return nil
	}
	of := CRLRef{c.Slot, c.keyChange().Key}
	if r.Days != 0 {
		public, _ := hex.DecodeString(r.PublicKey) // SetCRL refuses an empty key
		list = append(list, &SetCRL{Of: of, Settings: CRLSettings{On: true, Days: r.Days, Automatic: r.Automatic}, Issuer: r.Entry.Issuer, PublicKey: public})
	}
	return append(list, &RevokeCertificate{of, r.Entry})
}

// Revoked returns a copy of s in which the act's revocation is applied. It returns an error unless the actor may revoke, and may then
// sign a list.
func (c *BeginAct) Revoked(s *State, m Meta) (*State, error) {
	after := *s
	fp := c.keyChange().Key
	if c.Act != ActSignCRL {
		return nil, refuse("record-without-action", m.Node, c.Slot)
	}
	if c.Revokes.Days != 0 && s.CRLs[fp].Settings.On { // a late approval must not replace the settings
		return nil, refuse("crl-changed")
	}

	for _, cmd := range c.revocation() {
		if err := after.authorize(cmd, m); err != nil {
			return nil, err
		}
		if err := cmd.apply(&after, m); err != nil {
			return nil, err
		}
	}

	_, err := after.SignableCRL(c.Slot, fp, m.Actor)
	return &after, err
}

// revoke applies the revocation of an act, and records it as if it had been sent alone.
func (c *BeginAct) revoke(s *State, m Meta) error {
	if c.Revokes == (ActRevocation{}) {
		return nil
	}
	after, err := c.Revoked(s, m)
	if err != nil {
		return err
	}
	s.CRLs = after.CRLs
	for _, cmd := range c.revocation() {
		object, detail := cmd.describe()
		s.record(m, Entry{Act: cmd.Kind(), Object: object, Result: Done, Detail: detail, Scope: s.scopeOf(cmd)})
	}
	return nil
}
