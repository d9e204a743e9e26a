package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func applyKeepCertificate(c *commands.KeepCertificate, s *state.State, m model.Meta) (err error) {
	r := c.Record
	act, found := s.Recording(m.Node, r)
	if !found {
		return model.Refuse("record-without-action", m.Node, r.Slot)
	}
	if d, ordered := s.Destruction(r.Slot, r.Key); ordered && d.DeletedOn == "" {
		return model.Refuse("being-destroyed", model.Clip(r.Key), r.Slot)
	}
	if r.As == model.KeptCurrent && !s.Certificates.Fits(r) {
		return model.Errorf(model.Full, "the cluster has no room for more certificates of tokens that cannot store them: destroy keys that are no longer used")
	}

	r.Node = m.Node
	if r.By == "" || r.Time.After(m.Time) {
		r.Time = m.Time
		r.By = act.Actor.String()
		if other, found := s.Certificates.ConcurrentRenewal(r); found {
			return model.Refuse("replaced-elsewhere", other.Node)
		}
	}

	if kind, changes := s.CertifiedPurpose(m.Node, r.Slot, r.Key); changes && r.As == model.KeptPurpose {
		setPurposes(s, r.Slot, map[string]string{r.Key: state.HeldUse(kind)})
	}

	if r.Evictable = s.SurplusOfClient(r); r.Evictable {
		r.As = model.KeptRemoved
		s.Certificates, err = s.Certificates.WithRemoved(r)
		return err
	}
	s.Certificates = state.TrimmedRecords(s.Certificates.With(r), s)
	return nil
}

// forgetCertificates removes the records of a key that is destroyed.
func forgetCertificates(s *state.State, slot, fp string) {
	s.Certificates = s.Certificates.Without(func(r model.CertificateRecord) bool { return r.Slot == slot && r.Key == fp })
}

// keepRemoved records the certificate that an order takes from its key.
func keepRemoved(s *state.State, c *commands.OrderCertificate, act model.Act, m model.Meta) (err error) {
	if d, ordered := s.Destruction(c.Slot, c.Order.Key); c.Keep == nil || (ordered && d.DeletedOn == "") {
		return nil
	}
	r := c.Keep.Record(c.Slot, c.Order.Key, act.Actor, m.Time)
	inv := s.Keys[c.Slot][m.Node]
	r.Evictable = inv.FromClient(inv.List().Get(r.Key), c.SHA256)
	r.Node = m.Node
	s.Certificates, err = s.Certificates.WithRemoved(r)
	return err
}
