package people

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Everybody in the company can cause a refused login, so the audit log gets only the first of each subject in a period, and a bounded number.
const (
	refusalPeriod   = time.Hour
	maxRefusalNotes = 20 // on each node
)

// refusedSubjects are those whose refusal this node has recorded in the current period.
type refusedSubjects struct {
	mu       sync.Mutex
	since    time.Time
	subjects []string
}

// admit reports whether the refusal of a subject is to be recorded.
func (r *refusedSubjects) admit(subject string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now.Sub(r.since) >= refusalPeriod {
		r.since = now
		r.subjects = nil
	}
	if len(r.subjects) >= maxRefusalNotes || slices.Contains(r.subjects, subject) {
		return false
	}

	r.subjects = append(r.subjects, subject)
	return true
}

// noteRefusal records that a person whom the provider has logged in gets no session.
func (a *Accounts) noteRefusal(ctx context.Context, subject, object, detail string) {
	if a.refused.admit(subject, time.Now()) {
		a.h.Acts.Note(ctx, a.h.Self().Actor, model.NoteLoginRefused, object, model.Refused, acts.Clip(detail, model.MaxText))
	}
}

// CheckLocal refuses a company account, for the commands of a node that take a password.
func (a *Accounts) CheckLocal(name string) error {
	if a.h.State().Accounts[name].IsCompany() {
		return NoPassword(name)
	}
	return nil
}

// NoPassword returns the error of CheckLocal.
func NoPassword(name string) error {
	return acts.Refuse(`the account %q uses the company login, so it has no password: its owner can do this in WebConf, under "Your account"`, name)
}
