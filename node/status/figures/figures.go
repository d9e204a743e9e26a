// Package figures counts the nodes, slots, keys and backups of a cluster, and words the counts and the verdict on them. The overview, the
// lists and "keyferry status" show these words, and count nothing themselves. The parts of a figure add up to its total. A tone is "ok"
// only for what was verified in a current state, by a current comparison.
package figures

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// Tones, the worst first.
const (
	bad  = words.Bad
	warn = words.Warn
	mute = words.Mute // unknown, or not applicable
	ok   = words.OK
)

// Severity orders tones. It is highest for the worst.
func Severity(tone string) int { return slices.Index([]string{ok, mute, warn, bad}, tone) }

// Worse returns the worse of two tones.
func Worse(a, b string) string {
	if Severity(b) > Severity(a) {
		return b
	}
	return a
}

// Mark returns a mark with the usual icon of its tone.
func Mark(tone, word string) words.Mark {
	return words.Mark{Tone: tone, Icon: map[string]string{ok: "ok", mute: "unknown", warn: "warn", bad: "alert"}[tone], Word: word}
}

// Neutral marks a state that is intended, but not verified.
func Neutral(word string) words.Mark { return words.Mark{Tone: mute, Icon: "info", Word: word} }

// A Figure is one count, with a mark whose word qualifies it.
type Figure struct {
	Count int
	Unit  string // follows the count, such as "of 3 online" or "keys"; empty if there is nothing to count
	Mark  words.Mark

	Parts []situation.Part // if the count is a total that falls into states: those states, which the mark names
}

// Text returns the figure as one line, such as "3 of 3 online. All healthy" or "1 key in a closed slot".
func (f Figure) Text() string {
	switch {
	case f.Unit == "":
		return f.Mark.Word
	case len(f.Parts) == 0:
		return fmt.Sprintf("%d %s. %s", f.Count, f.Unit, f.Mark.Word)
	case len(f.Parts) == 1:
		return fmt.Sprintf("%d %s %s", f.Count, f.Unit, strings.ToLower(f.Mark.Word[:1])+f.Mark.Word[1:])
	}
	return fmt.Sprintf("%d %s: %s", f.Count, f.Unit, f.Mark.Word)
}

// fraction returns a figure such as "2 of 3 online".
func fraction(count, total int, state string, m words.Mark) Figure {
	return Figure{Count: count, Unit: fmt.Sprintf("of %d %s", total, state), Mark: m}
}

// breakdown returns the total of some parts, such as "8 keys", with the parts in its mark. A fraction would make those that are only closed
// or out of reach look lost.
func breakdown(noun, tone string, parts []situation.Part) Figure {
	f := Figure{Unit: noun, Parts: parts, Mark: Mark(tone, listParts(parts))}
	for _, p := range parts {
		f.Count += p.Count
	}

	if f.Count != 1 {
		f.Unit += "s"
	}
	if len(parts) == 1 {
		f.Mark.Word = capital(parts[0].State)
	}
	return f
}

func listParts(parts []situation.Part) string {
	var list []string
	for _, p := range parts {
		list = append(list, p.String())
	}
	return strings.Join(list, ", ")
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// unlessStale turns a figure gray that is good only according to old data.
func unlessStale(v *situation.Situation, f Figure) Figure {
	if f.Mark.Tone == ok && !v.Verified() {
		f.Mark = Mark(mute, "May be outdated")
	}
	return f
}

// A Cluster has the figures of the whole cluster.
type Cluster struct {
	Inventory
	Nodes   []Node // those in trouble first
	Backups Backups

	Ceremony *situation.Ceremony // of an offline machine

	Verdict words.Mark // its word is one or two sentences
}

// Of computes the figures of a situation with its alerts.
func Of(v *situation.Situation, alerts []situation.Alert) *Cluster {
	c := &Cluster{Inventory: InventoryOf(v), Backups: backupsOf(v, alerts), Ceremony: v.Ceremony()}
	c.Nodes = c.nodes(alerts)
	c.Verdict = c.verdict(alerts)
	return c
}
