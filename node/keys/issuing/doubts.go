package issuing

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/pki/certs"
)

// A doubt is something about a certificate that is usually a mistake, but can be meant, such as a new name for a CA. A preview shows
// it as a warning. Nothing is signed unless its author has confirmed it, or names the digest of that preview.

// doubt records a doubt. The text is one or more sentences.
func (d *draft) doubt(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	d.doubts = append(d.doubts, text)
	d.warnings = append(d.warnings, text)
}

// doubtCountry records a doubt about a country code that is not assigned, unless the certificate of before has it: a CA must keep its name.
func (d *draft) doubtCountry(before tokenKey) {
	country := d.cert.Subject.Get(certs.Country)
	if len(before.chain) > 0 && before.chain[0].Subject.Get(certs.Country) == country {
		return
	}
	if warning := certs.CountryWarning(country); warning != "" {
		d.doubt("%s", warning)
	}
}

// checkConfirmed refuses a draft with doubts that its author may not have seen. The caller compares the digest planned.
func (d *draft) checkConfirmed(t Terms, planned string) error {
	if len(d.doubts) == 0 || t.Confirm || planned != "" {
		return nil
	}
	return fieldError{"confirm", invalid("nothing was signed. %s If that is meant, confirm it (--confirm)", strings.Join(d.doubts, " "))}
}
