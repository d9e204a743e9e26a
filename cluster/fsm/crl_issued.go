package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file records the certificates that CA keys have issued, so that people can revoke one without having its file.

func applyRecordIssued(c *commands.RecordIssued, s *state.State, m model.Meta) error {
	r := c.Certificate
	if _, found := s.Recording(m.Node, model.CertificateRecord{Slot: r.Slot, As: model.KeptIssued}); !found {
		return model.Refuse("record-without-action", m.Node, r.Slot)
	}

	list := slices.DeleteFunc(slices.Clone(s.Issued), func(o model.IssuedCertificate) bool { // a renewal can keep its serial number
		return o.Key == r.Key && o.Serial == r.Serial
	})

	// If the list is full, the certificate that expires first is dropped. The certificates of CAs that are still valid go last.
	if len(list) >= model.MaxIssued {
		first := 0
		for i, o := range list {
			if kept, firstKept := o.ValidCA(m.Time), list[first].ValidCA(m.Time); (firstKept && !kept) || (kept == firstKept && o.Until.Before(list[first].Until)) {
				first = i
			}
		}
		list = slices.Delete(list, first, first+1)
	}

	r.Time = m.Time
	s.Issued = append(list, r)
	return nil
}
