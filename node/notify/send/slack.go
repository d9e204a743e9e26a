package send

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/notify"
)

// Slack takes 50 blocks in a post, of which a message needs two, and 3000 characters in a text.
const maxSlackText = 3000

var slackFormat = format{body: slackBody, maxMessages: 25, maxBytes: 12000, codes: []string{
	"action_prohibited", "channel_is_archived", "channel_not_found", "invalid_blocks", "invalid_payload", "invalid_token",
	"no_active_hooks", "no_service", "no_service_id", "no_team", "no_text", "posting_to_general_channel_denied", "team_disabled",
}}

type slackPost struct {
	Text        string       `json:"text"` // for push notifications
	Markdown    bool         `json:"mrkdwn"`
	UnfurlLinks bool         `json:"unfurl_links"`
	Blocks      []slackBlock `json:"blocks"`
}

type slackBlock struct {
	Type     string      `json:"type"`
	Text     slackText   `json:"text,omitzero"`
	Elements []slackText `json:"elements,omitempty"`
}

type slackText struct {
	Type     string `json:"type"`
	Text     string `json:"text"`
	Emoji    *bool  `json:"emoji,omitempty"`    // plain_text only
	Verbatim bool   `json:"verbatim,omitempty"` // mrkdwn only
}

func slackBody(_ string, messages []notify.Message, _ time.Time) ([]byte, error) {
	post := slackPost{Text: slackEscape(summary(messages))}
	for _, m := range messages {
		about := []slackText{slackPlain(strings.Join(facts(m), " · "))}
		if link(m) != "" {
			about = append(about, slackText{Type: "mrkdwn", Text: "<" + slackEscape(link(m)) + "|Open in Keyferry>", Verbatim: true})
		}
		post.Blocks = append(post.Blocks,
			slackBlock{Type: "section", Text: slackPlain(strings.TrimSpace(headline(m) + "\n" + remedy(m)))},
			slackBlock{Type: "context", Elements: about})
	}
	return encode(post)
}

// slackPlain returns text in which Slack interprets no formatting, links, mentions or emoji.
func slackPlain(s string) slackText {
	return slackText{Type: "plain_text", Text: slackEscape(s), Emoji: new(false)}
}

var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackEscape shortens the result if it must, but never inside an escape.
func slackEscape(s string) string {
	s = slackEscapes.Replace(s)
	if len(s) <= maxSlackText {
		return s
	}
	s = strings.ToValidUTF8(s[:maxSlackText-len("...")], "")
	if i := strings.LastIndexByte(s, '&'); i > strings.LastIndexByte(s, ';') {
		s = s[:i]
	}
	return s + "..."
}
