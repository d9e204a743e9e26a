package hsmevents

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

const (
	// lookInterval is how often the modules are asked about their tokens while nothing changes.
	lookInterval = 15 * time.Second

	// confirmAfter is how long a token must stay in a condition before that is logged. A single answer proves nothing: a module leaves out
	// a token that it fails to read, and a network HSM reconnects.
	confirmAfter = 3 * time.Second

	// reopenWithin replaces confirmAfter for a token that its module still shows. It may only have closed its sessions.
	reopenWithin = 15 * time.Second

	// separateAfter is how long a token must work without its keys before an erasure counts as another event than their loss.
	separateAfter = 2 * lookInterval

	// lookTimeout limits the wait for one module.
	lookTimeout = 10 * time.Second
)

// A Token is what a node knows of one of its tokens without asking the module.
type Token struct {
	Slot           string // empty for the admin token
	Module, Serial string

	Expected bool // it should be connected. One that is not may be in a safe
	Absent   bool // the last attempt to open it has not found it
	Refuses  bool // it has refused the stored code
	Emptied  bool // it has lost all its keys, which has an audit entry of its own
}

// name identifies a token in the record.
func (t Token) name() string { return t.Slot + "/" + t.Module + "/" + t.Serial }

// A condition is what is wrong with a token. It is named by the act of its audit entry.
type condition string

const (
	sound    condition = ""
	gone     condition = model.NoteTokenGone
	erased   condition = model.NoteTokenErased
	failed   condition = model.NoteTokenError
	locked   condition = model.NoteTokenLocked
	refuses  condition = model.NoteTokenRefuses
	finalTry condition = model.NoteTokenFinalTry
)

// conditionWords complete a sentence whose subject is the token.
var conditionWords = map[condition]string{
	sound:    "works again",
	gone:     "is gone: its module does not show it",
	erased:   "was erased: it is not initialized, or has no authentication code",
	failed:   "reports an error state (CKF_ERROR_STATE), as after tampering or a failed self-test",
	locked:   "is locked after too many wrong authentication codes",
	refuses:  "refuses its stored authentication code: another program has changed the code, or has locked or erased the token",
	finalTry: "locks after one more wrong authentication code",
}

// follows reports whether a condition is only what remains of an earlier one, and so no new event.
func (c condition) follows(earlier condition) bool {
	return (c == refuses || c == finalTry) && (earlier == erased || earlier == locked || earlier == refuses)
}

// A tokenRecord is what the node stores about a token.
type tokenRecord struct {
	Condition condition `json:",omitempty"`
	HadCode   bool      `json:",omitempty"` // it has shown CKF_USER_PIN_INITIALIZED, which some modules never set
	Device    Device    `json:",omitzero"`
	Empty     time.Time `json:",omitzero"` // when it was first seen to work although it has lost all its keys
}

// explainedByLoss reports whether a condition that began at a time is part of the event in which the token has lost all its keys.
func (r tokenRecord) explainedByLoss(t Token, c condition, began time.Time) bool {
	separate := !r.Empty.IsZero() && began.Sub(r.Empty) >= separateAfter
	return t.Emptied && !separate && (c == erased || c == refuses)
}

// A suspicion is a change of a token's condition that is not confirmed yet.
type suspicion struct {
	condition condition
	since     time.Time
}

// checkTokens asks the modules about their tokens if that is due, and logs the changes that are confirmed.
func (w *Watcher) checkTokens(ctx context.Context, now time.Time) {
	tokens := w.tokens()
	routine := len(w.suspected) == 0 && slices.Equal(tokens, w.lookedAt)
	if routine && now.Sub(w.looked) < lookInterval {
		return
	}
	w.looked = now
	w.lookedAt = tokens

	earlier := w.suspected
	w.suspected = map[string]suspicion{}
	for _, mod := range w.modules() {
		own := slices.DeleteFunc(slices.Clone(tokens), func(t Token) bool { return t.Module != mod.Name() })
		if len(own) == 0 || mod.PID() == 0 {
			continue
		}

		info, err := w.ask(ctx, mod, own, routine)
		if err != nil { // a module that crashes or hangs has its own event
			continue
		}
		for _, t := range own {
			w.observe(t, info, earlier, now)
			w.tellMissing(t, info)
		}
	}

	// A token that was removed from its slot has an entry for that.
	used := map[string]bool{}
	for _, t := range tokens {
		used[t.name()] = true
	}
	for name := range w.rec.Tokens {
		if !used[name] {
			delete(w.rec.Tokens, name)
			w.unsaved = true
		}
	}
}

// ask describes the tokens of a module. If one seems to have gone, a new process is asked, because a module can give up a token that exists.
// A module that answers with an error shows no token, as when its network HSM is out of reach. Only a routine look may get an
// earlier answer, because that would confirm nothing.
func (w *Watcher) ask(ctx context.Context, mod Module, tokens []Token, routine bool) (hsm.Info, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	describe := mod.Info
	if routine {
		describe = mod.RecentInfo
	}

	info, err := describe(ctx)
	if code := hsm.CodeOf(err); code == hsm.Down || code == hsm.Timeout || (err != nil && ctx.Err() != nil) {
		return info, err
	}

	missed := func(t Token) bool {
		_, shown := find(info, t)
		return !shown && t.Expected && w.rec.Tokens[t.name()].Condition != gone
	}
	if !slices.ContainsFunc(tokens, missed) {
		return info, nil
	}

	fresh, err := mod.Fresh(ctx)
	if err != nil { // many modules do not start without their device
		return info, nil
	}
	return fresh, nil
}

// find returns a token as its module shows it. That may be a token with its serial number that is no longer initialized.
func find(info hsm.Info, t Token) (shown hsm.TokenInfo, found bool) {
	number, _, _ := strings.Cut(t.Serial, ":") // see hsm.Address
	for _, i := range info.Tokens {
		if i.Initialized && i.Serial == t.Serial {
			return i, true
		}
		if !i.Initialized && number != "" && i.Number == number { // free slots often have no number
			shown = i
			found = true
		}
	}
	return shown, found
}

// conditionOf returns the gravest condition of a token. That of a token which was put away stays as it was.
func conditionOf(t Token, rec tokenRecord, shown hsm.TokenInfo, found bool) condition {
	switch {
	case shown.ErrorState:
		return failed
	case found && (!shown.Initialized || (rec.HadCode && !shown.CodeSet)):
		return erased
	case t.Expected && (!found || t.Absent):
		return gone
	case !found:
		return rec.Condition
	case shown.CodeLocked:
		return locked
	case t.Refuses:
		return refuses
	case shown.CodeFinalTry:
		return finalTry
	}
	return sound
}

// observe compares a token with its record. earlier has the suspicions of the last look.
func (w *Watcher) observe(t Token, info hsm.Info, earlier map[string]suspicion, now time.Time) {
	name := t.name()
	rec := w.rec.Tokens[name]
	shown, found := find(info, t)
	if shown.Initialized && shown.CodeSet && !rec.HadCode {
		rec.HadCode = true
		w.rec.Tokens[name] = rec
		w.unsaved = true
	}

	if d := deviceOf(shown); shown.Initialized && d != rec.Device {
		rec.Device = d
		w.rec.Tokens[name] = rec
		w.unsaved = true
	}

	c := conditionOf(t, rec, shown, found)
	empty := rec.Empty
	if !t.Emptied {
		empty = time.Time{}
	} else if empty.IsZero() && found && c == sound {
		empty = now
	}
	if !empty.Equal(rec.Empty) {
		rec.Empty = empty
		w.rec.Tokens[name] = rec
		w.unsaved = true
	}

	if c == rec.Condition || c.follows(rec.Condition) {
		return
	}

	s, suspected := earlier[name]
	if !suspected || s.condition != c {
		s = suspicion{c, now}
	}
	wait := confirmAfter
	if c == gone && found {
		wait = reopenWithin
	}
	if now.Sub(s.since) < wait {
		w.suspected[name] = s
		return
	}

	rec.Condition = c
	w.rec.Tokens[name] = rec
	w.unsaved = true
	if !rec.explainedByLoss(t, c, s.since) {
		w.noteToken(t, c, now)
	}
}

// tellMissing calls Missing. A token that is shown again is not missing, even while its condition lasts, which can depend on that answer.
func (w *Watcher) tellMissing(t Token, info hsm.Info) {
	if w.Missing == nil {
		return
	}
	_, found := find(info, t)
	w.Missing(t, t.Expected && !found && w.rec.Tokens[t.name()].Condition == gone)
}

// noteToken queues the entry for the new condition of a token.
func (w *Watcher) noteToken(t Token, c condition, now time.Time) {
	object := "slot/" + t.Slot
	noun := "token"
	if t.Slot == "" {
		object = "node/" + w.h.Name()
		noun = "admin token"
	}

	detail := fmt.Sprintf("%s %s of node/%s, in module %s, %s", noun, t.Serial, w.h.Name(), t.Module, conditionWords[c])
	if c == sound {
		w.note(now, model.NoteTokenWorks, object, model.Done, detail)
		return
	}
	w.note(now, string(c), object, model.Failed, detail)
}
