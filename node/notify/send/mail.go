package send

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/mail"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/node/notify"
	gomail "github.com/wneessen/go-mail"
)

// deliveryTTL is the time after the last attempt for which a mailer remembers which addresses have a message.
const deliveryTTL = 24 * time.Hour

type mailer struct {
	Target
	host string
	from *mail.Address
	to   []*mail.Address

	// While one address is refused temporarily, the messages are retried. The other addresses must get them only once.
	mu       sync.Mutex
	accepted map[delivery]time.Time
}

// A delivery is one message for one address.
type delivery struct{ address, event string }

func newMailer(t Target) (*mailer, error) {
	if len(t.To) == 0 || t.From == "" || t.SMTP == "" {
		return nil, errors.New("mail needs to, from and smtp")
	}

	host, port, err := net.SplitHostPort(t.SMTP)
	if n, _ := strconv.Atoi(port); err != nil || host == "" || strings.ContainsAny(host, "@/ ") || n < 1 || n > 65535 {
		return nil, errors.New("smtp must be host:port, such as mail.example.com:587")
	}

	switch {
	case t.TLS == "" && port == "465":
		t.TLS = implicitTLS
	case t.TLS == "":
		t.TLS = startTLS
	case t.TLS != startTLS && t.TLS != implicitTLS && t.TLS != noTLS:
		return nil, errors.New(`tls must be "starttls", "implicit" or "none"`)
	case t.TLS == noTLS && t.User != "" && !Loopback(host):
		return nil, errors.New(`a password is never sent to another machine without encryption: remove tls = "none", or user and password_file`)
	}

	m := &mailer{Target: t, host: host, accepted: map[delivery]time.Time{}}
	if m.from, err = mailAddress(t.From); err != nil {
		return nil, fmt.Errorf("from %w", err)
	}

	for i, text := range t.To {
		a, err := mailAddress(text)
		if err != nil {
			return nil, fmt.Errorf("entry %d of to %w", i+1, err)
		}
		if !slices.ContainsFunc(m.to, func(b *mail.Address) bool { return a.Address == b.Address }) {
			m.to = append(m.to, a)
		}
	}

	return m, nil
}

func mailAddress(text string) (*mail.Address, error) {
	a, err := mail.ParseAddress(text)
	if err != nil {
		return nil, errors.New(`must be one mail address, such as "pki@example.com" or "PKI team <pki@example.com>"`)
	}
	if strings.ContainsFunc(a.Address, func(r rune) bool { return r > unicode.MaxASCII }) {
		return nil, errors.New("must be an address in ASCII: write an international domain in its xn-- form")
	}
	return a, nil
}

func (m *mailer) where() string {
	var list []string
	for _, a := range m.to {
		list = append(list, a.Address)
	}
	return strings.Join(list, ", ")
}

// A mailing is one mail, with the addresses that lack exactly its messages.
type mailing struct {
	to       []string
	messages []notify.Message
}

func (m *mailer) send(ctx context.Context, messages []notify.Message) error {
	if len(messages) == 0 {
		return nil
	}

	var failures []string
	missed := 0
	permanent := true
	for _, mailing := range m.outstanding(messages) {
		reached, err := m.transmit(ctx, mailing.to, m.compose(mailing.messages))
		m.remember(reached, mailing.messages)
		if err == nil {
			continue
		}
		refused, _ := errors.AsType[addressesRefused](err)
		missed = missed + len(mailing.to) - len(reached)
		permanent = permanent && refused.permanent
		if !slices.Contains(failures, err.Error()) {
			failures = append(failures, err.Error())
		}
	}

	var err error
	if failures != nil {
		err = errors.New(strings.Join(failures, "; "))
		if missed == len(m.to) {
			return err
		}
		if !permanent {
			return notify.Interrupted{Err: err, Uneven: true}
		}
		err = notify.Partial{Err: err}
	}

	m.forget(messages)
	return err
}

// outstanding returns a single mailing, unless an earlier attempt reached only some addresses.
func (m *mailer) outstanding(messages []notify.Message) []mailing {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []mailing
	for _, a := range m.to {
		var lacking []notify.Message
		for _, n := range messages {
			if d := (delivery{a.Address, event(n)}); m.accepted[d].IsZero() {
				lacking = append(lacking, n)
			} else {
				m.accepted[d] = time.Now()
			}
		}
		if i := slices.IndexFunc(list, func(l mailing) bool { return slices.Equal(l.messages, lacking) }); i >= 0 {
			list[i].to = append(list[i].to, a.Address)
		} else if len(lacking) > 0 {
			list = append(list, mailing{[]string{a.Address}, lacking})
		}
	}

	return list
}

func (m *mailer) remember(addresses []string, messages []notify.Message) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.accepted, func(_ delivery, at time.Time) bool { return time.Since(at) > deliveryTTL })
	for _, address := range addresses {
		for _, n := range messages {
			m.accepted[delivery{address, event(n)}] = time.Now()
		}
	}
}

func (m *mailer) forget(messages []notify.Message) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range m.to {
		for _, n := range messages {
			delete(m.accepted, delivery{a.Address, event(n)})
		}
	}
}

// maxThreads limits the References header.
const maxThreads = 20

// compose builds one mail for all the messages.
func (m *mailer) compose(messages []notify.Message) *gomail.Msg {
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

	fmt.Fprintf(&body, "Keyferry sent this mail to its recipient %q.\n", m.Name)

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

// event identifies what a message reports. It leaves out the text, which changes between attempts if it has an age or a count.
func event(n notify.Message) string {
	n.Text = ""
	return content(n)
}

func mailID(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("<%x@keyferry.invalid>", sum[:16])
}
