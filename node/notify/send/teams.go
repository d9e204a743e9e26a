package send

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/notify"
)

// Teams takes about 28 KB in a post, and counts two bytes for a character. A workflow answers before it posts,
// so a card that is too large would be lost without an error.
var teamsFormat = format{body: teamsBody, maxMessages: 20, maxBytes: 12000}

type teamsPost struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string  `json:"contentType"`
	ContentURL  *string `json:"contentUrl"` // null, as documented
	Content     card    `json:"content"`
}

// A card is an Adaptive Card.
type card struct {
	Schema  string        `json:"$schema"`
	Type    string        `json:"type"`
	Version string        `json:"version"`
	Body    []cardElement `json:"body"`
}

type cardElement struct {
	Type      string       `json:"type"`
	Separator bool         `json:"separator,omitempty"`
	Inlines   []textRun    `json:"inlines,omitempty"`
	Actions   []cardAction `json:"actions,omitempty"`
}

// A textRun is the only text of a card in which Markdown has no effect.
type textRun struct {
	Type   string `json:"type"`
	Text   string `json:"text"`
	Weight string `json:"weight,omitempty"`
	Color  string `json:"color,omitempty"`
	Subtle bool   `json:"isSubtle,omitempty"`
}

type cardAction struct {
	Type  string `json:"type"`
	Title string `json:"title"`
	URL   string `json:"url"`
}

func teamsBody(_ string, messages []notify.Message, _ time.Time) ([]byte, error) {
	c := card{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2"}
	for i, m := range messages {
		head := paragraph(textRun{Text: headline(m), Weight: "bolder", Color: cardColor(m)})
		head.Separator = i > 0
		c.Body = append(c.Body, head)
		if remedy(m) != "" {
			c.Body = append(c.Body, paragraph(textRun{Text: remedy(m)}))
		}
		c.Body = append(c.Body, paragraph(textRun{Text: strings.Join(facts(m), " · "), Subtle: true}))
		if link(m) != "" {
			c.Body = append(c.Body, cardElement{Type: "ActionSet", Actions: []cardAction{{Type: "Action.OpenUrl", Title: "Open in Keyferry", URL: link(m)}}})
		}
	}

	return encode(teamsPost{Type: "message", Attachments: []teamsAttachment{{ContentType: "application/vnd.microsoft.card.adaptive", Content: c}}})
}

// cardFunctions are replaced by a date or time even in a textRun.
var cardFunctions = strings.NewReplacer("{{DATE(", "{{ DATE(", "{{TIME(", "{{ TIME(")

func paragraph(run textRun) cardElement {
	run.Text = cardFunctions.Replace(run.Text)
	run.Type = "TextRun"
	return cardElement{Type: "RichTextBlock", Inlines: []textRun{run}}
}

func cardColor(m notify.Message) string {
	switch {
	case m.Test || !m.Ended.IsZero():
		return ""
	case m.Severity == "bad":
		return "attention"
	case m.Severity == "warn":
		return "warning"
	}
	return ""
}
