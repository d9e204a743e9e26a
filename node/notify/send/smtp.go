package send

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/mail"
	"net/netip"
	"net/textproto"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/httpclient"
	gomail "github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// greetingTimeout is the wait for a server's greeting before probing whether it expects TLS. Some servers wait six
// seconds on purpose, and penalize a client that sends first.
var greetingTimeout = 7 * time.Second

// maxServerBytes limits what is read from a server for one mail.
const maxServerBytes = 1 << 20

var errWantsTLS = errors.New(`the server expects TLS from the start on this port: set the encryption (tls) to "implicit"`)

// A session is one connection to the mail server. It uses the commands of package smtp, because go-mail's Client
// sends nothing if one address is refused.
type session struct {
	*mailer
	ctx      context.Context
	password string
	client   *smtp.Client
}

// transmit sends one mail, and returns the addresses for which the server has accepted it.
func (m *mailer) transmit(ctx context.Context, to []string, message *gomail.Msg) ([]string, error) {
	secrets, err := m.secrets()
	if err != nil {
		return nil, err
	}

	conf, err := httpclient.TLS(m.CAFile, identity.Authorities)
	if err != nil {
		return nil, err
	}

	conf.ServerName = m.host
	ctx, cancel := context.WithTimeout(ctx, httpclient.Timeout)
	defer cancel() // closes the connection

	s := &session{mailer: m, ctx: ctx, password: secrets.password}
	if err := s.open(conf); err != nil {
		return nil, fmt.Errorf("%s: %w", m.SMTP, err)
	}
	if err := s.logIn(); err != nil {
		return nil, fmt.Errorf("%s: %w", m.SMTP, err)
	}

	reached, err := s.submit(to, message)
	if err != nil {
		err = fmt.Errorf("%s: %w", m.SMTP, err)
	}
	defer time.AfterFunc(time.Second, cancel).Stop()
	_ = s.client.Quit() // the mail is accepted or not, whatever the answer
	return reached, err
}

// dial returns a connection that is closed when ctx ends.
func (m *mailer) dial(ctx context.Context) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.SMTP)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return limitedConn{conn, io.LimitReader(conn, maxServerBytes)}, nil
}

type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c limitedConn) Read(b []byte) (int, error) { return c.limited.Read(b) }

// open connects to the server. The connection is encrypted unless the tls setting is "none".
func (s *session) open(conf *tls.Config) error {
	conn, err := s.dial(s.ctx)
	if err != nil {
		return httpclient.Explain(err)
	}
	if s.TLS == implicitTLS {
		conn = tls.Client(conn, conf)
	}
	if err := s.awaitGreeting(conn, conf); err != nil {
		return err
	}

	s.client.SkipSMTPUTF8(true) // not needed, and a later server without it would return the mail
	host, _ := os.Hostname()
	if err := s.client.Hello(helloName(host, conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr())); err != nil {
		return s.failed("the greeting", err)
	}
	if s.TLS != startTLS {
		return nil
	}
	if offered, _ := s.client.Extension("STARTTLS"); !offered {
		return errors.New(`the server does not offer STARTTLS: use another port, or set the encryption (tls) to "none" to send without encryption`)
	}
	return s.failed("STARTTLS", s.client.StartTLS(conf))
}

var fullName = regexp.MustCompile(`(?i)^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])?$`)

// helloName returns the argument of EHLO. Strict servers accept only a full domain name or an address literal (RFC 5321, 4.1.4).
func helloName(host string, local netip.Addr) string {
	switch local = local.Unmap().WithZone(""); {
	case fullName.MatchString(host) && !strings.HasPrefix(host, "localhost."):
		return host
	case local.Is4():
		return "[" + local.String() + "]"
	}
	return "[IPv6:" + local.String() + "]"
}

// awaitGreeting recognizes a wrong tls setting. With STARTTLS on a port for implicit TLS, each side waits for the other.
func (s *session) awaitGreeting(conn net.Conn, conf *tls.Config) error {
	probe, stop := context.WithCancelCause(s.ctx)
	defer stop(nil)
	if s.TLS != implicitTLS {
		defer time.AfterFunc(greetingTimeout, func() {
			if s.speaksTLS(probe, conf) {
				stop(errWantsTLS)
				conn.Close()
			}
		}).Stop()
	}

	var err error
	s.client, err = smtp.NewClient(conn, s.host)
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		return errors.New(`the server does not expect TLS from the start on this port: set the encryption (tls) to "starttls"`)
	}
	if context.Cause(probe) == errWantsTLS {
		return errWantsTLS
	}
	return s.failed("the connection", err)
}

func (m *mailer) speaksTLS(ctx context.Context, conf *tls.Config) bool {
	conn, err := m.dial(ctx)
	if err != nil {
		return false
	}
	err = tls.Client(conn, conf).Handshake()
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || untrusted
}

func (s *session) logIn() error {
	if s.User == "" {
		return nil
	}

	_, list := s.client.Extension("AUTH")
	offered := strings.Fields(strings.ToUpper(list))
	var auth smtp.Auth
	unencrypted := s.TLS == noTLS // newMailer allows a login without TLS only to a server on this machine
	switch {
	case slices.Contains(offered, "PLAIN"):
		auth = smtp.PlainAuth("", s.User, s.password, s.host, unencrypted)
	case slices.Contains(offered, "LOGIN"):
		auth = smtp.LoginAuth(s.User, s.password, s.host, unencrypted)
	default:
		return errors.New("the server offers neither AUTH PLAIN nor AUTH LOGIN: check the port and tls, or remove the user and password")
	}

	err := s.client.Auth(auth)
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return loginRefused(reply)
	}
	return s.failed("the login", err)
}

var enhancedStatus = regexp.MustCompile(`^[45]\.\d{1,3}\.\d{1,3}\b`)

// loginAdvice explains enhanced status codes (RFC 4954, section 6, and those of the large providers).
var loginAdvice = map[string]string{
	"4.7.12": "the password must be changed at the server first",
	"5.7.3":  "check the user and password, and that the account may log in for SMTP with a password",
	"5.7.9":  "the account's own password is not enough: use an app password, as Gmail requires, or use a relay",
	"5.7.11": `it accepts a login only with encryption: do not set the encryption (tls) to "none"`,
	"5.7.14": "the account must log in with a browser first, or needs an app password",
	"5.7.139": "Microsoft 365 answers so if logins with a password are turned off: allow SMTP AUTH for the mailbox, or use a relay. " +
		"If they are on, check the user and password",
}

// loginRefused shows only the codes of the reply, because its text can repeat the encoded password.
func loginRefused(reply *textproto.Error) error {
	status := enhancedStatus.FindString(reply.Msg)
	advice := "check the user and password"
	if reply.Code < 500 {
		advice = "it calls the cause temporary; if it lasts, see the server's log"
	}
	return fmt.Errorf("the server refused the login with code %s: %s", strings.TrimSpace(fmt.Sprint(reply.Code, " ", status)), cmp.Or(loginAdvice[status], advice))
}

// addressesRefused is the error of a mail that has reached all other addresses.
type addressesRefused struct {
	reasons   string
	permanent bool
}

func (e addressesRefused) Error() string { return e.reasons }

func (s *session) submit(to []string, message *gomail.Msg) ([]string, error) {
	if err := s.client.Mail(envelope(s.from.Address)); err != nil {
		return nil, s.failed("the sender "+s.from.Address, err)
	}

	var reached, refusals []string
	permanent := true
	for _, address := range to {
		err := s.client.Rcpt(envelope(address))
		if reply, refused := errors.AsType[*textproto.Error](err); refused {
			refusals = append(refusals, s.failed(address, err).Error())
			permanent = permanent && reply.Code >= 500
		} else if err != nil {
			return nil, s.failed(address, err)
		} else {
			reached = append(reached, address)
		}
	}

	if reached != nil {
		if err := s.data(message); err != nil {
			return nil, s.failed("the mail", err)
		}
	}

	if refusals != nil {
		return reached, addressesRefused{strings.Join(refusals, "; "), permanent}
	}
	return reached, nil
}

func (s *session) data(message *gomail.Msg) error {
	w, err := s.client.Data()
	if err != nil {
		return err
	}
	if _, err := message.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}

// envelope returns an address in angle brackets, quoted if necessary.
func envelope(address string) string { return (&mail.Address{Address: address}).String() }

// failed explains the error of a command, if there is one. The server's reason is shown, since it often is the only
// hint, such as "Relay access denied".
func (s *session) failed(what string, err error) error {
	if err == nil {
		return nil
	}
	reply, ok := errors.AsType[*textproto.Error](err)
	if !ok {
		return httpclient.Explain(cmp.Or(s.ctx.Err(), err))
	}
	reason := reply.Msg
	if s.password != "" {
		reason = strings.ReplaceAll(reason, s.password, "(password)")
	}
	return fmt.Errorf("the server refused %s: %d %s", what, reply.Code, line(reason, 200))
}
