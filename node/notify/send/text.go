package send

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/notify"
)

// Limits in bytes for the displayed parts of a message. With them, any one message fits into a chat post.
const (
	maxName = 100
	maxText = 1000
	maxLink = 500
)

// line returns s as one line of at most limit bytes, so that a name cannot pose as a header or as another message, or
// reverse the text after it.
func line(s string, limit int) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, s)
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > limit {
		return text.Clip(s, limit-len("..."), "...")
	}
	return s
}

// state returns the word that precedes the text of a message.
func state(m notify.Message) string {
	switch {
	case m.Test:
		return "Test"
	case !m.Ended.IsZero():
		return "Ended"
	case m.Severity == "bad":
		return "Urgent"
	case m.Severity == "warn":
		return "Warning"
	}
	return "Note"
}

func headline(m notify.Message) string { return state(m) + ": " + line(m.Text, maxText) }

// remedy returns "" for a problem that has ended.
func remedy(m notify.Message) string {
	if !m.Ended.IsZero() {
		return ""
	}
	return line(m.Remedy, maxText)
}

// link returns the message's URL, or "" if it cannot be shown unchanged.
func link(m notify.Message) string {
	if !strings.HasPrefix(m.URL, "https://") || m.URL != line(m.URL, maxLink) || strings.ContainsAny(m.URL, " <>|") {
		return ""
	}
	return m.URL
}

// facts returns the place and times of a message, each as "Name: value".
func facts(m notify.Message) []string {
	var list []string
	for _, f := range [][2]string{{"Cluster", m.Cluster}, {"Node", m.Node}, {"Began", formatTime(m.Began)}, {"Ended", formatTime(m.Ended)},
		{"Sent by", m.Sender}, {"ID", m.ID}} {
		if f[1] != "" {
			list = append(list, f[0]+": "+line(f[1], maxName))
		}
	}
	return list
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}

// urgentFirst orders a copy of the messages. The end of a problem stays before its next beginning, because those
// with the same ID are ranked together.
func urgentFirst(messages []notify.Message) []notify.Message {
	rank := map[string]int{}
	for _, m := range messages {
		rank[m.ID] = max(rank[m.ID], urgency(m))
	}
	return slices.SortedStableFunc(slices.Values(messages), func(a, b notify.Message) int { return rank[b.ID] - rank[a.ID] })
}

func urgency(m notify.Message) int {
	if !m.Ended.IsZero() {
		return 0
	}
	return 2 + slices.Index([]string{"info", "warn", "bad"}, m.Severity)
}

// summary returns one line for the messages, which names the most urgent one.
func summary(messages []notify.Message) string {
	first := slices.MaxFunc(messages, func(a, b notify.Message) int { return urgency(a) - urgency(b) })
	text := "[" + line("Keyferry "+first.Cluster, 50) + "] " + line(headline(first), 150)
	if len(messages) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(messages)-1)
	}
	return text
}
