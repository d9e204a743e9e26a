package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetCRL(c *commands.SetCRL, s *state.State) error {
	l, err := s.CRLOf(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}

	if !l.Settings.On {
		l.NoEarlier = c.BeganHere
	}

	if c.Settings.On {
		l.Settings = c.Settings
		l.DaysChosen = l.DaysChosen || c.DaysChosen
		l.Issuer = c.Issuer
		l.PublicKey = c.PublicKey
	} else {
		l.Paused = l.Paused || l.Started()
		l.Settings.On = false
	}

	s.CRLs = cow.With(s.CRLs, l.Key, l)
	return nil
}

func applyRevokeCertificate(c *commands.RevokeCertificate, s *state.State, m model.Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}

	at, revoked := l.Search(c.Entry.Serial)
	l.Revocations = slices.Clone(l.Revocations)
	l.Version = s.Index
	if !revoked {
		l.Revocations = slices.Insert(l.Revocations, at, model.Revocation{Issuer: c.Entry.Issuer, Serial: c.Entry.Serial, Time: m.Time.Truncate(time.Second)})
	}

	r := &l.Revocations[at]
	r.Reason = c.Entry.Reason
	r.Subject = cmp.Or(c.Entry.Subject, r.Subject)
	r.Compromised = cmp.Or(r.Compromised, c.Entry.Compromised)
	r.By = m.Actor.String()
	r.Version = s.Index
	s.CRLs = cow.With(s.CRLs, l.Key, l)
	return nil
}

func applyConfirmCRL(c *commands.ConfirmCRL, s *state.State, m model.Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}

	l.NoEarlier = s.Protocol() >= model.ProtocolCRLDefaults
	s.CRLs = cow.With(s.CRLs, l.Key, s.ConfirmedCRL(l, m.Time))
	return nil
}

// doubtFirstCRLs records that a program has got some keys. It may sign their lists, so a first one needs an import or a confirmation again.
func doubtFirstCRLs(s *state.State, got func(key string) bool) {
	for key, l := range s.CRLs {
		if l.NoEarlier && len(l.Current.DER) == 0 && got(key) {
			l.NoEarlier = false
			s.CRLs = cow.With(s.CRLs, key, l)
		}
	}
}
