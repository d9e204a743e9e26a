package restoreflow

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// This file counts the requests that the holders of smart cards have to answer, and keeps that number low. A request opens one key domain
// or one file, in the HSM of one node.

// A cardRequest is a request for cards that a plan expects on this node.
type cardRequest struct {
	lock      []byte
	purpose   string
	elsewhere int  // how many tokens of other nodes need such a request too
	late      bool // it is not needed if its slot is ready as early as the others of its file
}

type cardRequests []cardRequest

func (l *cardRequests) add(q cardRequest) {
	if !slices.ContainsFunc(*l, func(other cardRequest) bool { return other.purpose == q.purpose && bytes.Equal(other.lock, q.lock) }) {
		*l = append(*l, q)
	}
}

// addDomain adds the requests that bring a new token into the key domain of a slot.
func (l *cardRequests) addDomain(b model.Backup, slot model.Slot) {
	d := slot.Domain
	if d.ID == "" {
		return
	}

	if d.Sealed.Cards && !d.Opens(b) {
		l.add(cardRequest{lock: d.Sealed.Lock, purpose: "to relock the key domain of slot " + slot.Label})
	}
	if b.Cards.Need > 0 {
		l.add(cardRequest{lock: b.Cards.Lock, purpose: "to join the key domain of slot " + slot.Label, elsewhere: max(0, len(slot.Seats)-1)})
	}
}

// addKeys adds the request for the keys of a slot in a file. The slots that are not late share one.
func (l *cardRequests) addKeys(from *file, label string, late bool) {
	if from.Level != backup.LevelCards {
		return
	}

	purpose := "to open " + from.FileName()
	if late {
		purpose += " for slot " + label
	}
	l.add(cardRequest{lock: from.Lock, purpose: purpose, late: late})
}

// isLate reports whether the token of a slot can still wait for people when the other tokens get their keys.
func isLate(lost *state.State, slot model.Slot, was model.Vacancy, kept bool) bool {
	if kept {
		return was.Guarded()
	}
	return was.Mode == model.Shared || lost.Covers(slot.Label, "slot.create")
}

// sentences says for each group of holders how often they are needed. holders names those of a lock, or returns "".
func (l cardRequests) sentences(holders func(lock []byte) string) (list []string) {
	var groups []string
	byGroup := map[string]cardRequests{}
	byLock := map[string]string{}
	for _, q := range l {
		group, named := byLock[string(q.lock)]
		if !named {
			group = holders(q.lock)
			byLock[string(q.lock)] = group
		}

		if group != "" && !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
		byGroup[group] = append(byGroup[group], q)
	}

	for _, group := range groups {
		list = append(list, group+". "+byGroup[group].howOften())
	}
	return list
}

// howOften counts and lists the requests, without a final period.
func (l cardRequests) howOften() string {
	var purposes []string
	elsewhere := 0
	for _, q := range l {
		purposes = append(purposes, q.purpose)
		elsewhere += q.elsewhere
	}
	slices.Sort(purposes)

	count := text.Plural(len(l), "request")
	if len(l) > 1 && slices.ContainsFunc(l, func(q cardRequest) bool { return q.late }) {
		count = "up to " + count
	}

	said := fmt.Sprintf("They answer %s on this node: %s", count, strings.Join(purposes, "; "))
	if elsewhere > 0 {
		said += fmt.Sprintf(". On the other nodes they answer %d more, one for each new token that joins a key domain", elsewhere)
	}
	return said
}

// awaitNewTokens holds back the requests for cards while a person has yet to choose the code of a new token. Creating that token restarts
// the module, which forgets the answers, and its keys would need another request for the same file.
func (r *round) awaitNewTokens(steps []Step) {
	if !slices.ContainsFunc(steps, func(s Step) bool { return s.Need == NewCode }) {
		return
	}

	for i, s := range steps {
		if s.State == Pending && r.needsCards(s) && !r.open.covers(s) {
			steps[i].State = Waiting
			steps[i].Need = Cards
			steps[i].Text = s.Text + " The smart cards are asked once all new tokens have their codes."
		}
	}
}

// needsCards reports whether a step opens a backup key that smart cards protect.
func (r *round) needsCards(s Step) bool {
	switch s.Action {
	case Relock:
		return r.s.Slots[s.Slot].Domain.Sealed.Cards
	case Join:
		return r.s.Backup.Cards.Need > 0
	case Import:
		return s.from != nil && s.from.Level == backup.LevelCards
	}
	return false
}
