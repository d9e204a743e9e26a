package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// The act that signs a list can first revoke a certificate, and even switch the key's lists on. So a person needs one request for
// approval instead of several.

// RevokedByAct returns a copy of s in which the act's revocation is applied. It returns an error unless the actor may revoke, and may then
// sign a list.
func RevokedByAct(c *commands.BeginAct, s *state.State, m model.Meta) (*state.State, error) {
	after := *s
	fp := c.KeyChange().Key
	if c.Act != model.ActSignCRL {
		return nil, model.Refuse("record-without-action", m.Node, c.Slot)
	}
	if c.Revokes.Days != 0 && s.CRLs[fp].Settings.On { // a late approval must not replace the settings
		return nil, model.Refuse("crl-changed")
	}

	for _, cmd := range c.Revocation() {
		if err := authorize(&after, cmd, m); err != nil {
			return nil, err
		}
		if err := apply(cmd, &after, m); err != nil {
			return nil, err
		}
	}

	_, err := after.SignableCRL(c.Slot, fp, m.Actor)
	return &after, err
}

// revokeInAct applies the revocation of an act, and records it as if it had been sent alone.
func revokeInAct(c *commands.BeginAct, s *state.State, m model.Meta) error {
	if c.Revokes == (model.ActRevocation{}) {
		return nil
	}
	after, err := RevokedByAct(c, s, m)
	if err != nil {
		return err
	}
	s.CRLs = after.CRLs
	for _, cmd := range c.Revocation() {
		object, detail := cmd.Describe()
		trail.Record(s, m, model.Entry{Act: cmd.Kind(), Object: object, Result: model.Done, Detail: detail, Scope: rules.ScopeOf(s, cmd)})
	}
	return nil
}
