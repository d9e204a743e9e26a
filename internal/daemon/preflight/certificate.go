package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/web/webcert"
)

// certificate checks the console's certificate from files, if there is one.
func (c *checker) certificate(now time.Time) {
	const subject = "webconf.certificate"
	files := c.cfg.WebConf.Files()
	if files.Certificate == "" {
		return
	}
	var cert *webcert.Certificate
	if !c.files(subject, []string{cmp.Or(files.Key, files.Certificate)}, []string{files.Certificate}, func() (err error) {
		cert, err = files.Check(now)
		if e, ok := errors.AsType[*webcert.Error](err); ok {
			return failure(e.Cause, e.Remedy)
		}
		return err
	}) {
		return
	}
	u, _ := url.Parse(c.cfg.WebConf.URL) // the configuration is valid
	names, until := strings.Join(cert.Names, ", "), cert.Expires.UTC().Format(time.RFC3339)
	switch {
	case !cert.Covers(u.Hostname()):
		c.add(subject, Warning, fmt.Sprintf("it is for %s, so browsers at %s get the node's own certificate", names, c.cfg.WebConf.URL),
			"correct webconf.url, or get a certificate for "+u.Hostname())
	case cert.Due(now):
		c.add(subject, Warning, "it expires at "+until, "renew it")
	case cert.NoIssuer:
		c.add(subject, Warning, "the certificate of its issuer, "+cert.Issuer+", is not in the files",
			"unless browsers trust that issuer directly, append its certificate to "+files.Certificate)
	default:
		c.ok(subject, "it matches its key, and is valid for %s until %s", names, until)
	}
}
