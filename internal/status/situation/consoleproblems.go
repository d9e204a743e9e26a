package situation

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/status/words"
)

var (
	consoleRefused  = define(Kind{Code: "console_certificate_unusable", Says: "The certificate files of the console of {node} cannot be used.", Local: true})
	consoleExpires  = define(Kind{Code: "console_certificate_expires", Says: "The certificate of the console of {node} expires soon or has expired.", Local: true, visible: consoleRead})
	consoleUnnamed  = define(Kind{Code: "console_certificate_lacks_name", Says: "The certificate of the console of {node} is not valid for the host in its URL.", Local: true, visible: consoleRead})
	consoleNoIssuer = define(Kind{Code: "console_certificate_lacks_issuer", Says: "The certificate file of the console of {node} lacks the issuer's certificate.", Local: true, visible: consoleRead})
)

// consoleRead keeps a restart with unusable files from ending the problems of the certificate that was in use before.
func consoleRead(v *Situation, _ Identity) bool {
	return v.Console.File == "" || v.Console.Serves(v.Now)
}

// consoleProblems are those of the certificate that this node's console has from files.
func (v *Situation) consoleProblems() (list []Problem) {
	const fallback = "The console shows the node's own certificate, which browsers may reject."
	say := func(kind *Kind, severity, text, remedy string) {
		list = append(list, Problem{kind.of(v.Node, ""), severity, text, remedy, "/identity#console", "Show certificate"})
	}
	c, serves := v.Console.Certificate, v.Console.Serves(v.Now)
	if e := v.Console.Refused; e != nil {
		severity, meanwhile := Bad, fallback
		if serves {
			severity, meanwhile = Warn, "The console keeps the previous certificate until that expires or the daemon restarts."
		}
		say(consoleRefused, severity, fmt.Sprintf("The certificate files of the console of %s cannot be used: %s.", v.Node, e.Cause), e.Remedy+" "+meanwhile)
	}
	if c == nil {
		return list
	}
	renew := fmt.Sprintf("Renew the certificate in %s. If a program should do that, check its log.", v.Console.File)
	switch when := words.Relative(c.Expires, v.Now); {
	case !serves:
		say(consoleExpires, Bad, fmt.Sprintf("The certificate of the console of %s expired %s.", v.Node, when), renew+" "+fallback)
		return list
	case c.Due(v.Now):
		say(consoleExpires, Warn, fmt.Sprintf("The certificate of the console of %s expires %s.", v.Node, when), renew)
	}
	if !c.Covers(v.Console.Host) {
		say(consoleUnnamed, Warn, fmt.Sprintf("The certificate of the console of %s is not valid for %s, the host in webconf.url, but only for %s.", v.Node, v.Console.Host, some(c.Names)),
			"At that host, browsers get the node's own certificate. Get a certificate that includes the host, or change webconf.url.")
	}
	if c.NoIssuer {
		say(consoleNoIssuer, Info, fmt.Sprintf("The certificate of the console of %s comes without that of its issuer, %s.", v.Node, c.Issuer),
			fmt.Sprintf("Unless the issuer is a root CA, some clients cannot verify it. Append the issuer's certificate to %s. With certbot, use fullchain.pem.", v.Console.File))
	}
	return list
}
