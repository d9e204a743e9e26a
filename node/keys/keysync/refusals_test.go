package keysync

import (
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestRefusalsAreBounded: the same package is told once a day, and somebody with 10,000 files fills no trail.
func TestRefusalsAreBounded(t *testing.T) {
	r := &refusalLimiter{audited: map[refusalKey]time.Time{}, spans: map[model.Actor]refusalWindow{}}
	mallory := model.Actor{Kind: model.ByAccount, Name: "mallory"}
	anna := model.Actor{Kind: model.ByAccount, Name: "anna"}
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	one := refusalKey{mallory, "digest", syncpkg.ErrSignature}
	if l := r.add(one, now); l != (auditDecision{entry: true}) {
		t.Errorf("the first: %+v", l)
	}

	for _, c := range []struct {
		what string
		p    refusalKey
		at   time.Duration
		want auditDecision
	}{
		{"the same again", one, time.Minute, auditDecision{}},
		{"for another reason", refusalKey{mallory, "digest", syncpkg.ErrExpired}, time.Minute, auditDecision{entry: true}},
		{"by another person", refusalKey{anna, "digest", syncpkg.ErrSignature}, time.Minute, auditDecision{entry: true}},
		{"the same in the evening", one, 23 * time.Hour, auditDecision{}},
		{"the same the next day", one, 24 * time.Hour, auditDecision{entry: true}},
	} {
		if l := r.add(c.p, now.Add(c.at)); l != c.want {
			t.Errorf("%s: %+v", c.what, l)
		}
	}

	now = now.AddDate(0, 0, 7)
	entries := 0
	lasts := 0
	for i := range 10_000 {
		l := r.add(refusalKey{mallory, fmt.Sprint(i), syncpkg.ErrMalformed}, now.Add(time.Duration(i)*time.Millisecond))
		if l.entry {
			entries++
		}
		if l.last {
			lasts++
		}
	}

	if entries != maxRefusalEntries || lasts != 1 || len(r.audited) != maxRefusalEntries {
		t.Errorf("%d entries, %d of them the last, %d remembered", entries, lasts, len(r.audited))
	}
	if l := r.add(refusalKey{anna, "another", syncpkg.ErrMalformed}, now); l != (auditDecision{entry: true}) {
		t.Errorf("somebody else meanwhile: %+v", l)
	}
	if l := r.add(refusalKey{mallory, "x", syncpkg.ErrMalformed}, now.Add(refusedSpan)); l != (auditDecision{entry: true, before: 10_000 - maxRefusalEntries}) {
		t.Errorf("an hour later: %+v", l)
	}
}
