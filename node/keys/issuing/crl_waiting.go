package issuing

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// waitingRevocation is a revocation that was requested, and that programs do not know of yet.
type waitingRevocation struct {
	request string
	entry   model.Revocation
}

// waitingRevocations returns the open requests to revoke a certificate with the key of a list, with or without a new list.
func waitingRevocations(s *state.State, l model.CRL, now time.Time) (list []waitingRevocation) {
	for _, id := range slices.Sorted(maps.Keys(s.Approvals)) {
		a := s.Approvals[id]
		if a.Slot != l.Slot || a.StateAt(now) != model.ApprovalWaiting || !slices.Contains(rules.KeysOfRequest(a), l.Key) {
			continue
		}

		var entry model.Revocation
		switch cmd := commands.Requested(a).(type) {
		case *commands.RevokeCertificate:
			entry = cmd.Entry
		case *commands.BeginAct:
			entry = cmd.Revokes.Entry
		}

		done, revoked := l.Revocation(entry.Serial)
		if entry.Serial != "" && (!revoked || done.Reason != entry.Reason) {
			list = append(list, waitingRevocation{id, entry})
		}
	}
	return list
}

// withRequests marks the certificates whose revocation waits for approval, and puts them first. It adds those that are not recorded.
func withRequests(all []Issued, waiting []waitingRevocation) []Issued {
	for _, w := range waiting {
		c := Issued{Serial: w.entry.Serial, Subject: w.entry.Subject}
		if at := slices.IndexFunc(all, func(o Issued) bool { return o.Serial == c.Serial }); at >= 0 {
			c = all[at]
			all = slices.Delete(all, at, at+1)
		}

		c.Request = w.request
		all = slices.Insert(all, 0, c)
	}
	return all
}
