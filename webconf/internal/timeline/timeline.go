// Package timeline shows what expires when: certificates, CRLs, clients, API tokens and node identities. Its size does not depend on their number.
package timeline

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Timeline has a lane for each kind of thing that the user sees.
type Timeline struct {
	Lanes     []*Lane
	Upcoming  []Item // what expires next, without what is renewed automatically
	Automatic bool   // a dot stands for what is renewed automatically
	Unknown   int    // certificates whose expiry is not known

	now time.Time
}

const maxUpcoming = 10

// An Item is something that expires.
type Item struct {
	Kind      string // such as "CRL"
	Name      string
	Ends      time.Time
	Tone      string // a class of the stylesheet
	Automatic bool   // it is renewed automatically, and that is not overdue

	path        string
	certificate *register.Certificate // instead of path, which would be computed for thousands
}

// A Lane holds the items of one kind.
type Lane struct {
	Title, Path string
	Total       int
	Next        Item                  // the first that is to be renewed; if there is none, an automatic one or the last that has expired
	Counts      [len(periods) + 2]int // the expired, those of each period, and the later ones
	Dots        []Dot

	bins [laterBin + 1]bin
}

// Expired returns the number of items that have expired.
func (l *Lane) Expired() int { return l.Counts[0] }

// ExpiredTone returns how much that matters.
func (l *Lane) ExpiredTone() string { return l.bins[expiredBin].tone }

// A Dot stands for the items of a lane that expire at about the same time.
type Dot struct {
	X      string
	Radius int
	Class  string
	Title  string
}

type bin struct {
	count, automatic int
	sum              float64 // of the positions
	tone             string  // the worst
	first            Item
	last             time.Time
}

const calm = "info"

var tones = []string{words.Mute, calm, words.Warn, words.Bad}

func (t *Timeline) add(l *Lane, item Item) {
	at, x := place(item.Ends.Sub(t.now))
	b := &l.bins[at]
	if b.count == 0 || item.Ends.Before(b.first.Ends) {
		b.first = item
	}
	if item.Ends.After(b.last) {
		b.last = item.Ends
	}
	if slices.Index(tones, item.Tone) > slices.Index(tones, b.tone) {
		b.tone = item.Tone
	}
	if item.Automatic {
		b.automatic++
	}
	b.count++
	b.sum += x

	if l.Total == 0 || t.precedes(item, l.Next) {
		l.Next = item
	}
	l.Total++
	l.Counts[column(at)]++
	if at != expiredBin && !item.Automatic {
		t.addUpcoming(item)
	}
}

// precedes reports whether a is a better Lane.Next than b.
func (t *Timeline) precedes(a, b Item) bool {
	expired := !a.Ends.After(t.now)
	switch {
	case expired != !b.Ends.After(t.now):
		return !expired
	case expired:
		return a.Ends.After(b.Ends)
	case a.Automatic != b.Automatic:
		return b.Automatic
	}
	return a.Ends.Before(b.Ends)
}

func (t *Timeline) addUpcoming(item Item) {
	at := len(t.Upcoming)
	for at > 0 && item.Ends.Before(t.Upcoming[at-1].Ends) {
		at--
	}
	if at < maxUpcoming {
		t.Upcoming = slices.Insert(t.Upcoming[:min(len(t.Upcoming), maxUpcoming-1)], at, item)
	}
}

// finish draws the lanes, and drops the empty ones.
func (t *Timeline) finish() {
	t.Lanes = slices.DeleteFunc(t.Lanes, func(l *Lane) bool { return l.Total == 0 })
	for _, l := range t.Lanes {
		for _, b := range slices.Backward(l.bins[:]) { // earlier dots lie on top
			if b.count > 0 {
				l.Dots = append(l.Dots, b.dot())
				t.Automatic = t.Automatic || b.automatic == b.count
			}
		}
	}
}

func (b bin) dot() Dot {
	const smallest, largest = 5, 11
	first := b.first.Ends.UTC().Format(time.DateOnly)
	d := Dot{X: percent(b.sum / float64(b.count)), Radius: smallest, Class: b.tone, Title: b.first.Name + ": " + first}

	if b.count > 1 {
		d.Radius = min(smallest+1+int(1.5*math.Log10(float64(b.count))), largest)
		d.Class += " many"
		d.Title = fmt.Sprintf("%s and %d more: %s", b.first.Name, b.count-1, first)
	}
	if last := b.last.UTC().Format(time.DateOnly); last != first {
		d.Title += " to " + last
	}
	if b.automatic == b.count {
		d.Class += " automatic"
		d.Title += ", renewed automatically"
	}
	return d
}
