package certcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/spf13/cobra"
)

// CertificatesCommand returns "keyferry certificates".
func CertificatesCommand(a *base.App) *cobra.Command {
	var q api.ListCertificatesRequest
	var check bool
	c := &cobra.Command{
		Use:     "certificates",
		Aliases: []string{"certs", "cert"},
		Short:   "List all certificates that the cluster holds or has signed",
		Long: `List the certificates on the tokens, those that keys have had, and those that Keyferry has signed for
requests. Those in force come first, by expiry. Notes say what the list may lack.

--check finds certificates that expire soon, have expired in the last 30 days, or whose expiry is not
known. Without --days, soon is 30 days, or 180 for a CA, but at most a third of its validity. Revoked
and replaced certificates do not count. But if a certificate was signed for a request, Keyferry cannot
see whether its renewal is in use. So the old certificate counts until it expires: revoke it as superseded
once the new one is installed.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return listCertificates(a, c, q, check) },
	}

	c.Flags().StringVar(&q.Slot, "slot", "", "only those in this `slot`, and those that its keys have signed")
	c.Flags().StringVar(&q.Text, "text", "", "only those with this `text` in a name, or with this serial number, SHA-256 or key")
	c.Flags().StringVar(&q.State, "state", "", "only those in this `state`, such as valid, expired or revoked; signed: those signed here")
	c.Flags().Uint64Var(&q.Days, "days", 0, "only those that expire within this `number` of days")
	base.SetChoices(c, "state", register.Choices()...)
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if a listed certificate expires soon or has expired")
	base.AddVerb(c, "list", c.Short)
	c.AddCommand(certificatesShow(a))
	return c
}

func listCertificates(a *base.App, c *cobra.Command, q api.ListCertificatesRequest, check bool) error {
	if q.Days > register.MaxDays || (q.Days == 0 && c.Flags().Changed("days")) {
		return base.UsageError("--days must be from 1 to %d", register.MaxDays)
	}
	if q.State != "" && !slices.Contains(register.Choices(), q.State) {
		return base.UsageError("--state must be one of %s", strings.Join(register.Choices(), ", "))
	}

	answer, err := api.ListCertificates.Call(c.Context(), a.Client(), q)
	filtered := q != api.ListCertificatesRequest{}
	if err := a.Show(answer, err, func(row func(...any)) { registerRows(answer.Certificates, filtered, row) }); err != nil {
		return err
	}
	noteGaps(a, answer.Gaps)

	if finding := expiryFinding(answer.Certificates, int(q.Days), time.Now()); finding != "" && check {
		return a.Found(c, "%s", finding)
	}
	return nil
}

func noteGaps(a *base.App, gaps []register.Gap) {
	for _, g := range gaps {
		a.Note(g.Note)
	}
}

// expiryFinding says what needs attention in a list, or returns "". If days is not 0, the list has only what expires within that time.
func expiryFinding(list []*register.Certificate, days int, now time.Time) string {
	var expired, expiring, unknown int
	for _, c := range list {
		switch {
		case c.State == register.Unknown:
			unknown++
		case c.State == register.Expired && c.Watched(now):
			expired++
		case c.State == register.Expiring || days > 0:
			expiring++
		}
	}

	soon := "soon"
	if days > 0 {
		soon = "within " + base.Count(days, "day")
	}

	var parts []string
	add := func(n int, singular, plural string) {
		if n == 1 {
			parts = append(parts, "1 certificate "+singular)
		} else if n > 1 {
			parts = append(parts, fmt.Sprintf("%d certificates %s", n, plural))
		}
	}
	add(expired, "has expired", "have expired")
	add(expiring, "expires "+soon, "expire "+soon)
	add(unknown, "has no known expiry", "have no known expiry")
	return strings.Join(parts, "; ")
}

func registerRows(list []*register.Certificate, filtered bool, row func(...any)) {
	switch {
	case len(list) > 0:
		row("NAME", "STATE", "EXPIRES", "ISSUER", "SLOT", "KEY", "SERIAL")
	case filtered:
		row("No certificate matches.")
	default:
		row("No certificates.")
	}

	for _, c := range list {
		row(base.OrDash(c.Name), stateText(c), expiryDay(c), issuerText(c), c.Slot, base.OrDash(c.Label), base.OrDash(c.Serial))
	}
}

func stateText(c *register.Certificate) string {
	if c.Unchecked {
		return string(c.State) + " (not checked)"
	}
	return string(c.State)
}

func expiryDay(c *register.Certificate) string {
	switch {
	case c.Until.IsZero():
		return "-"
	case c.Endless():
		return "never"
	}
	return c.Until.UTC().Format(time.DateOnly)
}

func issuerText(c *register.Certificate) string {
	switch {
	case c.SelfSigned:
		return "self-signed"
	case c.Issuer != nil:
		return c.Issuer.Name
	case c.Until.IsZero() || c.State == register.Placeholder:
		return "-"
	}
	return "not known"
}

func certificatesShow(a *base.App) *cobra.Command {
	var q api.ListCertificatesRequest
	c := &cobra.Command{
		Use:   "show CERTIFICATE",
		Short: "Show a certificate, and how to save or revoke it",
		Long: `Show a certificate. Name it by its common name, an alternative name, its serial number in hexadecimal,
its SHA-256, or the label of its key. Of several with one name, it shows the latest that is in force.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Text = strings.TrimSpace(args[0])
			if q.Text == "" {
				return base.UsageError("name the certificate. %s", base.UsageLine(c))
			}

			answer, err := api.ListCertificates.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}

			found, err := chooseCertificate(answer.Certificates, q.Text, time.Now())
			if len(answer.Certificates) == 0 {
				noteGaps(a, answer.Gaps)
			}
			return a.Show(found, err, func(row func(...any)) { entryRows(found, row) })
		},
	}

	c.Flags().StringVar(&q.Slot, "slot", "", "look only in this `slot`")
	return c
}

// chooseCertificate returns the one certificate that a text means, among those that it matches.
func chooseCertificate(list []*register.Certificate, text string, now time.Time) (*register.Certificate, error) {
	q := query.Parse(text)
	equal := func(name string) bool { return strings.EqualFold(name, text) }
	preferences := []func(*register.Certificate) bool{
		func(c *register.Certificate) bool {
			return q.IsSerial(c.Serial) || slices.ContainsFunc([]string{c.Name, c.Subject, c.Label}, equal) || slices.ContainsFunc(c.Hosts, equal)
		},
		func(c *register.Certificate) bool { return c.Watched(now) },
		func(c *register.Certificate) bool { return !c.HasLater },
	}

	for _, prefers := range preferences {
		if rest := slices.DeleteFunc(slices.Clone(list), func(c *register.Certificate) bool { return !prefers(c) }); len(rest) > 0 {
			list = rest
		}
	}

	switch len(list) {
	case 0:
		return nil, &api.Error{Code: api.NotFound, Message: fmt.Sprintf(`no certificate matches %q: "keyferry certificates" lists all`, text)}
	case 1:
		return list[0], nil
	}
	return nil, fmt.Errorf(`%d certificates match %q: list them with "keyferry certificates --text", and name one by its serial number or with --slot`,
		len(list), text)
}

var kindTexts = map[register.Kind]string{
	register.OfKey:   "on the token",
	register.Earlier: "in the history of the key",
	register.InChain: "on the token, in the chain of a key",
	register.Keyless: "on the token, without a key",
	register.Signed:  "as a record of what the CA has signed",
}

func entryRows(c *register.Certificate, row func(...any)) {
	known := func(name, value string) {
		if value != "" {
			row(name, value)
		}
	}
	moment := func(name string, t time.Time) {
		if !t.IsZero() {
			row(name, t.UTC().Format("2006-01-02 15:04 UTC"))
		}
	}

	known("Subject", c.Subject)
	known("Alternative names", strings.Join(c.Hosts, ", "))
	row("State", stateText(c))
	if c.HasLater {
		row("Later certificate", "one has the same subject and issuer")
	}
	if c.Revoked != nil {
		row("Revoked", c.Revoked.Time.UTC().Format(time.DateOnly)+", "+c.Revoked.Reason)
	}
	if ca := c.RevokedCA; ca != nil {
		row("Revoked CA above it", ca.Name+", "+ca.Time.UTC().Format(time.DateOnly)+", "+ca.Reason)
	}

	issuer := issuerText(c)
	if c.Issuer != nil && !c.SelfSigned {
		issuer = cmp.Or(c.Issuer.Subject, issuer)
	}
	row("Issuer", issuer)
	if c.Issuer != nil && c.Issuer.Key != "" {
		row("Issuer's key", c.Issuer.Label+" in slot "+c.Issuer.Slot)
	}

	row("CA certificate", base.YesNo(c.CA))
	moment("Signed", c.Signed)
	moment("Valid from", c.From)
	moment("Valid until", c.Until)
	known("Serial number", c.Serial)
	known("SHA-256", c.SHA256)
	row("Slot", c.Slot)
	known("Key", c.Label)
	known("Kept", kindTexts[c.Kind])
	known("To save it", saveCommand(c))
	known("To revoke it", revokeCommand(c))
}

// keyArguments returns the arguments SLOT and KEY for a shell. A label could belong to several keys.
func keyArguments(slot, fingerprint string) string {
	if strings.ContainsFunc(slot, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}) {
		slot = "'" + strings.ReplaceAll(slot, "'", `'\''`) + "'"
	}
	return slot + " " + fingerprint
}

func saveCommand(c *register.Certificate) string {
	switch {
	case c.SHA256 == "":
		return ""
	case c.Kind == register.OfKey && c.State != register.Replaced:
		return "keyferry keys certificate " + keyArguments(c.Slot, c.Key) + " --save pem"
	case c.Kind == register.Earlier:
		return fmt.Sprintf("keyferry keys certificate-history %s --save %.16s", keyArguments(c.Slot, c.Key), c.SHA256)
	case c.Kind == register.Signed:
		return fmt.Sprintf("keyferry keys certificate-history %s --save %.16s", keyArguments(c.Slot, c.Issuer.Key), c.SHA256)
	}
	return ""
}

func revokeCommand(c *register.Certificate) string {
	if !c.Revocable {
		return ""
	}

	target := "--serial " + issuing.SerialArgument(c.Serial)
	if c.Signed.IsZero() { // another program has signed it
		target = "--file FILE"
	}
	return "keyferry keys crl revoke " + keyArguments(c.Issuer.Slot, c.Issuer.Key) + " " + target + " --reason REASON"
}
