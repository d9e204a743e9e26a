package register

import (
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

// The cluster records only the last certificates of a CA whole. The alternative names of the others are in the audit log: the first entry of an
// act describes the certificate, and the last one has its serial number.

const issueAct = "certificate.issue"

// AddNames adds the alternative names that only the audit log has. It reads the whole log, so Of leaves that to those who need them.
func (r *Register) AddNames() {
	if r.namesAdded {
		return
	}
	r.namesAdded = true

	lacking := map[string]*Certificate{}
	for _, c := range r.All {
		if c.lacksNames() {
			lacking[c.Serial+" "+c.Until.UTC().Format(time.RFC3339)] = c
		}
	}
	if len(lacking) == 0 {
		return
	}

	begun := map[string]string{} // details by the ID of the act
	for i := range r.s.State.Audit {
		e := &r.s.State.Audit[i]
		if e.Act != issueAct {
			continue
		}
		if e.Result == model.Started {
			begun[e.ActID] = e.Detail
			continue
		}

		detail, found := begun[e.ActID]
		delete(begun, e.ActID)
		if c := lacking[signedIn(e.Detail)]; c != nil && found && e.Result == model.Done {
			c.setNames(namesIn(detail))
		}
	}
}

// lacksNames reports whether it is not known which alternative names a certificate has.
func (c *Certificate) lacksNames() bool {
	return c.brief != nil && c.brief.IssuerName == "" && !c.named
}

func (c *Certificate) setNames(hosts []string) {
	c.named = true
	c.Hosts = hosts
	if c.Subject == "" && len(hosts) > 0 {
		c.Name = hosts[0]
	}
}

// signedIn returns the serial number and the expiry from the last entry of an act, with a space between them.
func signedIn(detail string) string {
	serial, rest, _ := strings.Cut(strings.TrimPrefix(detail, "serial number "), ",")
	_, until, _ := strings.Cut(rest, " until ")
	return serial + " " + until
}

// namesIn returns the alternative names from the first entry of an act, in the form of certs.Hosts.
func namesIn(detail string) (hosts []string) {
	_, parts := issuing.PartsIn(issueAct, detail)
	for _, p := range parts {
		if p.Name != certs.ExtensionName(certs.AlternativeNames) {
			continue
		}

		list, _, _ := strings.Cut(p.Values[0], " (") // "(critical)", or the names before a renewal
		for name := range strings.SplitSeq(list, ", ") {
			switch form, value, _ := strings.Cut(name, ":"); form {
			case "DNS", "IP", "email":
				hosts = append(hosts, value)
			case "URI":
				hosts = append(hosts, name)
			}
		}
	}
	return hosts
}
