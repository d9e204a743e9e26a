package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	certificateExpires = define(Kind{Code: "certificate_expires", severity: Warn, visible: expiryKnown,
		Says:         "The certificate of a key in slot {subject} expires soon or has expired.",
		plural:       "{count} certificates expire soon or have expired.",
		remedy:       "Programs reject it once it has expired. Renew it on its page, with the same key.",
		pluralRemedy: "Programs reject expired certificates. Renew each on its page, with the same key."})
	certificateLacking = define(Kind{Code: "certificate_missing", severity: Info, Local: true, visible: ownSlotsOpen,
		Says: "Keys have no certificate yet."})
)

// CertificateProblems reports the certificates that expire, and the keys that have none yet.
func (v *Situation) CertificateProblems() (list []Problem) {
	var waiting []string
	path := ""
	for _, t := range v.Tasks {
		if t.Ends.IsZero() {
			if _, vanished := v.State.VanishedCertificate(t.Slot, t.Fingerprint); vanished { // that has its own alert
				continue
			}
			path = paths.Certificate(t.Slot, t.Fingerprint)
			waiting = append(waiting, t.Label)
			continue
		}
		p := certificateExpires.problem("", t.Slot, t.Fingerprint).withLink(paths.Certificate(t.Slot, t.Fingerprint), "Renew certificate")
		list = append(list, v.expiry(p, fmt.Sprintf("The certificate of key %s in slot %s", t.Label, t.Slot), t.Ends, v.Now.After(t.Ends)))
	}

	p := certificateLacking.problem("", "")
	switch {
	case len(waiting) == 1:
		list = append(list, p.withText("Key %s has no certificate yet.", waiting[0]).
			addRemedy("Create its certificate, or import it when the CA has signed it.").withLink(path, "Add certificate"))
	case len(waiting) > 1:
		list = append(list, p.withText("%d keys have no certificate yet: %s.", len(waiting), some(waiting)).
			addRemedy("Create the certificates, or import them when the CA has signed them.").withLink("/certificates?show=needed", "Show keys"))
	}

	return list
}

// expiryKnown reports whether the certificate that a problem is about can still be checked.
func expiryKnown(v *Situation, id Identity) bool {
	kind := kinds[id.Kind] // naming certificateExpires would be an initialization cycle
	return !slices.ContainsFunc(v.UnknownExpiry, func(k UnknownExpiry) bool {
		return k.Slot == id.Subject && kind.of("", k.Slot, k.Fingerprint).ID == id.ID
	})
}

var (
	expiryUnknown = define(Kind{Code: "certificate_expiry_unknown", severity: Warn, Plain: true,
		Says:   "The expiry of certificates in slot {subject} is not known.",
		plural: "The expiry of certificates in the slots {subjects} is not known."})
	certificateUnreadable = define(Kind{Code: "certificate_unreadable", severity: Warn,
		Says:   "A certificate in slot {subject} cannot be read, so its expiry is not known.",
		plural: "Certificates in the slots {subjects} cannot be read, so their expiry is not known.",
		remedy: "Keyferry does not support its format. Check it with the program that stored it, and replace it only if that rejects it too."})
)

// unknownExpiryProblems reports, for each slot, the keys whose certificates could expire without an alert.
func (v *Situation) unknownExpiryProblems() (list []Problem) {
	unreported := map[string]int{}
	unreadable := map[string][]string{}
	for _, k := range v.UnknownExpiry {
		if k.Unreadable {
			unreadable[k.Slot] = append(unreadable[k.Slot], k.Label)
		} else {
			unreported[k.Slot]++
		}
	}

	show := func(p Problem) Problem {
		return p.withLink(KeyFilter{Slot: p.Subject, Show: "unknown"}.Path("/certificates"), "Show certificates")
	}

	const remedy = "Activate the slot once, on a node that has its keys. All nodes then know the expiry, also after the slot is closed again."

	for _, slot := range slices.Sorted(maps.Keys(unreported)) {
		list = append(list, show(expiryUnknown.problem("", slot)).addRemedy("%s", remedy).
			withText("The expiry of the %s of %s in slot %s is not known.", inflect(unreported[slot], "certificate", "certificates"),
				words.Plural(unreported[slot], "key"), slot))
	}

	for _, slot := range slices.Sorted(maps.Keys(unreadable)) {
		keys := unreadable[slot]
		list = append(list, show(certificateUnreadable.problem("", slot)).
			withText("%s %s in slot %s %s a certificate that cannot be read, so its expiry is not known.",
				inflect(len(keys), "Key", "Keys"), some(keys), slot, inflect(len(keys), "has", "have")))
	}
	return list
}

var historyFills = define(Kind{Code: "certificate_history_full", severity: Warn, Plain: true, link: link{"/keys", "Show keys"},
	Says: "The history of certificates that PKCS#11 clients have removed is nearly full.",
	remedy: "Once it is full, clients can remove only the certificates that they have renewed themselves. " +
		"Destroy keys that are no longer used, which deletes their history."})

// historyWarning is the percentage from which historyFills is reported.
const historyWarning = 80

func (v *Situation) historyProblems() []Problem {
	used := v.State.Certificates.RemovedPercent()
	if used < historyWarning {
		return nil
	}
	return []Problem{historyFills.problem("", "").withText("The history of certificates that PKCS#11 clients have removed is %d%% full.", used)}
}

// expiry says when a certificate ends. The problem is Bad once it has expired.
func (v *Situation) expiry(p Problem, certificate string, ends time.Time, expired bool) Problem {
	if expired {
		return p.withSeverity(Bad).withText("%s expired %s.", certificate, v.relative(ends))
	}
	return p.withText("%s expires %s.", certificate, v.relative(ends))
}

// TasksOf returns the tasks of one slot, or of one key in it.
func (v *Situation) TasksOf(slot, fingerprint string) []issuing.Task {
	return slices.DeleteFunc(slices.Clone(v.Tasks), func(t issuing.Task) bool {
		return t.Slot != slot || (fingerprint != "" && t.Fingerprint != fingerprint)
	})
}

var (
	showTrust    = link{"/identity", "Show trust"}
	ownerExpires = define(Kind{Code: "owner_expires", severity: Warn, Plain: true, link: showTrust,
		Says:   "The owner certificate of the cluster expires soon or has expired.",
		remedy: "When it expires, all identities become invalid: nodes reject packages and connections. Replace the owner before that day."})
	identityExpires = define(Kind{Code: "identity_expires", severity: Warn, Plain: true, link: showTrust,
		Says:   "The identity certificate of {node} expires soon or has expired.",
		plural: "The identity certificates of {nodes} expire soon or have expired."})
	identityUnnamed = define(Kind{Code: "identity_lacks_name", severity: Warn, Plain: true, link: showTrust,
		Says:   "The identity certificate of {node} is not valid for its host name.",
		remedy: "Renew its identity certificate on that node. The new certificate includes the current host names of the node."})
)

// identityProblems reports the owner and identity certificates that have to be replaced.
func (v *Situation) identityProblems() (list []Problem) {
	due := func(ends time.Time) bool { return !ends.IsZero() && ends.Sub(v.Now) < node.CertificateWarning }
	if due(v.OwnerEnds) {
		list = append(list, v.expiry(ownerExpires.problem("", ""), "The owner certificate of the cluster", v.OwnerEnds, !v.OwnerEnds.After(v.Now)))
	}

	for _, name := range v.Names() {
		if ends := v.IdentityEnds[name]; due(ends) {
			expired := !ends.After(v.Now)
			remedy := "From then on, the other nodes reject its packages and connections. Renew its identity certificate on that node before that day."
			if expired && len(v.State.Nodes) > 1 {
				remedy = "Since then, the other nodes reject its packages and connections. " + node.EndedRemedy(name)
			}
			list = append(list, v.expiry(identityExpires.problem(name, ""), "The identity certificate of "+name, ends, expired).addRemedy("%s", remedy))
		}
		if host := v.Unnamed[name]; host != "" {
			list = append(list, identityUnnamed.problem(name, "").withText(
				"The identity certificate of %s is not valid for %s, so browsers show a warning if they get the node's own certificate there.", name, host))
		}
	}

	return list
}

var (
	showConsole    = link{"/identity#console", "Show certificate"}
	consoleRefused = define(Kind{Code: "console_certificate_unusable", severity: Bad, Local: true, link: showConsole,
		Says: "The certificate files of WebConf on {node} cannot be used."})
	consoleExpires = define(Kind{Code: "console_certificate_expires", severity: Warn, Local: true, link: showConsole, visible: consoleLoaded,
		Says:   "The certificate of WebConf on {node} expires soon or has expired.",
		plural: "The certificates of WebConf on {nodes} expire soon or have expired."})
	consoleUnnamed = define(Kind{Code: "console_certificate_lacks_name", severity: Warn, Local: true, link: showConsole, visible: consoleLoaded,
		Says:   "The certificate of WebConf on {node} is not valid for the host in its URL.",
		remedy: "At that host, browsers get the node's own certificate. Get a certificate that includes the host, or change webconf.url."})
	consoleNoIssuer = define(Kind{Code: "console_certificate_lacks_issuer", severity: Info, Local: true, link: showConsole, visible: consoleLoaded,
		Says:   "The certificate file of WebConf on {node} lacks the issuer's certificate.",
		remedy: "Unless the issuer is a root CA, some clients cannot verify it."})
)

// consoleLoaded keeps a restart with unusable files from resolving the problems of the certificate that was in use before.
func consoleLoaded(v *Situation, _ Identity) bool {
	return v.Console.File == "" || v.Console.Serves(v.Now)
}

// consoleProblems checks the certificate that this node's console loads from files.
func (v *Situation) consoleProblems() (list []Problem) {
	const fallback = "WebConf shows the node's own certificate, which browsers may reject."
	serves := v.Console.Serves(v.Now)
	c := v.Console.Certificate
	if e := v.Console.Refused; e != nil {
		p := consoleRefused.problem(v.Node, "")
		meanwhile := fallback
		if serves {
			p.Severity = Warn
			meanwhile = "WebConf keeps the previous certificate until that expires or the daemon restarts."
		}
		list = append(list, p.withText("The certificate files of WebConf on %s cannot be used: %s", v.Node, e.Cause+".").
			addRemedy("%s %s", e.Remedy, meanwhile))
	}

	if c == nil {
		return list
	}

	certificate := "The certificate of WebConf on " + v.Node
	p := v.expiry(consoleExpires.problem(v.Node, ""), certificate, c.Expires, !serves).
		addRemedy("Renew the certificate in %s. If a program should do that, check its log.", v.Console.File)
	switch {
	case !serves:
		return append(list, p.addRemedy(fallback))
	case c.Due(v.Now):
		list = append(list, p)
	}

	if !c.Covers(v.Console.Host) {
		list = append(list, consoleUnnamed.problem(v.Node, "").
			withText("%s is not valid for %s, the host in webconf.url, but only for %s.", certificate, v.Console.Host, some(c.Names)))
	}
	if c.NoIssuer {
		list = append(list, consoleNoIssuer.problem(v.Node, "").withText("%s comes without that of its issuer, %s.", certificate, c.Issuer).
			addRemedy("Append the issuer's certificate to %s. With certbot, use fullchain.pem.", v.Console.File))
	}
	return list
}
