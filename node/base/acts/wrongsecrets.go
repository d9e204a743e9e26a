package acts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
)

// Each wrong secret gets an audit entry, up to a limit: strangers can send some kinds, and must not push other entries out of the log.
// Further ones are answered late and counted. The right secret is never delayed, so that guesses lock nobody out.
const (
	wrongSecretEntries = 10               // in a row, for each actor and kind of secret
	wrongSecretPeriod  = 10 * time.Minute // after which there is room for another entry, and the count is recorded
	wrongSecretDelay   = 500 * time.Millisecond
)

// A WrongSecret is an attempt with a secret that was not accepted. It must not contain the secret.
type WrongSecret struct {
	Actor  model.Actor // the node itself if a stranger has sent it
	Act    string      // one of model.NoteWrong…, or model.NoteDenied for a refusal that is limited in the same way
	Object string
	Detail string
}

type guesser struct {
	actor model.Actor
	act   string
}

// guesses tracks the wrong secrets of one kind from one actor.
type guesses struct {
	entries guess.Record // limits the rate of audit entries
	omitted int          // attempts without an entry since the last summary
	last    WrongSecret
}

// wrongSecrets decides which attempts are recorded.
type wrongSecrets struct {
	mu sync.Mutex
	by map[guesser]*guesses
}

// admit reports whether an attempt gets an entry of its own. Otherwise summarize is called later with the last attempt and the count.
func (l *wrongSecrets) admit(w WrongSecret, summarize func(last WrongSecret, count int)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	g := l.guessesOf(w)
	if g.takeEntry() {
		return true
	}

	if g.omitted, g.last = g.omitted+1, w; g.omitted == 1 {
		time.AfterFunc(wrongSecretPeriod, func() {
			l.report(g, summarize)
		})
	}

	return false
}

// spend counts an attempt that has got its entry in another way.
func (l *wrongSecrets) spend(w WrongSecret) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guessesOf(w).takeEntry()
}

// guessesOf returns the record that an attempt counts for. An account shares it with its API tokens. The caller holds l.mu.
func (l *wrongSecrets) guessesOf(w WrongSecret) *guesses {
	who := guesser{w.Actor.Owner(), w.Act}
	if l.by == nil {
		l.by = map[guesser]*guesses{}
	}
	if l.by[who] == nil {
		l.by[who] = new(guesses)
	}
	return l.by[who]
}

// takeEntry reports whether there is room for another audit entry, and uses that room.
func (g *guesses) takeEntry() bool {
	now := time.Now()
	if now.Before(g.entries.Until) {
		return false
	}
	g.entries = guess.Rule{Burst: wrongSecretEntries, Interval: wrongSecretPeriod}.Next(g.entries, now)
	return true
}

// report calls summarize if there are attempts that have not been reported.
func (l *wrongSecrets) report(g *guesses, summarize func(last WrongSecret, count int)) {
	l.mu.Lock()
	last := g.last
	count := g.omitted
	g.omitted = 0
	l.mu.Unlock()

	if count > 0 {
		summarize(last, count)
	}
}

// reportAll calls report for each actor and kind of secret, without waiting for the end of its period.
func (l *wrongSecrets) reportAll(summarize func(last WrongSecret, count int)) {
	l.mu.Lock()
	all := slices.Collect(maps.Values(l.by))
	l.mu.Unlock()

	for _, g := range all {
		l.report(g, summarize)
	}
}

// summary stands for count attempts, of which w is the last.
func (w WrongSecret) summary(count int) WrongSecret {
	w.Detail = fmt.Sprintf("%s within %.0f minutes; the last one: %s", Plural(count, "further attempt"), wrongSecretPeriod.Minutes(), w.Detail)
	return w
}

// RecordWrongSecret writes an attempt to the audit log, or counts and delays it.
func (a *Recorder) RecordWrongSecret(w WrongSecret) {
	if !a.wrong.admit(w, a.noteSummary) {
		time.Sleep(wrongSecretDelay)
		return
	}
	a.noteWrongSecret(w)
}

// noteSummary records the attempts that have got no entries of their own.
func (a *Recorder) noteSummary(last WrongSecret, count int) { a.noteWrongSecret(last.summary(count)) }

// keepWrongSecrets puts the counts that are only in memory into the outbox when the node stops. Its next start delivers them.
func (a *Recorder) keepWrongSecrets() {
	a.wrong.reportAll(func(last WrongSecret, count int) {
		w := last.summary(count)
		detail := "at " + time.Now().UTC().Format(time.RFC3339) + ", when the node stopped; " + w.Detail
		note := &commands.RecordNote{Actor: w.Actor, Act: w.Act, Object: Line(w.Object), Result: model.Refused, Detail: Line(detail)}
		_ = a.enqueue(outboxRecord{Note: note, Actor: a.h.Self().Actor}) // it logs a failure
	})
}

// RefuseCardAnswer records why the answer of a smart card was not accepted, and returns that as a refusal.
func (a *Recorder) RefuseCardAnswer(actor model.Actor, why error) error {
	a.RecordWrongSecret(WrongSecret{Actor: actor, Act: model.NoteWrongCard, Object: "node/" + a.h.Name(), Detail: why.Error()})
	return Refusing(why)
}

// noteWrongSecret does not use the request's context, which its sender could cancel.
func (a *Recorder) noteWrongSecret(w WrongSecret) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := a.Note(ctx, w.Actor, w.Act, w.Object, model.Refused, w.Detail); err != nil {
		a.h.Log.Error("a refused attempt was not recorded", "act", w.Act, "object", w.Object, "error", err)
	}
}
