package rules

import (
	"cmp"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A Handout is something that a person has set up for later use. It lasts only while its author could set it up again. Otherwise people
// could keep a right beyond its end, by preparing its use.
type Handout struct {
	Kind   model.Credential // model.Invitations, EnrollmentCodes, ExportsOfKeys or PendingRequests
	ID     string           // its key in State.Invites, Clients, Exports or Approvals
	Author model.Actor

	needs model.Permission // empty for a request, whose command says what it needs
	slot  string
}

// Handouts lists what can still be used at a time, in a fixed order. That includes the request of a running act, which waits again if the
// act is refused.
func Handouts(s *state.State, now time.Time) (list []Handout) {
	for _, hash := range cow.SortedKeys(s.Invites) {
		if i := s.Invites[hash]; i.Open() && now.Before(i.Expires) {
			list = append(list, Handout{Kind: model.Invitations, ID: hash, Author: model.By(i.By), needs: model.MayManageNodes})
		}
	}

	for _, name := range cow.SortedKeys(s.Clients) {
		if c := s.Clients[name]; c.Code.Works(now) {
			author := model.By(cmp.Or(c.Code.By, c.By))
			list = append(list, Handout{Kind: model.EnrollmentCodes, ID: name, Author: author, needs: model.MayManageKeys, slot: c.Slot})
		}
	}

	for _, name := range cow.SortedKeys(s.Exports) {
		if e := s.Exports[name]; now.Before(e.Until) {
			list = append(list, Handout{Kind: model.ExportsOfKeys, ID: name, Author: model.By(e.By), needs: model.MayManageCodes, slot: e.Slot})
		}
	}

	for _, id := range cow.SortedKeys(s.Approvals) {
		if a := s.Approvals[id]; a.StateAt(now) == model.ApprovalWaiting || a.Running != "" {
			list = append(list, Handout{Kind: model.PendingRequests, ID: id, Author: a.Asker})
		}
	}

	return list
}

// Permitted reports whether the author of a handout other than a request still has the permission that it takes.
func (h Handout) Permitted(s *state.State) bool {
	if h.Author.Kind != model.ByAccount { // the command line loses no permission
		return true
	}
	return s.AccountMay(h.Author.Name, h.needs, h.slot)
}
