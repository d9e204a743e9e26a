package send

import (
	"time"

	"github.com/keyferry/keyferry/internal/status/notify"
)

var jsonFormat = format{body: jsonBody}

// A jsonCall is described in docs/guides/notification-recipients.md. Fields may be added, but not changed or removed.
type jsonCall struct {
	Version   int           `json:"version"`
	Recipient string        `json:"recipient"`
	Sent      time.Time     `json:"sent"`
	Messages  []jsonMessage `json:"messages"`
}

type jsonMessage struct {
	ID       string    `json:"id"`
	State    string    `json:"state"`
	Kind     string    `json:"kind"`
	Severity string    `json:"severity"`
	Cluster  string    `json:"cluster"`
	Node     string    `json:"node"`
	Subject  string    `json:"subject"`
	Text     string    `json:"text"`
	Remedy   string    `json:"remedy"`
	URL      string    `json:"url"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`
	Sender   string    `json:"sender"`
	Test     bool      `json:"test"`
}

func jsonBody(recipient string, messages []notify.Message, now time.Time) ([]byte, error) {
	call := jsonCall{Version: 1, Recipient: recipient, Sent: seconds(now)}
	for _, m := range messages {
		state := "open"
		if !m.Ended.IsZero() {
			state, m.Text, m.Remedy = "ended", headline(m), "" // for programs that only pass on the text
		}
		call.Messages = append(call.Messages, jsonMessage{ID: m.ID, State: state, Kind: m.Kind, Severity: m.Severity, Cluster: m.Cluster, Node: m.Node,
			Subject: m.Subject, Text: m.Text, Remedy: m.Remedy, URL: m.URL, Began: seconds(m.Began), Ended: seconds(m.Ended), Sender: m.Sender, Test: m.Test})
	}
	return encode(call)
}

func seconds(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
