package send

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/status/notify"
	gomail "github.com/wneessen/go-mail"
)

// maxThreads limits the References header.
const maxThreads = 20

// letter builds one mail for all the messages.
func (m *mailer) letter(messages []notify.Message) *gomail.Msg {
	messages = urgentFirst(messages)
	var body strings.Builder
	var contents, threads []string
	for _, n := range messages {
		fmt.Fprintln(&body, headline(n))
		for _, text := range []string{remedy(n), link(n)} {
			if text != "" {
				fmt.Fprintln(&body, text)
			}
		}
		fmt.Fprintf(&body, "\n  %s\n\n", strings.Join(facts(n), "\n  "))
		contents = append(contents, content(n))
		if thread := mailID(n.Cluster, n.ID); len(threads) < maxThreads && !slices.Contains(threads, thread) {
			threads = append(threads, thread)
		}
	}
	fmt.Fprintf(&body, "Keyferry sent this mail to the recipient %q of its configuration file.\n", m.Name)

	l := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	l.FromMailAddress(m.from)
	l.ToMailAddress(m.to...)
	l.Subject(strings.ReplaceAll(summary(messages), "=?", "= ?")) // or a name could pose as an encoded word
	l.SetDate()
	// Mailboxes drop a second mail with the same Message-ID, so it changes with the content. A problem's beginning and
	// end are in one thread because both refer to an ID that no mail has.
	l.SetGenHeader(gomail.HeaderMessageID, mailID(contents...))
	l.SetGenHeader(gomail.HeaderInReplyTo, threads[0])
	slices.Reverse(threads) // the parent comes last
	l.SetGenHeader(gomail.HeaderReferences, strings.Join(threads, " "))
	l.SetGenHeader("Auto-Submitted", "auto-generated")
	l.SetGenHeader(gomail.HeaderXAutoResponseSuppress, "OOF, AutoReply")
	l.SetBodyString(gomail.TypeTextPlain, body.String())
	return l
}

// content returns a text that is the same when a message is sent again, even by another node. Each test message is unique.
func content(n notify.Message) string {
	if n.Test {
		return rand.Text()
	}
	return fmt.Sprintf("%q %d %d", []string{n.Cluster, n.ID, n.Severity, n.Text}, n.Began.Unix(), n.Ended.Unix())
}

func mailID(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("<%x@keyferry.invalid>", sum[:16])
}
